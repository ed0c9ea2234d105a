import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PlanStep } from '../../../../../src/core/plan.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { FakeWorker, newestValue } from '../../../../support/fake-worker.ts';
import { admin, canary, type Harness, openHarness } from '../../../../support/harness.ts';
import { addUsersInTurn } from '../../../../support/users-in-turn.ts';
import { changesIn, confirmationOf, runLine } from './run-line.ts';

const reader = fc.record({
  namespace: fc.constantFrom('shop', 'blog'),
  reads: fc.subarray(['shop/a#one', 'shop/a#two', 'shop/a', 'shop/b#one'], { minLength: 1, maxLength: 2 }),
  isStuck: fc.constantFrom(false, false, false, true),
});

const app = fc.record({
  readers: fc.uniqueArray(fc.nat(4), { minLength: 1, maxLength: 2 }),
  use: fc.constantFrom(
    { uses: ['env'] },
    { uses: ['volume'] },
    { uses: ['volume'], reading: 'continuously' },
  ),
  who: fc.constantFrom('bot', 'bot', 'reloader'),
});

const restart = fc.constantFrom('', '--restart', '--no-restart');

const words = fc.oneof(
  fc.tuple(fc.constantFrom('rotate shop/a one', 'rotate shop/a one two --kind hex --length 48'), restart),
  fc.tuple(fc.constantFrom('sync shop/a', 'rotate home/wallabag'), restart),
  fc.tuple(
    fc.constantFrom('rotate shop/*', 'leaked shop', 'leaked home/wallabag', 'undo shop/a --version 6'),
  ),
);

const scenario = fc.record({
  readers: fc.array(reader, { maxLength: 4 }),
  apps: fc.array(app, { minLength: 1, maxLength: 5 }),
  isFrozen: fc.constantFrom(false, false, false, true),
  words,
});

type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

async function open({ readers, apps, isFrozen, words: [command] }: Scenario): Promise<Harness> {
  const harness = openHarness({ worker: new FakeWorker() });
  const { vault, cluster } = harness;
  addUsersInTurn(harness);
  for (const path of ['shop/a', 'shop/b']) {
    vault.put(
      path,
      { one: canary, two: canary },
      { 'chatelaine-locations': 'one=vault-only,two=vault-only' },
    );
    cluster.add(externalSecret(path, [path]));
  }
  for (const [index, { namespace, reads, isStuck }] of readers.entries())
    cluster.add(
      externalSecret(
        `${namespace}/r${index}`,
        reads,
        isStuck ? { unsyncable: { code: 'created-once' } } : {},
      ),
    );
  for (const [index, { readers: used, use, who: wanted }] of apps.entries()) {
    // Unlike the real one, the fake Reloader also reacts to a sync that changes nothing.
    const who = command.startsWith('sync') ? 'bot' : wanted;
    for (const at of used) {
      const name = `${readers[at]?.namespace ?? 'shop'}/app${index}`;
      cluster.run(workload(name, { ...use, restartedBy: { who } }), readers[at] ? `r${at}` : 'a');
    }
  }
  if (isFrozen) await harness.ask('secret freeze shop/b --reason audit');
  return harness;
}

function predicted(steps: readonly PlanStep[]) {
  const all = (action: string) => steps.filter((step) => step.action === action && !step.isFrozen);
  const names = (some: readonly PlanStep[]) => new Set(some.map(({ name }) => name));
  return {
    versions: new Set([...all('write'), ...all('restore')].map(({ name, version }) => `${name} v${version}`)),
    values: new Set(
      all('write').flatMap(({ name, keys = [] }) => keys.map((key) => `${name} ${key.name} ${key.length}`)),
    ),
    roles: names(all('rotate-role')),
    syncs: names(all('sync')),
    restarts: names(all('restart').filter(({ restartedBy }) => restartedBy === 'bot')),
    rollouts: names(all('restart')),
  };
}

function observe(harness: Harness): () => ReturnType<typeof predicted> {
  const { vault, cluster } = harness;
  const rollouts = new Set<string>();
  cluster.onRollOut = (name) => rollouts.add(name);
  const versions = () =>
    new Set([...vault.secrets.keys()].map((path) => `kv/${path} v${vault.store.entry(path)?.current}`));
  const [oldVersions, oldRoles] = [versions(), new Map(vault.rotations)];
  const newValues = (path: string) =>
    ['one', 'two'].flatMap((key) => {
      const value = newestValue(harness, path, key);
      return value === canary ? [] : `kv/${path} ${key} ${value?.length}`;
    });
  return () => ({
    versions: versions().difference(oldVersions),
    values: new Set(['shop/a', 'shop/b'].flatMap(newValues)),
    roles: new Set(
      [...vault.rotations].flatMap(([name, at]) =>
        oldRoles.get(name) === at ? [] : `database/static-creds/${name}`,
      ),
    ),
    syncs: new Set(cluster.marks),
    restarts: new Set(cluster.restarted),
    rollouts,
  });
}

test('a dry run predicts exactly the writes, syncs and restarts of the real run, and makes none', async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(scenario, async (each) => {
      const harness = await open(each);
      const line = `secret ${each.words.join(' ')}`;
      const [before, observed] = [changesIn(harness), observe(harness)];
      const dry = await runLine(harness, `${line} --dry-run`, admin);
      expect(changesIn(harness)).toEqual(before);
      const { plan, error } = dry.result;
      const real = await runLine(harness, plan && dry.actions?.length ? confirmationOf(dry) : line, admin);
      expect(real.result.error?.code).toBe(error?.code);
      expect(observed()).toEqual(predicted(plan?.steps ?? []));
      for (const { action } of plan?.steps ?? []) seen.add(action);
    }),
    { numRuns: 60, endOnFailure: true },
  );
  expect([...seen]).toEqual(
    expect.arrayContaining(['write', 'restore', 'rotate-role', 'restart', 'skip', 'keep']),
  );
});
