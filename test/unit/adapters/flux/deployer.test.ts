import { describe, expect, test } from 'vitest';
import type { Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { GitTree, ReadTree } from '../../../../playground/kubernetes/flux/build.ts';
import type { KubernetesApi } from '../../../../src/adapters/clients/kubernetes/api.ts';
import { createFluxDeployer } from '../../../../src/adapters/flux/deployer.ts';
import { fluxDeployments } from '../../../../src/adapters/flux/deployments.ts';
import { readGitSource, readKustomization } from '../../../../src/adapters/flux/objects.ts';
import { followArtifacts } from '../../../../src/adapters/flux/status.ts';
import { RepositoryName } from '../../../../src/core/names/git.ts';
import { CommitId } from '../../../../src/core/names/names.ts';
import type { ApplyOutcome } from '../../../../src/core/ports/deployer.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';
import { call, codeOf, name, startCluster, type TestCluster, until } from '../cluster.ts';

const url = 'ssh://git@github.com/robin/home-ops.git';
const commit = (digit: string): CommitId => CommitId.parse(digit.repeat(40));
const apps = name('flux-system/apps');

function configMap(object: string): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${object}}\ndata: {word: "\${WORD}"}\n`;
}

const source: Manifest = {
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  kind: 'GitRepository',
  metadata: { name: 'home-ops', namespace: 'flux-system' },
  spec: { interval: '1h', url, ref: { branch: 'main' } },
};

function kustomization(more: object = {}, object = 'apps'): Manifest {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: object, namespace: 'flux-system' },
    spec: {
      interval: '1h',
      path: './apps/',
      prune: true,
      targetNamespace: 'media',
      sourceRef: { kind: 'GitRepository', name: 'home-ops' },
      postBuild: { substitute: { WORD: 'hello' } },
      ...more,
    },
  };
}

interface Git {
  commit: CommitId;
  files: Record<string, string>;
}

/** A cluster with Flux and a repository in memory, whose first commit is applied. */
async function startFlux(more: object = {}): Promise<TestCluster & { readonly git: Git }> {
  const git: Git = { commit: commit('a'), files: { 'apps/one.yaml': configMap('one'), 'README.md': 'no' } };
  const trees: ReadTree = async (asked, branch): Promise<GitTree | undefined> =>
    asked === url && branch === 'main'
      ? { commit: git.commit, files: new Map(Object.entries(git.files)) }
      : undefined;
  const cluster = await startCluster({
    objects: [
      source,
      kustomization(more),
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } },
    ],
    standIn: { trees },
    options: { timing: { failureGraceMs: 100, fallbackPollMs: 60, pollMs: 20, refetchAfterMs: 60 } },
  });
  await until(
    () => cluster.standIn.object('GitRepository', 'flux-system', 'home-ops')?.status !== undefined,
    'the source to be fetched',
  );
  return { ...cluster, git };
}

function apply(
  { adapter }: TestCluster,
  wanted: CommitId,
  more: { ms?: number; mark?: string; isDescendant?: (other: CommitId) => Promise<boolean> } = {},
): Promise<ApplyOutcome> {
  const { ms = 10_000, mark = 'op-1', isDescendant } = more;
  const asked = { unit: apps, commit: wanted, ...(isDescendant && { isDescendant }) };
  return adapter.deployer.apply(asked, mark, call(ms));
}

function marksOf({ standIn }: TestCluster): readonly (string | undefined)[] {
  return (['GitRepository', 'Kustomization'] as const).map(
    (kind) =>
      standIn.objects(kind, 'flux-system')[0]?.metadata.annotations?.['reconcile.fluxcd.io/requestedAt'],
  );
}

describe('Flux', () => {
  test('is reported as not installed if the cluster lacks its kinds, which is not an error', async () => {
    const cluster = await startCluster();
    const coverage = async () =>
      (await cluster.adapter.deployer.deployments(call())).coverageOf({ url, branch: 'main', path: 'apps' });
    expect(await coverage()).toMatchObject({ why: 'no GitOps controller was found in this cluster' });
    cluster.standIn.faults.missingGroups.add('kustomize.toolkit.fluxcd.io');
    expect(await coverage()).toMatchObject({ why: 'no GitOps controller was found in this cluster' });
    expect(await apply(cluster, commit('a'))).toMatchObject({ state: 'gone' });
  });

  test('is listed with everything that decides which Kustomization applies a file', async () => {
    const cluster = await startFlux({ dependsOn: [{ name: 'store', namespace: 'security' }], suspend: true });
    const deployments = await cluster.adapter.deployer.deployments(call());
    expect(deployments.unitsFollowing({ url, branch: 'main' })).toMatchObject([
      { id: apps, path: 'apps', targetNamespace: 'media', substitute: { WORD: 'hello' } },
    ]);
    expect({
      kustomizations: cluster.standIn.objects('Kustomization', 'flux-system').map(readKustomization),
      sources: cluster.standIn.objects('GitRepository', 'flux-system').map(readGitSource),
    }).toMatchObject({
      kustomizations: [
        {
          ...apps,
          path: 'apps',
          source: { kind: 'GitRepository', ...name('flux-system/home-ops') },
          targetNamespace: 'media',
          components: [],
          variables: { WORD: 'hello' },
          suspended: true,
          dependsOn: [name('security/store')],
        },
      ],
      sources: [
        {
          url: 'ssh://github.com/robin/home-ops.git',
          branch: 'main',
          fetched: commit('a'),
          suspended: false,
        },
      ],
    });
  });

  test('is tracked if it reads an artifact that is built from the repository', () => {
    const { metadata, spec } = kustomization({
      sourceRef: { kind: 'OCIRepository', name: 'home-ops' },
      components: ['../components/backup'],
    });
    const digest = `latest@sha256:${'0'.repeat(64)}`;
    const read = readKustomization({
      metadata: { ...metadata, uid: 'x' },
      spec,
      status: { lastAppliedRevision: digest, lastAppliedOriginRevision: `main@sha1:${commit('a')}` },
    });
    if (read === undefined) throw new Error('it is no Kustomization');
    expect(read).toMatchObject({ applied: commit('a'), path: 'apps', components: ['components/backup'] });
    const followed = followArtifacts([read], {
      name: RepositoryName.parse('robin/home-ops'),
      url: 'https://github.com/robin/home-ops',
      branch: 'main',
      artifacts: { 'flux-system/home-ops': 'kubernetes' },
    });
    expect(followed.kustomizations).toMatchObject([
      { path: 'kubernetes/apps', components: ['kubernetes/components/backup'] },
    ]);
    expect(
      fluxDeployments({ state: 'installed', ...followed }).coverageOf({
        url,
        branch: 'main',
        path: 'kubernetes/apps/x.yaml',
      }),
    ).toMatchObject({ state: 'covered', unit: { id: apps } });
  });

  test('applies a commit on request: first the source, then the Kustomization', async () => {
    const cluster = await startFlux();
    cluster.git.commit = commit('b');
    cluster.git.files['apps/two.yaml'] = configMap('two');
    expect(await apply(cluster, commit('b'))).toEqual({ state: 'applied', commit: commit('b') });
    expect(marksOf(cluster)[0]).toBe('op-1');
    expect(cluster.standIn.object('ConfigMap', 'media', 'two')?.data).toEqual({ word: 'hello' });
    const deployments = await cluster.adapter.deployer.deployments(call());
    const object = { namespace: 'media', name: 'two', group: '', kind: 'ConfigMap' };
    expect(deployments.applierOf(object)).toMatchObject(apps);
  });

  test('gets no request for a commit that is already applied', async () => {
    const cluster = await startFlux();
    expect(await apply(cluster, commit('a'))).toMatchObject({ state: 'applied' });
    const before = marksOf(cluster);
    expect(await apply(cluster, commit('a'), { mark: 'op-2' })).toMatchObject({ state: 'applied' });
    expect(marksOf(cluster)).toEqual(before);
  });

  test('may apply a later commit that contains the requested one', async () => {
    const cluster = await startFlux();
    cluster.git.commit = commit('c');
    const asked: CommitId[] = [];
    const isDescendant = async (other: CommitId): Promise<boolean> => {
      asked.push(other);
      return other === commit('c');
    };
    const outcome = await apply(cluster, commit('b'), { isDescendant });
    expect(outcome).toEqual({ state: 'applied', commit: commit('c') });
    expect(asked.filter((each) => each === commit('c'))).toHaveLength(1);
  });

  test('is asked again if the Git host shows the commit late', async () => {
    const cluster = await startFlux();
    const wait = apply(cluster, commit('b'));
    await until(() => (marksOf(cluster)[0] ?? '').startsWith('op-1.'), 'a second request');
    cluster.git.commit = commit('b');
    expect(await wait).toEqual({ state: 'applied', commit: commit('b') });
  });

  test('gets no request while it is suspended', async () => {
    const cluster = await startFlux({ suspend: true });
    expect(await apply(cluster, commit('b'))).toEqual({
      state: 'suspended',
      what: 'Kustomization flux-system/apps',
    });
    expect(marksOf(cluster)).toEqual([undefined, undefined]);
  });

  test('reports what fails, and for which commit', async () => {
    const cluster = await startFlux();
    cluster.git.commit = commit('b');
    cluster.git.files['apps/two.yaml'] = 'kind: ConfigMap\n';
    expect(await apply(cluster, commit('b'))).toMatchObject({
      state: 'failed',
      what: 'Kustomization flux-system/apps',
      reason: 'BuildFailed',
      message: 'the kustomize build failed',
      commit: commit('b'),
    });
  });

  test('reports what is still pending on timeout', async () => {
    const cluster = await startFlux({ dependsOn: [{ name: 'store' }] });
    const outcome = await apply(cluster, commit('a'), { ms: 2_500 });
    expect(outcome).toEqual({
      state: 'late',
      what: expect.stringContaining('it is waiting for the Kustomization flux-system/store'),
    });
    expect(await apply(cluster, commit('b'), { ms: 2_500 })).toEqual({
      state: 'late',
      what: expect.stringContaining('has fetched aaaaaaa, which doesn’t include commit bbbbbbb'),
    });
  });

  test('gets no request unless the admission policy is enforced', async () => {
    const cluster = await startFlux();
    cluster.standIn.faults.noAdmissionPolicy = true;
    cluster.git.commit = commit('b');
    expect(await codeOf(apply(cluster, commit('b')))).toBe('policy-not-enforced');
  });

  test('reports that a Kustomization is gone', async () => {
    const cluster = await startFlux();
    cluster.standIn.remove('Kustomization', 'flux-system', 'apps');
    expect(await apply(cluster, commit('b'))).toMatchObject({ state: 'gone' });
  });
});

const canary = 'CANARY-6f1c0d';

test.each([
  [
    `Secret/media/jellyfin dry-run failed (Invalid): Secret "jellyfin" is invalid: data: Invalid value: "${canary}"`,
    'Secret/media/jellyfin: it is not valid',
  ],
  [
    `Namespace/gaming/x dry-run failed (NotFound): namespaces "gaming" not found ${canary}`,
    'Namespace/gaming/x: the namespace gaming does not exist',
  ],
  [`secrets "${canary}" is forbidden: exceeded quota: team`, 'the namespace’s ResourceQuota is full'],
  [`failed calling webhook "${canary}": connection refused`, 'an admission webhook can’t be called'],
  [`decryption failed for 'jellyfin': cannot parse ${canary}`, 'a file could not be decrypted'],
  [`something new about ${canary}`, 'for details, run `kubectl describe kustomization -n flux-system apps`'],
])('describes a failure without quoting the Flux message: %s', (message, expected) => {
  const conditions = [{ type: 'Ready', status: 'False', reason: 'ReconciliationFailed', message }];
  const metadata = { name: 'apps', namespace: 'flux-system', uid: 'u' };
  const read = readKustomization({ ...kustomization(), metadata, status: { conditions } });
  expect(read?.ready.message).toBe(expected);
  expect(JSON.stringify(read)).not.toContain(canary);
});

test('reads the Secrets that a Kustomization requires, and skips optional ones', () => {
  const spec = {
    decryption: { provider: 'sops', secretRef: { name: 'sops-age' } },
    postBuild: {
      substituteFrom: [
        { kind: 'Secret', name: 'variables' },
        { kind: 'Secret', name: 'more', optional: true },
        { kind: 'ConfigMap', name: 'settings' },
      ],
    },
  };
  const metadata = { name: 'apps', namespace: 'flux-system', uid: 'u' };
  expect(readKustomization({ ...kustomization(spec), metadata })?.secrets).toEqual(['sops-age', 'variables']);
});

test('a failure after the source has recovered gets its own retry period', async () => {
  const clock = manualClock();
  const began = clock.monotonic();
  const wanted = commit('b');
  const failing = [{ type: 'Ready', status: 'False', reason: 'Failed', message: 'no' }];
  const hasRecovered = (): boolean => clock.monotonic() - began >= 7_000;
  const asked = {
    resourceVersion: '1',
    uid: 'u',
    annotations: { 'reconcile.fluxcd.io/requestedAt': 'op-1' },
  };
  const objects: Readonly<Record<string, () => object>> = {
    GitRepository: () => ({
      ...source,
      metadata: { ...source.metadata, ...asked },
      status: {
        lastHandledReconcileAt: 'op-1',
        ...(hasRecovered() ? { artifact: { revision: `main@sha1:${wanted}` } } : { conditions: failing }),
      },
    }),
    Kustomization: () => {
      const made = kustomization();
      const status = { lastAttemptedRevision: `main@sha1:${wanted}`, conditions: failing };
      return { ...made, metadata: { ...made.metadata, ...asked }, status };
    },
  };
  const flux = createFluxDeployer({
    appliedFromGit: () => undefined,
    api: { get: async ({ kind }: { kind: string }) => objects[kind]?.() } as unknown as KubernetesApi,
    admission: { require: async () => undefined },
    send: undefined as never,
    clock,
    failureGraceMs: 8_000,
    pollMs: 1_000,
    refetchAfterMs: 60_000,
  });
  let outcome: ApplyOutcome | undefined;
  const apply = async (): Promise<void> => {
    outcome = await flux.apply({ unit: apps, commit: wanted }, 'op-1', call());
  };
  void apply();
  await clock.advance(12_000);
  expect(outcome).toBeUndefined();
  await clock.advance(5_000);
  expect(outcome).toMatchObject({ state: 'failed', what: 'Kustomization flux-system/apps' });
});

test.each([
  [{ substituteStrategy: 'Always' }, {}],
  [{ substituteStrategy: 'WithVariables' }, undefined],
])('a Kustomization with postBuild %j substitutes the variables %j', (postBuild, variables) => {
  const manifest = kustomization({ postBuild });
  const read = readKustomization({ ...manifest, metadata: { ...manifest.metadata, uid: 'u' } });
  expect([read?.name, read?.variables]).toEqual(['apps', variables]);
});
