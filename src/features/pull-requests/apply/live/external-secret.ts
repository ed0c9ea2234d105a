/** Checks that a change to an ExternalSecret is live. */

import { syncReaders } from '../../../../changes/delivery/steps/sync.ts';
import { formatObjectName, type ObjectName } from '../../../../core/names/names.ts';
import type { SyncedSecret } from '../../../../core/ports/secret-sync.ts';
import { describeReason } from '../../../../core/reasons/reason.ts';
import {
  type ApplyContext,
  type ApplyState,
  progressStep,
  type StepProgress,
} from '../../../../workflows/proposals/proposal.ts';
import { checkAddedKeys } from './added-keys.ts';
import { type Arrival, type CheckResult, type LiveCheck, notUpdated, removalCheck } from './check.ts';
import { checkUsers } from './users.ts';

export const newExternalSecret: LiveCheck = {
  checkArrival: arrivalBy((secret, state) => (readsNewKeys(secret, state) ? 'seen' : 'invisible')),
  checkLive: liveIf(readsNewKeys, checkUnread),
};

export const addedKeys: LiveCheck = {
  checkArrival: arrivalBy((secret, state) => {
    if (!readsNewKeys(secret, state)) return undefined;
    return readsWholePath(secret, state) ? 'invisible' : 'seen';
  }),
  checkLive: liveIf(readsNewKeys),
  ifLate: notUpdated,
};

export const addedUserPair: LiveCheck = {
  checkArrival: arrivalBy(({ userPair }) => (userPair === undefined ? undefined : 'seen')),
  checkLive: liveIf(({ userPair }) => userPair !== undefined),
};

/** For a change that doesn't show in the ExternalSecret, such as a database that starts to use its Secret. */
export const sameExternalSecret: LiveCheck = {
  checkArrival: arrivalBy(() => 'invisible'),
  checkLive: liveIf(() => true),
};

export const removedExternalSecret = removalCheck(async ({ cluster, secretSync, state }, name) => {
  if (!cluster.health().ready) return 'not-yet';
  const secret = secretSync.externalSecret(name);
  if (secret === undefined)
    return { state: 'done', text: `ExternalSecret ${formatObjectName(name)} is gone` };
  return state.progress.properties.length === 0 ? 'not-yet' : checkKeysGone(secret, state);
});

function findExternalSecret(
  { cluster, secretSync }: ApplyContext,
  name: ObjectName,
): SyncedSecret | undefined {
  return cluster.health().ready ? secretSync.externalSecret(name) : undefined;
}

function arrivalBy(
  judge: (secret: SyncedSecret, state: ApplyState) => Arrival | undefined,
): LiveCheck['checkArrival'] {
  return async (context, name) => {
    const secret = findExternalSecret(context, name);
    return secret && judge(secret, context.state);
  };
}

/**
 * Once the ExternalSecret has the change, syncs it and checks the users of its Secret. Until then, `withoutChange`
 * gives the result.
 */
function liveIf(
  hasChange: (secret: SyncedSecret, state: ApplyState) => boolean,
  withoutChange?: (context: ApplyContext, secret: SyncedSecret | undefined) => CheckResult,
): LiveCheck['checkLive'] {
  return async (context, call) => {
    const { object } = context.state;
    const { namespace, name } = object;
    const secret = findExternalSecret(context, object);
    const delivery =
      secret !== undefined && hasChange(secret, context.state)
        ? await checkAddedKeys(context, secret, call)
        : 'no';
    if (secret === undefined || delivery === 'no') return withoutChange?.(context, secret) ?? 'not-yet';
    if (context.state.isUnread === true) context.update({ isUnread: false });
    if (delivery !== 'yes') {
      const text = `can’t tell whether ${object.kind} ${formatObjectName(object)} has the change: ${describeReason(delivery.unknown)}`;
      return { onTimeout: progressStep('unverifiable', text) };
    }
    if (context.state.readers.length === 0)
      await context.save({ readers: [{ namespace, name, state: 'waiting' }] });
    await syncReaders(context);
    return checkUsers(context, secret, call);
  };
}

/** A new ExternalSecret may differ from the merged file, for example because of a patch. Waiting doesn't help then. */
function checkUnread(context: ApplyContext, secret: SyncedSecret | undefined): CheckResult {
  const { object, progress, isUnread } = context.state;
  if (!context.cluster.health().ready) return 'not-yet';
  if (context.secretSync.secretOwners(object.namespace, object.name).length === 0) return 'not-yet';
  if (isUnread !== true) context.update({ isUnread: true });
  const text = `${object.kind} ${formatObjectName(object)} doesn’t pass ${progress.properties.join(', ')} from ${progress.where} on to its Secret`;
  const failed = progressStep('failed', text);
  // If it seems to read another mount, its store may just not have been applied yet.
  return secret !== undefined && progress.applied?.state === 'done' ? failed : { onTimeout: failed };
}

/**
 * Whether the ExternalSecret in the cluster already reads the keys. Always true if it reads the whole path
 * without a template that the bot understands, because no difference would be visible.
 */
function readsNewKeys(secret: SyncedSecret, state: ApplyState): boolean {
  const { progress, path } = state;
  const isInTemplate = (key: string): boolean =>
    secret.template?.takes.some((name) => `${key}.`.startsWith(`${name}.`)) ?? true;
  return progress.properties.every(
    (each) =>
      secret.reads.some((read) => read.path === path && read.property === each) ||
      (readsWholePath(secret, state) && isInTemplate(each)),
  );
}

function readsWholePath({ reads }: SyncedSecret, { path }: ApplyState): boolean {
  return reads.some((read) => read.path === path && (read.how !== 'data' || read.property === undefined));
}

/**
 * Verifies that keys were removed. Either the ExternalSecret no longer reads them by name, or it reads the whole path
 * and its template omits them.
 */
function checkKeysGone(secret: SyncedSecret, { progress, object }: ApplyState): StepProgress | 'not-yet' {
  const { reads, template, unverifiable, unsyncable } = secret;
  const wasRemoved = (name: string | undefined): boolean => progress.properties.includes(name ?? '');
  if (reads.some(({ how, property }) => how === 'data' && wasRemoved(property))) return 'not-yet';
  const label = `${object.kind} ${formatObjectName(object)}`;
  const removed = progress.properties.join(', ');
  if (reads.every(({ how }) => how === 'data'))
    return { state: 'done', text: `${label} no longer reads ${removed}` };
  if (template === undefined || unverifiable.length > 0 || unsyncable !== undefined)
    return progressStep(
      'unverifiable',
      `${label} reads a whole path, so the removal from its Secret can’t be verified`,
    );
  return template.settled && !template.takes.some(wasRemoved)
    ? { state: 'done', text: `${label} rendered its Secret from a template without ${removed}` }
    : 'not-yet';
}
