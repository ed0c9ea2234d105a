import pLimit from 'p-limit';
import { z } from 'zod';
import { type Call, retryWhileUnavailable, settleAll } from '../core/call.ts';
import { isFault } from '../core/errors.ts';
import { type Actor, formatObjectName, Namespace, ResourceName } from '../core/names.ts';
import { count } from '../core/text.ts';
import type { StepContext } from '../engine/operation.ts';
import type { Permissions } from '../permissions/permissions.ts';
import {
  isFluxKind,
  notLiveReason,
  type RolloutOutcome,
  type RolloutTicket,
  type SyncOutcome,
  secretUses,
  type WorkloadName,
  workloadKinds,
} from '../ports/cluster.ts';
import {
  awaitDatabases,
  canLogIn,
  type DatabaseUserProgress,
  isUnfinished,
  noteSeenSecrets,
} from './databases.ts';

/** The part of an operation's state that is about delivering a version. */
export interface DeliveryState {
  readonly readers: ReaderProgress[];
  readonly databaseUsers: DatabaseUserProgress[];
  readonly consumers: ConsumerProgress[];
  readonly syncMs: number;
  readonly rolloutMs: number;
}

const maxConcurrentRestarts = 8;

const objectName = { namespace: Namespace, name: ResourceName };

const workload = { ...objectName, kind: z.enum(workloadKinds) };

/** The progress of a workload that uses a reader's Secret. */
export const ConsumerProgress = z.strictObject({
  ...workload,
  uses: z.array(z.enum(secretUses)),
  /** The ExternalSecrets whose Secrets it uses. */
  readers: z.array(z.string()),
  by: z.enum(['bot', 'reloader', 'flux', 'nobody']),
  state: z.enum(['waiting', 'working', 'ready', 'failed', 'late', 'gone', 'skipped']),
  why: z.string().optional(),
  tookMs: z.number().optional(),
  /** It needs a restart to get the new value, and isn't restarted. */
  outdated: z.boolean().optional(),
  /** The restart's mark, if not this operation's id. An earlier operation's prevents a second restart. */
  mark: z.string().optional(),
  /** For a rollout that Reloader or Flux starts; taken before the Secret changes. */
  ticket: z
    .strictObject({
      workload: z.strictObject(workload),
      uid: z.string(),
      generation: z.number(),
      values: z.string().optional(),
    })
    .optional(),
});

export type ConsumerProgress = z.infer<typeof ConsumerProgress>;

/**
 * Restarts the workloads whose readers have the new version, once their databases have it, too, and waits until they are
 * ready; those that Reloader restarts are only watched. Flux's objects are reconciled instead. Safe to repeat: the mark is the operation's id, so no second
 * rollout starts.
 */
export async function restartConsumers(context: StepContext<DeliveryState>): Promise<void> {
  const updated = new Set(context.state.readers.filter(isUpToDate).map(formatObjectName));
  await awaitDatabases(context, updated);
  const limit = pLimit(maxConcurrentRestarts);
  const consumers = context.state.consumers.map((consumer) =>
    skipIfForbidden(context, skipIfLockedOut(context.state, skipIfSecretIsStale(consumer, updated))),
  );
  const update = (index: number, consumer: ConsumerProgress): void => {
    consumers[index] = consumer;
    context.show({ consumers: [...consumers] });
  };
  await settleAll(
    consumers.map((consumer, index) =>
      limit(async () => {
        if (!isUnfinished(consumer)) return;
        update(index, { ...consumer, state: 'working' });
        try {
          update(index, await restartOne(context, consumer));
        } catch (error) {
          if (isFault(error, 'frozen')) update(index, consumer);
          throw error;
        }
      }),
    ),
  );
  context.show({ consumers });
}

/** The progress of an ExternalSecret that reads the path. */
export const ReaderProgress = z.strictObject({
  ...objectName,
  state: z.enum(['waiting', 'working', 'live', 'unprovable', 'failed', 'late', 'gone', 'skipped']),
  why: z.string().optional(),
  tookMs: z.number().optional(),
  /** The generated values that the user agreed to replace. */
  regenerates: z.array(z.string()).optional(),
});

