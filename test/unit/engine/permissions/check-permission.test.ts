import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { errorCard } from '../../../../src/core/cards/error-card.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { type Actor, Namespace, RoleName, VaultMount, VaultPath } from '../../../../src/core/names/names.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import { FreezeScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import { matchesPattern } from '../../../../src/engine/permissions/patterns.ts';
import {
  type Grant,
  type Permission,
  type Permissions,
  permissionNames,
  type Scope,
  toFinishWork,
} from '../../../../src/engine/permissions/permissions.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { admin, grant, mediaPerson, openHarness, shell, stranger } from '../../../support/harness.ts';

const cluster = openHarness().cluster;

function permissionsOf(grants: readonly Grant[]): Permissions {
  return permissionsFrom(grants, { secretSync: cluster, deployer: new FakeFlux() });
}

const scope: Scope = { namespace: Namespace.parse('media'), path: VaultPath.parse('media/jellyfin') };

function refusalOf(run: () => void): ChatelaineError {
  try {
    run();
  } catch (error) {
    if (error instanceof ChatelaineError) return error;
    throw error;
  }
  throw new Error('it was allowed');
}

describe('permissions', () => {
  test('without a grant no one has any permissions', () => {
    const permissions = permissionsOf([]);
    for (const actor of [admin, stranger, shell]) {
      for (const right of permissionNames) {
        expect(permissions.allows(actor, right, {})).toBe(false);
        expect(permissions.allows(actor, right, scope)).toBe(false);
      }
    }
  });

  test('a grant gives its permissions only to its users, and only in its namespaces and paths', () => {
    const permissions = permissionsOf([grant(0, mediaPerson.id, ['rotate'], ['media'], ['media/**'])]);
    const allows = (right: Permission, where: Scope): boolean =>
      permissions.allows(mediaPerson, right, where);
    expect(allows('rotate', scope)).toBe(true);
    expect(allows('read', scope)).toBe(false);
    expect(allows('rotate', { ...scope, namespace: Namespace.parse('home') })).toBe(false);
    expect(allows('rotate', { ...scope, path: VaultPath.parse('home/x') })).toBe(false);
    expect(permissions.allows(admin, 'rotate', scope)).toBe(false);
  });

  test('a KV directory does not cover a database password, which a grant must name in full', () => {
    const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
    const where = { namespace: Namespace.parse('media'), role };
    const allows = (...paths: readonly string[]): boolean =>
      permissionsOf([grant(0, mediaPerson.id, ['rotate'], ['media'], paths)]).allows(
        mediaPerson,
        'rotate',
        where,
      );
    expect(allows('media/**', 'database/**')).toBe(false);
    expect(allows('database/static-creds/linkding')).toBe(true);
    expect(allows('database/static-creds/*')).toBe(true);
    expect(allows('**')).toBe(true);
  });

  test('a grant without paths can freeze and thaw its namespaces, but no path that others may read', () => {
    const permissions = permissionsOf([
      grant(0, mediaPerson.id, ['thaw'], ['media']),
      grant(1, admin.id, ['thaw'], ['*']),
    ]);
    const thaw = (who: Actor, text: string) => () =>
      permissions.requireForFreeze(who, 'thaw', FreezeScope.parse(text));
    expect(thaw(mediaPerson, 'media')).not.toThrow();
    for (const text of ['media/**', 'media/jellyfin']) {
      expect(refusalOf(thaw(mediaPerson, text)).code).toBe('not-permitted');
      expect(thaw(admin, text)).not.toThrow();
    }
    expect(thaw(admin, '**')).not.toThrow();
  });

  test("the namespace of one grant can't be combined with the path of another", () => {
    const permissions = permissionsOf([
      grant(0, mediaPerson.id, ['read'], ['media'], ['media/**']),
      grant(1, mediaPerson.id, ['read'], ['home'], ['home/**']),
    ]);
    expect(permissions.allows(mediaPerson, 'read', { ...scope, path: VaultPath.parse('home/x') })).toBe(
      false,
    );
  });

  test('a grant without namespaces allows nothing in any of them', () => {
    const permissions = permissionsOf([grant(0, '*', ['read'], [])]);
    expect(permissions.allows(admin, 'read', scope)).toBe(false);
  });

  test('* means every person in Slack, but not the terminal', () => {
    const permissions = permissionsOf([grant(0, '*', ['read'], ['*'])]);
    expect(permissions.allows(stranger, 'read', scope)).toBe(true);
    expect(permissions.allows(shell, 'read', scope)).toBe(false);
    expect(permissionsOf([grant(0, 'terminal', ['read'], ['*'])]).allows(shell, 'read', scope)).toBe(true);
  });

  test('a Slack user named terminal or * is not the terminal', () => {
    const permissions = permissionsOf([grant(0, 'terminal', ['read'], ['*'])]);
    expect(permissions.allows({ ...stranger, name: 'terminal' }, 'read', scope)).toBe(false);
    expect(
      permissionsOf([grant(0, '*', ['read'], ['*'])]).allows({ ...shell, name: '*' }, 'read', scope),
    ).toBe(false);
  });

  test('a refusal names the permission, the grant, and who to ask', () => {
    const permissions = permissionsOf([
      grant(0, mediaPerson.id, ['read'], ['*']),
      grant(1, '@platform-admins', ['rotate'], ['*']),
      grant(2, 'terminal', ['rotate'], ['media']),
    ]);
    const refusal = refusalOf(() => permissions.require(mediaPerson, 'rotate', scope));
    expect(refusal.code).toBe('not-permitted');
    expect(refusal.problem).toBe(
      'you don’t have permission to rotate secrets in media (Vault path media/jellyfin)',
    );
    expect(refusal.state).toBe('Nothing was read or changed.');
    expect(refusal.next).toBe('Ask @platform-admins for help.');
  });

  test('a refusal names the grant whose paths exclude the requested path', () => {
    const permissions = permissionsOf([grant(0, admin.id, ['propose'], ['*'], ['home/**'])]);
    const refusal = refusalOf(() => permissions.require(admin, 'propose', scope));
    expect(refusal.problem).toBe(
      'you don’t have permission to add or edit secrets in media (Vault path media/jellyfin)',
    );
    expect(refusal.next).toBe(
      'Your grant covers this namespace, but not this path. Ask an admin to add media/jellyfin to the grant’s `paths`.',
    );
    expect(errorCard(refusal).details).toEqual(['The rule is grants[0] in the configuration.']);
  });

  test('a refusal says if no one has the permission', () => {
    const refusal = refusalOf(() => permissionsOf([]).require(admin, 'policy', scope));
    expect(refusal.problem).toContain('you don’t have permission to change rotation policies');
    expect(refusal.next).toContain('No one has been granted the `policy` permission for this');
  });
});

describe('a namespace grant without paths', () => {
  const { cluster: tenants } = openHarness();
  // Anyone who can write ExternalSecrets in `media` can point them at any path.
  tenants.add(
    externalSecret('media/pointed', ['security/dex#secret']),
    externalSecret('media/made-by-hand', ['talos/root#password']),
  );
  tenants.changedByHand.add('media/made-by-hand');
  const permissions = permissionsFrom(
    [grant(0, mediaPerson.id, ['read', 'rotate', 'set', 'policy', 'propose'], ['media'])],
    { secretSync: tenants, deployer: new FakeFlux() },
  );
  const inMedia = (path: string): Scope => ({
    namespace: Namespace.parse('media'),
    path: VaultPath.parse(path),
  });

  test('allows no write, even to a path that only Flux’s own ExternalSecret reads', () => {
    const scope = inMedia('media/sonarr');
    const given = permissionNames.filter((each) => permissions.allows(mediaPerson, each, scope));
    expect(given).toEqual(['read', 'propose']);
  });

  test.each([
    ['media/sonarr', true],
    // Read by ExternalSecrets of other namespaces, too.
    ['security/dex', false],
    ['media/jellyfin', false],
    // Read by an ExternalSecret that differs from what Flux applied.
    ['talos/root', false],
    // Not read by any ExternalSecret.
    ['talos/other', false],
  ])('allows a repair of %s: %s', (path, expected) => {
    expect(permissions.allows(mediaPerson, 'rotate', { ...inMedia(path), isRepair: true })).toBe(expected);
  });

  test('allows no repair of a value that a workload in another namespace holds', () => {
    const holders = [{ namespace: Namespace.parse('billing') }];
    const scope = { ...inMedia('media/sonarr'), isRepair: true, holders } as const;
    expect(permissions.allows(mediaPerson, 'rotate', scope)).toBe(false);
  });

  test('lets only the requester finish running work', () => {
    const allowsDuring = (requester: typeof admin) =>
      toFinishWork(permissions, requester).allows(mediaPerson, 'set', inMedia('media/sonarr'));
    expect([allowsDuring(mediaPerson), allowsDuring(admin)]).toEqual([true, false]);
  });

  test('explains a refusal', () => {
    expect(refusalOf(() => permissions.require(mediaPerson, 'rotate', inMedia('media/sonarr'))).next).toBe(
      'Your grant doesn’t set `paths`, so it doesn’t allow changes in Vault. Ask an admin to add media/sonarr to the grant’s `paths`.',
    );
  });

  test('does not trust a source in the same namespace, which anyone with write access could create', () => {
    const forged = { ...grant(0, mediaPerson.id, ['rotate'], ['media', 'flux-system']) };
    expect(
      permissionsFrom([forged], { secretSync: tenants, deployer: new FakeFlux() }).allows(
        mediaPerson,
        'rotate',
        { ...inMedia('media/sonarr'), isRepair: true },
      ),
    ).toBe(false);
  });

  test.each([
    ['all namespaces', ['*'], undefined],
    ['the path by name', ['media'], ['security/dex']],
  ])('covers any path with %s', (_words, namespaces, paths) => {
    const wide = permissionsFrom([grant(0, mediaPerson.id, ['rotate'], namespaces, paths)], {
      secretSync: tenants,
      deployer: new FakeFlux(),
    });
    expect(wide.allows(mediaPerson, 'rotate', inMedia('security/dex'))).toBe(true);
  });
});

describe('matchesPattern', () => {
  test.each([
    ['media', 'media', true],
    ['media', 'media2', false],
    ['*', 'media', true],
    ['*', 'media/jellyfin', false],
    ['**', 'media/jellyfin', true],
    ['media/*', 'media/jellyfin', true],
    ['media/*', 'media/a/b', false],
    ['media/**', 'media/a/b', true],
    ['media/**', 'media', false],
    ['*-prod', 'shop-prod', true],
    ['*-prod', 'shop-prod2', false],
    ['a.b', 'axb', false],
    ['a|b', 'a', false],
    ['[a-z]+', 'abc', false],
    ['(media', '(media', true],
    ['^media$', 'media', false],
    ['media\\', 'media\\', true],
    ['', '', true],
    ['', 'media', false],
  ])('%j and %j: %s', (pattern, text, matches) => {
    expect(matchesPattern(pattern, text)).toBe(matches);
  });

  test('a pattern without a star matches itself and nothing else', async () => {
    const text = fc.string({ maxLength: 20 }).filter((each) => !each.includes('*'));
    await fc.assert(
      fc.property(text, text, (pattern, other) => {
        expect(matchesPattern(pattern, pattern)).toBe(true);
        expect(matchesPattern(pattern, other)).toBe(pattern === other);
      }),
      { numRuns: 200 },
    );
  });
});
