/** Plans a pull request that makes a database take an existing password from its secret. */

import { readersForDatabases } from '../../../changes/delivery/plan/database-trust.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { isInFocus } from '../../../core/names/locate.ts';
import { formatObjectName, type KeyName, manifestName, VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { quoteIfWord } from '../../../core/text.ts';
import { type Secret, singlePath } from '../../../engine/permissions/visible-secrets.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { keysNamedByReaders, keysUsedByTemplates } from '../../../keys/selection/select.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { keysRead } from './addition.ts';
import { findCluster, type PlannedUser, planDatabaseUser, userRefused } from './database-user.ts';
import { readBase } from './repository.ts';
import { type Facts, stateForChange } from './state.ts';

export interface AdoptionRequest {
  readonly secret: Secret;
  readonly key: KeyName;
  /** The Cluster and user to declare, if no database declares the user yet. */
  readonly database?: string | undefined;
  readonly user?: string | undefined;
  readonly reason?: string | undefined;
}

/**
 * Plans the adoption without changing anything. Once it is merged, the database operator sets the password whenever
 * the Secret changes, so one rotation updates both the app and the database. Throws if the password is already
 * adopted, or if its user can't be determined.
 */
export async function planAdoption(
  context: ProposalContext,
  request: AdoptionRequest,
): Promise<ProposeState> {
  const gitops = requireProposalServices(context.gitops);
  const { vault, permissions, actor } = context;
  const { secret, key, reason } = request;
  const path = singlePath(secret, vault.mount);
  const known = await existingKeyNames(vault, path, context.call);
  // The key must exist in Vault. Threat: a template renders a missing key as an empty string, and the database sets
  // that as the password.
  if (!known.includes(key)) {
    const readers = context.secretSync.readersOf(path);
    const isRead = [
      ...keysNamedByReaders(readers, path, known),
      ...keysUsedByTemplates(readers, path),
    ].includes(key);
    const named = { target: secret.name, properties: [key] };
    const enter = isRead ? suggest('secret set', named) : suggest('secret new', { ...named, kind: 'typed' });
    throw userRefused(secret.name, {
      problem: `${vault.mount}/${path} has no key named ${quoteIfWord(key)}${known.length === 0 ? '' : ` (available keys: ${known.join(', ')})`}`,
      next: say`Enter the current password with ${enter} first, and then run this command again.`,
      argument: 'property',
    });
  }
  const { reader, ...found } = await findUser(context, request, path);
  const target = manifestName(reader);
  permissions.require(actor, 'propose', { namespace: target.namespace, path });
  const [{ commit, snapshot }, existing] = await Promise.all([
    readBase(context, gitops, target),
    keysRead(context, reader),
  ]);
  const plan = await planDatabaseUser(context, snapshot, { ...found, target, path, key, existing });
  if (plan.files.length === 0) {
    throw userRefused(formatObjectName(target), {
      problem: `the settings that ${found.database.operator} needs are already in Git, but haven’t been deployed yet`,
      next: say`To find out why ${context.deployer.name} hasn’t applied them, run ${suggest('vault doctor')}.`,
    });
  }
  const keys = [{ key, made: 'stays as it is' }];
  const facts: Facts = { change: 'adopt', target, category: 'application', plan, path, keys, reason };
  return stateForChange(context, facts, commit, { database: formatObjectName(found.database) });
}

type FoundUser = Pick<PlannedUser, 'database' | 'user' | 'isDeclared'> & { readonly reader: SyncedSecret };

async function findUser(
  context: ProposalContext,
  request: AdoptionRequest,
  path: VaultPath,
): Promise<FoundUser> {
  const { secretSync, databases, call } = context;
  const { secret, key, user } = request;
  // Ignore ExternalSecrets in other clusters, because the pull request changes only this cluster's manifests.
  const own = secretSync.readersOf(path).filter((each) => isInFocus(context.view, each));
  const readers = await readersForDatabases(context, { path, readers: own });
  const { users: taken } = await databases.databaseUsers({ readers, path, keys: [key] }, call);
  const done = taken.find(
    ({ password, updateBlocker }) => updateBlocker === undefined && password.includes(key),
  );
  if (done !== undefined) {
    throw userRefused(secret.name, {
      problem: `${done.operator} already sets this password for user ${done.user} in ${done.server}`,
      next: say`To rotate it, run ${suggest('secret rotate', { target: secret.name, properties: [key] })}.`,
    });
  }
  const declared = await findDeclared(
    context,
    readers.filter((each) => readsVaultKey(each, path, key)),
  );
  if (declared !== undefined) return declared;
  const database = await findCluster(context, manifestName(secret.target), request.database);
  if (user !== undefined) return { reader: secret.target, database, user, isDeclared: false };
  throw userRefused(secret.name, {
    problem: `Chatelaine can’t tell which user of the database ${formatObjectName(database)} this password belongs to`,
    next: 'Specify the app’s database user with `--user NAME`.',
    argument: 'user',
  });
}

function readsVaultKey({ reads }: SyncedSecret, path: VaultPath, key: KeyName): boolean {
  return reads.some((read) => read.path === path && (read.how !== 'data' || read.property === key));
}

/** Finds a declared database user whose password comes from the Secret of one of these ExternalSecrets. */
async function findDeclared(
  { databases, call }: Pick<ProposalContext, 'databases' | 'call'>,
  readers: readonly SyncedSecret[],
): Promise<FoundUser | undefined> {
  for (const reader of readers) {
    for (const database of await databases.databasesIn(reader.namespace, call)) {
      const declared = database.users.find(({ secret }) => secret === reader.targetSecret);
      if (declared !== undefined) return { reader, database, user: declared.user, isDeclared: true };
    }
  }
  return undefined;
}