export type ReaderProgress = z.infer<typeof ReaderProgress>;

/** Whether a reader has the new version, as far as we can tell. */
export function isUpToDate({ state }: ReaderProgress): boolean {
  return state === 'live' || state === 'unprovable';
}

/** Whether every reader is proven to have the new version, and no running pod has an older one. */
export function runsEverywhere({
  readers,
  databaseUsers,
  consumers,
}: Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers'>): boolean {
  return (
    readers.every(({ state }) => state === 'live') &&
    databaseUsers.every(({ state }) => state === 'set') &&
    consumers.every((each) => (each.by === 'nobody' ? each.outdated !== true : each.state === 'ready'))
  );
}

/** From the write to the proof that everything runs with the new version; undefined without that proof. */
export function provenMs({ readers, databaseUsers, consumers }: DeliveryState): number | undefined {
  if (readers.length === 0 || !runsEverywhere({ readers, databaseUsers, consumers })) return undefined;
  const longest = (all: readonly { readonly tookMs?: number | undefined }[]): number =>
    Math.max(0, ...all.map(({ tookMs = 0 }) => tookMs));
  // Restarts begin when every reader has it.
  return longest(readers) + longest(databaseUsers) + longest(consumers);
}

/** Checks the right in the workload's namespace again: it may have been revoked since. */
function skipIfForbidden(
  { permissions, actor }: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): ConsumerProgress {
  const { by, namespace } = consumer;
  if (!isUnfinished(consumer) || by !== 'bot' || mayRestart(permissions, actor, namespace)) return consumer;
  return { ...consumer, state: 'skipped', why: `${leftAlone(consumer)}: you have no right in ${namespace}` };
}

/** What is said of a workload that nothing is done with. */
export function leftAlone({ kind }: Pick<WorkloadName, 'kind'>): string {
  return isFluxKind(kind) ? 'not reconciled' : 'not restarted';
}

/** Whoever may write a new version may restart the workloads that wouldn't see it otherwise. */
export function mayRestart(permissions: Permissions, actor: Actor, namespace: Namespace): boolean {
  return (
    permissions.allows(actor, 'rotate', { namespace }) || permissions.allows(actor, 'set', { namespace })
  );
}

/** A restart before the Secret has the new value would only load the old one again. */
function skipIfSecretIsStale(consumer: ConsumerProgress, updated: ReadonlySet<string>): ConsumerProgress {
  if (consumer.readers.every((reader) => updated.has(reader))) return consumer;
  // It would pick up a new value without a restart, but its Secret has none.
  if (consumer.by === 'nobody' && consumer.outdated !== true) {
    return { ...consumer, why: 'goes on with the previous value: its Secret has not taken the new version' };
  }
  if (!isUnfinished(consumer)) return consumer;
  const why = `${leftAlone(consumer)}: its Secret has not taken the new version`;
  return { ...consumer, state: 'skipped', why };
}

/** A new pod would load a password that the database doesn't accept yet. */
function skipIfLockedOut(
  state: Pick<DeliveryState, 'databaseUsers'>,
  consumer: ConsumerProgress,
): ConsumerProgress {
  if (consumer.by !== 'bot' || !isUnfinished(consumer) || canLogIn(state)) return consumer;
  const why = `${leftAlone(consumer)}: its database may still have the old password`;
  return { ...consumer, state: 'skipped', why };
}

/**
 * Retries conflicts: another secret of the same app may be delivered at the same moment. What its mark
 * triggers may have begun before our value was there, so our mark has to follow. By then, a replica that was
 * paused has learned that another one has taken over.
 */
const markedByOthers = { also: ['kubernetes-conflict'] } as const;

