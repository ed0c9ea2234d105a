/** Plans a batch: sorts the selected values into rotations and manual steps. */

import pLimit from 'p-limit';
import { batchChoicesOf } from '../../../changes/delivery/plan/choices.ts';
import { type OtherHolder, unverifiableHolder } from '../../../changes/delivery/state.ts';
import { readMetadataOnce } from '../../../changes/holders/read-path.ts';
import { withSharedReads } from '../../../core/async/shared-reads.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../../core/errors.ts';
import { KeyName } from '../../../core/names/names.ts';
import { viewField } from '../../../core/ports/fleet.ts';
import type { SecretMetadata } from '../../../core/ports/vault.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { count, quoteIfWord } from '../../../core/text.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import type { FreezeScope } from '../../../engine/permissions/freeze-scope.ts';
import { hasRoomToGrow } from '../../../engine/records/text.ts';
import { isIssuedElsewhere } from '../../../keys/answer/answer.ts';
import { isRotatedSince } from '../../../keys/metadata/dates.ts';
import { secretKeysAmong } from '../../../keys/metadata/locations.ts';
import { changeInVault } from '../../../keys/refusals/refusal-text.ts';
import { existingKeys } from '../../../keys/selection/existing.ts';
import { splitByIssuer } from '../../../keys/selection/issuer-entries.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { hasNamesake, nameKeyIn } from '../../../keys/selection/sources.ts';
import { withGap } from '../../bootstrap/find.ts';
import { findReplaceable } from '../kinds/kv-eligibility.ts';
import { assertKeysFound, findWiderKeys, limitToKeys, unknownWordError } from '../leaks/keys.ts';
import { findLaterRestarts } from '../leaks/later-restarts.ts';
import { findUnmanagedValues, type UnmanagedValues } from '../leaks/scope.ts';
import { findLaterItems } from '../leaks/since-preview.ts';
import { passwordLabel } from './cards.ts';
import {
  type BatchItem,
  type BatchOptions,
  isPasswordReplaced,
  isReplaced,
  isWrittenSince,
  planItem,
  waitingItem,
} from './item.ts';
import { planLateKeys, planLateRole } from './late-items.ts';
import {
  explainFailure,
  explainProtection,
  stepForAnswer,
  stepsForDroppedKeys,
  stepsForDynamicRoles,
  stepsForFindQueries,
  stepsForMarkedHashes,
  stepsForMissingPath,
  stepsForUnsupportedPaths,
  vaultOfCommands,
} from './manual-steps.ts';
import { type MountSelection, selectInMount, withoutRepeatedRoles } from './mount-selection.ts';
import { mountsToSearch } from './mounts.ts';
import {
  countHiddenSecrets,
  emptyScopeError,
  noteWiderReadings,
  type PlannedPath,
  type PlannedRole,
  userOfScope,
} from './selection.ts';
import {
  type BatchPlan,
  clusterFields,
  clusterOfItem,
  type ItemRotation,
  type LeakedPath,
  type LeakedRole,
  maxPaths,
  type PlannedManualStep,
} from './state.ts';

export interface BatchRequest extends BatchOptions {
  readonly scopes: readonly FreezeScope[];
  /** Limits a leak to the keys with these names. */
  readonly keys?: readonly KeyName[] | undefined;
  /** Skips values that were replaced at or after this time (ISO 8601) and are verified everywhere. */
  readonly before?: string | undefined;
}

const maxConcurrentPlans = 8;

