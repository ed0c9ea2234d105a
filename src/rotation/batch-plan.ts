/** Plans a batch: sorts the selected values into rotations and manual steps. */

import pLimit from 'p-limit';
import { capitalise } from '../core/card.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { toMessage } from '../core/message.ts';
import { PropertyName } from '../core/names.ts';
import { count } from '../core/text.ts';
import type { RequestContext } from '../engine/operation.ts';
import type { FreezeScope } from '../permissions/freeze-scope.ts';
import { existingKeys } from '../secrets/existing-keys.ts';
import type { StoredLocation } from '../secrets/locations.ts';
import { readLocations } from '../secrets/locations.ts';
import { changeInVault, findLeaves } from '../secrets/nested-keys.ts';
import { describePassword } from './batch-cards.ts';
import type { BatchItem, BatchOptions } from './batch-item.ts';
import { isPasswordReplaced, isReplaced, planItem } from './batch-item.ts';
import {
  droppedKeys,
  foundBySearch,
  madeByVault,
  nextFor,
  reasonOf,
  whomToAsk,
} from './batch-manual-steps.ts';
import type { PlannedPath, PlannedRole } from './batch-selection.ts';
import { secretsIn, targetsByPath, targetsByRole } from './batch-selection.ts';
import type { BatchPlan, Rotation } from './batch-state.ts';
import { ManualStep, maxPaths } from './batch-state.ts';
import { findReplaceable } from './kv-eligibility.ts';

export interface ManyRequest extends BatchOptions {
  readonly scopes: readonly FreezeScope[];
  /** Skips values that were replaced at or after this time (ISO 8601) and are verified everywhere. */
  readonly before?: string | undefined;
}

/** `code` is never stored, because earlier releases would reject the journal. */
type PlannedManualStep = ManualStep & { readonly code?: 'location-unknown' };

const maxConcurrentPlans = 8;

/** Decides what happens to each value in the scopes. Changes nothing. */
export async function planMany(context: RequestContext, request: ManyRequest): Promise<BatchPlan> {
  const { scopes, isLeak, reason, location, before } = request;
  const meant = secretsIn(context, scopes);
  const targets = targetsByPath(meant);
  const roles = targetsByRole(meant);
  const scope = scopes.join(', ');
  const size = targets.size + roles.length;
  if (size > maxPaths) {
    throw new ChatelaineError({
      code: 'limit-reached',
      doing: `rotating ${scope}`,
      wrong: `it has ${size} paths, and ${maxPaths} can be done at once`,
      state: 'Nothing changed.',
      next: 'Name a smaller part, such as one namespace.',
    });
  }
  const limit = pLimit(maxConcurrentPlans);
  const plans = await Promise.all([
    ...[...targets].map(([path, target]) => limit(() => planPath(context, request, { path, target }))),
    ...roles.map((planned) => limit(() => planRole(context, request, planned))),
  ]);
  const state = {
    scope,
    isLeak,
    reason,
    location,
    rotations: plans.flatMap(({ rotation }) => rotation ?? []),
    left: [
      ...plans.flatMap(({ left }) => left.map(({ what, next }) => ({ what, next }))),
      ...madeByVault(meant),
      ...foundBySearch(meant),
    ],
    since: before ?? new Date(context.clock.now()).toISOString(),
    settings: { ...context.settings },
  };
  const hasUnknownLocation = plans.some(({ left }) => left.some(({ code }) => code === 'location-unknown'));
  return { state, hasUnknownLocation };
}

interface OnePlan {
  readonly rotation?: Rotation;
  readonly left: readonly PlannedManualStep[];
}

async function planRole(
  context: RequestContext,
  { before: since, ...options }: ManyRequest,
  { role, target }: PlannedRole,
): Promise<OnePlan> {
  try {
    if (since !== undefined && (await isPasswordReplaced(context, role, since))) return { left: [] };
    // Throws if the rotation would be refused.
    await planItem(context, { role, target }, options);
    return { left: [], rotation: { target, role, state: 'waiting' } };
  } catch (error) {
    return { left: [{ what: describePassword(target), next: reasonOf(context, target, error) }] };
  }
}

async function planPath(
  context: RequestContext,
  request: ManyRequest,
  { path, target }: PlannedPath,
): Promise<OnePlan> {
  const { vault, call } = context;
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), existingKeys(vault, path, call)]);
    const { names: existing, unnamed } = findLeaves(tree);
    const { isLeak, before: since } = request;
    const { custom } = metadata;
    const locations = readLocations(custom, existing);
    const locationOf = (name: PropertyName): StoredLocation | undefined =>
      locations.get(name) ?? request.location;
    const found = await findReplaceable(context, {
      ...request,
      target,
      path,
      custom,
      tree,
      properties: existing,
    });
    const properties = [...found.replaceable];
    const left = await Promise.all(
      existing
        .filter((name) => !properties.includes(name))
        .map(async (name): Promise<PlannedManualStep> => {
          const what = `${name} of ${target}`;
          const protection = found.protections.get(name);
          if (protection !== undefined)
            return { what, next: `${capitalise(protection.wrong)}. ${toMessage(protection.next).text}` };
          const location = locationOf(name);
          const refusal = found.lockedOut.includes(name)
            ? await whyRefused(context, { path, target, properties: [name] }, request)
            : undefined;
          const next =
            refusal ?? nextFor(target, name, location) + whomToAsk(context, { path, target }, location);
          const isUnknown = refusal === undefined && location === undefined;
          return isUnknown ? { what, next, code: 'location-unknown' } : { what, next };
        }),
    );
    if (unnamed > 0) {
      const next = `Chatelaine can’t address a key with unsupported characters, or a nested key with a dot. ${changeInVault(target).text}`;
      left.push({ what: `${count(unnamed, 'unnamed key')} of ${target}`, next });
    }
    if (isLeak) left.push(...droppedKeys(context, { path, target }, { metadata, tree }));
    if (properties.length === 0 || (since !== undefined && isReplaced(metadata, { since, isLeak })))
      return { left };
    const refusal = await whyRefused(context, { path, target, properties }, request);
    if (refusal !== undefined) return { left: [{ what: target, next: refusal }, ...left] };
    return { left, rotation: { target, path, properties, state: 'waiting' } };
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return { left: [] };
    return { left: [{ what: target, next: reasonOf(context, target, error) }] };
  }
}

/**
 * Returns why a single rotation of the item would be refused, or undefined. The reason depends on what sets the
 * password.
 */
async function whyRefused(
  context: RequestContext,
  item: BatchItem,
  options: BatchOptions,
): Promise<string | undefined> {
  try {
    await planItem(context, item, options);
    return undefined;
  } catch (error) {
    return reasonOf(context, item.target, error);
  }
}
