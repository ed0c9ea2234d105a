import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import type { VaultPath } from '../../../../../src/core/names/names.ts';
import { snapshotAt } from '../../../../../src/features/pull-requests/plan/repository.ts';
import type {
  ManifestChange,
  Manifests,
  RepositorySnapshot,
} from '../../../../../src/repository/manifests.ts';
import { buildAsFlux, type Cluster } from '../../../../support/build-as-flux.ts';
import { objectName } from '../../../../support/fake-cluster.ts';
import { FakeFlux } from '../../../../support/fake-flux.ts';
import { FakeGitHost } from '../../../../support/fake-git-host.ts';
import { gitSource, sightOf } from '../../../../support/flux-objects.ts';
import {
  componentPerApp,
  folderPerApp,
  folderPerNamespace,
  type Miniature,
  overlays,
  sharedBase,
} from './miniatures.ts';
import { apply, manifests, requestFor } from './repository.ts';

/* Each plan is merged, and what the clusters have before and after is compared: only what was asked for has changed. */

const call = { signal: new AbortController().signal, requestId: 'test' };

async function snapshotOf({ files, roots: [root] }: Miniature): Promise<RepositorySnapshot> {
  const host = new FakeGitHost(files);
  const flux = new FakeFlux();
  flux.sight = sightOf(buildAsFlux(files, root).kustomizations, [gitSource('flux-system/flux-system')]);
  const commit = await host.head(host.base);
  return snapshotAt(host, flux, commit ?? expect.fail('the repository is empty'), call);
}

type Planning = (made: Manifests, snapshot: RepositorySnapshot) => Promise<ManifestChange>;

/** What a plan changes in each cluster, and its notes. */
async function changesOf(miniature: Miniature, plan: Planning) {
  const planned = await plan(manifests(), await snapshotOf(miniature));
  const after = apply(miniature.files, planned);
  const changes = miniature.roots.map((root) =>
    compare(buildAsFlux(miniature.files, root), buildAsFlux(after, root)),
  );
  return { changes, notes: planned.notes, files: planned.files.map(({ path }) => path) };
}

function compare({ objects: before }: Cluster, { objects: after }: Cluster): readonly string[] {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) => {
    if (!before.has(key)) return [`+ ${key}`];
    if (!after.has(key)) return [`- ${key}`];
    return isDeepStrictEqual(before.get(key), after.get(key)) ? [] : [`~ ${key}`];
  });
}

const adding =
  (name: string, path: string, key = 'TOKEN'): Planning =>
  (made, snapshot) =>
    made.addKeys(snapshot, {
      ...requestFor(key),
      target: objectName(name),
      path: path as VaultPath,
    });

const making =
  (name: string): Planning =>
  (made, snapshot) =>
    made.newExternalSecret(snapshot, { ...requestFor('TOKEN'), target: objectName(name) });

const removing =
  (name: string): Planning =>
  (made, snapshot) =>
    made.remove(snapshot, { kind: 'ExternalSecret', target: objectName(name) });

describe('if each app has a directory', () => {
  test.each([
    ['named by a variable', 'media/jellyfin'],
    ['named otherwise than its folder', 'media/n8n-secrets'],
  ])('finds an ExternalSecret that is %s', async (_, name) => {
    const path = name.replace('-secrets', '');
    expect((await changesOf(folderPerApp, adding(name, path))).changes).toEqual([
      [`~ ExternalSecret ${name}`],
    ]);
    expect((await changesOf(folderPerApp, removing(name))).changes).toEqual([[`- ExternalSecret ${name}`]]);
  });

  test('an app’s second secret goes next to the first, in the same style', async () => {
    const { changes, files, notes } = await changesOf(folderPerApp, making('media/jellyfin-db'));
    expect(changes).toEqual([['+ ExternalSecret media/jellyfin-db']]);
    const folder = 'kubernetes/apps/media/jellyfin/app';
    expect(files).toEqual([`${folder}/externalsecret-jellyfin-db.yaml`, `${folder}/kustomization.yaml`]);
    expect(notes).toEqual([
      `jellyfin-db has no directory of its own, so its manifest was added next to jellyfin, in ${folder}.`,
    ]);
  });

  test('an object that a component creates in several namespaces is left unchanged, with an explanation', async () => {
    await expect(changesOf(folderPerApp, adding('media/alerts', 'shared/alerts'))).rejects.toMatchObject({
      code: 'manifest-not-editable',
      activity: 'changing kubernetes/components/common/alerts.yaml',
      problem:
        'this change would also affect other deployments of the manifest, because it belongs to the component kubernetes/components/common, which is used in 2 places',
    });
  });

  test('an encrypted Secret or a Talos file is found in any directory', async () => {
    const snapshot = await snapshotOf(folderPerApp);
    const find = (name: string) => manifests().find(snapshot, { kind: 'Secret', target: objectName(name) });
    expect(await find('home/cluster-secrets')).toMatchObject({
      kind: 'Secret',
      path: 'kubernetes/components/common/cluster-secrets.sops.yaml',
      sharedWith: expect.stringContaining('used in 2 places'),
    });
    expect(await find('flux-system/sops-age')).toMatchObject({
      kind: 'Secret',
      path: 'bootstrap/sops-age.sops.yaml',
    });
    expect(await find('talos/talsecret')).toMatchObject({ kind: 'File', path: 'talos/talsecret.sops.yaml' });
    expect(await find('talos/other')).toBeUndefined();
  });

  test('a Secret that Flux needs for bootstrapping goes to bootstrap/, and no Kustomization lists it', async () => {
    const text = folderPerApp.files['bootstrap/sops-age.sops.yaml'] ?? '';
    const { changes, files, notes } = await changesOf(folderPerApp, (made, snapshot) =>
      made.newEncryptedSecret(snapshot, {
        target: objectName('flux-system/github-deploy-key'),
        category: 'bootstrap',
        encrypted: (_, { name, namespace }) => {
          expect(namespace).toBe('flux-system');
          return text.replace('sops-age', name);
        },
      }),
    );
    expect([changes, files]).toEqual([[[]], ['bootstrap/github-deploy-key.sops.yaml']]);
    expect(notes).toEqual([
      'Flux needs this Secret in order to start, so the file must be applied manually after the merge.',
    ]);
  });
});

