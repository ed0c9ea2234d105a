import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { FreezeScope, parseScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import { createFreezeChecks } from '../../../../src/workflows/freeze/check.ts';
import { findBlockingFreeze } from '../../../../src/workflows/freeze/state.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { touchedInClusters } from '../../../../src/workflows/freeze/touched-clusters.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { layoutOfOne } from '../../../support/fleet-of-one.ts';
import { admin } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

function freezeOf(text: string) {
  const scope = parseScope(FreezeScope.parse(text));
  return { scope, by: admin, since: '2026-11-25T10:00:00.000Z', reason: 'a test' };
}

const fleet = { ...layoutOfOne, clusters: ['dev', 'staging', 'production'] };

/** production:home/app reads the path `shared` and the role `app`. */
function blocking(
  scope: string,
  touched: string[],
  { focus, unreachable = [] }: { focus?: string; unreachable?: string[] } = {},
) {
  const production = [{ namespace: focus === 'production' ? 'home' : 'production:home', name: 'app' }];
  const readersOf = (path: string) => (path === 'shared' && unreachable.length === 0 ? production : []);
  const secretSync = {
    readersOf,
    readersOfRole: ({ name }: { name: string }) => (name === 'app' ? production : []),
    possibleReadersOf(path: string) {
      if (unreachable.length === 0) return readersOf(path);
      throw new ChatelaineError({ code: 'cache-not-ready', activity: '', problem: '', state: '', next: '' });
    },
  };
  const where = { fleet, view: { focus }, secretSync, cluster: { health: () => ({ unreachable }) } };
  return findBlockingFreeze(
    { freezes: [freezeOf(scope)], thawed: [] },
    () => touchedInClusters(touched, where as never),
    fleet.clusters,
  );
}

const staging = ['staging:media', 'staging:media/jellyfin'];

describe('a change in staging', () => {
  test.each([
    ['media', 'own', true],
    ['staging:', 'own', true],
    ['stag*:media', 'own', true],
    ['staging:own', 'own', true],
    ['staging:home', 'shared', false],
    ['production:', 'own', false],
    ['renamed:', 'own', true],
    ['renamed:media', 'own', true],
    ['renamed:home', 'own', false],
    ['production:media', 'shared', false],
    ['production:', 'shared', true],
    ['production:home', 'shared', true],
    ['production:shared', 'shared', true],
    ['home', 'shared', true],
    ['production:', 'database/static-creds/app', true],
    ['production:', 'database/static-creds/other', false],
  ])('with a freeze of %s, to %s: blocked is %s', (scope, path, expected) => {
    expect(blocking(scope, [...staging, path]) !== undefined).toBe(expected);
  });

  test('is blocked if an unreachable, frozen cluster may read the path', () => {
    const options = { unreachable: ['production'] };
    for (const scope of ['production:', 'production:home', 'home'])
      expect(blocking(scope, [...staging, 'own'], options)).toMatchObject({ unreachable: ['production'] });
    expect(blocking('dev:', [...staging, 'own'], options)).toBeUndefined();
    expect(blocking('production:', staging, options)).toBeUndefined();
  });
});

test('unqualified names are in the focus cluster', () => {
  const touched = ['media', 'media/jellyfin', 'shared'];
  expect(blocking('staging:media', touched, { focus: 'staging' })).toBeDefined();
  expect(blocking('production:media', touched, { focus: 'staging' })).toBeUndefined();
  expect(blocking('production:', touched, { focus: 'staging' })).toBeDefined();
  expect(blocking('staging:', touched, { focus: 'production' })).toBeUndefined();
});

test('with one cluster too, a change affects the ExternalSecrets that may read its path', () => {
  const secretSync = { possibleReadersOf: () => [{ namespace: 'home', name: 'app' }] };
  const where = { fleet: layoutOfOne, view: {}, secretSync, cluster: { health: () => ({}) } };
  expect(touchedInClusters(['media', 'shared/smtp'], where as never)).toEqual([
    'media',
    'shared/smtp',
    'home',
    'home/app',
  ]);
});

test('the freeze of a cluster still applies after `clusters` is removed from the configuration', () => {
  const frozen = { freezes: [freezeOf('production:media')], thawed: [] };
  expect(findBlockingFreeze(frozen, () => ['media'], [])).toBeDefined();
});

test.each([
  ['production:', undefined, 'production:**'],
  ['production:everything', undefined, 'production:**'],
  [undefined, 'production', 'production:**'],
  ['media', 'production', 'production:media'],
  ['*:media', undefined, 'media'],
  ['*:', undefined, '**'],
])('the scope %s with --cluster %s is stored as %s', (typed, cluster, stored) => {
  expect(parseScope(FreezeScope.optional().parse(typed), cluster)).toBe(stored);
});

test('a scope can only name one cluster', () => {
  expect(() => parseScope(FreezeScope.parse('staging:media'), 'production')).toThrow(
    '--cluster specifies production',
  );
  for (const text of [':media', 'a:b:c', 'a/b:c', 'Production:'])
    expect(FreezeScope.safeParse(text).success).toBe(false);
});

test('the record has format 2 only while a cluster is frozen', async () => {
  const leases = new FakeLeases();
  const freezes = new Freezes({ records: recordsIn(leases), clock: systemClock });
  const stored = async () => (await leases.get('freeze'))?.annotations['chatelaine.dev/record'] ?? '';
  const freeze = freezeOf('production:');
  await freezes.freeze(freeze, call);
  expect(await stored()).toMatch(/^v2:/);
  await freezes.thaw(freeze.scope, admin, call, false);
  const state = JSON.parse(await stored());
  expect(state.thawed).toMatchObject([{ freeze: { scope: 'production:**' } }]);
});

test('the gate checks the clusters of its view, and waits for one that is still loading', async () => {
  const freezes = new Freezes({ records: recordsIn(new FakeLeases()), clock: systemClock });
  await freezes.freeze(freezeOf('production:'), call);
  const permissions = { whoMay: () => ({ text: '' }) };
  const clock = { ...systemClock, sleep: async () => undefined };
  const pass = (loadsAfter: number) => {
    let checks = 0;
    const health = () => ({ unreachable: ++checks > loadsAfter ? [] : ['production'] });
    const view = { fleet, view: {}, cluster: { health }, secretSync: { possibleReadersOf: () => [] } };
    const createFreezeCheck = createFreezeChecks({ freezes, permissions: permissions as never, clock });
    return createFreezeCheck(
      () => [...staging, 'own'],
      () => undefined,
      view as never,
    ).pass(call);
  };
  await expect(pass(3)).resolves.toBeUndefined();
  await expect(pass(Number.POSITIVE_INFINITY)).rejects.toMatchObject({ code: 'frozen' });
});
