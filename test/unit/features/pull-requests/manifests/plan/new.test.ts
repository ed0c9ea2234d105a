import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { KeyName, Namespace, ResourceName } from '../../../../../../src/core/names/names.ts';
import { type Files, folder, jellyfin, manifests, requestFor, snapshotOf, textIn } from '../repository.ts';

const file = `${folder}/externalsecret.yaml`;
const listing = `${folder}/kustomization.yaml`;
const schemaLine = '# yaml-language-server: $schema=https://schemas.example.org/externalsecret_v1.json';

const neighbour = `---
${schemaLine}
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: homarr
spec:
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: homarr-secret
  dataFrom:
    - extract:
        key: home/homarr
`;

const home: Files = {
  'kubernetes/apps/home/homarr/app/externalsecret.yaml': neighbour,
  'kubernetes/apps/media/jellyfin/ks.yaml': 'kind: Kustomization\n',
  [`${folder}/helmrelease.yaml`]:
    '---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata:\n  name: jellyfin\n',
  [listing]: '---\nkind: Kustomization\nresources:\n  - ./helmrelease.yaml\n',
};

describe('a new ExternalSecret', () => {
  test('with data and no neighbours, follows the configuration', async () => {
    const plan = await manifests().newExternalSecret(snapshotOf({}), requestFor('api-key', 'db-password'));
    await expect(textIn(plan, file)).toMatchFileSnapshot('goldens/data.yaml');
    expect(plan.files).toHaveLength(1);
    expect(plan.object).toEqual({
      kind: 'ExternalSecret',
      builtBy: { namespace: 'flux-system', name: 'apps' },
      target: jellyfin,
      path: file,
      secret: 'jellyfin-secret',
    });
    expect(plan.notes).toEqual([]);
  });

  test('with extract, has a template that lists its keys', async () => {
    const ask = { ...requestFor('API_KEY', 'db-password'), how: 'extract' as const };
    const plan = await manifests().newExternalSecret(snapshotOf({}), ask);
    await expect(textIn(plan, file)).toMatchFileSnapshot('goldens/extract.yaml');
  });

  test('follows its neighbours, omits a namespace that Flux sets, and is listed', async () => {
    const place = snapshotOf(home, {
      targetNamespace: 'media' as Namespace,
      substitute: { APP: 'jellyfin' },
    });
    const plan = await manifests().newExternalSecret(place, requestFor('api-key'));
    await expect(textIn(plan, file)).toMatchFileSnapshot('goldens/like-its-neighbours.yaml');
    await expect(textIn(plan, listing)).toMatchFileSnapshot('goldens/kustomization.yaml');
    expect(plan.files.map(({ path }) => path)).toEqual([file, listing]);
  });

  test('can rename keys in the Secret', async () => {
    const keys = [{ key: 'api-key' as KeyName, secretKey: 'JELLYFIN_API_KEY' }];
    const plan = await manifests().newExternalSecret(snapshotOf({}), { ...requestFor(), keys });
    expect(parse(textIn(plan, file)).spec.data[0]).toMatchObject({
      secretKey: 'JELLYFIN_API_KEY',
      remoteRef: { property: 'api-key' },
    });
  });

  test('contains no variable that Flux would substitute', async () => {
    const place = snapshotOf(home, { targetNamespace: 'media' as Namespace, substitute: {} });
    for (const how of ['data', 'extract'] as const) {
      const plan = await manifests().newExternalSecret(place, { ...requestFor('api-key', 'B'), how });
      expect(JSON.stringify(parse(textIn(plan, file)))).not.toContain('$');
    }
  });

  test.each([
    [
      'four spaces and unindented lists',
      neighbour.replace(/^( +)/gm, '$1$1').replace('        - extract', '    - extract'),
      'indented.yaml',
    ],
    [
      'no marker, no comment, the mount in the key',
      neighbour
        .replace(/^---\n.*\n/, '')
        .replace('home/homarr', 'kv/home/homarr')
        .replace('homarr-secret', 'homarr'),
      'bare.yaml',
    ],
  ])('follows neighbours with %s', async (_, text, name) => {
    const files = { 'kubernetes/apps/media/other/app/externalsecret.yaml': text };
    const plan = await manifests().newExternalSecret(snapshotOf(files), requestFor('api-key'));
    await expect(textIn(plan, file)).toMatchFileSnapshot(`goldens/${name}`);
  });

  test('ignores neighbours that use another store', async () => {
    const files = {
      'kubernetes/apps/media/other/app/externalsecret.yaml': neighbour.replace('name: vault', 'name: other'),
    };
    const plan = await manifests().newExternalSecret(snapshotOf(files), requestFor('api-key'));
    expect(textIn(plan, file)).toContain('key: kv/data/media/jellyfin');
  });

  test('gets its own file next to another ExternalSecret', async () => {
    const files = { [file]: neighbour, [listing]: 'resources:\n  - ./externalsecret.yaml\n' };
    const plan = await manifests().newExternalSecret(snapshotOf(files), requestFor('api-key'));
    expect(plan.object.path).toBe(`${folder}/externalsecret-jellyfin.yaml`);
    expect(textIn(plan, listing)).toBe(
      'resources:\n  - ./externalsecret-jellyfin.yaml\n  - ./externalsecret.yaml\n',
    );
  });

  test('is listed in a parent directory if only the parent has a kustomization', async () => {
    const above = 'kubernetes/apps/media/kustomization.yaml';
    const files = { [above]: 'namespace: media\nresources:\n  - ./jellyfin/app/helmrelease.yaml\n' };
    const plan = await manifests().newExternalSecret(
      snapshotOf(files, { path: './kubernetes/apps' }),
      requestFor('api-key'),
    );
    expect(textIn(plan, above)).toContain('  - ./jellyfin/app/externalsecret.yaml\n');
    expect(plan.notes).toEqual([
      `${folder} has no kustomization.yaml, so an entry for the new manifest was added to ${above}. Remove that entry if you later give the directory its own Flux Kustomization.`,
    ]);
    expect(parse(textIn(plan, file)).metadata).toEqual({ name: 'jellyfin' });
  });

  test('adds a note if nothing is known to build the directory', async () => {
    const plan = await manifests().newExternalSecret(snapshotOf({}, 'none'), requestFor('api-key'));
    expect(plan.notes).toEqual([
      `Make sure that this name isn’t already used elsewhere in the repository. Chatelaine only searched ${folder}.`,
      `${folder} has no kustomization.yaml and doesn’t appear to be deployed. Make sure that the new file gets applied.`,
    ]);
  });

  test.each([
    ['1h', '1h0m0s'],
    ['90m', '1h30m0s'],
    ['45s', '45s'],
    ['120s', '2m0s'],
    ['2h30m', '2h30m0s'],
    ['0s', '0s'],
  ])('writes the refresh interval %s as Go does: %s', async (refreshInterval, written) => {
    const plan = await manifests({ refreshInterval }).newExternalSecret(snapshotOf({}), requestFor('a'));
    expect(parse(textIn(plan, file)).spec.refreshInterval).toBe(written);
  });

  test('gives the same plan for the same commit', async () => {
    const once = await manifests().newExternalSecret(snapshotOf(home), requestFor('api-key'));
    expect(await manifests().newExternalSecret(snapshotOf(home), requestFor('api-key'))).toEqual(once);
  });
});

