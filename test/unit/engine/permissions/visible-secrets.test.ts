import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { type Actor, formatObjectName, KeyName, Namespace } from '../../../../src/core/names/names.ts';
import { permissionsFrom } from '../../../../src/engine/permissions/check-permission.ts';
import type { Permission } from '../../../../src/engine/permissions/permissions.ts';
import {
  type Secrets,
  secretsVisibleTo,
  singlePath,
} from '../../../../src/engine/permissions/visible-secrets.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../support/fake-flux.ts';
import { admin, grant, mediaPerson, openHarness, stranger } from '../../../support/harness.ts';

const { cluster } = openHarness();

function secretsOf(actor: Actor): Secrets {
  return secretsVisibleTo({
    actor,
    secretSync: cluster,
    workloads: cluster,
    mount: 'kv',
    permissions: permissionsFrom(
      [
        grant(0, '@platform-admins', ['read', 'rotate', 'sync', 'policy'], ['*']),
        grant(1, mediaPerson.id, ['read', 'rotate'], ['media'], ['media/**']),
      ],
      { secretSync: cluster, deployer: new FakeFlux() },
    ),
  });
}

function faultOf(
  target: string,
  actor = admin,
  right: Permission = 'read',
  keys: readonly string[] = [],
): ChatelaineError {
  try {
    const named = keys.map((name) => KeyName.parse(name));
    singlePath(secretsOf(actor).find(target, right, named), 'kv');
  } catch (error) {
    if (error instanceof ChatelaineError) return error;
    throw error;
  }
  throw new Error(`${target} was found`);
}

describe('find', () => {
  test('by namespace and name, with every reader of its path', () => {
    const secret = secretsOf(admin).find('media/jellyfin', 'rotate');
    expect(secret.where).toBe('kv/media/jellyfin');
    expect(secret.readers.map(formatObjectName)).toEqual(['home/homarr', 'media/jellyfin']);
  });

  test('by its name alone if that is unique', () => {
    expect(secretsOf(admin).find('jellyfin', 'read').name).toBe('media/jellyfin');
  });

  test('a bare name only has to be unique among the secrets that the user can see', () => {
    expect(faultOf('sonarr')).toMatchObject({
      code: 'ambiguous-secret',
      candidates: ['home/sonarr', 'media/sonarr'],
    });
    expect(secretsOf(mediaPerson).find('sonarr', 'read').name).toBe('media/sonarr');
  });

  test('a secret with two paths is ambiguous unless a key is given', () => {
    const fault = faultOf('media/gallery');
    expect(fault.code).toBe('ambiguous-secret');
    expect(fault.problem).toBe(
      'this secret reads from 2 Vault paths: kv/media/gallery (user), kv/shared/smtp (password)',
    );
    const decided = secretsOf(admin).find('media/gallery', 'rotate', [KeyName.parse('password')]);
    expect(singlePath(decided, 'kv')).toBe('shared/smtp');
    expect(faultOf('media/gallery', admin, 'rotate', ['user', 'password']).code).toBe('ambiguous-secret');
  });

  test("readers that use a search are listed, but can't be targets", () => {
    expect(secretsOf(admin).find('home/paperless', 'read').readers.map(formatObjectName)).toContain(
      'home/search',
    );
    expect(faultOf('home/search').problem).toBe(
      'the ExternalSecret doesn’t refer to any path in the Vault mount “kv”',
    );
  });

  test('without permission, the response is the same for existing and missing secrets', () => {
    const there = faultOf('security/dex', mediaPerson);
    const notThere = faultOf('security/nothing', mediaPerson);
    expect(there.code).toBe('not-permitted');
    expect(notThere).toMatchObject({ code: there.code, problem: there.problem, next: there.next });
    expect(faultOf('dex', mediaPerson)).toMatchObject({ code: 'no-such-secret' });
    expect(faultOf('dex', mediaPerson).candidates).toBeUndefined();
    expect(faultOf('media/jellyfin', stranger).code).toBe('not-permitted');
  });

  test('a path outside the grant is refused, though the namespace is in it', () => {
    expect(faultOf('media/gallery', mediaPerson)).toMatchObject({
      code: 'not-permitted',
      problem: 'you don’t have permission to view secrets in media (Vault path shared/smtp)',
    });
  });

  test('one permission does not imply others', () => {
    expect(faultOf('media/jellyfin', mediaPerson, 'sync').problem).toBe(
      'you don’t have permission to sync secrets in media',
    );
    expect(faultOf('jellyfin', mediaPerson, 'policy').code).toBe('not-permitted');
  });

  test.each([
    ['jelly', 'Did you mean media/jellyfin?'],
    ['home/jellyfin', 'Did you mean media/jellyfin?'],
    ['nothing', 'To see all secrets, run `/secret list`.'],
  ])('%s does not exist: %s', (target, next) => {
    expect(faultOf(target)).toMatchObject({ code: 'no-such-secret', next });
  });

  test('suggests only secrets that the person may see', () => {
    expect(faultOf('media/dex', mediaPerson).next).toBe('To see all secrets, run `/secret list`.');
    expect(faultOf('galler', mediaPerson).next).toBe('To see all secrets, run `/secret list`.');
  });

  test.each(['', '/', '../etc', 'a b', 'kv/../x', 'media/jellyfin?version=1', '-', 'jellyfin\n'])(
    '%j is not the name of a secret',
    (target) => {
      expect(faultOf(target)).toMatchObject({
        code: 'bad-argument',
        problem: expect.stringContaining('is not a valid name') as string,
      });
    },
  );

  test.each(['a/b/c', 'Media/Jellyfin'])('%j is left to the resolver, because it may be a path', (target) => {
    expect(faultOf(target)).toMatchObject({ code: 'bad-argument', unknownNames: { words: [target] } });
  });
});

