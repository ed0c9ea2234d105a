/** Plans the write of values that a person enters. */

import type { Call } from '../../../core/async/call.ts';
import { commandExample, say, suggest } from '../../../core/cards/message.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { isNameOf } from '../../../core/names/locate.ts';
import { formatObjectName, type KeyName, namespaceOf, type VaultPath } from '../../../core/names/names.ts';
import type { SecretValues } from '../../../core/ports/vault.ts';
import { listKeys } from '../../../core/text.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { type Secret, singlePath } from '../../../engine/permissions/visible-secrets.ts';
import { findDataKeys } from '../../../keys/answer/data-keys.ts';
import { passwordKeys } from '../../../keys/answer/password-usage.ts';
import { answersAt, type KeysOfPath } from '../../../keys/answer/read.ts';
import { describeKeyReason } from '../../../keys/answer/reason.ts';
import type { Dated } from '../../../keys/metadata/dates.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { readLocations, locations as validLocations } from '../../../keys/metadata/locations.ts';
import type { Refusal } from '../../../keys/refusals/refusal.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import { findSecretToChange, withKeyChoices } from '../../../keys/selection/choose-path.ts';
import { managedKeysAt } from '../../../keys/selection/issuer-entries.ts';
import { chooseKey, findLeaves, hasKey, type SecretStructure } from '../../../keys/selection/nested.ts';
import { checkValueFitsUrls } from '../../../keys/selection/template-uses.ts';
import { assertValueArrives, decodingsOf, decodingWarnings } from '../../../keys/values/decoding.ts';
import { findParsingReleases, substitutionWarnings } from '../../checks/substitution.ts';
import type { WithLoginChecks } from '../../delivery/logins/state.ts';
import type { DeliveryChoices } from '../../delivery/plan/choices.ts';
import type { PlanContext } from '../../delivery/plan/context.ts';
import type { DatabaseUsage } from '../../delivery/plan/database-usage.ts';
import { otherHoldersOf } from '../../delivery/reach.ts';
import { planVersion, type VersionPlan, type VersionRequest } from '../version/plan.ts';
import { findRemovedTokens, planIssuedValues } from './issued-values.ts';
import { assertNotReplaced } from './newer-values.ts';
import type { SetState } from './state.ts';

export interface SetOptions
  extends DeliveryChoices,
    Pick<VersionRequest, 'issuers' | 'restores' | 'expiryOf'> {
  readonly target: string;
  readonly keys: readonly KeyName[];
  readonly reason?: string | undefined;
  /** The path that the person was shown: no other path may be written. */
  readonly path?: VaultPath;
  /** The version that the person was shown: no value that was written since may be replaced. */
  readonly shownVersion?: number | undefined;
  /** The path that the person chose, if several may have the keys. */
  readonly chosenPath?: VaultPath | undefined;
  /** The values that the person entered. */
  readonly values?: SecretValues;
  /** Whether the person has asked to replace a key that is marked as an encryption key. */
  readonly replaceEncryptionKey?: true | undefined;
  /** Whether the person restores an earlier version of the whole path. */
  readonly isRestore?: true;
  /** The keys that the restore changes, if they are known. */
  readonly reverts?: readonly KeyName[] | undefined;
}

export interface SetContext extends PlanContext {
  approved(call: Call): Promise<readonly ApprovedKeys[]>;
}

/** Keys of a merged proposal that still need values from a person. */
export interface ApprovedKeys {
  /** `media/jellyfin` */
  readonly target: string;
  readonly path: VaultPath;
  readonly names: readonly KeyName[];
  /** All keys that it adds, including those that are generated once `names` have values. */
  readonly allKeys: readonly KeyName[];
  /** Throws value-leaks if the merged files contain one of the values, since it is then no longer secret. */
  assertNotPublished(values: SecretValues, call: Call): Promise<void>;
}

/**
 * Checks the actor's permission and finds everything that a new value will affect, or throws the reason for refusing.
 * Changes nothing. Runs when a value is requested and again after it is entered, because the ExternalSecrets and the
 * version may have changed in between.
 */