async function restartOne(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): Promise<ConsumerProgress> {
  // For each its own: those that hang must not use up the time of those that wait for their turn.
  const call = context.within(context.state.rolloutMs);
  const started = context.clock.monotonic();
  const took = (): number => Math.round(context.clock.monotonic() - started);
  try {
    const ticket =
      consumer.ticket ??
      (await retryWhileUnavailable(
        context.clock,
        call,
        () => context.cluster.restart(workloadNameOf(consumer), consumer.mark ?? context.id, call),
        markedByOthers,
      ));
    const outcome = await context.cluster.awaitRollout(ticket, call);
    return { ...consumer, ...describeRollout(outcome), tookMs: took() };
  } catch (error) {
    if (context.call.signal.aborted) throw context.call.signal.reason as Error;
    if (isFault(error, 'lease-lost', 'frozen') || !isFault(error)) throw error;
    return { ...consumer, state: 'failed', why: `${error.wrong}. ${error.next}`, tookMs: took() };
  }
}

function workloadNameOf({ kind, namespace, name }: ConsumerProgress): RolloutTicket['workload'] {
  return { kind, namespace, name };
}

function describeRollout(outcome: RolloutOutcome): Pick<ConsumerProgress, 'state' | 'why'> {
  switch (outcome.state) {
    case 'ready':
      return { state: 'ready', why: outcome.replicas === 0 ? undefined : count(outcome.replicas, 'replica') };
    case 'failed':
      return { state: 'failed', why: `${outcome.reason}: ${outcome.message}` };
    case 'late':
      return {
        state: 'late',
        why:
          outcome.wanted === 0
            ? outcome.message
            : `${outcome.ready} of ${outcome.wanted} replicas ready; ${outcome.message}`,
      };
    case 'gone':
      return { state: 'gone', why: 'it was deleted meanwhile' };
  }
}

type SyncedState = Pick<DeliveryState, 'readers' | 'syncMs'>;

/** Limits the calls to the API server; External Secrets itself works on only a few at once. */
const maxConcurrentSyncs = 16;

/**
 * Has External Secrets sync every unfinished reader, and waits for the proof. Safe to repeat: the mark is the
 * operation's id, so a sync that was requested before is only watched.
 */
export async function syncReaders(context: StepContext<SyncedState>): Promise<void> {
  const limit = pLimit(maxConcurrentSyncs);
  const call = context.within(context.state.syncMs);
  const readers = [...context.state.readers];
  const update = (index: number, reader: ReaderProgress): void => {
    readers[index] = reader;
    context.show({ readers: [...readers] });
  };
  await settleAll(
    readers.map(async (reader, index) => {
      if (!isUnfinished(reader)) return;
      await syncOne(context, reader, { call, limit, update: (next) => update(index, next) });
    }),
  );
}

interface SyncOptions {
  readonly call: Call;
  readonly limit: ReturnType<typeof pLimit>;
  readonly update: (reader: ReaderProgress) => void;
}

async function syncOne(
  context: StepContext<SyncedState>,
  reader: ReaderProgress,
  { call, limit, update }: SyncOptions,
): Promise<void> {
  const { namespace, name, regenerates } = reader;
  const base = { namespace, name, ...(regenerates && { regenerates }) };
  // The permission may have been revoked since the user confirmed.
  const confirmed =
    regenerates && context.permissions.allows(context.actor, 'rotate', { namespace })
      ? regenerates
      : undefined;
  const started = context.clock.monotonic();
  const took = (): number => Math.round(context.clock.monotonic() - started);
  try {
    const ticket = await limit(() =>
      retryWhileUnavailable(
        context.clock,
        call,
        () => context.cluster.forceSync({ namespace, name, regenerates: confirmed }, context.id, call),
        markedByOthers,
      ),
    );
    update({ ...base, state: 'working' });
    const outcome = await context.cluster.awaitSync(ticket, call);
    update({ ...base, ...describeSync(outcome), tookMs: took() });
  } catch (error) {
    if (context.call.signal.aborted) throw context.call.signal.reason as Error;
    if (isFault(error, 'lease-lost', 'frozen') || !isFault(error)) throw error;
    const skipped = isFault(error, 'policy-not-enforced', 'would-regenerate');
    context.log.info(
      { operation: context.id, name: formatObjectName(base), code: error.code },
      'reader not synced',
    );
    update({
      ...base,
      state: skipped ? 'skipped' : 'failed',
      why: `${error.wrong}. ${error.next}`,
      tookMs: took(),
    });
  }
}