/** Decides what happens to each value in the scopes. Changes nothing. */
export async function planBatch(context: RequestContext, request: BatchRequest): Promise<BatchPlan> {
  const { scopes, isLeak, reason, location } = request;
  const { selections, others, unmanaged } = await findInScopes(context, request);
  const scope = scopes.join(', ');
  const size = selections.reduce((sum, { paths, roles }) => sum + paths.size + roles.length, 0);
  if (size > maxPaths)
    throw scopeTooLarge(
      scope,
      `this scope contains ${size} Vault paths, but you can only rotate ${maxPaths} at a time`,
    );
  // Each item is planned again when its turn comes.
  const plans = await withSharedReads(context, ({ call }) =>
    planItems(
      selections.map((each) => ({ ...each, context: { ...each.context, call } })),
      request,
    ),
  );
  const selected = selections.flatMap((each) => each.selected);
  const ordered = inOrder(plans, context.fleet.clusters);
  const manual = [
    ...plans.flatMap(({ left }) => left),
    ...stepsForDynamicRoles(selected),
    ...stepsForFindQueries(selected),
    ...selections.flatMap((each) => stepsForUnsupportedPaths(each.selected, each.context.vault.mount)),
    ...(unmanaged?.left ?? []),
  ];
  const state = {
    scope,
    ...(request.keys && { keys: [...request.keys] }),
    isLeak,
    ...clusterFields(context),
    reason,
    location,
    ...batchChoicesOf(request),
    revokeFirst: request.revokeFirst,
    rotations: ordered.flatMap(({ rotation }) => rotation ?? []),
    left: manual.map(({ cause: _cause, origin: _origin, object: _object, ...step }) => step),
    others,
    ...(isLeak && manualPathsField(plans)),
    since: startOf(request, context),
    settings: { ...context.settings },
  };
  if (!hasRoomToGrow(state))
    throw scopeTooLarge(scope, 'this scope contains too many secrets to rotate in one request');
  const parts = ordered.flatMap(({ rotation, work }) =>
    rotation && work ? { ...work, target: rotation.target, view: rotation.view } : [],
  );
  const widerKeys = request.keys && (await findWiderKeys(context, scopes, request.keys));
  return {
    state,
    parts,
    manual,
    ...leakedValues(plans, manual, unmanaged),
    laterItems: selections.flatMap((each) => findLaterItems(each, state.since)),
    repeats: ordered.flatMap(({ rotation, isRepeat }) => (rotation && isRepeat ? rotation : [])),
    widerNames: noteWiderReadings(context, scopes, widerKeys),
    leakedKeys: request.keys && selections.flatMap(leakedKeysIn),
    olderWorkloads: plans.flatMap((each) => each.olderWorkloads ?? []),
    unknownFormats: plans.flatMap((each) => each.unknownFormats ?? []),
  };
}

/**
 * Sorts the rotations. Secrets that belong to one cluster follow the clusters' rollout order. Items that an earlier
 * attempt left unfinished go last, because otherwise the app that stopped the batch would stop every attempt to
 * continue it.
 */
function inOrder(plans: readonly ItemPlan[], clusters: readonly (string | undefined)[] = []): ItemPlan[] {
  const positionOf = ({ rotation }: ItemPlan): number =>
    clusters.indexOf(rotation && clusterOfItem(rotation));
  return plans.toSorted(
    (a, b) => Number(a.isRetry === true) - Number(b.isRetry === true) || positionOf(a) - positionOf(b),
  );
}

function manualPathsField(plans: readonly ItemPlan[]): { readonly manualPaths?: LeakedPath[] } {
  const manualPaths = plans.flatMap(({ source, rotation, left, isMissing }) =>
    source && !rotation && !isMissing && left.length > 0 ? source : [],
  );
  return manualPaths.length === 0 ? {} : { manualPaths };
}

/** `unmanaged` is only set after a leak. */
function leakedValues(
  plans: readonly ItemPlan[],
  manual: readonly PlannedManualStep[],
  unmanaged: UnmanagedValues | undefined,
): Pick<BatchPlan, 'leakedRoles' | 'leakedObjects'> {
  if (unmanaged === undefined) return { leakedRoles: [], leakedObjects: [] };
  return {
    leakedRoles: plans.flatMap(({ leakedRole }) => leakedRole ?? []),
    leakedObjects: [...unmanaged.objects, ...manual.flatMap(({ object }) => object ?? [])],
  };
}

