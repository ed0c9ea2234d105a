/** Verifies that a merged proposal has taken effect in the cluster. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import { formatObjectName, manifestName, type ObjectName } from '../../core/names/names.ts';
import { isFailure } from '../../core/reasons/pods.ts';
import { describeReason } from '../../core/reasons/reason.ts';
import { otherHolder } from '../../delivery/inventory.ts';
import { expectsPods, findHealthProblem, hasSettled, listPodsOf } from '../../delivery/observe-pods.ts';
import { unverifiableHolder } from '../../delivery/state.ts';
import { syncReaders } from '../../delivery/steps/sync.ts';
import type { StepContext } from '../../engine/operation.ts';
import { visibleNamespaces } from '../../permissions/permissions.ts';
import type { Applier } from '../../ports/deployer.ts';
import type { SyncedSecret } from '../../ports/secret-sync.ts';
import { labelHolder } from '../../verdict/inventory-cards.ts';
import { checkAddedKeys } from '../plan/added-keys.ts';
import {
  type ApplyState,
  type ProposalProgress,
  type ProposedObject,
  type StepProgress,
} from '../proposal.ts';

/** 'invisible' means that the bot can't tell, because the object looks the same with and without the change. */
export type Arrival = 'seen' | 'invisible';

/** `onTimeout` means that the bot keeps waiting, and reports this result if nothing changes before the deadline. */
export type CheckResult = StepProgress | 'not-yet' | { readonly onTimeout: StepProgress };

export interface LiveCheck {
  /** Whether the change has reached the object `name`, which may be in another cluster. Undefined if it hasn't yet. */
  readonly checkArrival: (
    context: StepContext<ApplyState>,
    name: ObjectName,
    call: Call,
  ) => Promise<Arrival | undefined>;
  /** Whether the change has taken effect. The final card can only be green if the result is 'done'. */
  readonly checkLive: (context: StepContext<ApplyState>, call: Call) => Promise<CheckResult>;
  /** What to say about the object if the result is still 'not-yet' at the deadline. Default: it has not appeared. */
  readonly ifLate?: string;
}

export const notUpdated = 'has not been updated in the cluster';

/** A removal is live as soon as it has arrived, so one function checks both. */
export function removalCheck(
  checkGone: (
    context: StepContext<ApplyState>,
    name: ObjectName,
    call: Call,
  ) => Promise<StepProgress | 'not-yet'>,
): LiveCheck {
  return {
    async checkArrival(context, name, call) {
      const gone = await checkGone(context, name, call);
      if (gone === 'not-yet') return undefined;
      return gone.state === 'done' ? 'seen' : 'invisible';
    },
    checkLive: (context, call) => checkGone(context, context.state.object, call),
    ifLate: notUpdated,
  };
}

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
  { cluster, secretSync }: StepContext<ApplyState>,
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
  withoutChange?: (context: StepContext<ApplyState>, secret: SyncedSecret | undefined) => CheckResult,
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
      return { onTimeout: { state: 'unverifiable', text: text.slice(0, 500) } };
    }
    if (context.state.readers.length === 0)
      await context.save({ readers: [{ namespace, name, state: 'waiting' }] });
    await syncReaders(context);
    return checkUsers(context, secret, call);
  };
}

/** A new ExternalSecret may differ from the merged file, for example because of a patch. Waiting doesn't help then. */
function checkUnread(context: StepContext<ApplyState>, secret: SyncedSecret | undefined): CheckResult {
  const { object, progress, isUnread } = context.state;
  if (!context.cluster.health().ready) return 'not-yet';
  if (context.secretSync.secretOwners(object.namespace, object.name).length === 0) return 'not-yet';
  if (isUnread !== true) context.update({ isUnread: true });
  const text = `${object.kind} ${formatObjectName(object)} doesn’t pass ${progress.properties.join(', ')} from ${progress.where} on to its Secret`;
  const failed = { state: 'failed' as const, text: text.slice(0, 500) };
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
    return {
      state: 'unverifiable',
      text: `${label} reads a whole path, so the removal from its Secret can’t be verified`,
    };
  return template.settled && !template.takes.some(wasRemoved)
    ? { state: 'done', text: `${label} rendered its Secret from a template without ${removed}` }
    : 'not-yet';
}

/** Once the ExternalSecret has synced, checks the database and the workloads that use its Secret. */
export async function checkUsers(
  context: StepContext<ApplyState>,
  secret: SyncedSecret,
  call: Call,
): Promise<CheckResult> {
  const seen = describeReader(context.state);
  if (seen.state !== 'done') return seen;
  const result = context.state.progress.database === undefined ? seen : await checkDatabase(context, call);
  const isDone = result !== 'not-yet' && 'state' in result && result.state === 'done';
  if (!isDone) return result;
  const working = await checkWorkloads(context, secret, result, call);
  return working === result ? checkOtherHolders(context, result, call) : working;
}

