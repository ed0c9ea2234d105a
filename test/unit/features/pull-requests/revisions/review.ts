/** Lets a test edit the bot's pull request as a reviewer would, in the in-memory harness. */

import { parse, stringify } from 'yaml';
import { argoDeployments } from '../../../../../src/adapters/argo-cd/deployments.ts';
import { readApplication } from '../../../../../src/adapters/argo-cd/objects.ts';
import { predictEffects } from '../../../../../src/adapters/external-secrets/effects/predict.ts';
import { readExternalSecret } from '../../../../../src/adapters/external-secrets/external-secret.ts';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { type GitHarnessOptions, openGitHarness } from '../../../../support/git-harness.ts';
import { admin, shownText } from '../../../../support/harness.ts';
import { argoApplication, localServer, sourceAt } from '../../../adapters/argo-cd/manifests.ts';

export const folder = 'kubernetes/apps/media/jellyseerr/app';
export const file = `${folder}/externalsecret.yaml`;

export const listing = (...resources: string[]) =>
  stringify({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources });

export const entry = (key: string, property: string, secretKey = property) => ({
  secretKey,
  remoteRef: { key, property },
});

interface ReviewOptions extends GitHarnessOptions {
  readonly line?: string;
  readonly actor?: typeof admin;
  readonly deployer?: 'flux' | 'argocd';
  /** More files on the base branch. */
  readonly files?: Record<string, string>;
}

function deploymentsOfArgoCd() {
  const applications = ['jellyseerr', 'jellyfin', 'plex'].map((app) => {
    const repoURL = 'https://github.com/robin/home-ops';
    const source = sourceAt(`kubernetes/apps/media/${app}/app`, { repoURL });
    const destination = { server: localServer, namespace: 'media' };
    return readApplication(argoApplication(app, { spec: { source, destination } }));
  });
  return argoDeployments({ applications, sets: [] });
}

/** Requests a secret. `manifest` is the ExternalSecret of the pull request, for the test to change. */
export async function openReview(options: ReviewOptions = {}) {
  const { line = 'secret new media/jellyseerr api-key --kind hex', actor = admin } = options;
  const harness = openGitHarness(options);
  const { gitHost, cluster, vault } = harness;
  if (options.files !== undefined) gitHost.putAll(options.files);
  if (options.deployer === 'argocd') harness.flux.deployments = async () => deploymentsOfArgoCd();
  cluster.predictEffects = (write) => predictEffects(cluster.index, write, vault, call);
  const opened = await harness.ask(line, actor);
  const [pull] = gitHost.proposals();
  if (pull === undefined) throw new Error(shownText(opened));
  const [{ record }] = await harness.proposals.list(call);
  const manifest = parse(gitHost.fileAt(pull.branch, record.object.path));
  const card = () => harness.messages[0].at(-1);
  const seeded = new Map([...vault.secrets].map(([path, { versions }]) => [path, versions.length]));
  const review = {
    harness,
    manifest,
    card,
    title: () => plainText(card().title),
    text: () => shownText(card()).replace(/\s+/g, ' '),
    seed(path: string, values: Record<string, string>) {
      vault.put(path, values, {}, 1);
      seeded.set(path, 1);
    },
    /** The newest values at each path that has gained a version. */
    written: () =>
      Object.fromEntries(
        [...vault.secrets]
          .filter(([path, { versions }]) => seeded.get(path) !== versions.length)
          .map(([path, { versions }]) => [path, Object.fromEntries(versions.at(-1))]),
      ),
    push(
      files: Record<string, string | undefined> = { [record.object.path]: stringify(manifest) },
      by = actor === admin ? 'ada' : 'kim',
    ) {
      gitHost.pushAllTo(pull.branch, files, by);
    },
    /** Puts an ExternalSecret into the cluster, as the deployer would. */
    apply({ metadata, spec } = manifest) {
      const name = { namespace: metadata.namespace ?? 'media', name: metadata.name };
      const status = {
        conditions: [{ type: 'Ready', status: 'True', reason: 'SecretSynced' }],
        refreshTime: new Date().toISOString(),
      };
      cluster.index.put(
        readExternalSecret({ metadata: { ...name, uid: 'u', resourceVersion: '1' }, spec, status }),
      );
      const secret = cluster.index.find(name);
      if (secret !== undefined) cluster.add(secret);
    },
    /** Waits for a result or a question. */
    settle: () => harness.follow(() => harness.replies.size > 0),
    /** Approves and merges. The deployer is faster than the bot. */
    async merge(applied = manifest) {
      gitHost.approve(actor === admin ? 'kim' : 'ada');
      gitHost.merge(1);
      review.apply(applied);
      await review.settle();
    },
  };
  return review;
}

const call = { signal: new AbortController().signal, requestId: 'test' };