describe('all', () => {
  test('returns the secrets that the user can read, sorted, optionally in one namespace', () => {
    const names = (actor: Actor, namespace?: string): readonly string[] =>
      secretsOf(actor)
        .all(namespace === undefined ? undefined : Namespace.parse(namespace))
        .map(formatObjectName);
    expect(names(mediaPerson)).toEqual(['media/jellyfin', 'media/sonarr']);
    expect(names(mediaPerson, 'home')).toEqual([]);
    expect(names(stranger)).toEqual([]);
    expect(names(admin)).toHaveLength(8);
    expect(names(admin, 'home')).toEqual(['home/homarr', 'home/paperless', 'home/search', 'home/sonarr']);
  });

  test('every listed secret can be found, because both use the same rule', () => {
    cluster.add(externalSecret('media/borrowed', ['home/paperless#secret-key']));
    const secrets = secretsVisibleTo({
      actor: mediaPerson,
      secretSync: cluster,
      workloads: cluster,
      mount: 'kv',
      permissions: permissionsFrom(
        [
          grant(0, mediaPerson.id, ['read'], ['media'], ['media/**']),
          grant(1, mediaPerson.id, ['read'], ['home'], ['home/**']),
        ],
        { secretSync: cluster, deployer: new FakeFlux() },
      ),
    });
    for (const each of secrets.all()) {
      if (each.name !== 'search') expect(() => secrets.find(formatObjectName(each), 'read')).not.toThrow();
    }
    expect(secrets.all().map(formatObjectName)).not.toContain('media/borrowed');
  });
});

test('consumers are the workloads that use the Secrets of the readers', () => {
  const secrets = secretsOf(admin);
  const { readers } = secrets.find('media/jellyfin', 'read');
  expect(
    secrets
      .consumersOf(readers)
      .map(({ workload, reader }) => [formatObjectName(workload), formatObjectName(reader)]),
  ).toEqual([
    ['home/homarr', 'home/homarr'],
    ['media/jellyfin', 'media/jellyfin'],
  ]);
});