function describeReader({ object, progress, readers: [reader] }: ApplyState): StepProgress {
  const version = progress.version === undefined ? '' : ` with v${progress.version}`;
  const synced = progress.version === undefined ? 'is Ready' : `has v${progress.version}`;
  const label = formatObjectName(object);
  const reason = reader?.why === undefined ? '' : `: ${reader.why}`;
  if (reader?.state === 'live') return { state: 'done', text: `${label} ${synced}` };
  return reader?.state === 'unverifiable'
    ? {
        state: 'unverifiable',
        text: `${label} is Ready, but the sync${version} can’t be verified${reason}`.slice(0, 500),
      }
    : { state: 'failed', text: `${label} has not synced${reason}`.slice(0, 500) };
}

/** Waits until the operator has set the password from this Secret, or reports why it can't. */
async function checkDatabase(
  { secretSync, databases, state }: StepContext<ApplyState>,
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
  if (user === undefined) return 'not-yet';
  const outcome = await databases.awaitPassword(user, undefined, call);
  if (outcome.state === 'set')
    return {
      state: 'done',
      text: `${user.operator} set the password for user ${user.user} in ${user.server}`,
    };
  return outcome.state === 'gone' ? 'not-yet' : { state: 'failed', text: describeReason(outcome.reason) };
}

/** Waits until the workloads that use the Secret work and have settled. They may have been failing for lack of it. */
async function checkWorkloads(
  { workloads, clock, state }: StepContext<ApplyState>,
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
    return { onTimeout: { state: isFailure(reason) ? 'failed' : 'unverifiable', text: text.slice(0, 500) } };
  }
  if ([...lists.values()].every((pods) => hasSettled(pods, clock, limits))) return done;
  const text = `${done.text}, but its workloads have only just started`;
  return { onTimeout: { state: 'unverifiable', text: text.slice(0, 500) } };
}

/** Something that reads the path without this ExternalSecret may be waiting for the value too. */
async function checkOtherHolders(
  context: StepContext<ApplyState>,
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
  return {
    state: 'unverifiable',
    text: `${done.text}, but another reader can’t be verified${more}: ${holder}`.slice(0, 500),
  };
}

export const issuedCertificate: LiveCheck = {
  checkArrival: async ({ certificates }, name, call) => (await certificates.find(name, call)) && 'seen',
  async checkLive({ certificates, state: { object } }, call) {
    const certificate = await certificates.find({ namespace: object.namespace, name: object.name }, call);
    if (certificate?.ready.status !== 'True') return 'not-yet';
    const until =
      certificate.notAfter === undefined ? '' : `, valid until ${certificate.notAfter.slice(0, 10)}`;
    return { state: 'done', text: `${formatObjectName(certificate)} was issued${until}` };
  },
};

export const removedCertificate = removalCheck(async ({ certificates }, { namespace, name }, call) =>
  (await certificates.find({ namespace, name }, call)) === undefined
    ? { state: 'done', text: `Certificate ${namespace}/${name} is gone` }
    : 'not-yet',
);

export const appliedSecret: LiveCheck = {
  checkArrival: async () => 'invisible',
  checkLive: checkEncryptedSecret,
};

export const removedSecret = removalCheck(async (context, name, call) => {
  if ((await findSecretApplier(context, call)) !== undefined) return 'not-yet';
  const text = `Secret ${formatObjectName(name)} is no longer in any ${context.deployer.name} inventory`;
  return { state: 'done', text };
});

/** A file that isn't a Kubernetes object, such as Talos secrets. */
export const encryptedFile: LiveCheck = {
  checkArrival: async () => 'invisible',
  checkLive: async ({ state }) => ({
    state: 'unverifiable',
    text: `${state.object.path} can’t be verified from the cluster`,
  }),
};

/**
 * Verifies a SOPS-encrypted Secret. The bot can't read Secrets, so it only checks that Flux or Argo CD lists this one
 * among the objects that it has applied (its inventory).
 */
async function checkEncryptedSecret(context: StepContext<ApplyState>, call: Call): Promise<CheckResult> {
  const appliedBy = await findSecretApplier(context, call);
  const { progress, object } = context.state;
  if (appliedBy === undefined && progress.applied?.state === 'skipped')
    return {
      state: 'unverifiable',
      text: `${context.deployer.name} doesn’t apply ${object.path}, so it must be applied manually`,
    };
  if (appliedBy === undefined) return 'not-yet';
  if (progress.change === 'edit' && progress.applied?.state !== 'done') {
    // The inventory listed the Secret before the edit too, so it proves nothing.
    const text = `can’t confirm that ${context.deployer.name} applied the change to Secret ${formatObjectName(context.state.object)}`;
    return { state: 'unverifiable', text };
  }
  const text = `Secret ${formatObjectName(context.state.object)} is in the inventory of ${formatObjectName(appliedBy)}, but Chatelaine can’t read the Secret itself`;
  return { state: 'done', text };
}