function leakedRoleOf(context: RequestContext, planned: PlannedRole, plan: ItemPlan): LeakedRole | undefined {
  const isReplacedAlready = plan.rotation === undefined && plan.left.length === 0;
  return isReplacedAlready ? undefined : { ...planned, ...viewField(context) };
}

function leakedKeysIn({ context, paths, keys }: MountSelection): NonNullable<BatchPlan['leakedKeys']> {
  return [...paths].map(([path, target]) => ({
    path,
    target,
    ...viewField(context),
    keys: keys?.get(path) ?? [],
  }));
}

interface ScopeContents {
  readonly selections: readonly MountSelection[];
  /** The objects and clusters that the bot can't check, or whose values it can't replace. */
  readonly others: OtherHolder[];
  /** Only searched for after a leak. */
  readonly unmanaged?: UnmanagedValues;
}

/** Throws no-such-secret if a scope selects nothing. */
async function findInScopes(
  context: RequestContext,
  { scopes, keys, isLeak }: BatchRequest,
): Promise<ScopeContents> {
  const { contexts, unreachable } = mountsToSearch(context, scopes);
  const unmanaged = isLeak ? await findUnmanagedValues(context, scopes, keys) : undefined;
  const selections = withoutRepeatedRoles(contexts.map((each) => selectInMount(each, scopes)));
  const isMatched = (scope: FreezeScope): boolean =>
    unmanaged?.matched.has(scope) === true || selections.some(({ matched }) => matched.has(scope));
  // A scope that matches nothing is an error only if the bot could search every cluster. Otherwise the match may be
  // in a cluster that it couldn't search.
  const empty = scopes.find((each) => !isMatched(each) && userOfScope(each) === undefined);
  if (empty !== undefined && unreachable.length === 0) {
    const [first = empty] = scopes;
    const error =
      isLeak && empty !== first ? await unknownWordError(contexts, first, empty) : emptyScopeError(empty);
    throw withGap(error, unmanaged?.gap);
  }
  if (unmanaged === undefined) return { selections, others: [...unreachable] };
  const hidden = selections.reduce(
    (sum, each) => sum + countHiddenSecrets(each.context, scopes, each.selected),
    0,
  );
  if (keys === undefined)
    return { selections, others: [...unreachable, ...listOthers(unmanaged, hidden)], unmanaged };
  const limited = await Promise.all(selections.map((each) => limitToKeys(each, keys)));
  const { steps, matched } = unmanaged.files;
  assertKeysFound(limited, { scopes, keys }, matched);
  // Certificates and other stores have no keys that the bot knows.
  const none = { ...unmanaged, left: steps, objects: [], others: [], hidden: 0 };
  return { selections: limited, others: [...unreachable, ...listOthers(none, hidden)], unmanaged: none };
}

async function planItems(
  selections: readonly MountSelection[],
  request: BatchRequest,
): Promise<readonly ItemPlan[]> {
  const limit = pLimit(maxConcurrentPlans);
  const plans = selections.flatMap(({ context, paths, roles, keys }) => {
    const withVault = (step: PlannedManualStep): PlannedManualStep => {
      const vault = vaultOfCommands(context, step.next);
      return vault === undefined ? step : { ...step, vault };
    };
    const inView = (plan: ItemPlan): ItemPlan => ({
      ...plan,
      left: plan.left.map(withVault),
      rotation: plan.rotation && { ...plan.rotation, ...viewField(context) },
    });
    return [
      ...[...paths].map(([path, target]) =>
        limit(async () =>
          (await planPath(context, request, { path, target }, keys?.get(path))).map((plan) => ({
            ...inView(plan),
            source: { path, target, ...viewField(context) },
          })),
        ),
      ),
      ...roles.map((planned) =>
        limit(async () => {
          const plan = await planRole(context, request, planned);
          return { ...inView(plan), leakedRole: leakedRoleOf(context, planned, plan) };
        }),
      ),
    ];
  });
  return (await Promise.all(plans)).flat();
}

