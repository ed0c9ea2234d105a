import { describe, expect, onTestFinished, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import {
  appState,
  type FleetWorld,
  type FleetWorldOptions,
  type MockCluster,
  sealVault,
  startFleetWorld,
  unsealVault,
} from '../../support/fleet-world.ts';
import { waitFor } from '../../support/until.ts';
import { formText } from './ask.ts';

async function start(shape: FleetWorldOptions['shape'], configuration: object = {}) {
  const alerts = { channel: channels.media, pollSeconds: 1, calmSeconds: 600, failingSeconds: 10 };
  const world = await startFleetWorld({ shape, configuration: { alerts, ...configuration } });
  onTestFinished(() => world.close());
  await until(world, '/vault status', ({ good }) => good);
  const messages = () =>
    world.slack
      .conversation(people.admin, channels.media)
      .filter(({ fromApp, threadTs }) => fromApp && threadTs === undefined)
      .map((entry) => showEntry(entry, namesOf(world.slack)));
  const alerting = (text: string) =>
    expect.poll(() => messages().join('\n'), { timeout: 90_000 }).toContain(text);
  return { world, messages, alerting };
}

async function until(world: FleetWorld, command: string, isDone: (reply: { good: boolean }) => boolean) {
  await expect
    .poll(async () => isDone(await world.say(command)), { timeout: 90_000, interval: 300 })
    .toBe(true);
}

/** A failed store is only checked again after five minutes, so nothing recovers without the bot's resync. */
async function failSync({ kubernetes }: MockCluster): Promise<void> {
  for (const [kind, namespace, name] of [
    ['ClusterSecretStore', undefined, 'vault'],
    ['ExternalSecret', 'media', 'jellyfin'],
  ] as const) {
    const current = () => kubernetes.object(kind, namespace, name)!;
    const { metadata } = current();
    kubernetes.put({ ...current(), metadata: { ...metadata, annotations: { 'force-sync': 'by hand' } } });
    await waitFor(() => JSON.stringify(current().status).includes('"status":"False"'), 'a failure', 10_000);
  }
}

async function homeOf(world: FleetWorld): Promise<string> {
  world.slack.openHome(people.admin);
  return formText(world, await world.slack.until(() => world.slack.home(people.admin), 'App Home'));
}

describe('with a Vault for each cluster', () => {
  test('one sealed Vault is named in its alert and in the vault commands', async () => {
    const { world, messages, alerting } = await start('vault-per-cluster');
    expect((await world.say('/vault status')).text).toContain('All Vault servers are up');
    sealVault(world.staging.vault);
    await alerting('[staging] Vault is sealed');
    const status = await world.say('/vault status');
    expect(status.text).toMatch(/\[staging\] Vault is sealed[^]*\] Vault is up/);
    expect(status.good).toBe(false);
    expect((await world.say('/vault unseal')).text).toMatch(/\[staging\] .* to be unsealed/);
    expect((await world.say('/vault status --vault nope')).text).toContain('no Vault named');
    expect(world.bot.problems()).toEqual([]);
    expect(await homeOf(world)).toContain('[staging] Vault is sealed');
    await failSync(world.staging);
    unsealVault(world.staging.vault);
    await alerting('[staging] Vault has recovered');
    await alerting('1 of 1 ExternalSecret recovered');
    expect(messages().filter((each) => each.includes('Incident '))).toEqual([
      expect.stringContaining('[staging]'),
    ]);

    await world.say('/vault confirm age-key');
    expect((await world.say('/vault readiness --vault staging')).text).toContain(
      'confirm age-key --vault staging',
    );
    await world.say('/vault confirm age-key --vault staging');
    expect((await world.say('/vault readiness --vault staging')).text).not.toContain('confirm age-key');
  });
});

describe('with one Vault', () => {
  test('a cluster that stays unreachable is reported, and the bot stays ready', async () => {
    const { world, alerting } = await start('shared-vault');
    world.staging.link.cut('refused');
    await alerting('Cluster staging is unavailable');
    expect(world.bot.problems()).toEqual([]);
    expect((await world.say('/vault status')).text).toContain('can’t reach staging');
    expect(await homeOf(world)).toContain('Cluster staging is unavailable');
    await world.staging.link.restore();
    await alerting('Cluster staging is available again');
  });

  test('a freeze of production blocks only the paths that production reads', async () => {
    const { world } = await start('shared-vault');
    expect((await world.say('/secret freeze prod: --reason test')).text).toContain('no cluster named prod');
    expect((await world.say('/secret freeze production --reason test')).text).toContain('is a cluster');
    expect((await world.say('/secret freeze --cluster production --reason test')).good).toBe(true);
    const before = appState(world.staging);
    const shared = await world.say('/secret rotate staging:media/jellyfin api-key');
    expect(shared.text).toContain('cluster production have been frozen');
    expect(appState(world.staging)).toEqual(before);
    expect((await world.say('/secret sync staging:media/jellyfin')).text).toContain(
      'staging:media/jellyfin has the current value',
    );
    expect((await world.say('/secret rotate staging:media/preview api-key')).text).toContain('Rotated');
    expect((await world.say('/secret thaw production:')).good).toBe(true);
  });
});

test('a grant for staging covers only the values that production is known not to read', async () => {
  const team = { to: [people.requester], may: ['read', 'rotate'], namespaces: ['media'], paths: ['**'] };
  const admins = { to: [people.admin], may: ['read', 'rotate', 'freeze'], namespaces: ['*'] };
  const grants = [
    { ...team, clusters: ['production'] },
    { ...team, to: [people.viewer], clusters: ['staging'] },
    { ...admins, clusters: ['*'] },
  ];
  const { world, alerting } = await start('shared-vault', { grants });
  const rotate = async (target: string, user: string) =>
    (await world.say(`/secret rotate ${target} api-key`, user)).text;
  expect(await rotate('staging:media/jellyfin', people.viewer)).toContain('may also be used in production');
  expect(await rotate('media/preview', people.viewer)).toContain('Rotated');
  world.staging.link.cut('refused');
  await alerting('Cluster staging is unavailable');
  expect(await rotate('production:media/sonarr', people.requester)).toContain('cluster staging');
  await world.say('/secret freeze staging: --reason test');
  expect(await rotate('production:media/sonarr', people.admin)).toContain(
    'can’t check whether a frozen secret',
  );
});

test('with a mount for each cluster, each failing ExternalSecret is reported once, with its cluster', async () => {
  const { world, messages, alerting } = await start('mount-per-cluster');
  const { apiVersion, kind, spec } = world.staging.kubernetes.object('ExternalSecret', 'media', 'preview')!;
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'missing' };
  const metadata = { namespace: 'media', name: 'orphan' };
  world.staging.kubernetes.put({ apiVersion, kind, metadata, spec: { ...spec, secretStoreRef, target: {} } });
  await alerting('staging:media/orphan can’t be synced');
  await alerting('production:');
  expect(messages().filter((each) => each.includes('orphan'))).toHaveLength(1);
}, 120_000);