test('if all apps in a namespace share a directory, a new secret goes next to its app', async () => {
  const { changes, files } = await changesOf(folderPerNamespace, making('media/sonarr'));
  expect(changes).toEqual([['+ ExternalSecret media/sonarr']]);
  expect(files).toEqual(['cluster/media/sonarr-secret.yaml', 'cluster/media/kustomization.yaml']);
  expect((await changesOf(folderPerNamespace, adding('media/jellyfin', 'media/jellyfin'))).changes).toEqual([
    ['~ ExternalSecret media/jellyfin'],
  ]);
  expect((await changesOf(folderPerNamespace, removing('media/jellyfin'))).changes).toEqual([
    ['- ExternalSecret media/jellyfin'],
  ]);
});

test('if several clusters share a base, the pull request lists the other affected clusters', async () => {
  const { changes, notes } = await changesOf(sharedBase, adding('media/jellyfin', 'media/jellyfin'));
  expect(changes).toEqual([['~ ExternalSecret media/jellyfin'], ['~ ExternalSecret media/jellyfin']]);
  expect(notes).toEqual([
    'This change also affects another cluster that deploys apps/base/jellyfin/externalsecret.yaml (see clusters/garage/apps.yaml).',
  ]);
});

describe('if each cluster’s apps refer to a shared base', () => {
  const note = (file: string): string =>
    `This change also affects another cluster that deploys apps/base/media/${file} (see apps/garage/kustomization.yaml).`;

  test('an existing secret is edited in place, and the pull request lists the other affected clusters', async () => {
    const { changes, notes } = await changesOf(overlays, adding('media/jellyfin', 'media/jellyfin'));
    expect(changes).toEqual([['~ ExternalSecret media/jellyfin'], ['~ ExternalSecret media/jellyfin']]);
    expect(notes).toEqual([note('jellyfin-secret.yaml')]);
  });

  test('a new secret goes next to its app, with the same note', async () => {
    const { changes, notes, files } = await changesOf(overlays, making('media/sonarr'));
    expect(files).toEqual([
      'apps/base/media/sonarr/sonarr-secret.yaml',
      'apps/base/media/kustomization.yaml',
    ]);
    expect(changes).toEqual([['+ ExternalSecret media/sonarr'], ['+ ExternalSecret media/sonarr']]);
    expect(notes).toContain(note('sonarr/sonarr-secret.yaml'));
  });
});

test('a Flux bootstrap file gets no note about other clusters', async () => {
  const begin = `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: flux-system, namespace: flux-system }
spec: { path: ./cluster }
`;
  const files = { ...folderPerNamespace.files, 'bootstrap/flux.yaml': begin };
  expect((await changesOf({ ...folderPerNamespace, files }, making('media/sonarr'))).notes).toEqual([]);
  const other = { ...files, 'bootstrap/flux.yaml': begin.replace('flux-system,', 'garage,') };
  expect((await changesOf({ ...folderPerNamespace, files: other }, making('media/sonarr'))).notes).toEqual([
    'This change also affects another cluster that deploys cluster/media/sonarr-secret.yaml (see bootstrap/flux.yaml).',
  ]);
});

describe('if apps include components', () => {
  test('a component that one app uses is changed', async () => {
    const { changes } = await changesOf(componentPerApp, adding('media/sonarr-once', 'media/once'));
    expect(changes).toEqual([['~ ExternalSecret media/sonarr-once']]);
  });

  test('a component that several apps use is left unchanged', async () => {
    for (const plan of [adding('media/sonarr-backup', 'shared/backup'), removing('media/sonarr-backup')])
      await expect(changesOf(componentPerApp, plan)).rejects.toMatchObject({
        problem:
          'this change would also affect other deployments of the manifest, because it belongs to the component components/backup, which is used in 2 places',
      });
  });
});
