/** Which apps `/secret leaked` handles at the same time, and what a failure, a freeze, a lock or a crash does to them. */

import { describe, expect, test } from 'vitest';
import { KeyName, RoleName, VaultMount } from '../../../../../src/core/names/names.ts';
import { parseRecordText } from '../../../../../src/engine/records/text.ts';
import { runningRotations } from '../../../../../src/workflows/rotation/batch/running.ts';
import { BatchState } from '../../../../../src/workflows/rotation/batch/state.ts';
import { violations, withUnknownFields } from '../../../../scenarios/compat/support/json-schema.ts';
import { openRelease } from '../../../../scenarios/compat/support/releases.ts';
import { expire } from '../../../../scenarios/crash/scenarios.ts';
import { type CallPoint, CrashInjector } from '../../../../support/crash-injector.ts';
import { externalSecret, fluxUser, objectName, workload } from '../../../../support/fake-cluster.ts';
import { canary, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { until } from '../../../../support/until.ts';

const leaked = 'secret leaked apps --confirm';

/** Adds one independent app for each letter. */
function withApps(letters: string, harness = openHarness()): Harness {
  for (const letter of letters) {
    const name = `apps/${letter}`;
    harness.vault.put(name, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret(name, [`${name}#token`]));
    harness.cluster.run(workload(name));
  }
  return harness;
}

/** Returns the apps whose path has a version in this state, as letters. */
function appsWith({ vault }: Harness, letters: string, version: number, state: 'live' | 'deleted'): string {
  const stateOf = (letter: string) => {
    const found = vault.store.entry(`apps/${letter}`)?.versions.get(version);
    return found && (found.deletedAt === undefined ? 'live' : 'deleted');
  };
  return letters.replaceAll(/./g, (letter) => (stateOf(letter) === state ? letter : ''));
}

function storedJournals({ leases }: Harness): readonly { kind: string; phase: string; state: unknown }[] {
  return [...leases.stored.values()]
    .filter(({ name }) => name.startsWith('op-'))
    .map(({ annotations }) => parseRecordText(annotations['chatelaine.dev/record'] ?? '').content as never);
}

const storedBatch = (harness: Harness) => storedJournals(harness).find(({ kind }) => kind === 'rotate-many');

/**
 * Records the saved wave at each sync, as letters. Each sync waits for the others in its wave, so a wave that doesn't
 * run at the same time never ends.
 */
function recordWaves(harness: Harness): ReadonlyMap<string, unknown> {
  const waves = new Map<string, unknown>();
  harness.cluster.awaitSync = async () => {
    const stored = storedBatch(harness)?.state;
    const targets = runningRotations(BatchState.parse(stored)).map(({ item }) => item.target);
    waves.set(targets.map((target) => objectName(target).name).join(''), stored);
    await until('the whole wave syncs', () => targets.every((each) => harness.cluster.marks.includes(each)));
    return { state: 'live' };
  };
  return waves;
}

async function wavesOf(harness: Harness, line = leaked): Promise<readonly string[]> {
  const waves = recordWaves(harness);
  expect((await harness.ask(line)).state).toBe('success');
  return [...waves.keys()];
}

/** Runs `action` when an app's rollout is awaited. It may return another outcome. */
function atRollout(
  { cluster }: Harness,
  letter: string,
  action: () => Promise<typeof cluster.rollout | undefined>,
): void {
  const awaitRollout = cluster.awaitRollout.bind(cluster);
  cluster.awaitRollout = async (baseline, call) =>
    (baseline.workload.name === letter ? await action() : undefined) ?? awaitRollout(baseline, call);
}

const late = { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } } as const;

test('independent apps are handled in waves that double', async () => {
  const letters = 'abcdefghijklmnop';
  const harness = withApps(letters);
  expect(await wavesOf(harness)).toEqual(['a', 'bc', 'defg', 'hijklmno', 'p']);
  expect(appsWith(harness, letters, 1, 'deleted')).toBe(letters);
});

test('a batch without a leak handles one app at a time', async () => {
  expect(await wavesOf(withApps('abc'), 'secret rotate apps/* --confirm')).toEqual(['a', 'b', 'c']);
});

describe('two apps are in different waves if they share', () => {
  test('a workload', async () => {
    const harness = withApps('abcd');
    harness.cluster.run(workload('apps/b'), 'c');
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });

  test('a PodDisruptionBudget', async () => {
    const harness = withApps('abcd');
    harness.cluster.budgetsOf = async ({ name }) => [name === 'c' ? 'b' : name];
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });

  test('a PodDisruptionBudget that is unknown for one of them', async () => {
    const harness = withApps('abcd');
    harness.cluster.budgetsOf = async ({ name }) => ({ c: ['c'], d: [] })[name];
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });

  test('an ExternalSecret', async () => {
    const harness = withApps('abcd');
    harness.cluster.add(externalSecret('other/both', ['apps/b#token', 'apps/c#token']));
    harness.cluster.run(workload('other/both'));
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });

  test('a database that an operator manages', async () => {
    const harness = withApps('abcd');
    for (const user of 'bc')
      harness.cluster.databases.push({
        ...objectName('apps/postgres'),
        kind: 'Cluster',
        operator: 'CloudNativePG',
        server: 'PostgreSQL',
        user,
        reader: objectName(`apps/${user}`),
        password: [KeyName.parse('token')],
        username: [],
      });
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });

  test('a database connection in Vault', async () => {
    const harness = openHarness();
    for (const name of 'abcd') {
      const role = { mount: VaultMount.parse('database'), name: RoleName.parse(name) };
      harness.cluster.add(externalSecret(`apps/${name}`, [], { staticRoles: [role] }));
      harness.cluster.run(workload(`apps/${name}`));
    }
    const staticRole = harness.vault.staticRole.bind(harness.vault);
    harness.vault.staticRole = async (role) => ({
      ...(await staticRole(role)),
      connection: 'bc'.includes(role.name) ? 'shared' : role.name,
    });
    expect(await wavesOf(harness)).toEqual(['a', 'bd', 'c']);
  });
});