function scopeTooLarge(scope: string, problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'limit-reached',
    activity: `rotating ${scope}`,
    problem,
    next: 'Use a smaller scope, such as one namespace.',
  });
}

const maxOthers = 300;

/** Limits the list to a size that fits in a journal, and adds the number of objects that the actor may not see. */
function listOthers(unmanaged: UnmanagedValues, hiddenSecrets: number): OtherHolder[] {
  const counted = (amount: number, reason: Reason): readonly OtherHolder[] =>
    amount > 0 ? [unverifiableHolder({ kind: '', name: count(amount, 'other resource'), reason })] : [];
  return [
    ...unmanaged.others.slice(0, maxOthers),
    ...counted(unmanaged.others.length - maxOthers, { code: 'scope-too-large' }),
    ...counted(unmanaged.hidden + hiddenSecrets, { code: 'scope-partly-hidden' }),
  ];
}

type PlannedWorkOfItem = Pick<BatchPlan['parts'][number], 'kind' | 'state'>;

interface ItemPlan {
  readonly source?: LeakedPath;
  /** Set if the path doesn't exist, and so has no metadata in which to record a leak. */
  readonly isMissing?: true;
  readonly leakedRole?: LeakedRole | undefined;
  readonly rotation?: ItemRotation;
  readonly work?: PlannedWorkOfItem | undefined;
  /** Whether the item was already written after `before`, but is not finished. */
  readonly isRetry?: boolean;
  /** Whether one of its own values was replaced after `before`. */
  readonly isRepeat?: boolean;
  readonly unknownFormats?: readonly string[];
  readonly olderWorkloads?: readonly string[];
  readonly left: readonly PlannedManualStep[];
}

async function planRole(
  context: RequestContext,
  { before: since, ...options }: BatchRequest,
  { role, target }: PlannedRole,
): Promise<ItemPlan> {
  try {
    if (since !== undefined && (await isPasswordReplaced(context, role, since))) return { left: [] };
    const late = await planLateRole(context, { role, target });
    if (late !== undefined) return { left: late };
    // Throws if the rotation would be refused.
    const { kind, state } = await planItem(context, { role, target }, options);
    const work = { kind: kind.operation.kind, state };
    const isRetry =
      since !== undefined &&
      Date.parse((await context.vault.staticRole(role, context.call)).lastRotation) >= Date.parse(since);
    return { left: [], isRetry, isRepeat: isRetry, work, rotation: { target, role, state: 'waiting' } };
  } catch (error) {
    return {
      left: [{ cause: 'refused', what: passwordLabel(target), next: explainFailure(context, error) }],
    };
  }
}