function describeSync(outcome: SyncOutcome): Pick<ReaderProgress, 'state' | 'why'> {
  const why = notLiveReason(outcome);
  return { state: outcome.state, why };
}

/** How long an unreachable API server may delay the write. After that, rollouts aren't watched. */
const ticketTimeoutMs = 20_000;

/**
 * Records what could not be told from the change afterwards: how every workload is now that Reloader will restart, or Flux
 * will reconcile, and the version of the Secret that each database has. Must run before a Secret changes; safe to repeat.
 */
export async function prepareDelivery(context: StepContext<DeliveryState>): Promise<void> {
  if (context.state.databaseUsers.some(({ before }) => before === undefined))
    await context.save({ databaseUsers: await noteSeenSecrets(context) });
  const isOpen = context.state.consumers.some(
    (each) => isOnlyWatched(each) && each.ticket === undefined && isUnfinished(each),
  );
  if (isOpen) await context.save({ consumers: await takeRolloutTickets(context) });
}

/** Whether others do it as soon as the Secret changes. */
function isOnlyWatched({ by }: ConsumerProgress): boolean {
  return by === 'reloader' || by === 'flux';
}

/**
 * The workloads with new tickets. What can't be watched is skipped: others restart it, and the bot must not do
 * so beside them.
 */
export async function takeRolloutTickets(context: StepContext<DeliveryState>): Promise<ConsumerProgress[]> {
  const call = context.within(ticketTimeoutMs);
  return Promise.all(
    context.state.consumers.map(async (consumer) => {
      if (!isOnlyWatched(consumer)) return consumer;
      try {
        const ticket = await retryWhileUnavailable(context.clock, call, () =>
          context.cluster.watchRollout(workloadNameOf(consumer), call),
        );
        return { ...consumer, state: 'waiting' as const, why: undefined, ticket: ticketState(ticket) };
      } catch (error) {
        if (!isFault(error) || context.call.signal.aborted) throw error;
        const why = `not watched: ${error.wrong}`;
        return { ...consumer, state: 'skipped' as const, why, ticket: undefined };
      }
    }),
  );
}

/**
 * Has the bot restart what Reloader hasn't begun to restart. Reloader does nothing if the Secret already had
 * the new value: whatever kept it from a restart back then, the pods still have the old value.
 */
export async function takeOverFromReloader(context: StepContext<DeliveryState>): Promise<void> {
  const call = context.within(ticketTimeoutMs);
  const consumers = await Promise.all(
    context.state.consumers.map(async (consumer) => {
      const { ticket, ...rest } = consumer;
      if (consumer.by !== 'reloader' || ticket === undefined || !isUnfinished(consumer)) return consumer;
      const next = await retryWhileUnavailable(context.clock, call, () =>
        context.cluster.watchRollout(workloadNameOf(consumer), call),
      ).catch((error: unknown) => {
        if (!isFault(error) || context.call.signal.aborted) throw error;
        return ticket;
      });
      return next.generation > ticket.generation ? consumer : { ...rest, by: 'bot' as const };
    }),
  );
  await context.save({ consumers });
}

function ticketState({
  workload,
  uid,
  generation,
  values,
}: RolloutTicket): NonNullable<ConsumerProgress['ticket']> {
  return { workload: { ...workload }, uid, generation, values };
}

/** `Deployment media/jellyfin`. */
export function formatWorkload(each: Pick<ConsumerProgress, 'kind' | 'namespace' | 'name'>): string {
  return `${each.kind} ${formatObjectName(each)}`;
}

/** The namespaces and secrets that a delivery changes, for freezes; skipped ones are left out. */
export function touchedNames(
  target: string,
  readers: readonly ReaderProgress[],
  consumers: readonly ConsumerProgress[],
): readonly string[] {
  const names = readers.filter(({ state }) => state !== 'skipped').map(formatObjectName);
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(({ namespace }) => namespace);
  const [namespace = ''] = target.split('/');
  return [
    ...new Set([
      target,
      namespace,
      ...names,
      ...names.flatMap((name) => name.split('/')[0] ?? []),
      ...restarted,
    ]),
  ];
}
