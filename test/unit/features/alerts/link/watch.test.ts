import { afterEach, beforeEach, expect, test } from 'vitest';
import { Namespace, ResourceName } from '../../../../../src/core/names/names.ts';
import type { SyncFailure } from '../../../../../src/core/ports/secret-sync.ts';
import type { SyncOutage } from '../../../../../src/core/ports/sync-health.ts';
import { says, startWatchWorld, thread, type WatchWorld } from '../watch-world.ts';

const web = { namespace: Namespace.parse('media'), name: ResourceName.parse('web') };
const store = { kind: 'ClusterSecretStore', name: 'tenant' } as const;
const storeOutage: SyncOutage = {
  problem: { code: 'store-not-ready', store, login: { method: 'token' } },
  secrets: [web],
};
const deployment = { ...web, isScaledDown: false };
const failure: SyncFailure = {
  ...web,
  group: 'ClusterSecretStore tenant',
  bySeal: true,
  description: 'it fails',
  noSecret: false,
};

let world: WatchWorld;

beforeEach(async () => {
  world = await startWatchWorld({ leaseSeconds: 5 });
  world.startReplica('a');
});
afterEach(() => world.close());

const alerts = (): string => world.messages.map(says).join('\n');

/** Opens an unrelated incident, which takes at least as long as any alert that is already due. */
async function letChecksRun(): Promise<void> {
  world.certificate = { host: 'vault', expiresAt: '2027-01-01T00:00:00.000Z', isAuthority: false };
  await expect.poll(alerts).toContain('certificate expires soon');
  world.certificate = undefined;
  await expect.poll(alerts).toContain('certificate was renewed');
}

test('a store’s alert covers its failing ExternalSecrets, and isn’t cleared before they have synced', async () => {
  world.cluster.outages = [storeOutage];
  world.cluster.failed = [failure];
  await expect.poll(alerts).toContain('ClusterSecretStore tenant is not Ready');
  world.cluster.pointing = [{ ...store, ready: { status: 'True', reason: 'Valid', message: '' } }];
  world.cluster.outages = [];
  await expect.poll(alerts).toContain('not every ExternalSecret has synced again');
  world.cluster.failed = [];
  await expect.poll(alerts).toContain('tenant is Ready again');
  expect(world.messages).toHaveLength(1);
});

test('Alertmanager can tell a lockout of the bot from an outage', async () => {
  const scopes = () => world.reports().incidents.map(({ scope }) => scope);
  world.fault = { cause: 'policy-denied', why: 'it was denied' };
  await expect.poll(scopes).toEqual(['bot']);
  world.fault = { cause: 'requests-failing', why: 'it failed' };
  await expect.poll(scopes).toEqual([undefined]);
});

test('a store gets no alert if its ExternalSecrets already have one', async () => {
  world.cluster.failed = [failure];
  await expect.poll(alerts).toContain('media/web can’t be synced');
  world.cluster.outages = [storeOutage];
  await letChecksRun();
  expect(alerts()).not.toContain('is not Ready');
});

test('a store gets no alert while Vault is down, but a stopped controller does', async () => {
  world.fault = { cause: 'requests-failing', why: 'it failed' };
  await expect.poll(alerts).toContain('Vault is failing requests');
  world.cluster.outages = [storeOutage, { problem: { code: 'controller-down', deployment }, secrets: [web] }];
  await expect.poll(alerts).toContain('controller isn’t running');
  expect(world.messages).toHaveLength(2);
});

test('a controller that alternates between down and overdue has one alert, without replies', async () => {
  world.cluster.outages = [{ problem: { code: 'controller-down', deployment }, secrets: [web] }];
  await expect.poll(alerts).toContain('isn’t running');
  world.cluster.outages = [{ problem: { code: 'overdue' }, secrets: [web] }];
  await expect.poll(alerts).toContain('is missing refreshes');
  expect(world.messages.map(thread)).toEqual([[]]);
});

test('caches that aren’t current are reported, and clear no other alert', async () => {
  world.cluster.outages = [{ problem: { code: 'overdue' }, secrets: [web] }];
  await expect.poll(alerts).toContain('is missing refreshes');
  world.cluster.problems = ['externalsecrets: the API server returned an error'];
  await expect.poll(alerts).toContain('Chatelaine can’t watch the cluster');
  expect(alerts()).toContain('is missing refreshes');
  world.cluster.problems = [];
  await expect.poll(alerts).toContain('can watch the cluster again');
});

test('SecretStores that log in the same way share an alert, which leaves room for other stores', async () => {
  const tenants = (total: number): SyncOutage[] =>
    Array.from({ length: total }, (_, index) => {
      const namespace = Namespace.parse(`team-${index}`);
      const problem = {
        code: 'store-not-ready',
        store: { kind: 'SecretStore', namespace, name: 'own' },
        login: { method: 'token' },
      } as const;
      return { problem, secrets: [{ ...web, namespace }] };
    });
  world.cluster.outages = tenants(6);
  await expect.poll(alerts).toContain('SecretStore team-0/own and 5 more are not Ready');
  world.cluster.outages = [...tenants(7), storeOutage];
  await expect.poll(alerts).toContain('ClusterSecretStore tenant is not Ready');
  expect(world.messages.map(thread)).toEqual([['SecretStore team-0/own and 6 more are not Ready'], []]);
});

test('one refresh doesn’t clear an alert while others are still late', async () => {
  world.cluster.outages = [{ problem: { code: 'overdue' }, secrets: [web] }];
  await expect.poll(alerts).toContain('is missing refreshes');
  Object.assign(world.cluster, { outages: [], lastRefresh: 1, isBehind: true });
  await letChecksRun();
  expect(alerts()).toContain('is missing refreshes');
  world.cluster.isBehind = false;
  await expect.poll(alerts).toContain('controller is working again');
});

test('a seal is reported while every look at the cluster hangs', async () => {
  const hanging = new Set<string>();
  const released = Promise.withResolvers<undefined>();
  const hang = (name: string) => async () => {
    hanging.add(name);
    await released.promise;
    return [];
  };
  Object.assign(world.cluster, { testWebhook: hang('webhook'), failures: hang('failures') });
  try {
    await expect.poll(() => hanging.size).toBe(2);
    world.vault.seal('vault-1');
    await expect.poll(alerts).toContain('vault-1 is sealed');
  } finally {
    released.resolve(undefined);
  }
});

test('a new problem in the cluster makes the bot test Vault again', async () => {
  await expect.poll(() => world.faultMaxAges.at(-1)).toBe(Number.POSITIVE_INFINITY);
  for (const problem of [{ failed: [failure] }, { outages: [storeOutage] }]) {
    world.faultMaxAges.length = 0;
    Object.assign(world.cluster, problem);
    await expect.poll(() => world.faultMaxAges).toContain(0);
    await expect.poll(() => world.faultMaxAges.at(-1)).toBe(Number.POSITIVE_INFINITY);
  }
});
