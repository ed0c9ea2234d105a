/** Plans a pull request that adds keys to an existing secret. */

import { findKnownRefusal } from '../../../changes/checks/known-refusals.ts';
import { assertIssuedKeysEntered } from '../../../changes/checks/path-checks.ts';
import { writeCommand } from '../../../changes/entry/command.ts';
import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import { assertCanAdd } from '../../../changes/operations/version/plan.ts';
import { say, storedCommand, suggest, type Wording } from '../../../core/cards/message.ts';
import type { ShellCommand } from '../../../core/cards/shell-command.ts';
import {
  adviceOf,
  amendError,
  type ChatelaineError,
  errorBeforeChange,
  isKnownError,
} from '../../../core/errors.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import {
  formatObjectName,
  type KeyName,
  type ObjectName,
  type VaultPath,
} from '../../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { listInProse, plural } from '../../../core/text.ts';
import { noEffects } from '../../../engine/gate.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { surroundingsOf } from '../../../keys/answer/read.ts';
import { existingKeyNames, existingKeys } from '../../../keys/selection/existing.ts';
import { assertNoneHidesNested } from '../../../keys/selection/nested.ts';
import { keyNamesOf, userProvidedNames, type ValueSource } from '../../../keys/values/sources.ts';
import type { ManifestChange, RepositorySnapshot, RequestedKey } from '../../../repository/manifests.ts';
import { describeNote } from '../../../repository/notes.ts';
import { adaptToDecoding } from '../../../workflows/new-values/decoded-values.ts';
import { adaptToFlux, secretsOf } from '../../../workflows/new-values/substituted-values.ts';
import { approvedValues } from '../../../workflows/proposals/approved-values.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { isStoredInVault, type NewSecretRequest } from '../../../workflows/proposals/request.ts';
import { type ProposalContext, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { qualifiedTarget } from '../../../workflows/proposals/views.ts';
import { plannedWrite } from '../apply/write-values.ts';
import { planDatabaseUser, userForNewPassword } from './database-user.ts';
import {
  describeProposedKeys,
  describeUnfit,
  findKeptKeys,
  findUnfitValues,
  isRepeatedRequest,
  keptNotes,
  type RequestedValues,
  withoutKept,
} from './repeated-request.ts';
import { assertNoMergeHeld, readBase } from './repository.ts';
import { type Facts, stateForChange } from './state.ts';

/**
 * Plans the addition without changing anything. The plan has no files if the base branch already contains the change.
 *
 * The values are only written to Vault after the merge. Otherwise an ExternalSecret that reads the whole path would
 * get them before approval, and closing the pull request would need a rollback.
 */
export async function planAddition(
  context: ProposalContext,
  request: NewSecretRequest,
  secret: SyncedSecret,
): Promise<ProposeState> {
  const gitops = requireProposalServices(context.gitops);
  const { vault, call, actor, permissions } = context;
  const { reason, category } = request;
  const target = parseTarget(request.target, context.view);
  const keys = keyNamesOf(request.sources);
  const path = vaultPathOf(secret, gitops.pathFor(target), request.path);
  permissions.require(actor, 'propose', { namespace: target.namespace, path });
  assertIssuedKeysEntered(context, path, request);
  const readers = context.secretSync.readersOf(path);
  const sources = adaptToDecoding(adaptToFlux(context, request.sources, secretsOf([secret, ...readers])), {
    readers,
    path,
    activity: `adding to ${request.target}`,
  });
  const userProvided = userProvidedNames(sources);
  // The requester will be asked to enter these values after the merge, so check now that they have permission to.
  if (userProvided.length > 0) permissions.require(actor, 'set', { namespace: target.namespace, path });
  const where = `${vault.mount}/${path}`;
  const [existing, base] = await Promise.all([
    keysToAddTo(context, path),
    readBase(context, gitops, target),
    assertCanAdd(context, secret, path),
  ]);
  const kept = await checkExistingKeys(context, { secret, target, path, sources, existing });
  const written = withoutKept(sources, kept);
  if (keys.some((name) => name.includes('.')))
    assertNoneHidesNested(await existingKeys(vault, path, call), keys, `adding to ${request.target}`);
  await assertNotAwaitingValue(context, { target, path, sources });
  const plan = await planManifest(context, base.snapshot, { secret, target, path, sources, existing });
  if (plan.files.length > 0) await assertNoMergeHeld(context, gitops, target, keys);
  const login = await userForNewPassword(context, request.database, { target, path, sources });
  const all = login === undefined ? plan : await planDatabaseUser(context, base.snapshot, login, plan);
  const wholePathReaders = readers.filter(
    (reader) => reader.template === undefined && reader.reads.some((read) => readsWholePath(read, path)),
  );
  const facts: Facts = {
    change: 'add',
    target,
    category,
    plan: {
      ...all,
      notes: [
        ...keptNotes(kept),
        ...all.notes,
        ...(written.length === 0 ? [] : wholePathNotes(wholePathReaders, where)),
      ],
    },
    path,
    readers,
    keys: describeProposedKeys(sources, kept),
    reason,
  };
  const progress = {
    written: written.length === 0 ? undefined : plannedWrite(written, where),
    database: login && formatObjectName(login.database),
  };
  return { ...stateForChange(context, facts, base.commit, progress), sources: [...written] };
}

/** Throws if the newest version is deleted, because no key could be added to it after the merge. */
async function keysToAddTo({ vault, call }: ProposalContext, path: VaultPath): Promise<readonly KeyName[]> {
  try {
    return await vault.keys(path, call);
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return [];
    if (!isKnownError(error, 'vault-deleted')) throw error;
    throw amendError(error, {
      next: say`${adviceOf(error)}\nWait until the path has its values, and then run this command again.`,
    });
  }
}

/** Returns the keys whose values are read again. Throws if a key is in use, or if its value must not be used again. */
async function checkExistingKeys(context: ProposalContext, addition: Addition): Promise<readonly KeyName[]> {
  const { vault, view, call } = context;
  const { path, sources, existing } = addition;
  const [where, target, keys] = [
    `${vault.mount}/${path}`,
    formatFullName(view, addition.target),
    keyNamesOf(sources),
  ];
  if (!keys.some((key) => existing.includes(key))) return [];
  const kept = (await isRepeatedRequest(context, addition))
    ? keys
    : await findKeptKeys(context, addition, existing);
  await assertNoneExists(
    context,
    addition,
    keys.filter((key) => !kept.includes(key)),
  );
  const [unfit] = await findUnfitValues(context, { path, metadata: await vault.metadata(path, call) }, kept);
  if (unfit === undefined) return kept;
  throw errorBeforeChange({
    code: 'manifest-exists',
    activity: `adding to ${target}`,
    problem: describeUnfit(unfit, where),
    next: say`Replace it with ${suggest('secret set', { target, properties: [unfit.key] })}, and then run this command again. Otherwise, choose another name.`,
    argument: 'properties',
  });
}

export function requestedKeysOf(
  sources: readonly ValueSource[],
  kept: readonly KeyName[] = [],
): readonly RequestedKey[] {
  const entered = userProvidedNames(withoutKept(sources, kept));
  return keyNamesOf(sources).map((key) => ({ key, isValuePending: entered.includes(key) }));
}

interface Addition extends RequestedValues {
  readonly secret: SyncedSecret;
  /** The keys that the path has. */
  readonly existing: readonly KeyName[];
}

/** Returns no files if Git needn't change. Throws if the keys could then only be added without any approval. */
async function planManifest(
  context: ProposalContext,
  snapshot: RepositorySnapshot,
  addition: Addition,
): Promise<ManifestChange> {
  const { secret, target, path, sources, existing } = addition;
  const gitops = requireProposalServices(context.gitops);
  const [keys, userProvided] = [keyNamesOf(sources), userProvidedNames(sources)];
  const isAwaited = userProvided.length === 0 && awaitsKeys(context, addition);
  const defined = isAwaited
    ? await gitops.manifests.find(snapshot, { kind: 'ExternalSecret', target })
    : undefined;
  const plan =
    defined === undefined
      ? await gitops.manifests.addKeys(snapshot, {
          target,
          path,
          keys: requestedKeysOf(sources, existing),
          existing: await keysRead(context, secret),
        })
      : { files: [], notes: [], object: defined };
  if (plan.files.length === 0) await assertNoneExists(context, addition, keys);
  if (plan.files.length === 0 && plan.notes.length > 0) {
    const after = await currentVersionOf(context, path);
    const writes = [{ path, generated: [], entered: keys, how: 'add', isDone: false }] as const;
    const change = { ...noEffects('set', formatObjectName(target)), writes };
    const { permit } = await context.operations.passGate(context, change, { answers: [] });
    const line = { writes: [{ path, after, keys: keys.map((name) => ({ name })) }] };
    throw nothingToApprove(plan, await writeCommand(context, line, permit));
  }
  return plan;
}

/**
 * Whether an ExternalSecret that extracts the path only waits for these keys, and the actor may write them without an
 * approval. Its template names them, or it has no list of keys and the path is still empty.
 */
function awaitsKeys(
  { permissions, actor }: ProposalContext,
  { secret, path, sources, existing }: Addition,
): boolean {
  const keys = keyNamesOf(sources);
  const { reads, templateInputs, templateKeys } = secret;
  if (!reads.some((read) => read.path === path && read.how === 'extract' && read.selector === undefined))
    return false;
  const isNamed = keys.every((key) => templateInputs?.includes(key));
  if (keys.length === 0 || (!isNamed && (templateKeys !== undefined || existing.length > 0))) return false;
  return permissions.allows(actor, 'rotate', { namespace: secret.namespace, path });
}

async function currentVersionOf({ vault, call }: ProposalContext, path: VaultPath): Promise<number> {
  return (await readMetadataIfAny(vault, path, call))?.currentVersion ?? 0;
}

/** Lists the keys at each Vault path that an ExternalSecret reads. A missing path has no keys. */
export async function keysRead(
  { vault, call }: Pick<ProposalContext, 'vault' | 'call'>,
  secret: SyncedSecret,
): Promise<ReadonlyMap<string, readonly KeyName[]>> {
  const read = async (path: VaultPath) => [path, await existingKeyNames(vault, path, call)] as const;
  return new Map(await Promise.all(pathsOf(secret).map(read)));
}

/**
 * Picks one of the ExternalSecret's paths: the chosen one, the only one, or else the configured one. Throws
 * path-unclear, with the paths as candidates.
 */
export function vaultPathOf(secret: SyncedSecret, configured: VaultPath, chosen?: VaultPath): VaultPath {
  const paths = pathsOf(secret);
  const [only] = paths;
  if (only === undefined) {
    throw refused({
      problem: `${formatObjectName(secret)} doesn’t refer to any Vault path`,
      next: 'Make the change in your own pull request.',
    });
  }
  const path = chosen ?? (paths.length === 1 ? only : configured);
  if (paths.includes(path)) return path;
  throw errorBeforeChange({
    code: 'path-unclear',
    activity: `choosing a Vault path for ${formatObjectName(secret)}`,
    problem: `the ExternalSecret doesn’t use the Vault path ${path}. It only uses ${paths.join(', ')}`,
    next: `Specify one of those paths, such as \`--path ${only}\`.`,
    candidates: paths,
  });
}

function refused({ problem, next }: { readonly problem: string; readonly next: Wording }): ChatelaineError {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: 'adding to a secret',
    problem,
    next,
  });
}