export async function planSet(context: SetContext, options: SetOptions): Promise<SetState> {
  const named = context.secrets.identify(options.target, 'set');
  const approved = (await context.approved(context.call)).filter((each) => isApprovedFor(named, each));
  const { secret, path } = await resolvePath(context, options, approved);
  if (options.path !== undefined && options.path !== path) throw pathChanged(secret.name, options.path, path);
  const plan = await planVersion(context, {
    ...options,
    secret,
    path,
    approved: approved.flatMap((each) => (each.path === path ? each.names : [])),
    action: 'set',
    finishesLeak: true,
  });
  const { state, keys, existing, metadata, tree, workloads } = plan;
  assertNotReplaced(secret.name, plan, options.shownVersion);
  checkSet({ ...context, state });
  const readers = context.secretSync.readersOf(path);
  const parsing = await checkEnteredValues(context, plan, options.values);
  const replaced = keys.filter((each) => existing.includes(each));
  const { warnings: unchecked, ...tokens } = await findRemovedTokens(
    context,
    { path, metadata },
    keys.filter((each) => !existing.includes(each)),
  );
  const removed = tokens.removedTokens?.map(({ key }) => key) ?? [];
  if (options.isRestore !== true) assertReplaceable(metadata, replaced, { ...options, target: secret.name });
  return {
    ...state,
    ...parsing,
    ...(!options.isRestore && awaitedKeysOf(approved, plan)),
    properties: keys.map((name) => chooseKey(tree, name)),
    ...issuedValues(
      metadata,
      { keys, replaced: [...replaced, ...removed], external: externalKeysOf(state) },
      options,
    ),
    ...(!options.isRestore && tokens),
    ...originOf(context, { target: secret.name, path, metadata, tree }, replaced, options),
    ...(options.isRestore && passwordChangeOf(plan, options)),
    warnings: [
      ...keyWarnings(context, plan, replaced, options),
      ...(options.isRestore
        ? []
        : [...unchecked, ...substitutionWarnings(workloads, options.values !== undefined)]),
      ...decodingWarnings(
        changedAmong(keys, options).flatMap((key) => decodingsOf(readers, path, key, tree)),
      ),
    ],
  };
}

/** An ExternalSecret can't sync until it has all its keys, so only the last write of a pull request is delivered. */
function awaitedKeysOf(
  approved: readonly ApprovedKeys[],
  { state, keys, existing }: VersionPlan,
): Pick<SetState, 'awaitedKeys'> {
  const own = approved.find(
    ({ path, names }) =>
      path === state.path && keys.every((key) => names.includes(key) && !existing.includes(key)),
  );
  const awaitedKeys = own?.allKeys.filter((key) => !keys.includes(key) && !existing.includes(key)) ?? [];
  return awaitedKeys.length === 0 ? {} : { awaitedKeys };
}

/** An object changes with the keys inside it. */
function changedAmong(keys: readonly KeyName[], { reverts }: SetOptions): readonly KeyName[] {
  const isWithin = (inner: string, outer: string): boolean => `${inner}.`.startsWith(`${outer}.`);
  return keys.filter((key) => reverts?.some((each) => isWithin(key, each) || isWithin(each, key)) ?? true);
}

function passwordChangeOf(
  { state, databases }: VersionPlan,
  options: SetOptions,
): Pick<SetState, 'passwordChange'> {
  if (state.databaseUsers.length === 0) return {};
  if (options.reverts === undefined) return { passwordChange: 'unknown' };
  return changedAmong(passwordKeys(databases), options).length === 0 ? { passwordChange: 'none' } : {};
}

function keyWarnings(
  context: SetContext,
  { state, metadata, tree, databases }: VersionPlan,
  replaced: readonly KeyName[],
  options: SetOptions,
): readonly string[] {
  const { target, path } = state;
  const { isRestore, reverts, restores } = options;
  // A restore also replaces the keys inside objects.
  const changed = changedAmong(
    [...new Set([...replaced, ...(isRestore ? findLeaves(tree).names : [])])],
    options,
  );
  const explained = [...managedKeysAt(context, path), ...externalKeysOf(state)];
  const others = changedAmong(replaced, options).filter((key) => !explained.includes(key));
  const dataKeys = findDataKeys(context, { path, metadata }, changed);
  // Nobody enters a value for an undo, so a script would never see a warning. But a mere doubt doesn't hold back a repair.
  const isRepair = reverts === undefined && replaced.some((key) => !hasKey(tree, key));
  const reverted =
    restores === undefined || isRepair
      ? []
      : [...dataKeys.marked, ...dataKeys.suspected].filter((key) => hasKey(tree, key));
  if (reverted.length > 0) context.addNote?.('reverts-encryption-key', ...reverted);
  const warnings = [
    ...encryptionWarnings(
      changed.filter((key) => !reverted.includes(key)),
      dataKeys,
    ),
    ...locationWarnings(context, { target, path, metadata, tree }, others),
    ...superuserWarnings(databases, others),
  ];
  return isRestore && reverts === undefined && warnings.length > 0
    ? [
        `Chatelaine can’t tell which keys have changed since v${restores}, so it warns about all of them.`,
        ...warnings,
      ]
    : warnings;
}

