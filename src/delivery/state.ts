/** The progress of a delivery, as journals store it. */

import { z } from 'zod';
import { formatObjectName, Namespace, namespaceOf, ResourceName } from '../core/names.ts';
import { databaseKinds } from '../ports/databases.ts';
import { secretUses, workloadKinds } from '../ports/workloads.ts';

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

/** `Deployment media/jellyfin`. */
export function formatWorkload(each: Pick<ConsumerProgress, 'kind' | 'namespace' | 'name'>): string {
  return `${each.kind} ${formatObjectName(each)}`;
}

/** The namespaces and secrets that a delivery changes, for freezes; skipped ones are left out. */
export function touchedByDelivery({ target, readers, consumers }: TargetedDelivery): readonly string[] {
  const names = readers.filter(({ state }) => state !== 'skipped').map(formatObjectName);
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(({ namespace }) => namespace);
  return [...new Set([target, namespaceOf(target), ...names, ...names.map(namespaceOf), ...restarted])];
}

/** The progress of a database's user whose password an operator sets from a reader's Secret. */
export const DatabaseUserProgress = z.strictObject({
  namespace: Namespace,
  name: ResourceName,
  kind: z.enum(databaseKinds),
  user: z.string(),
  /** `CloudNativePG` */
  operator: z.string(),
  /** `PostgreSQL` */
  server: z.string(),
  reader: z.string(),
  /** The version of the Secret that the operator had seen before it changed; `none` if it had seen none. */
  before: z.string().optional(),
  /** Whether the Secret may have changed before anybody looked: then no change is no proof. */
  mayBeSet: z.boolean().optional(),
  state: z.enum(['waiting', 'working', 'set', 'unprovable', 'failed', 'late', 'gone', 'skipped']),
  why: z.string().optional(),
  tookMs: z.number().optional(),
});

export type DatabaseUserProgress = z.infer<typeof DatabaseUserProgress>;

/** Whether there is still something to do. */
export function isUnfinished({ state }: { readonly state: string }): boolean {
  return state === 'waiting' || state === 'working';
}

/** The fields that every operation that delivers a value has in its state. */
export const deliveryFields = {
  readers: z.array(ReaderProgress),
  databaseUsers: z.array(DatabaseUserProgress).default([]),
  consumers: z.array(ConsumerProgress),
  /** How long External Secrets may take to sync. */
  syncMs: z.number(),
  /** How long each rollout may take. */
  rolloutMs: z.number(),
};

export type DeliveryState = Readonly<z.infer<z.ZodObject<typeof deliveryFields>>>;

export interface TargetedDelivery extends DeliveryState {
  /** The secret that the user named, such as `media/jellyfin`. */
  readonly target: string;
}
