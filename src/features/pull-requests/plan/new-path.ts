/** Chooses the Vault path for a new secret's values. */

import { errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { isWeak, type Score } from '../../../core/leave-one-out.ts';
import { isInFocus, locate } from '../../../core/names/locate.ts';
import type { PlainObjectName, VaultPath } from '../../../core/names/names.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { ValueSource } from '../../../keys/values/sources.ts';
import type { RepositoryReader } from '../../../repository/manifests.ts';
import {
  learnVaultPaths,
  type PathCandidate,
  type PathGuess,
} from '../../../repository/naming/vault-paths.ts';
import { yamlFiles } from '../../../repository/references.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { isRepeatedRequest, type RequestedValues } from './repeated-request.ts';
import { assertNotReserved, type Reservations, reservedPaths } from './reserved-paths.ts';

type PathContext = Pick<
  RequestContext,
  'actor' | 'call' | 'cluster' | 'permissions' | 'secretSync' | 'vault' | 'view'
>;

export interface NewPath {
  readonly path: VaultPath;
  readonly doubt?: PathDoubt | undefined;
  /** Other likely paths that the requester may use. */
  readonly alternatives: readonly VaultPath[];
  /** Whether an open proposal for another secret has the same path. */
  readonly isReserved?: boolean;
}

/** no-pattern: the existing paths don't agree. adapted: their pattern doesn't fit this secret. */
export type PathDoubt = { readonly code: 'no-pattern'; readonly score: Score } | { readonly code: 'adapted' };

interface PathRequest {
  readonly target: PlainObjectName;
  /** The path from `--path`. */
  readonly chosen: VaultPath | undefined;
  readonly sources: readonly ValueSource[];
  readonly repository?: RepositoryReader | undefined;
  /** The paths that a secret with this name has left behind. */
  readonly former?: readonly VaultPath[];
}

const maxAlternatives = 2;

/** Each candidate costs a request to Vault. */
const maxCandidates = 8;

/**
 * Returns the chosen path, the configured one, or else the best guess that the requester may use. Throws if they
 * can't choose that path.
 */
export async function chooseNewPath(
  context: PathContext,
  gitops: Reservations & Pick<ProposalServices, 'pathFor' | 'learnsPaths'>,
  request: PathRequest,
): Promise<NewPath> {
  const { target, chosen, repository } = request;
  const configured = gitops.pathFor(target);
  const guess = gitops.learnsPaths === true ? await guessPath(context, target, repository) : undefined;
  const reserved = await reservedPaths(gitops, target, context.call);
  const unreserved = (guess?.candidates ?? []).filter(({ path }) => !reserved.has(path));
  const usable = await usableCandidates(context, request, unreserved, configured);
  const only = (path: VaultPath): NewPath => ({ path, alternatives: [], isReserved: reserved.has(path) });
  if (chosen !== undefined) {
    if (chosen !== configured && usable.every(({ path }) => path !== chosen))
      assertMayChoose(context, target, chosen);
    await assertNotReserved(gitops, { target, path: chosen }, context.call);
    return only(chosen);
  }
  const [best, ...others] = usable;
  if (guess === undefined) return only(configured);
  if (best === undefined) return { ...only(configured), doubt: { code: 'adapted' } };
  return {
    path: best.path,
    doubt: doubtPath(guess, best, configured),
    alternatives: others
      .toSorted((one, other) => Number(one.isAdapted) - Number(other.isAdapted))
      .slice(0, maxAlternatives)
      .map(({ path }) => path),
  };
}

function doubtPath(guess: PathGuess, best: PathCandidate, configured: VaultPath): PathDoubt | undefined {
  // A few odd neighbours are no reason to question the default path, if the repository as a whole is predictable.
  if (isWeak(guess.score) && (best.path !== configured || isWeak(guess.overall)))
    return { code: 'no-pattern', score: guess.score };
  return best.isAdapted || best.path !== guess.candidates[0]?.path ? { code: 'adapted' } : undefined;
}

/** Learns from the secrets of one cluster, because each cluster may have its own prefix. */
async function guessPath(
  { cluster, secretSync, view }: PathContext,
  target: PlainObjectName,
  repository: RepositoryReader | undefined,
): Promise<PathGuess | undefined> {
  if (!cluster.health().ready) return undefined;
  const readers = secretSync
    .externalSecrets()
    .filter((each) => isInFocus(view, each))
    .map((each) => ({ name: each.name, namespace: locate(view, each).namespace, paths: pathsOf(each) }));
  const files = repository === undefined ? [] : (await yamlFiles(repository)).files;
  return learnVaultPaths(readers, files).guess(target);
}

/** A guess must not fail where the default path works, so taken paths are left out. The default fails with advice. */
async function usableCandidates(
  context: PathContext,
  { target, sources, former = [] }: PathRequest,
  candidates: readonly PathCandidate[],
  configured: VaultPath,
): Promise<readonly PathCandidate[]> {
  const { actor, permissions, secretSync } = context;
  const isFree = async ({ path, isForSeveral }: PathCandidate): Promise<boolean> => {
    if (path === configured) return true;
    if (isForSeveral ? secretSync.readersOf(path).length > 0 : isReadElsewhere(context, target, path))
      return false;
    return former.includes(path) || isFreeInVault(context, { target, path, sources });
  };
  const allowed = uniqueBy(candidates, ({ path }) => path)
    .filter(({ path }) => permissions.allows(actor, 'propose', { namespace: target.namespace, path }))
    .slice(0, maxCandidates);
  const free = await Promise.all(allowed.map(isFree));
  return allowed.filter((_, at) => free[at]);
}

/** A path whose values a reverted request left behind is free for the same request. */
async function isFreeInVault(context: PathContext, request: RequestedValues): Promise<boolean> {
  try {
    await context.vault.metadata(request.path, context.call);
    return await isRepeatedRequest(context, request);
  } catch (error) {
    if (!isKnownError(error, 'vault-missing', 'vault-denied')) throw error;
    return error.code === 'vault-missing';
  }
}

/** Threat: someone supplies the value for a path that another team's ExternalSecret is waiting for. */
function isReadElsewhere(
  { secretSync, view }: PathContext,
  target: PlainObjectName,
  path: VaultPath,
): boolean {
  return secretSync
    .readersOf(path)
    .some((each) => locate(view, each).namespace !== target.namespace && pathsOf(each).includes(path));
}

/** Throws unless the actor may type this path for the secret. */
export function assertMayChoose(context: PathContext, target: PlainObjectName, path: VaultPath): void {
  context.permissions.require(context.actor, 'propose', {
    namespace: target.namespace,
    path,
    isChosen: true,
  });
  if (!isReadElsewhere(context, target, path)) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: 'planning a new secret',
    problem: `an ExternalSecret in another namespace already reads ${path}`,
    next: 'Choose another path, or omit `--path`.',
  });
}