/** Throws if a value can't be delivered, or was published in a pull request. Adds the HelmReleases that would change one to the holders. */
export async function checkEnteredValues(
  context: SetContext,
  { state: { target, path, others = [] }, tree, databases }: VersionPlan,
  values: SecretValues | undefined,
): Promise<Pick<SetState, 'others'>> {
  if (values === undefined) return {};
  assertNoQuotes(target, databases, values);
  assertValuesFit({ target, path, tree, readers: context.secretSync.readersOf(path) }, values);
  for (const approved of await context.approved(context.call))
    if (approved.target === target || approved.path === path)
      await approved.assertNotPublished(values, context.call);
  const releases = await findParsingReleases(context, path, values);
  return releases.length === 0 ? {} : { others: [...others, ...releases] };
}

function originOf(
  context: SetContext,
  secret: KeysOfPath,
  keys: readonly KeyName[],
  { isRestore }: SetOptions,
): Pick<SetState, 'origin'> {
  if (isRestore) return {};
  const stored = readLocations(secret.metadata, keys);
  const [origin, ...others] = answersAt(context, secret, keys).map(({ key, origin: found }) => {
    const location = stored.get(key);
    return location === undefined || location === 'external' || location === 'shared' ? found : undefined;
  });
  return origin !== undefined && others.every((each) => each?.issuer === origin.issuer) ? { origin } : {};
}

function externalKeysOf({ loginChecks = [] }: WithLoginChecks): readonly KeyName[] {
  return loginChecks.flatMap(({ key, isExternal }) => (isExternal ? key : []));
}

function issuedValues(
  metadata: Dated,
  { keys, replaced, external }: Readonly<Record<'keys' | 'replaced' | 'external', readonly KeyName[]>>,
  { isRestore, expiryOf }: SetOptions,
): ReturnType<typeof planIssuedValues> {
  const expiries = keys.flatMap((key) => {
    const date = expiryOf?.(key);
    return date === undefined ? [] : { key, date };
  });
  return isRestore ? {} : planIssuedValues(metadata, replaced, expiries, external);
}

/** Throws not-rotatable if an ExternalSecret would corrupt a value, or build a broken URL from it. */
function assertValuesFit(structure: SecretStructure, values: SecretValues): void {
  const { target, path, tree, readers } = structure;
  for (const [key, value] of values) {
    assertValueArrives(value, decodingsOf(readers, path, key, tree), `setting ${target}`);
    assertNoRefusal([checkValueFitsUrls(structure, key, value)], `setting ${target}`);
  }
}

/**
 * Whether a merged proposal's keys belong to this secret. If the user's name has no cluster, a proposal for that name
 * in any cluster matches, provided that the secret reads the proposal's path.
 */
function isApprovedFor({ name, target, paths }: Secret, approved: ApprovedKeys): boolean {
  if (approved.target === formatObjectName(target)) return true;
  return isNameOf(name, approved.target) && paths.includes(approved.path);
}

/**
 * Throws not-rotatable for an encryption key, unless the user passed `--replace-encryption-key`. Also throws for a
 * key whose stored location can't be parsed, since it may be an encryption key.
 */
function assertReplaceable(
  metadata: StoredEntries,
  names: readonly KeyName[],
  { target, replaceEncryptionKey }: SetOptions,
): void {
  const stored = readLocations(metadata, names);
  const refusals = names.map((key): Refusal | undefined => {
    const location = stored.get(key);
    if (location === 'unreadable') return { code: 'location-unreadable', target, key, valid: validLocations };
    const isProtected = location === 'encryption-key' && replaceEncryptionKey !== true;
    return isProtected ? { code: 'encryption-key', target, key } : undefined;
  });
  assertNoRefusal(refusals, `setting ${target}`);
}