test('a value that Flux applies to manifests has a wave of its own', async () => {
  const harness = withApps('abcd');
  harness.cluster.run(fluxUser('Kustomization', 'apps/all'), 'c');
  const waves = recordWaves(harness);
  await harness.ask(leaked);
  expect([...waves.keys()]).toEqual(['a', 'bd', 'c']);
});

test('after a failure, the rest of the wave finishes and no other wave starts', async () => {
  const letters = 'abcdefghi';
  const harness = withApps(letters);
  for (const letter of 'eg') atRollout(harness, letter, async () => late);
  const card = await harness.ask(leaked);
  expect(appsWith(harness, letters, 2, 'live')).toBe('abcdefg');
  expect(appsWith(harness, letters, 1, 'deleted')).toBe('abcdf');
  expect(wordsOf(card)).toMatch(/Stopped after a problem with apps\/e and apps\/g.*2 secrets still need/);
  const report = [...harness.replies.values()].map(wordsOf).join('\n');
  for (const letter of 'eg') expect(report).toContain(`Wrote v2 of kv/apps/${letter}`);
});

test('a freeze of one app in a wave doesn’t stop the others', async () => {
  const harness = withApps('abcd');
  await harness.ask('secret freeze apps/b --reason migration');
  const card = await harness.ask(leaked);
  expect(appsWith(harness, 'abcd', 1, 'deleted')).toBe('acd');
  expect(appsWith(harness, 'abcd', 2, 'live')).toBe('acd');
  expect(shownText(card)).toMatch(/apps\/b: Skipped, because .* frozen/);
});

test('a lock on one app in a wave skips only that app', async () => {
  const harness = withApps('abcd');
  const rollout = Promise.withResolvers<undefined>();
  atRollout(harness, 'c', () => rollout.promise);
  const other = harness.ask('secret rotate apps/c');
  await until('the other rotation restarts its app', () => harness.cluster.restarted.includes('apps/c'));
  const card = await harness.ask(leaked);
  rollout.resolve(undefined);
  await other;
  expect(appsWith(harness, 'abcd', 1, 'deleted')).toBe('abd');
  expect(wordsOf(card)).toContain('is already rotating apps/c');
});

test('release b2bc3ece can read the journal of a single rotation, but not of a wave', async () => {
  const harness = withApps('abc');
  const waves = recordWaves(harness);
  await harness.ask(leaked);
  const schema = withUnknownFields(openRelease('b2bc3ece').read('stored/state-schemas')['rotate-many'] ?? {});
  expect(violations(schema, waves.get('a'))).toEqual([]);
  expect(violations(schema, waves.get('bc'))).toContain('/current: type {"type":"object"}');
});

describe.each([
  { what: 'healthy apps', broken: '', written: 'abcd' },
  { what: 'a broken app', broken: 'b', written: 'abc' },
])('a bot pod that dies in a wave with $what', async ({ broken, written }) => {
  async function play(at?: CallPoint): Promise<{ harness: Harness; calls: readonly CallPoint[] }> {
    const injector = new CrashInjector(at, 'die after');
    const harness = withApps('abcd', openHarness({ through: injector.through, leaseSeconds: 30 }));
    atRollout(harness, broken, async () => late);
    injector.onDeath = () => expire(harness.leases);
    void harness.ask(leaked).catch(() => undefined);
    const next = openHarness({ over: harness, leaseSeconds: 1.2 });
    await until('the batch has ended', () => storedBatch(harness)?.phase === 'closed');
    await next.operations.close();
    return { harness, calls: injector.calls };
  }

  const { calls } = await play();
  const indexOf = (name: string, time: number) =>
    calls.findIndex((each) => each.name === name && each.time === time);
  // From the moment when the second wave is saved until the third one writes.
  const end = indexOf('vault patch', 4);
  const points = calls
    .slice(indexOf('leases remove lock', 1), end === -1 ? undefined : end)
    .filter(({ name }) =>
      /^(leases (create|replace|remove)|vault (patch|annotate|delete)|cluster (force|restart|await))/.test(
        name,
      ),
    );

  test('has many calls at which it can die', () => {
    expect(points.filter(({ name }) => name === 'vault patch')).toHaveLength(2);
    expect(points.length).toBeGreaterThan(15);
  });

  test.concurrent.each(points)('after $name $time: each app gets one value and one restart', async (at) => {
    const { harness } = await play(at);
    expect(appsWith(harness, 'abcd', 2, 'live')).toBe(written);
    expect(appsWith(harness, 'abcd', 3, 'live')).toBe('');
    expect(harness.cluster.restarted.toSorted().join('').replaceAll('apps/', '')).toBe(written);
    // An old version is kept only if its app is broken, or the pod died before it could save the write's outcome.
    const card = harness.messages
      .map((edits) => edits.at(-1))
      .find((each) => each && each.state !== 'working');
    const text = card === undefined ? '' : shownText(card);
    const isKept = (letter: string) =>
      letter === broken || text.includes(`apps/${letter}: Vault’s response was lost`);
    const deleted = written.replaceAll(/./g, (letter) => (isKept(letter) ? '' : letter));
    expect(appsWith(harness, 'abcd', 1, 'deleted')).toBe(deleted);
    expect(card?.state === 'success').toBe(deleted === 'abcd');
    expect([...harness.leases.stored.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
  });
});
