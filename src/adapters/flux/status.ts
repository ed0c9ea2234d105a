/** Lists the cluster's Flux Kustomizations with their sources. */

import type { Call } from '../../core/async/call.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isSameRepository } from '../../core/names/repository-url.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import type { ReviewedRepository } from './applied-from-git.ts';
import {
  folderOf,
  type GitSource,
  type Kustomization,
  Reference,
  readGitSource,
  readKustomization,
} from './objects.ts';

export interface FluxObjects {
  readonly kustomizations: readonly Kustomization[];
  readonly sources: readonly GitSource[];
}

/** 'not-installed' means that the cluster has no Kustomization kind. The bot also works without Flux. */
export type FluxStatus =
  { readonly state: 'not-installed' } | ({ readonly state: 'installed' } & FluxObjects);

export interface FluxReader {
  readonly send: Send;
  readonly repository?: ReviewedRepository | undefined;
}

/** Throws kubernetes-denied, kubernetes-unreachable. */
export async function readFluxStatus({ send, repository }: FluxReader, call: Call): Promise<FluxStatus> {
  const [listed, sources = []] = await Promise.all([
    listIfInstalled(send, 'Kustomization', readKustomization, call),
    listIfInstalled(send, 'GitRepository', readGitSource, call),
  ]);
  if (listed === undefined) return { state: 'not-installed' };
  const kustomizations = listed.map((each) => withOrigin(each, sources, repository?.url));
  if (repository === undefined) return { state: 'installed', kustomizations, sources };
  const followed = followArtifacts(kustomizations, repository);
  return { state: 'installed', ...followed, sources: [...sources, ...followed.sources] };
}

/**
 * Links an ExternalArtifact to a GitRepository by the origin revision, which source-watcher 2 passes on if the
 * ArtifactGenerator sets `originRevision`. That revision lags until the artifact changes, so its branch counts too. The
 * artifact is assumed to keep the repository's paths, which one that is built from its root doesn't.
 */
function withOrigin(kustomization: Kustomization, sources: readonly GitSource[], ownUrl = ''): Kustomization {
  const { originBranch, applied, path } = kustomization;
  if (originBranch === undefined || applied === undefined || path === '') return kustomization;
  const following = sources.filter(({ branch }) => branch === originBranch);
  const found =
    following.find(({ fetched }) => fetched === applied) ??
    following.find(({ url }) => isSameRepository(url, ownUrl));
  if (found === undefined) return kustomization;
  return { ...kustomization, origin: { kind: found.kind, namespace: found.namespace, name: found.name } };
}

/**
 * Maps the OCI artifacts in `git.artifacts` back to the repository. A path in an artifact is relative to the directory
 * that was packed, so the paths of its Kustomizations are rewritten. Each artifact also gets a source that names the
 * repository.
 */
export function followArtifacts(
  kustomizations: readonly Kustomization[],
  { url = '', branch, artifacts = {} }: ReviewedRepository,
): FluxObjects {
  const packed = new Map(Object.entries(artifacts));
  return {
    kustomizations: kustomizations.map((each) => {
      const folder = packed.get(formatObjectName(each.source));
      if (each.source.kind !== 'OCIRepository' || folder === undefined) return each;
      const inRepository = (path: string): string => folderOf(`${folder}/${path}`);
      return { ...each, path: inRepository(each.path), components: each.components.map(inRepository) };
    }),
    sources: [...packed.keys()].flatMap((source) => {
      const [namespace, name] = source.split('/');
      const read = Reference.safeParse({ namespace, name }).data;
      if (read?.namespace === undefined) return [];
      return {
        kind: 'OCIRepository' as const,
        namespace: read.namespace,
        name: read.name,
        uid: '',
        url,
        branch,
        folders: [],
        suspended: false,
        ready: { status: 'Unknown' as const, reason: '', message: '' },
      };
    }),
  };
}