/**
 * Throws bad-argument if a password contains a single quote. The app's init container puts the password between
 * single quotes, so the app would no longer start.
 */
function assertNoQuotes(target: string, { atStart }: DatabaseUsage, values: SecretValues): void {
  const key = atStart.setByApps.find((name) => values.get(name)?.includes("'") === true);
  assertNoRefusal([key && { code: 'password-has-quote', target, key }], `setting ${target}`);
}

function encryptionWarnings(
  names: readonly KeyName[],
  { marked, suspected }: ReturnType<typeof findDataKeys>,
): string[] {
  return names.flatMap((name) => {
    const isMarked = marked.includes(name);
    if (!isMarked && !suspected.includes(name)) return [];
    return `${name} ${isMarked ? 'is' : 'looks like'} an encryption key. If its value changes, the app can’t read data that was encrypted with the current one.`;
  });
}

/**
 * The error for a path that differs from the one that the person was shown. Threat: someone who can edit the
 * ExternalSecret points it at another path while a person is typing the value.
 */
function pathChanged(target: string, shown: VaultPath, path: VaultPath): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: `setting ${target}`,
    problem: `the Vault path of ${target} changed from ${shown} to ${path} after you started entering the value`,
    state: 'Nothing was written.',
    next: say`Check who changed the ExternalSecret, then try again with ${suggest('secret set', { target })}`,
  });
}

/**
 * Chooses the path to write. Keys of a merged proposal use the proposal's path, because the cluster may not read that
 * path yet.
 */
async function resolvePath(
  context: SetContext,
  { target, keys, chosenPath, path: shown, isRestore }: SetOptions,
  approved: readonly ApprovedKeys[],
): Promise<{ readonly secret: Secret; readonly path: VaultPath }> {
  const { vault, actor, permissions, secrets } = context;
  const match = approved.find(({ names }) => keys.some((each) => names.includes(each)));
  if (match !== undefined && (chosenPath ?? match.path) === match.path) {
    const secret = secrets.find(target, 'set', keys, match.path);
    permissions.require(actor, 'set', { namespace: secret.target.namespace, path: match.path });
    return { secret, path: match.path };
  }
  // A restore replaces a whole path, so don't use its keys to choose the path. Other paths may have the same keys.
  const deciding = isRestore ? [] : keys;
  const { paths } = secrets.identify(target, 'set', deciding);
  const path = chosenPath ?? paths.find((each) => each === shown);
  const secret = await findSecretToChange(context, { target, permission: 'set', keys: deciding, path });
  try {
    return { secret, path: singlePath(secret, vault.mount) };
  } catch (error) {
    throw isRestore ? error : await withKeyChoices(context, secret, 'set', error);
  }
}

function superuserWarnings({ atStart }: DatabaseUsage, names: readonly KeyName[]): string[] {
  const { unwatched = [], mayBeUnwatched = [] } = atStart;
  return names
    .filter((key) => unwatched.includes(key) || mayBeUnwatched.includes(key))
    .map((key) => describeKeyReason({ key, kind: 'superuser-label' }));
}

/** These are shown before the write and in the result, so they must be true at both times. */
function locationWarnings(context: SetContext, secret: KeysOfPath, names: readonly KeyName[]): string[] {
  const { metadata, target } = secret;
  const locations = readLocations(metadata, names);
  const shared = names.filter((name) => locations.get(name) === 'shared');
  // A vendor already has the value that it issued.
  const unknown = answersAt(context, secret, names).flatMap(({ key, origin }) =>
    locations.has(key) || origin ? [] : key,
  );
  return [
    ...(shared.length === 0
      ? []
      : [
          `The value of ${listKeys(shared)} is also stored in another system. Unless that system has the new value, the app is locked out.`,
        ]),
    ...(unknown.length === 0
      ? []
      : [
          `If ${listKeys(unknown)} is also stored in a database or another system, that system must have the new value too. To record where the value is stored, run ${commandExample('secret policy', { target })}.`,
        ]),
  ];
}

/** Checks the `set` permission. A single grant must cover both the secret's namespace and the path. */
export function checkSet({
  state,
  permissions,
  actor,
}: Pick<StepContext<Pick<SetState, 'target' | 'path' | 'others'>>, 'state' | 'permissions' | 'actor'>): void {
  const namespace = namespaceOf(state.target);
  permissions.require(actor, 'set', { namespace, path: state.path, holders: otherHoldersOf(state) });
}
