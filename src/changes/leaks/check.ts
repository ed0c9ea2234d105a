/** Decides which leaks a delivery closes. A leak leaves the to-do list when its key is recorded as delivered. */

import { decisionCall } from '../../core/async/decision.ts';
import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { withFreshReads } from '../../core/async/shared-reads.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import type { StepContext } from '../../engine/operation.ts';
import { type LeakHold, leakHoldsPatch, readLeakHold } from '../../keys/metadata/leak-holds.ts';
import { findLeaksInUse, isReported, type LeakInPods } from '../../keys/state/leaks-in-use.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import { isWithinKeys } from '../../keys/state/read-replacements.ts';
import { uniqueHolders } from '../delivery/other-holders.ts';
import { inspectionContextOf, type PlanContext } from '../delivery/plan/context.ts';
import { type OtherHolder, type TargetedDelivery, unverifiableHolder } from '../delivery/state.ts';
import { type LeakDecision, updateOrWarn } from '../write/record-version.ts';
import { findLeakHolders, type LeakDelivery } from './holders.ts';
import { findHold } from './holds.ts';

interface CheckedVersion {
  readonly path: VaultPath;
  readonly version: number;
  /** The keys that the delivery was planned for. Absent if it covers the whole path. */
  readonly keys?: readonly KeyName[] | undefined;
  /** Set if the plan knew of a leak, which the metadata may fail to show. */
  readonly isLeak?: boolean | undefined;
}

type Delivery = TargetedDelivery & LeakDelivery;

const maxConcurrentKeys = 4;

/** Each gets a line in the result. The to-do list has them all. */
const maxUnconfirmed = 3;

/**
 * Call it before recording a delivery, and pass the result to `recordVerifiedVersion`. It adds whatever keeps a leak of
 * the planned keys open to the state, and stores the step that a person has to take. Returns undefined if it can't tell,
 * which closes no leak. Safe to repeat.
 */
export async function checkLeaks(
  context: StepContext<Delivery>,
  delivered: CheckedVersion,
): Promise<LeakDecision | undefined> {
  const { path, version, keys } = delivered;
  const metadata = await readMetadata(context, delivered);
  if (metadata === undefined) return undefined;
  const found = await checkEach(context, { path, metadata }, leaksToCheck(context, metadata, delivered));
  const own = found.filter(({ key }) => isWithinKeys(keys, key));
  addHolders(
    context,
    own.flatMap(({ holders }) => holders),
  );
  const unconfirmed = own.flatMap(({ key, hold }) =>
    hold?.waitsFor === 'confirmation' && isOnlyUndelivered(context, { path, metadata }, key)
      ? { path, key }
      : [],
  );
  const { unconfirmedLeaks: earlier = [] } = context.state;
  if (unconfirmed.length + earlier.length > 0)
    context.update({
      unconfirmedLeaks: [...earlier.filter((each) => each.path !== path), ...unconfirmed].slice(
        0,
        maxUnconfirmed,
      ),
    });
  if (own.some(({ key, hold }) => (hold ?? readLeakHold(metadata, key)) !== undefined)) {
    const holds = new Map(own.map(({ key, hold }) => [key, hold && { ...hold, version }]));
    await updateOrWarn(context, path, 'next step of a leak not saved', (each) => leakHoldsPatch(each, holds));
  }
  return {
    leaked: found.map(({ key }) => key),
    open: found.flatMap(({ key, holders }) => (holders.length > 0 ? key : [])),
  };
}

/** Otherwise the to-do list has another step first, such as a revocation. */
function isOnlyUndelivered(
  context: StepContext<Delivery>,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  key: KeyName,
): boolean {
  return keyStateOf(setupOf(context, path), metadata, key).leaks.some(
    ({ next, doubt }) => next === 'sync' && doubt === undefined,
  );
}

/** Only waits for Vault if a leak is expected. */
function readMetadata(
  context: StepContext<Delivery>,
  { path, isLeak }: CheckedVersion,
): Promise<SecretMetadata | undefined> {
  const { vault, clock } = context;
  const call = decisionCall(context);
  return attempt(context.call, () =>
    retryWhileUnavailable(clock, call, () => vault.metadata(path, call), isLeak ? {} : { timeoutMs: 0 }),
  ).recover((error) => {
    if (isLeak) addHolders(context, [uncheckedHolder(context, path, error.problem)]);
    return undefined;
  });
}

/** Vault may have refused the record of the write, or that of the report. Without a report, every written key counts. */
function leaksToCheck(
  context: StepContext<Delivery>,
  metadata: SecretMetadata,
  { path, version, keys = [], isLeak }: CheckedVersion,
): readonly LeakInPods[] {
  const isUnreported = isLeak === true && !keys.some((key) => isReported(metadata, key));
  return [
    ...findLeaksInUse(setupOf(context, path), metadata).flatMap(({ key, replacedIn }) =>
      replacedIn === undefined && !keys.includes(key) ? [] : { key, replacedIn: replacedIn ?? version },
    ),
    ...(isUnreported ? keys.map((key) => ({ key, replacedIn: version })) : []),
  ];
}

interface CheckedLeak {
  readonly key: KeyName;
  readonly holders: readonly OtherHolder[];
  readonly hold?: LeakHold | undefined;
}

async function checkEach(
  context: StepContext<Delivery>,
  stored: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  leaks: readonly LeakInPods[],
): Promise<readonly CheckedLeak[]> {
  if (leaks.length === 0) return [];
  const { state } = context;
  return withFreshReads(inspectionContextOf(context, state), (planning) =>
    mapConcurrently(leaks, maxConcurrentKeys, (leak) => checkLeak(planning, state, stored, leak)),
  );
}

function checkLeak(
  context: PlanContext,
  delivery: Delivery,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  leak: LeakInPods,
): Promise<CheckedLeak> {
  const { key } = leak;
  return attempt(context.call, async (): Promise<CheckedLeak> => {
    const found = await findLeakHolders(context, delivery, { target: delivery.target, path, metadata }, leak);
    return { key, holders: found.holders, hold: await findHold(context, delivery, { path, key }, found) };
  }).recover((error) => ({ key, holders: [uncheckedHolder(context, path, error.problem)] }));
}

function uncheckedHolder({ vault }: Pick<PlanContext, 'vault'>, path: VaultPath, error: string): OtherHolder {
  return unverifiableHolder({
    kind: '',
    name: `${vault.mount}/${path}`,
    reason: { code: 'leak-unchecked', error },
  });
}

export function addHolders(context: StepContext<TargetedDelivery>, found: readonly OtherHolder[]): void {
  if (found.length > 0)
    context.update({ others: [...uniqueHolders([...(context.state.others ?? []), ...found])] });
}
