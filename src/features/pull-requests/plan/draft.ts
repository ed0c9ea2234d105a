/** Plans the YAML that a requester commits instead of the bot. */

import type { KeyName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { keyNamesOf } from '../../../keys/values/sources.ts';
import type { Draft, RepositoryReader } from '../../../repository/manifests.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { NewSecretRequest } from '../../../workflows/proposals/request.ts';
import type { ManifestServices, ProposalContext } from '../../../workflows/proposals/services.ts';
import { keysRead, vaultPathOf } from './addition.ts';
import { assertNameIsFree, assertSecretIsFree, type Deployed, overwriteWarnings } from './collisions.ts';
import { assertPathIsFree } from './new.ts';
import { chooseNewPath } from './new-path.ts';
import { readBase } from './repository.ts';
import { reservedWarnings } from './reserved-paths.ts';

/**
 * Drafts a whole ExternalSecret. Like a pull request, it throws if the name, the Secret or the Vault path is taken, or
 * if the requester can't use them. Threat: the pasted manifest replaces another app's Secret, or reads its values.
 */
export async function draftNewSecret(
  context: ProposalContext,
  services: ManifestServices,
  { category, sources, store, ...request }: NewSecretRequest,
): Promise<Draft | undefined> {
  const target = parseTarget(request.target, context.view);
  const { gitops } = context;
  const known =
    gitops === undefined ? withoutGit(context) : (await readBase(context, gitops, target)).snapshot;
  const { repository } = known;
  const newPath = await chooseNewPath(context, services, {
    target,
    chosen: request.path,
    sources,
    repository,
  });
  const { path } = newPath;
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace, path });
  await assertNameIsFree(context, known, { kind: 'ExternalSecret', target });
  await assertPathIsFree(context, path);
  const keys = keyNamesOf(sources).map((key) => ({ key }));
  const draft = await services.manifests.draftExternalSecret({ target, category, store, path, keys });
  if (draft === undefined) return undefined;
  const object = { kind: 'ExternalSecret' as const, target, secret: draft.secret };
  await assertSecretIsFree(context, known, object);
  const warnings = [...overwriteWarnings(context, object), ...reservedWarnings(newPath)];
  return { lines: draft.lines, notes: [...warnings, ...draft.notes] };
}

/** The deployer is only asked for an object's applier together with a repository, so that stays unknown. */
function withoutGit({
  deployer,
  call,
}: ProposalContext): Deployed & { readonly repository?: RepositoryReader } {
  return {
    appliedBy: async () => undefined,
    neededBy: async (secret, which) => (await deployer.deployments(call)).usersOfSecret(secret, which),
  };
}

/** Drafts the entries for more keys. Undefined if a name is in use, because its entry would replace a value. */
export async function draftAddition(
  context: ProposalContext,
  services: ManifestServices,
  request: NewSecretRequest,
  secret: SyncedSecret,
): Promise<Draft | undefined> {
  const target = parseTarget(request.target, context.view);
  const path = vaultPathOf(secret, services.pathFor(target), request.path);
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace, path });
  const { reads, templateKeys } = secret;
  const inVault: readonly KeyName[] = [...(await keysRead(context, secret)).values()].flat();
  const taken = new Set([...inVault, ...reads.map(({ secretKey }) => secretKey), ...(templateKeys ?? [])]);
  const keys = keyNamesOf(request.sources).map((key) => ({ key }));
  if (keys.some(({ key }) => taken.has(key))) return undefined;
  return services.manifests.draftKeys({ target, path, keys }, templateKeys !== undefined);
}