async function findSecretApplier(context: StepContext<ApplyState>, call: Call): Promise<Applier | undefined> {
  const { namespace, name } = context.state.object;
  return (await context.deployer.deployments(call)).applierOf({ namespace, name, group: '', kind: 'Secret' });
}

/** The check for each kind of object. `other` covers the changes that have no check of their own. */
const liveChecks: Readonly<
  Record<
    ProposedObject['kind'],
    Partial<Record<ProposalProgress['change'], LiveCheck>> & { other: LiveCheck }
  >
> = {
  ExternalSecret: {
    new: newExternalSecret,
    add: addedKeys,
    overlap: addedUserPair,
    remove: removedExternalSecret,
    other: sameExternalSecret,
  },
  Certificate: { remove: removedCertificate, other: issuedCertificate },
  Secret: { remove: removedSecret, other: appliedSecret },
  File: { other: encryptedFile },
};

function liveCheckOf({ object: { kind }, progress: { change } }: ApplyState): LiveCheck {
  return liveChecks[kind][change] ?? liveChecks[kind].other;
}

/** Waits until the change is live, and saves what could be verified. */
export async function waitForObject(context: StepContext<ApplyState>): Promise<void> {
  const { object, progress, syncMs, settleMs = 0 } = context.state;
  if (progress.live?.state === 'done') return;
  const { checkLive, ifLate = 'has not appeared in the cluster' } = liveCheckOf(context.state);
  const label = `${object.kind} ${formatObjectName(object)}`;
  await saveLive(context, { state: 'working', text: `waiting for ${label}` });
  const call = context.within(Math.max(syncMs, 60_000) + settleMs);
  const result = await pollUntilSeen(context, call, () => checkLive(context, call));
  await (result === undefined
    ? saveLive(context, { state: 'failed', text: `${label} ${ifLate}` })
    : saveLive(context, result, result.state === 'done' && isSecretUnused(context)));
}

/**
 * Waits until the object in the cluster shows the change. Returns 'late' if the call times out first. `name` selects
 * the object's namesake in another cluster.
 */
export async function waitForArrival(
  context: StepContext<ApplyState>,
  call: Call,
  name: ObjectName = manifestName(context.state.object),
): Promise<Arrival | 'late'> {
  const { checkArrival } = liveCheckOf(context.state);
  const intervalMs = (pauses: number): number => Math.min(pollMs * (1 + Math.floor(pauses / 20)), maxPollMs);
  const arrival = await pollUntilDeadline({ clock: context.clock, call }, { intervalMs }, () =>
    checkArrival(context, name, call).catch((error: unknown) => {
      if (call.signal.aborted || isTransient(error)) return undefined;
      throw error;
    }),
  );
  context.call.signal.throwIfAborted();
  return arrival ?? 'late';
}

function saveLive(context: StepContext<ApplyState>, live: StepProgress, isUnused?: boolean): Promise<void> {
  return context.save({ progress: { ...context.state.progress, live }, isUnused });
}

function isSecretUnused({
  state: { object, progress },
  cluster,
  workloads,
}: StepContext<ApplyState>): boolean {
  const { secret } = progress;
  return (
    secret !== undefined &&
    cluster.health().ready &&
    workloads.workloadsUsing(object.namespace, secret).length === 0
  );
}

const pollMs = 500;

const maxPollMs = 15_000;

/** These errors occur briefly while the deployer applies an object. */
const retryableCodes = ['kubernetes-missing', 'kubernetes-conflict'] as const;

async function pollUntilSeen(
  context: StepContext<ApplyState>,
  call: Call,
  check: () => Promise<CheckResult>,
): Promise<StepProgress | undefined> {
  let onTimeout: StepProgress | undefined;
  const seen = await pollUntilDeadline({ clock: context.clock, call }, { intervalMs: pollMs }, async () => {
    const result = await check().catch((error: unknown): CheckResult => {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      const text = `can’t verify the change: ${error.problem}`.slice(0, 500);
      const isRetryable = isTransient(error) || isKnownError(error, ...retryableCodes) || call.signal.aborted;
      return isRetryable ? 'not-yet' : { state: 'failed', text };
    });
    if (result !== 'not-yet' && 'state' in result) return result;
    // A check that was cut short by the deadline doesn't replace the result of the previous one.
    if (!call.signal.aborted) onTimeout = result === 'not-yet' ? undefined : result.onTimeout;
    return undefined;
  });
  if (seen === undefined) context.call.signal.throwIfAborted();
  return seen ?? onTimeout;
}
