/** Checks the database, the workloads and the other readers that depend on a changed ExternalSecret. */

import { otherHolder } from '../../../../changes/delivery/inventory.ts';
import {
  expectsPods,
  findHealthProblem,
  hasSettled,
  listPodsOf,
} from '../../../../changes/delivery/observe-pods.ts';
import { unverifiableHolder } from '../../../../changes/delivery/state.ts';
import { labelHolder } from '../../../../changes/verdict/inventory-cards.ts';
import type { Call } from '../../../../core/async/call.ts';
import { formatObjectName } from '../../../../core/names/names.ts';
import type { SyncedSecret } from '../../../../core/ports/secret-sync.ts';
import { isFailure } from '../../../../core/reasons/pods.ts';
import { describeReason } from '../../../../core/reasons/reason.ts';
import { visibleNamespaces } from '../../../../engine/permissions/permissions.ts';
import {
  type ApplyContext,
  type ApplyState,
  progressStep,
  type StepProgress,
} from '../../../../workflows/proposals/proposal.ts';
import type { CheckResult } from './check.ts';
import { checkRestartedPods } from './restarts.ts';

/** Once the ExternalSecret has synced, checks the database and the workloads that use its Secret. */
export async function checkUsers(
  context: ApplyContext,
  secret: SyncedSecret,
  call: Call,
): Promise<CheckResult> {
  const seen = describeReader(context.state);
  if (seen.state !== 'done') return seen;
  const result = context.state.progress.database === undefined ? seen : await checkDatabase(context, call);
  const isDone = result !== 'not-yet' && 'state' in result && result.state === 'done';
  if (!isDone) return result;
  // This comes first, so that the pods whose health is checked are the restarted ones.
  const restarts = await checkRestartedPods(context, call);
  const working = await checkWorkloads(context, secret, result, call);
  if (working !== result) return working;
  const checked = await checkOtherHolders(context, result, call);
  return restarts === 'awaits-reloader' ? { onTimeout: checked } : checked;
}

function describeReader({ object, progress, readers: [reader] }: ApplyState): StepProgress {
  const version = progress.version === undefined ? '' : ` with v${progress.version}`;
  const synced = progress.version === undefined ? 'is Ready' : `has v${progress.version}`;
  const label = formatObjectName(object);
  const reason = reader?.reason === undefined ? '' : `: ${describeReason(reader.reason)}`;
  if (reader?.state === 'live') return { state: 'done', text: `${label} ${synced}` };
  return reader?.state === 'unverifiable'
    ? progressStep('unverifiable', `${label} is Ready, but the sync${version} can’t be verified${reason}`)
    : progressStep('failed', `${label} has not synced${reason}`);
}

/** Waits until the operator has set the password from this Secret, or reports why it can't. */
async function checkDatabase(
  { secretSync, databases, state }: ApplyContext,
  call: Call,
): Promise<CheckResult> {
  const { path, progress } = state;
  if (path === undefined) return 'not-yet';
  const { users } = await databases.databaseUsers({ readers: secretSync.readersOf(path), path }, call);
  const user = users.find(
    ({ namespace, password, updateBlocker }) =>
      updateBlocker === undefined &&
      progress.database?.startsWith(`${namespace}/`) === true &&
      password.some((name) => progress.properties.includes(name)),
  );
  const unseen = {
    onTimeout: progressStep(
      'failed',
      `the database ${progress.database} doesn’t take its password from this secret yet`,
    ),
  };
  if (user === undefined) return unseen;
  const outcome = await databases.awaitPassword(user, undefined, call);
  if (outcome.state === 'set')
    return {
      state: 'done',
      text: `${user.operator} set the password for user ${user.user} in ${user.server}`,
    };
  return outcome.state === 'gone' ? unseen : { state: 'failed', text: describeReason(outcome.reason) };
}

/** Waits until the workloads that use the Secret work and have settled. They may have been failing for lack of it. */
async function checkWorkloads(
  { workloads, clock, state }: ApplyContext,
  { namespace, targetSecret }: SyncedSecret,
  done: StepProgress,
  call: Call,
): Promise<CheckResult> {
  const running = workloads.workloadsUsing(namespace, targetSecret).filter(expectsPods);
  const lists = await listPodsOf({ workloads, call }, running);
  // A pod that has waited for the Secret has been unready for a long time, so that alone isn't a failure.
  const limits = { settleSeconds: (state.settleMs ?? 0) / 1000, rolloutSeconds: Number.POSITIVE_INFINITY };
  for (const [name, pods] of lists) {
    const reason = findHealthProblem(pods, clock, limits);
    if (reason === undefined) continue;
    const text = `${done.text}, but ${name} ${isFailure(reason) ? 'is failing' : 'can’t be verified'}: ${describeReason(reason)}`;
    return { onTimeout: progressStep(isFailure(reason) ? 'failed' : 'unverifiable', text) };
  }
  if ([...lists.values()].every((pods) => hasSettled(pods, clock, limits))) return done;
  const text = `${done.text}, but its workloads have only just started`;
  return { onTimeout: progressStep('unverifiable', text) };
}

/** Something that reads the path without this ExternalSecret may be waiting for the value too. */
async function checkOtherHolders(
  context: ApplyContext,
  done: StepProgress,
  call: Call,
): Promise<StepProgress> {
  const { path, progress } = context.state;
  if (path === undefined || progress.version === undefined) return done;
  const found = await context.workloads.otherHolders({ secrets: [], paths: [path] }, call);
  const [first] = found;
  if (first === undefined) return done;
  const isVisible =
    first.namespace === undefined || visibleNamespaces(context.permissions, context.actor)(first.namespace);
  const holder = isVisible
    ? labelHolder(otherHolder(unverifiableHolder(first)))
    : 'an object that you can’t access';
  const more = found.length > 1 ? ` (and ${found.length - 1} more)` : '';
  return progressStep('unverifiable', `${done.text}, but another reader can’t be verified${more}: ${holder}`);
}