async function assertNoneExists(
  context: ProposalContext,
  addition: Addition,
  keys: readonly KeyName[],
): Promise<void> {
  const { vault, view, call } = context;
  const { path, existing } = addition;
  const taken = keys.filter((each) => existing.includes(each));
  if (taken.length === 0) return;
  const target = formatFullName(view, addition.target);
  const metadata = await vault.metadata(path, call);
  const known = { ...surroundingsOf(context, path), mount: vault.mount, path, metadata, target, existing };
  const [first, second] = (['rotate', 'set'] as const)
    .filter((action) => taken.every((key) => findKnownRefusal({ ...known, key }, action) === undefined))
    .map((action) => suggest(`secret ${action}`, { target, properties: taken }));
  const commands = first && (second ? say`${first} or ${second}` : say`${first}`);
  throw errorBeforeChange({
    code: 'manifest-exists',
    activity: `adding to ${target}`,
    problem: `the ${plural(taken.length, 'key', 'keys')} ${listInProse(taken)} already ${plural(taken.length, 'exists', 'exist')} in ${vault.mount}/${path}`,
    next: commands
      ? say`To change the value, run ${commands}. Otherwise, choose another name.`
      : 'Choose another name.',
    argument: 'properties',
  });
}

/**
 * Refuses to generate a value for a key that is waiting for a person to enter one. Threat: the key was approved with
 * an entered value, but someone else has a value generated for it, and the bot then reports that value as entered.
 */