async function planPath(
  context: RequestContext,
  request: BatchRequest,
  { path, target }: PlannedPath,
  only: readonly KeyName[] | undefined,
): Promise<readonly ItemPlan[]> {
  const { vault, call } = context;
  try {
    const [metadata, tree] = await Promise.all([
      readMetadataOnce(vault, path, call),
      existingKeys(vault, path, call),
    ]);
    const { names, unsupported } = findLeaves(tree);
    const selected = names.filter((name) => only?.includes(name) ?? true);
    const existing = secretKeysAmong(metadata, selected);
    const { isLeak } = request;
    const secret = { target, path, metadata, tree, given: request.location, isInBatch: true };
    const found = await findReplaceable(context, secret, existing);
    const keys = found.replaceable;
    const left = await Promise.all(
      found.answers
        .filter(({ key }) => !keys.includes(key))
        .map(async (answer): Promise<PlannedManualStep> => {
          const name = answer.key;
          const isUnclear = hasNamesake(context.secretSync.readersOf(path), path, name);
          const what = nameKeyIn(target, quoteIfWord(name), isUnclear ? path : undefined);
          const protection = found.protections.get(name);
          if (protection !== undefined && !(answer.how === 'enter' && isIssuedElsewhere(answer)))
            return {
              cause:
                protection.code === 'encryption-key' || protection.code === 'password-hash'
                  ? protection.code
                  : 'protected',
              what,
              next: explainProtection(context, protection, target, isLeak),
            };
          const refusal = found.lockedOut.includes(name)
            ? (await planOrExplain(context, { path, target, properties: [name] }, request)).refusal
            : undefined;
          return refusal === undefined
            ? stepForAnswer(context, { what, target, path, name }, answer, isLeak)
            : { cause: 'refused', what, next: refusal };
        }),
    );
    if (unsupported.length > 0 && only === undefined) {
      const next = `Chatelaine can’t change a key whose name has unsupported characters, or a nested key whose name contains a dot. ${changeInVault(target).text}`;
      left.push({
        cause: 'in-vault',
        object: { kind: 'unsupported-keys', target, role: path, path },
        what: `${count(unsupported.length, 'unsupported key')} in ${target}`,
        next,
      });
    }
    if (isLeak)
      left.push(
        ...(await stepsForDroppedKeys(context, secret, metadata, only)),
        ...stepsForMarkedHashes({ path, target }, selected, existing),
      );
    const groups = splitByIssuer(context, path, keys);
    const unformatted = found.answers.flatMap(({ key, format }) => (format === undefined ? key : []));
    const [first = { left: [] }, ...rest] = await Promise.all(
      groups.map((group) =>
        planKeys(context, request, { path, target, properties: group }, { metadata, unformatted }),
      ),
    );
    const manualKeys = existing.filter((key) => !keys.includes(key));
    const olderWorkloads = isLeak ? await findLaterRestarts(context, path, manualKeys) : [];
    return [{ ...first, left: [...first.left, ...left], olderWorkloads }, ...rest];
  } catch (error) {
    if (isKnownError(error, 'vault-missing'))
      return [{ left: stepsForMissingPath(context, { path, target }), isMissing: true }];
    return [{ left: [{ cause: 'refused', what: target, next: explainFailure(context, error) }] }];
  }
}

/** Plans the keys that one rotation replaces. */
async function planKeys(
  context: RequestContext,
  request: BatchRequest,
  item: Exclude<BatchItem, PlannedRole>,
  { metadata, unformatted }: { readonly metadata: SecretMetadata; readonly unformatted: readonly KeyName[] },
): Promise<ItemPlan> {
  const { isLeak, before: since } = request;
  const { target, properties: keys } = item;
  if (since !== undefined && isReplaced(context, metadata, item, { since, isLeak })) return { left: [] };
  const late = planLateKeys(context, metadata, item, isLeak);
  if (late !== undefined) return { left: late };
  const { work, refusal } = await planOrExplain(context, item, request);
  if (refusal !== undefined) return { left: [{ cause: 'refused', what: target, next: refusal }] };
  const isRetry = since !== undefined && isWrittenSince(metadata, since);
  const unknownFormats = keys
    .filter((name) => unformatted.includes(name))
    .map((name) => `${quoteIfWord(name)} in ${target}`);
  return {
    left: [],
    isRetry,
    isRepeat: isRetry && keys.some((key) => isRotatedSince(metadata, key, since)),
    unknownFormats,
    work,
    rotation: waitingItem(context, item),
  };
}

/**
 * Plans the item as a rotation of its own, or says why that is refused. Planning gives
 * the precise reason, which depends on how the database gets its password.
 */
async function planOrExplain(
  context: RequestContext,
  item: BatchItem,
  options: BatchOptions,
): Promise<{ readonly work?: PlannedWorkOfItem; readonly refusal?: string }> {
  try {
    const { kind, state } = await planItem(context, item, options);
    return { work: { kind: kind.operation.kind, state } };
  } catch (error) {
    return { refusal: explainFailure(context, error) };
  }
}

/** Returns the time after which a rotation makes another one unnecessary. */
function startOf({ before }: BatchRequest, { askedAt, clock }: RequestContext): string {
  const now = askedAt ?? clock.now();
  // A leak that was recorded with a future date would hide the next report for the same key.
  return before !== undefined && Date.parse(before) < now ? before : new Date(now).toISOString();
}