describe('a new ExternalSecret is refused', () => {
  const own = neighbour.replaceAll('homarr', 'jellyfin');
  test.each<[string, Files, Parameters<typeof snapshotOf>[1], object]>([
    [
      'if the folder has one of the same name',
      { [`${folder}/other.yaml`]: own },
      {},
      {
        code: 'manifest-exists',
        problem: `the ExternalSecret media/jellyfin is already defined in ${folder}/other.yaml`,
      },
    ],
    [
      'if a variable makes up the same name',
      { [`${folder}/other.yaml`]: own.replace('name: jellyfin', `name: \${APP}`) },
      { substitute: { APP: 'jellyfin' } },
      { code: 'manifest-exists' },
    ],
    [
      'if Flux builds one of the same name from another folder',
      {
        'kubernetes/apps/kustomization.yaml': 'resources:\n  - ./media/jellyfin/app\n  - ./elsewhere\n',
        [listing]: 'resources: []\n',
        'kubernetes/apps/elsewhere/all.yaml': `kind: ConfigMap\n---\n${own}`,
      },
      { path: './kubernetes/apps' },
      {
        code: 'manifest-exists',
        problem: 'the ExternalSecret media/jellyfin is already defined in kubernetes/apps/elsewhere/all.yaml',
      },
    ],
    [
      'if another object produces its Secret',
      { [`${folder}/other.yaml`]: own.replace('name: jellyfin\n', 'name: other\n') },
      {},
      {
        code: 'manifest-exists',
        problem: `the ExternalSecret in ${folder}/other.yaml already creates the Secret jellyfin-secret`,
      },
    ],
    [
      'if the folder belongs to another namespace',
      {},
      { targetNamespace: 'home' as Namespace },
      {
        code: 'manifest-refused',
        problem: `everything in ${folder} is deployed to the namespace home, not media`,
      },
    ],
    [
      'if the kustomization renames objects',
      { [listing]: 'namePrefix: a-\nresources: []\n' },
      {},
      {
        code: 'manifest-refused',
        problem: `the namePrefix setting in ${listing} would rename the new resource`,
      },
    ],
    [
      'if the list can’t be edited',
      { [listing]: 'resources: &a [x.yaml]\n' },
      {},
      { code: 'manifest-not-editable' },
    ],
  ])('%s', async (_, files, covering, error) => {
    await expect(
      manifests().newExternalSecret(snapshotOf(files, covering), requestFor('api-key')),
    ).rejects.toMatchObject(error);
  });

  test.each<[string, readonly { key: string; secretKey?: string }[], string]>([
    ['without keys', [], 'no key was given'],
    ['with a duplicate key', [{ key: 'a' }, { key: 'a', secretKey: 'b' }], 'the key “a” is listed twice'],
    [
      'with two Vault keys for one Secret key',
      [{ key: 'a' }, { key: 'b', secretKey: 'a' }],
      'the key “a” is listed twice',
    ],
    [
      'with a key that climbs out of its directory',
      [{ key: 'a', secretKey: '..' }],
      'one of the names isn’t a valid Secret key',
    ],
    [
      'with a key that is no valid name',
      [{ key: 'a', secretKey: 'a: b' }],
      'one of the names isn’t a valid Secret key',
    ],
  ])('%s', async (_, keys, wrong) => {
    const ask = { ...requestFor(), keys: keys as ReturnType<typeof requestFor>['keys'] };
    await expect(manifests().newExternalSecret(snapshotOf({}), ask)).rejects.toMatchObject({
      code: 'bad-argument',
      problem: wrong,
    });
  });

  test('if it does not match the schema in the cluster', async () => {
    const store = { kind: 'ClusterSecretStore', name: 1 as unknown as string } as const;
    await expect(
      manifests({ store }).newExternalSecret(snapshotOf({}), requestFor('a')),
    ).rejects.toMatchObject({
      code: 'manifest-refused',
      problem: 'the generated ExternalSecret failed validation: spec.secretStoreRef.name must be string',
    });
  });
});

test('names that YAML could read as numbers, dates or booleans stay text', async () => {
  for (const name of ['no', 'on', '1e3', '0x1f', '1970-01-01', 'null', '12']) {
    const target = { ...jellyfin, name: name as ResourceName };
    const plan = await manifests().newExternalSecret(snapshotOf({}), {
      ...requestFor('yes', '0123'),
      target,
    });
    const text = textIn(plan, plan.object.path);
    for (const version of ['1.1', '1.2'] as const) {
      expect(parse(text, { version }).metadata.name).toBe(name);
      expect(parse(text, { version }).spec.data.map((each: { secretKey: string }) => each.secretKey)).toEqual(
        ['yes', '0123'],
      );
    }
  }
});