export async function assertNotAwaitingValue(
  context: Pick<ProposalContext, 'view' | 'fleet' | 'call' | 'gitops' | 'gitHost'>,
  { target, path, sources }: RequestedValues,
): Promise<void> {
  const { view, fleet, call } = context;
  for (const each of await approvedValues(context, call)) {
    const awaited = keyNamesOf(sources).filter((name) => each.names.includes(name));
    if (awaited.length > 0 && (each.target === formatObjectName(target) || each.path === path))
      throw valueMissing(qualifiedTarget({ fleet }, { view }, each.target), awaited);
  }
}

/** The error for a key that is already in Git, and only needs a person to enter its value. */
export function valueMissing(target: string, names: readonly string[]): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `planning a new key for ${target}`,
    problem: `a pull request that adds ${listInProse(names)} has already been merged. Only the ${plural(names.length, 'value is', 'values are')} still missing`,
    next: say`Enter ${plural(names.length, 'it', 'them')} with ${suggest('secret set', { target, properties: names })}`,
  });
}

/** The error for a request that changes nothing in Git, which leaves nothing to approve. */
function nothingToApprove({ notes }: ManifestChange, command: ShellCommand): ChatelaineError {
  return refused({
    problem: [
      'there is nothing to change in Git, so you need to add this key directly in Vault.',
      ...notes.map(describeNote),
    ]
      .join(' ')
      .replace(/\.$/, ''),
    next: `If you have write access to the Vault path, use the Chatelaine CLI to run: ${storedCommand(command)}`,
  });
}

/** Whether this entry would pick up a new key without any change to the ExternalSecret. */
function readsWholePath({ path, how, property }: SecretRead, vaultPath: VaultPath): boolean {
  if (how === 'find') return path === vaultPath || vaultPath.startsWith(`${path}/`);
  return path === vaultPath && (how === 'extract' || property === undefined);
}

function wholePathNotes(readers: readonly ObjectName[], where: string): readonly string[] {
  if (readers.length === 0) return [];
  return [
    `${listInProse(readers.map(formatObjectName))} ${plural(readers.length, 'syncs', 'sync')} every key in ${where}, so ${plural(readers.length, 'it', 'they')} will pick up the new keys automatically.`,
  ];
}

/** The existing ExternalSecret that a request adds to; undefined if it asks for a new secret. */
export function secretToExtend(
  { cluster, secretSync, view }: Pick<RequestContext, 'cluster' | 'secretSync' | 'view'>,
  { target, category }: Pick<NewSecretRequest, 'target' | 'category'>,
): SyncedSecret | undefined {
  if (!isStoredInVault(category) || !cluster.health().ready) return undefined;
  return secretSync.externalSecret(parseTarget(target, view));
}
