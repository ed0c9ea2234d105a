/** What rotations do about a cluster that the bot pod hasn't loaded yet. */

import { describe, expect, test } from 'vitest';
import { checkRolloutOrder } from '../../../../../src/changes/checks/delivery-checks.ts';
import { kvRotation } from '../../../../../src/workflows/rotation/kinds/kv.ts';
import { staticRoleRotation } from '../../../../../src/workflows/rotation/kinds/static-role.ts';
import { userPairRotation } from '../../../../../src/workflows/rotation/kinds/user-pair.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, openHarness, shownText } from '../../../../support/harness.ts';

const clusters = ['staging', 'production'];

function healthWith(unloaded: readonly string[]) {
  const problems = unloaded.map((name) => `${name}: no response`);
  const problemByCluster = new Map(unloaded.map((name) => [name, 'no response']));
  return {
    ready: true,
    externalSecrets: 2,
    clusters,
    unloaded,
    unreachable: unloaded,
    problems,
    problemByCluster,
  };
}

/** A harness with two apps, in which `unloaded` returns the clusters that aren't loaded. */
function harnessWith(unloaded: () => readonly string[]) {
  const harness = openHarness();
  const paths = ['apps/a', 'apps/b'];
  for (const path of paths) {
    harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret(path, [`${path}#token`]));
    harness.cluster.run(workload(path));
  }
  harness.cluster.health = () => healthWith(unloaded());
  const versions = () => paths.map((path) => harness.vault.store.entry(path).versions.size);
  return { harness, versions };
}

describe('a batch', () => {
  test('waits for a cluster that is still loading', async () => {
    let checks = 0;
    const { harness, versions } = harnessWith(() =>
      harness.messages.length > 0 && ++checks < 20 ? ['production'] : [],
    );
    expect((await harness.ask('secret rotate apps/* --confirm')).state).toBe('success');
    expect(checks).toBeGreaterThan(20);
    expect(versions()).toEqual([2, 2]);
  });

  test('writes nothing if the cluster doesn’t load', async () => {
    const { harness, versions } = harnessWith(() => (harness.messages.length > 0 ? ['production'] : []));
    const card = await harness.ask('secret rotate apps/* --confirm');
    expect(versions()).toEqual([1, 1]);
    expect(shownText(card)).toContain(
      'has no current data from cluster production (no response). 2 secrets still need to be rotated',
    );
    expect(card.actions?.map(({ label }) => label)).toContain('Continue');
  });
});

test.each([
  ['rotate apps/a token', 'failure'],
  ['sync apps/a', 'warning'],
])('secret %s doesn’t overlook a cluster that finished loading during the planning', async (line, state) => {
  let unloaded = ['production'];
  const { harness } = harnessWith(() => unloaded);
  const method = line.startsWith('sync') ? 'metadata' : 'predictEffects';
  const port = line.startsWith('sync') ? harness.vault : harness.cluster;
  const original = port[method].bind(port);
  port[method] = (...args) => {
    unloaded = [];
    return original(...args);
  };
  const card = await harness.ask(`secret ${line}`);
  expect(card.state).toBe(state);
  expect(shownText(card)).toContain('cluster production');
});

test('a write is refused only if the unloaded cluster comes before one that reads the value', () => {
  const check = (unloaded: string, reader: string) => {
    const readers = [{ namespace: `${reader}:media`, name: 'jellyfin', state: 'waiting' }];
    const delivery = { readers, databaseUsers: [], consumers: [], clusters };
    const recipients = { unloaded: [{ name: unloaded, problem: 'no response' }] };
    return checkRolloutOrder(
      { source: { type: 'kv' }, recipients, delivery } as never,
      { view: {} } as never,
    );
  };
  expect(check('staging', 'production')).toEqual({
    code: 'earlier-cluster-unloaded',
    first: 'staging',
    later: 'production',
    problem: 'no response',
  });
  expect(check('production', 'staging')).toBeUndefined();
});

describe.each([
  ['KV', kvRotation, 'write', 'written'],
  ['static role', staticRoleRotation, 'rotation', 'done'],
  ['user pair', userPairRotation, 'rotation', 'done'],
])('a resumed %s rotation', (_kind, { operation }, field, written) => {
  /** Runs the first step while staging needs `loadMs` to load. Resolves with how long the step waited. */
  async function resume(loadMs: number, { progress = 'waiting', reader = 'staging' } = {}) {
    let now = 0;
    const readers = [{ namespace: `${reader}:media`, name: 'jellyfin', state: 'waiting' }];
    await operation.steps[0].run({
      state: { readers, databaseUsers: [], consumers: [], [field]: { state: progress } },
      within: () => ({}),
      update: () => undefined,
      view: {},
      call: {},
      clock: { monotonic: () => now, sleep: async (ms) => (now += ms) },
      cluster: { health: () => healthWith(now < loadMs ? ['staging'] : []) },
    } as never);
    return now;
  }

  test('waits only for the clusters that it updates', async () => {
    expect(await resume(3_000)).toBe(3_000);
    expect(await resume(3_000, { reader: 'production' })).toBe(0);
  });

  test('doesn’t write for a cluster that never loads, but delivers what it has written', async () => {
    await expect(resume(Number.POSITIVE_INFINITY)).rejects.toThrow(
      'has no current data from cluster staging',
    );
    expect(await resume(Number.POSITIVE_INFINITY, { progress: written })).toBe(30_000);
  });
});
