/** Plans a pull request that creates a secret. */

import { randomBytes } from 'node:crypto';
import { assertIssuedKeysEntered } from '../../../changes/checks/path-checks.ts';
import { readMetadataIfAny } from '../../../changes/holders/read-path.ts';
import { commandExample, storedCommand } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { formatFullName, isInFocus, locate } from '../../../core/names/locate.ts';
import {
  formatObjectName,
  type KeyName,
  type PlainObjectName,
  VaultPath,
} from '../../../core/names/names.ts';
import { type SecretMetadata, type SecretValues, undeleteCommand } from '../../../core/ports/vault.ts';
import { SecretValue } from '../../../core/secret-value.ts';
import type { Operations } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import {
  createValues,
  keyNamesOf,
  type NewValues,
  userProvidedNames,
  type ValueSource,
} from '../../../keys/values/sources.ts';
import {
  kindByCategory,
  type ManifestChange,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import {
  assertNotLeaked,
  type LeakedAgeKeys,
  readLeakedAgeKeys,
} from '../../../workflows/bootstrap/age-key.ts';
import { adaptToFlux } from '../../../workflows/new-values/substituted-values.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { assertNothingLeaks } from '../../../workflows/proposals/published-texts.ts';
import { isStoredInVault, NewSecretRequest } from '../../../workflows/proposals/request.ts';
import {
  type ProposalContext,
  type ProposalServices,
  requireProposalServices,
} from '../../../workflows/proposals/services.ts';
import { pathsLastReadBy } from '../../unread-paths/exports.ts';
import { plannedWrite, withKeys } from '../apply/write-values.ts';
import { destroyCommand } from '../cards.ts';
import { requestedKeysOf } from './addition.ts';
import { assertCanDecrypt, readSopsRules } from './bootstrap-support.ts';
import {
  assertNameIsFree,
  assertNamespaceExists,
  assertNoFileDefinesSecret,
  assertSecretIsFree,
  overwriteWarnings,
} from './collisions.ts';
import {
  type DatabaseUserContext,
  type PlannedUser,
  planDatabaseUser,
  userForNewPassword,
} from './database-user.ts';
import { findGuess, type Guess } from './doubts.ts';
import { chooseNewPath } from './new-path.ts';
import {
  describeProposedKeys,
  describeUnfit,
  findUnfitValues,
  isRepeatedRequest,
  isUnused,
  type KeptContext,
  keptNotes,
  type RequestedValues,
  storedKeys,
  withoutKept,
} from './repeated-request.ts';
import { assertNoMergeHeld, readBase } from './repository.ts';
import { reservedWarnings } from './reserved-paths.ts';
import { type Facts, stateForChange } from './state.ts';

/**
 * Plans a new secret from the current state of Git, Vault and the cluster, without changing anything. Throws if the
 * secret can't be proposed. For an encrypted file, `provided` must contain the values that a person enters.
 * Also returns where the secret would go, if the bot isn't sure and the user hasn't said.
 */
export async function planNewSecret(
  context: PlanningContext,
  request: NewSecretRequest,
  provided?: SecretValues,
): Promise<{ readonly state: ProposeState; readonly guess?: Guess | undefined }> {
  const gitops = requireProposalServices(context.gitops);
  const target = parseTarget(request.target, context.view);
  const { category, directory } = request;
  assertMayRequest(context, request, target);
  const { commit: base, snapshot } = await readBase(context, gitops, target);
  await assertNoMergeHeld(context, gitops, target);
  const former = await formerPaths(context, request, target);
  const newPath = isStoredInVault(category)
    ? await chooseNewPath(context, gitops, {
        target,
        chosen: request.path,
        sources: request.sources,
        repository: snapshot.repository,
        former,
      })
    : undefined;
  const path = newPath?.path;
  context.permissions.require(context.actor, 'propose', { namespace: target.namespace, path });
  assertIssuedKeysEntered(context, path, request);
  if (category === 'bootstrap') {
    await assertCanDecrypt(context, target, keyNamesOf(request.sources));
    await assertNoFileDefinesSecret(gitops, snapshot, target);
  }
  await assertNamespaceExists(context, gitops, snapshot, { target, category, directory });
  await assertNameIsFree(context, snapshot, { kind: kindByCategory[category], target });
  const inVault = path && { target, path, sources: request.sources };
  const { kept, reusesPath } = await checkPath(context, inVault, former);
  // Check this before choosing a directory, which can fail too. If Flux already uses a Secret with this name, the
  // error should say that it exists.
  if (category === 'bootstrap')
    await assertSecretIsFree(context, snapshot, { kind: 'Secret', target, secret: target.name });
  // Values for an encrypted file are generated now, and are kept only until they are encrypted.
  const newValues =
    request.category === 'bootstrap'
      ? await createValues(adaptToFlux(context, request.sources, [target]), randomBytes, provided)
      : undefined;
  const login = inVault && (await userForNewPassword(context, request.database, inVault));
  const files = await planFiles(context, snapshot, { request, target, path, kept }, newValues);
  await assertSecretIsFree(context, snapshot, files.object);
  const all = login === undefined ? files : await planDatabaseUser(context, snapshot, login, files);
  const guess = findGuess(newPath, files);
  const warnings = [...overwriteWarnings(context, files.object), ...reservedWarnings(newPath)];
  const plan = { ...all, notes: [...warnings, ...keptNotes(kept), ...all.notes] };
  const sources = adaptToFlux(context, request.sources, [
    { namespace: target.namespace, name: files.object.secret },
  ]);
  const state = stateForNewSecret(context, {
    request: { ...request, sources },
    target,
    path,
    kept,
    reusesPath,
    base,
    plan,
    login,
  });
  if (newValues === undefined) return { state, guess };
  assertNothingLeaks(state, newValues, gitops.labels);
  return { state: { ...state, progress: withKeys(state.progress, newValues.publicKeys) } };
}

async function formerPaths(
  context: PlanningContext,
  { category }: NewSecretRequest,
  target: PlainObjectName,
): Promise<readonly VaultPath[]> {
  return isStoredInVault(category) ? await pathsLastReadBy(context, target) : [];
}

function assertMayRequest(
  { actor, permissions }: PlanningContext,
  { category, sources }: NewSecretRequest,
  { namespace }: PlainObjectName,
): void {
  permissions.require(actor, 'propose', { namespace });
  // The requester will be asked to enter these values after the merge, so check now that they have permission to.
  if (isStoredInVault(category) && userProvidedNames(sources).length > 0)
    permissions.require(actor, 'set', { namespace });
}

function siblingsOf(
  { cluster, secretSync }: PlanningContext,
  { namespace }: PlainObjectName,
): readonly PlainObjectName[] {
  return cluster.health().ready
    ? secretSync.secretOwners(namespace).map(({ name }) => ({ namespace, name }))
    : [];
}

export type PlanningContext = DatabaseUserContext &
  KeptContext &
  Pick<
    ProposalContext,
    'requestId' | 'records' | 'addNote' | 'operations' | 'deployer' | 'gitHost' | 'fleet'
  >;

/**
 * Plans with random placeholder values, which are then discarded. An invalid request is therefore refused before a
 * person enters anything, and the page can show where the values will go.
 */
export async function previewNewSecret(
  context: PlanningContext,
  request: NewSecretRequest,
): Promise<ProposeState> {
  return (await planNewSecret(context, request, placeholdersFor(request.sources))).state;
}

export function placeholdersFor(sources: readonly ValueSource[]): SecretValues {
  const random = (): SecretValue => new SecretValue(randomBytes(24).toString('base64url'));
  return new Map(userProvidedNames(sources).map((name) => [name, random()]));
}

const otherClusterAdvice =
  ' If another cluster uses this path, you can share its values by copying its ExternalSecret in your own pull request. To use separate values, set a different `gitops.secretPath` for this cluster.';

/** Throws if the path is taken. If an earlier secret with this name has left it, returns the requested keys that it has. */
async function checkPath(
  context: PlanningContext,
  request: RequestedValues | undefined,
  former: readonly VaultPath[],
): Promise<{ readonly kept: readonly KeyName[]; readonly reusesPath?: true }> {
  if (request === undefined) return { kept: [] };
  const { vault, call } = context;
  const { path } = request;
  const isOwn =
    (await isRepeatedRequest(context, request)) || (former.includes(path) && (await isUnused(context, path)));
  const metadata = isOwn ? await readMetadataIfAny(vault, path, call) : undefined;
  const kept = metadata && (await keysToKeep(context, request, metadata));
  if (kept !== undefined) return { kept, reusesPath: true };
  await assertPathIsFree(context, path, sharingAdvice(context, request));
  return { kept: [] };
}

/** Throws if a kept value can't be used as it is. Returns nothing if the values are gone for good. */
async function keysToKeep(
  context: PlanningContext,
  { path, sources }: RequestedValues,
  metadata: SecretMetadata,
): Promise<readonly KeyName[] | undefined> {
  const { vault, call } = context;
  const state = metadata.versions.find(({ version }) => version === metadata.currentVersion)?.state;
  if (state !== 'live' && state !== 'deleted') return undefined;
  const [where, keys] = [`${vault.mount}/${path}`, keyNamesOf(sources)];
  // Vault doesn't list the keys of a deleted version.
  const existing = state === 'live' ? await existingKeyNames(vault, path, call) : keys;
  const kept = storedKeys(sources, existing);
  const [unfit] = await findUnfitValues(context, { path, metadata }, kept);
  if (unfit !== undefined)
    throw pathTaken(describeUnfit(unfit, where), `To get a new value, ${anotherPath}.`);
  if (state === 'deleted')
    throw pathTaken(
      `${where} was deleted from Vault, but can still be restored`,
      `To use its values again, ask a Vault admin to run ${storedCommand(undeleteCommand(where, metadata.currentVersion))}, and then run this command again. To get new values instead, ${anotherPath}.`,
    );
  if (keys.some((key) => existing.includes(key) && !kept.includes(key)))
    throw pathTaken(
      `${where} already has one half of that key pair`,
      `Choose another name for the key, or ${anotherPath}.`,
    );
  return kept;
}

const anotherPath = 'choose a free path with `--path`';

function pathTaken(problem: string, next: string): ChatelaineError {
  return errorBeforeChange({ code: 'manifest-exists', activity: 'planning a new secret', problem, next });
}

/** Many owners keep one path for each app. Only a secret in the requester's namespace is named. */
function sharingAdvice(
  { cluster, secretSync, view }: PlanningContext,
  { target, path }: RequestedValues,
): string {
  const readers = cluster.health().ready ? secretSync.readersOf(path) : [];
  const reader = readers.find(
    (each) =>
      isInFocus(view, each) &&
      locate(view, each).namespace === target.namespace &&
      pathsOf(each).includes(path),
  );
  const add =
    reader &&
    commandExample('secret new', {
      target: formatFullName(view, { ...target, name: reader.name }),
      properties: ['KEY'],
      path,
    });
  return `${add ? `To add keys to that path, run ${add}. ` : ''}For a new ExternalSecret, choose a free path with \`--path\`. To share this one, open the pull request with a free path, and change the path there. That keeps the existing values, and requires a grant whose \`paths\` let you rotate them.`;
}

/** Throws manifest-exists if the path exists in Vault, even if it was deleted. */
export async function assertPathIsFree(
  {
    vault,
    call,
    view,
    operations,
  }: Pick<PlanningContext, 'vault' | 'call' | 'view'> & {
    readonly operations: Pick<Operations, 'permitDeletion'>;
  },
  path: VaultPath,
  advice = 'Choose another name, or update the existing secret.',
): Promise<void> {
  const where = `${vault.mount}/${path}`;
  const metadata = await readMetadataIfAny(vault, path, call);
  if (metadata === undefined) return;
  const { versions, currentVersion } = metadata;
  const isLive = versions.find(({ version }) => version === currentVersion)?.state === 'live';
  const permit = isLive ? undefined : await operations.permitDeletion(path, view, call);
  const destroy = permit
    ? `, or delete it permanently: ${storedCommand(destroyCommand(vault.mount, path, permit))}`
    : '.';
  throw pathTaken(
    `${where} already exists in Vault (version ${currentVersion}${isLive ? '' : ', deleted'})`,
    isLive
      ? `${advice}${view.focus === undefined ? '' : otherClusterAdvice}`
      : `Chatelaine can’t overwrite a deleted secret. Choose another name${destroy}`,
  );
}

interface ParsedRequest {
  readonly request: NewSecretRequest;
  readonly target: PlainObjectName;
  readonly path: VaultPath | undefined;
  readonly kept: readonly KeyName[];
}

async function planFiles(
  context: PlanningContext,
  snapshot: RepositorySnapshot,
  { request, target, path, kept }: ParsedRequest,
  newValues: NewValues | undefined,
): Promise<ManifestChange> {
  const gitops = requireProposalServices(context.gitops);
  const { category, sources, dnsNames, directory, store } = request;
  if (path !== undefined) {
    const keys = requestedKeysOf(sources, kept);
    return gitops.manifests.newExternalSecret(snapshot, {
      target,
      category,
      directory,
      store,
      siblings: siblingsOf(context, target),
      path,
      keys,
    });
  }
  if (newValues !== undefined) {
    const leaked = await readLeakedAgeKeys(context.records, context.call);
    return planEncryptedFile(gitops, snapshot, target, { values: newValues.values, leaked });
  }
  return gitops.manifests.newCertificate(snapshot, {
    target,
    category,
    dnsNames,
  });
}

/**
 * Plans a Secret manifest that is encrypted for the cluster's key. Only the encrypted text is planned, journaled and
 * pushed. Throws if the SOPS rules don't allow the file.
 */
export function planEncryptedFile(
  { manifests, encrypter }: Pick<ProposalServices, 'manifests' | 'encrypter'>,
  snapshot: RepositorySnapshot,
  target: PlainObjectName,
  { values, leaked }: { readonly values: SecretValues; readonly leaked: LeakedAgeKeys },
): Promise<ManifestChange> {
  return manifests.newEncryptedSecret(snapshot, {
    target,
    category: 'bootstrap',
    async encrypted(path, object) {
      const rules = await readSopsRules(snapshot.repository, path);
      if (rules === undefined) throw noSopsRules(path);
      const rule = encrypter.ruleFor(rules, path);
      assertNotLeaked(leaked, path, rule.recipients);
      return encrypter.encryptSecret({ ...object, type: 'Opaque', labels: {}, values }, rule);
    },
  });
}

function noSopsRules(path: string): ChatelaineError {
  return errorBeforeChange({
    code: 'sops-no-rule',
    activity: 'planning an encrypted Secret',
    problem: `the repository has no .sops.yaml in or above the directory of ${path}`,
    next: 'If you use SOPS, add that file with a creation rule for the cluster’s age recipient. Otherwise store the secret in Vault with --category infrastructure.',
  });
}

function stateForNewSecret(
  context: PlanningContext,
  planned: ParsedRequest & {
    readonly base: ProposeState['base'];
    readonly plan: ManifestChange;
    readonly login: PlannedUser | undefined;
    readonly reusesPath: true | undefined;
  },
): ProposeState {
  const { request, target, path, kept, base, plan, login, reusesPath } = planned;
  const { category, reason, dnsNames } = request;
  const [keys, sources] = [describeProposedKeys(request.sources, kept), withoutKept(request.sources, kept)];
  const facts: Facts = { change: 'new', target, category, plan, keys, path, reason };
  const state = stateForChange(context, category === 'certificate' ? { ...facts, dnsNames } : facts, base, {
    reusesPath,
    database: login && formatObjectName(login.database),
    written: path && sources.length > 0 ? plannedWrite(sources, `${context.vault.mount}/${path}`) : undefined,
  });
  return { ...state, sources: [...sources] };
}
