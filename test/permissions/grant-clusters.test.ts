import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../src/core/errors.ts';
import { permissionsFrom } from '../../src/permissions/check-permission.ts';
import { grant, mediaPerson } from '../support/house.ts';

const main = { vault: 'vault', mount: 'kv', clusters: ['staging', 'production'] };
const team = { ...main, mount: 'team' };
const layout = { clusters: main.clusters, home: 'production', mounts: [main, team], main };
const path = 'media/jellyfin';
const role = { mount: 'database', name: 'jellyfin' };

function granted(clusters, namespaces = ['media'], paths = ['**']) {
  return {
    ...grant(0, mediaPerson.id, ['read', 'rotate'], namespaces, paths === 'none' ? undefined : paths),
    clusters,
  };
}

function open(grants, { readers = ['staging:media'], sources = ['staging:flux-system'], ...options } = {}) {
  const objects = readers.map((namespace) => ({ namespace, name: 'jellyfin' }));
  const secretSync = {
    possibleReadersOf() {
      if (options.unreachable === undefined) return objects;
      const wrong = `cluster ${options.unreachable} is unreachable`;
      throw new ChatelaineError({ code: 'cache-not-ready', doing: 'reading', wrong, state: '', next: '' });
    },
    readersOfRole: () => objects,
    definingObjects: () => [],
  };
  const permissions = permissionsFrom(
    grants,
    { secretSync, deployer: { reviewedSources: () => sources } },
    { layout: options.layout ?? layout, view: { vault: 'vault', mount: 'kv', ...options.view } },
  );
  return {
    reads: (namespace) => permissions.allows(mediaPerson, 'read', { namespace }),
    rotates: (scope) => permissions.allows(mediaPerson, 'rotate', { namespace: 'staging:media', ...scope }),
    refusal(scope) {
      try {
        permissions.require(mediaPerson, 'rotate', { namespace: 'staging:media', ...scope });
      } catch (error) {
        return error;
      }
      throw new Error('it was allowed');
    },
  };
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
      /has no `clusters`.*`clusters: \[production, staging\]`/,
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
      next: expect.stringContaining('may also be read in production'),
    });
  });

  test('counts an unqualified reader as being in the focus cluster', () => {
    const options = { readers: ['staging:media', 'media'], view: { focus: 'production' } };
    expect(open([granted(['staging'])], options).rotates(scope)).toBe(false);
  });

  test('is refused while a cluster is unreachable, unless the grant does not depend on the readers', () => {
    const options = { unreachable: 'production' };
    for (const narrow of [granted(['staging']), granted(['*'], ['media'], 'none')]) {
      expect(open([narrow], options).rotates(scope)).toBe(false);
      expect(open([narrow], options).refusal(scope).wrong).toContain('production');
      expect(open([narrow, granted(['*'])], options).rotates(scope)).toBe(true);
    }
  });

  test('without paths, needs a source outside the grant’s namespaces', () => {
    const grants = [granted(['staging'], ['media'], 'none')];
    expect(open(grants).rotates(scope)).toBe(true);
    expect(open(grants, { sources: ['staging:media'] }).rotates(scope)).toBe(false);
  });
});
