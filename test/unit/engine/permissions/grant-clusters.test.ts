import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { FreezeScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import type { Grant, Scope } from '../../../../src/engine/permissions/permissions.ts';
import { grant, mediaPerson } from '../../../support/harness.ts';

const main = { vault: 'vault', mount: 'kv', clusters: ['staging', 'production'] };
const team = { ...main, mount: 'team' };
const layout = { clusters: main.clusters, home: 'production', mounts: [main, team], main };
const path = 'media/jellyfin';
const role = { mount: 'database', name: 'jellyfin' };

function granted(clusters?: string[], namespaces = ['media'], paths: string[] | 'none' = ['**']): Grant {
  const may = ['read', 'rotate', 'thaw'] as const;
  return { ...grant(0, mediaPerson.id, may, namespaces, paths === 'none' ? undefined : paths), clusters };
}

interface Options {
  readers?: string[];
  sources?: string[];
  unreachable?: string;
  layout?: object;
  view?: object;
}

function open(grants: Grant[], options: Options = {}) {
  const { readers = ['staging:media'], sources = ['staging:flux-system'] } = options;
  const objects = readers.map((namespace) => ({ namespace, name: 'jellyfin' }));
  const secretSync = {
    possibleReadersOf() {
      if (options.unreachable === undefined) return objects;
      const wrong = `cluster ${options.unreachable} is unreachable`;
      throw new ChatelaineError({
        code: 'cache-not-ready',
        activity: 'reading',
        problem: wrong,
        state: '',
        next: '',
      });
    },
    readersOfRole: () => objects,
    definingObjects: () => [],
  };
  const permissions = permissionsFrom(
    grants,
    { secretSync, deployer: { reviewedSources: () => sources } } as never,
    { layout: options.layout ?? layout, view: { vault: 'vault', mount: 'kv', ...options.view } } as never,
  );
  const inStaging = (scope: object) => ({ namespace: 'staging:media', ...scope }) as Scope;
  return {
    reads: (namespace?: string) => permissions.allows(mediaPerson, 'read', { namespace } as Scope),
    rotates: (scope: object) => permissions.allows(mediaPerson, 'rotate', inStaging(scope)),
    refusal: (scope: object) =>
      refusalOf(() => permissions.require(mediaPerson, 'rotate', inStaging(scope))) as ChatelaineError,
    thawRefusal: (scope: string) =>
      refusalOf(() => permissions.requireForFreeze(mediaPerson, 'thaw', FreezeScope.parse(scope))),
  };
}

function refusalOf(run: () => void): ChatelaineError | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return error as ChatelaineError;
  }
}

describe('the clusters of a grant', () => {
  test('a qualified namespace needs a grant for its cluster', () => {
    const { reads } = open([granted(['stag*'])]);
    expect(['staging:media', 'production:media', 'staging:home'].map(reads)).toEqual([true, false, false]);
  });

  test('an unqualified namespace is in the focus cluster, or else in any cluster of the mount', () => {
    const grants = [granted(['staging'])];
    expect(open(grants).reads('media')).toBe(true);
    expect(open(grants, { view: { focus: 'staging' } }).reads('media')).toBe(true);
    expect(open(grants, { view: { focus: 'production' } }).reads('media')).toBe(false);
    expect(open(grants, { view: { focus: 'production' } }).reads(undefined)).toBe(true);
    expect(open([granted(['dev'])]).reads(undefined)).toBe(false);
  });

  test('a grant without clusters gains neither a new cluster nor a new mount', () => {
    const grants = [granted(undefined, ['*'])];
    expect(['production:media', 'staging:media'].map(open(grants).reads)).toEqual([true, false]);
    expect(open(grants, { view: { mount: 'team' } }).reads('production:media')).toBe(false);
    expect(open(grants).refusal({ path }).next).toMatch(
      /doesn’t set `clusters`.*`clusters: \[production, staging\]`/,
    );
  });

  test('if no clusters are configured, only a wildcard covers the other mounts', () => {
    const mounts = [main, team].map((each) => ({ ...each, clusters: [] }));
    const single = { clusters: [], home: undefined, mounts, main: mounts[0] };
    const other = { layout: single, view: { mount: 'team' } };
    expect(open([granted(undefined)], { layout: single }).rotates({ namespace: 'media', path })).toBe(true);
    expect(open([granted(['*'])], other).reads('media')).toBe(true);
    expect(open([granted(undefined)], other).refusal({ namespace: 'media' }).next).toContain(
      '`clusters: ["*"]`',
    );
  });
});

describe.each([{ path }, { role }])('a write to %j', (scope) => {
  const readers = ['staging:media', 'production:media'];

  test('needs one grant for every cluster that reads the value', () => {
    expect(open([granted(['staging'])]).rotates(scope)).toBe(true);
    expect(open([granted(['staging', 'production'])], { readers }).rotates(scope)).toBe(true);
    const split = open([granted(['staging']), granted(['production'])], { readers });
    expect(split.refusal(scope)).toMatchObject({
      code: 'not-permitted',
      next: expect.stringContaining('may also be used in production'),
    });
  });

  test('counts an unqualified reader as being in the focus cluster', () => {
    const options = { readers: ['staging:media', 'media'], view: { focus: 'production' } };
    expect(open([granted(['staging'])], options).rotates(scope)).toBe(false);
  });

  test('is refused while a cluster is unreachable, unless the grant does not depend on the readers', () => {
    const options = { unreachable: 'production' };
    const repair = { ...scope, isRepair: true };
    for (const narrow of [granted(['staging']), granted(['*'], ['media'], 'none')]) {
      expect(open([narrow], options).rotates(repair)).toBe(false);
      expect(open([narrow], options).refusal(repair).problem).toContain('production');
      expect(open([narrow, granted(['*'])], options).rotates(repair)).toBe(true);
    }
  });

  test('without paths, is only allowed as a repair, with a source outside the grant’s namespaces', () => {
    const grants = [granted(['staging'], ['media'], 'none')];
    const repair = { ...scope, isRepair: true };
    expect(open(grants).rotates(scope)).toBe(false);
    expect(open(grants).rotates(repair)).toBe(true);
    expect(open(grants, { sources: ['staging:media'] }).rotates(repair)).toBe(false);
  });
});

test.each([
  [['staging'], 'staging:**', true],
  [['staging'], 'staging:media', true],
  [['staging'], 'production:media', false],
  [['staging'], 'media', false],
  [['staging', 'production'], '**', true],
  [['staging'], 'removed:**', false],
  [['*'], 'removed:**', true],
  [['removed'], 'removed:**', true],
  [['staging', 'production'], 'removed:**', true],
  [undefined, 'removed:**', false],
  [undefined, '**', false],
])('a grant for the clusters %j can thaw %s: %s', (clusters, scope, expected) => {
  expect(open([granted(clusters, ['*'])]).thawRefusal(scope) === undefined).toBe(expected);
});
