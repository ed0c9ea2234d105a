import type { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card, CardState } from '../core/card.ts';
import type { Log } from '../core/log.ts';
import type { Actor } from '../core/names.ts';
import type { Touched } from '../permissions/freeze-scope.ts';
import type { Permissions } from '../permissions/permissions.ts';
import type { Secrets } from '../permissions/visible-secrets.ts';
import type { Certificates } from '../ports/certificates.ts';
import type { Cluster } from '../ports/cluster.ts';
import type { Databases } from '../ports/databases.ts';
import type { Deployer } from '../ports/deployer.ts';
import type { GitHost } from '../ports/git-host.ts';
import type { SecretSync } from '../ports/secret-sync.ts';
import type { Snapshots } from '../ports/snapshots.ts';
import type { MessageRef, ReplyTarget, StoredRequest } from '../ports/surface.ts';
import type { Vault } from '../ports/vault.ts';
import type { Workloads } from '../ports/workloads.ts';
import type { JournalEntry, JournalState } from './journal-entry.ts';
import { safeParseStored } from './unknown-fields.ts';

/**
 * Work that survives the death of its replica. Its state is plain data without secret values, saved in a
 * journal (a Lease) before and after each change to another system. Its card is built from the state alone,
 * so a replica that takes over shows the same card.
 */
export interface Operation<State extends z.ZodObject = z.ZodObject> {
  readonly kind: string;
  readonly state: State;
  /**
   * Throws if the actor may not do this. Called whenever a replica starts or takes over the operation, at
   * whatever step: the right may have been revoked meanwhile, and an old version of the journal can be put
   * back.
   */
  check(context: StepContext<z.infer<State>>): void;
  /** What the operation touches: a freeze of any of it stops the operation. 'no secret': none does. */
  readonly touches: 'no secret' | ((state: z.infer<State>) => Touched);
  /**
   * Whether it has not started its actual work yet. After an hour without a replica such an operation
   * expires: nobody expects it any more. Without this method it never expires.
   */
  isPending?(state: z.infer<State>): boolean;
  /** Each may run again after a crash, so it checks the current state before it acts. */
  readonly steps: readonly OperationStep<z.infer<State>>[];
  card(state: z.infer<State>, status: OperationStatus): Card;
  /**
   * What is added to the thread of its last card. An edit notifies nobody: this tells whoever asked, if they have turned to
   * something else by then.
   */
  repliesAtEnd?(state: z.infer<State>, end: OperationEnd): readonly Card[];
  /**
   * For an operation whose message others go on with: a card that stays true whatever they have shown since. It takes the place
   * of the last card where a late edit has to be repaired.
   */
  lastingCard?(state: z.infer<State>): Card;
  /** From the write to the proof that everything runs with the new version; undefined without that proof. */
  provenMs?(state: z.infer<State>): number | undefined;
}

/** The kind of a journal while its request has led to no operation. */
export const requestKind = 'request';

/** Why this release can't continue a journal, completing "The Lease x …"; undefined if it can. */
export function whyNotResumable(
  operations: readonly Operation[],
  { kind, state }: Pick<JournalEntry, 'kind' | 'state'>,
): string | undefined {
  if (kind === requestKind) return undefined;
  const operation = operations.find((each) => each.kind === kind);
  if (operation === undefined) return 'holds a kind of operation that this release doesn’t know';
  return safeParseStored(operation.state, state).success
    ? undefined
    : 'holds an operation whose state this release can’t read';
}

export interface OperationEnd {
  readonly card: Card;
  readonly actor: Actor;
  readonly requestId: string;
}

/** Every change through its ports throws frozen if a freeze stops the operation; then nothing was sent. */
export interface StepContext<State> extends Context {
  readonly id: string;
  /** A copy of the current state; only `save` and `show` change it. */
  readonly state: Readonly<State>;
  /** How often another replica has taken over. If it has, a step checks more carefully before it acts. */
  readonly takenOver: number;
  /** The message with its card; undefined if none could be shown. */
  messageRef(): Promise<MessageRef | undefined>;
  /**
   * Saves a change of the state and shows it. Called before a change to another system, to record the intent:
   * once it has resolved, this replica still held the lease. Throws lease-lost if another replica has taken
   * over: then nothing more may be done.
   */
  save(change: Partial<State>): Promise<void>;
  /**
   * Replaces the operation's locks with these, for operations that wait for a person. Safe to repeat.
   * Throws already-at-work if another operation holds one of them; then this operation holds none.
   */
  lock(locks: StartRequest['locks']): Promise<void>;
  /** Shows a change without saving it: progress that can be read again after a crash. */
  show(change: Partial<State>): void;
  /** Adds a card to the thread of its own. Safe to repeat: a reply is found again by its name. Throws only the call's abort reason. */
  reply(card: Card, name: string): Promise<void>;
  /** The operation's call with a deadline. */
  within(milliseconds: number): Call;
}

/**
 * Takes a lock in the middle of an operation. For this many milliseconds, it retries while another operation
 * holds the lock or a fault is transient.
 */
export function lockWithRetry(
  work: Pick<StepContext<never>, 'lock' | 'clock' | 'call'>,
  lock: StartRequest['locks'][number],
  milliseconds: number,
): Promise<void> {
  const options = { also: ['already-at-work'], timeoutMs: milliseconds } as const;
  return retryWhileUnavailable(work.clock, work.call, () => work.lock([lock]), options);
}

/** An operation that was taken over more often than this is ended where it stands. */
export const maxTakeOvers = 20;

export function takenOverTooOften(times: number) {
  return {
    code: 'internal',
    doing: 'going on with the operation',
    wrong: `replicas that worked on it stopped, or could not keep it, more than ${times} times`,
    state: 'It was given up where it stood.',
    next: 'Ask again. If that fails too, the log of the replicas says why, by the request id.',
  } as const;
}

export interface StartRequest {
  /** Derived from the request, so a request that is delivered twice has the same id, and runs once. */
  readonly id: string;
  readonly kind: string;
  readonly state: unknown;
  readonly actor: Actor;
  readonly requestId: string;
  readonly replyTo: ReplyTarget;
  /** An existing message to edit, instead of a new one. */
  readonly messageRef?: MessageRef | undefined;
  /** The operation whose card this one's replaces, even if nobody knows its message. The last card waits for that one's. */
  readonly continues?: string | undefined;
  /** What no other operation may work on meanwhile: the lock's key, and a description for people. */
  readonly locks: readonly { readonly key: string; readonly what: string }[];
  /** Receives the final state, if the operation ends in this process. */
  readonly onFinalState?: (final: FinalState) => void;
}

export interface FinalState extends Pick<OperationStatus, 'fault'> {
  readonly state: unknown;
}

export interface OperationStep<State> {
  readonly name: string;
  run(context: StepContext<State>): Promise<void>;
}

export interface OperationStatus {
  readonly phase: 'working' | 'ended';
  /** Since it was requested. */
  readonly tookMs: number;
  /** How often another replica has taken over. */
  readonly takenOver: number;
  readonly fault?: {
    readonly code: string;
    readonly doing: string;
    readonly wrong: string;
    readonly state: string;
    readonly next: string;
  };
}

/** What is counted of an operation that has ended. */
export interface EndedOperation extends Pick<OperationStatus, 'tookMs'> {
  readonly kind: string;
  readonly outcome: CardState;
  /** Of the error that ended it. */
  readonly code?: string;
  readonly provenMs?: number;
}

/** Checks the types of steps and card against the schema of the state. */
export function defineOperation<State extends z.ZodObject>(definition: Operation<State>): Operation {
  return definition;
}

export interface Operations {
  /**
   * Saves a request before it is acknowledged. An operation with the same id continues in the same journal.
   * Resolves with undefined if a replica has already received it. Throws what Leases throw: then nothing
   * starts.
   */
  receive(
    request: Pick<StartRequest, 'id' | 'actor' | 'requestId' | 'replyTo'> & Pick<StoredRequest, 'asked'>,
  ): Promise<StoredRequest | undefined>;
  /**
   * Runs an operation to its end, and shows its card at `replyTo`. Resolves with the last card, or with
   * undefined if another replica already has this very request. Throws already-at-work (with who and since
   * when) if another operation holds one of the locks: then nothing was changed.
   */
  start(request: StartRequest): Promise<Card | undefined>;
  /** Of an operation of any replica. Throws what Leases throw. */
  journalState(id: string, call: Call): Promise<JournalState>;
  /**
   * Claims a request that is carried out without an operation; false if any replica has already had it.
   * Threat: a signed request from Slack, replayed to a replica that hasn't seen it. Throws what Leases throw.
   */
  claim(request: Omit<StartRequest, 'state' | 'locks'>): Promise<boolean>;
}

export interface RequestContext extends Context {
  /** Returns only secrets that the actor has a right to. */
  readonly secrets: Secrets;
  readonly operations: Operations;
  readonly settings: Settings;
}

/** What the configuration sets for commands. */
export interface Settings {
  /** For one path in 24 hours; at most half the number of versions that the path keeps. */
  readonly rotationsPerDay: number;
  /** Between two rotations of one path. */
  readonly pauseSeconds: number;
  /** How long External Secrets may take to sync a new version. */
  readonly syncSeconds: number;
  /** How long a rollout may take to become ready. */
  readonly rolloutSeconds: number;
}

/** The outside world. */
export interface Ports {
  readonly vault: Vault;
  readonly cluster: Cluster;
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
  readonly databases: Databases;
  /** Absent if the configuration names no CronJob that takes Raft snapshots. */
  readonly snapshots?: Snapshots | undefined;
  readonly deployer: Deployer;
  readonly certificates: Certificates;
  /** Absent if the configuration names none. */
  readonly gitHost?: GitHost;
}

/** A request, and everything needed to handle it. It knows neither Slack nor HTTP: other layers do. */
export interface Context extends Ports {
  readonly actor: Actor;
  readonly requestId: string;
  /** Where cards for everybody are shown. */
  readonly replyTo: ReplyTarget;
  readonly call: Call;
  readonly clock: Clock;
  readonly log: Log;
  readonly permissions: Permissions;
}

/** Keeps an operation from changing anything while it is frozen. */
export interface Gate {
  /** Throws frozen if a freeze stops the operation. Returns only when it is certain that none does. */
  pass(call: Call): Promise<void>;
  /** Starts reading the freezes, so that the next `pass` is quicker. */
  prefetch(): void;
  /** The same ports, but every change has to pass the gate first. */
  guard(ports: Ports): Ports;
}

/**
 * `touches` returns what the operation touches in its current state. `assertHeld` throws lease-lost if
 * another replica may have taken it over. Threat: a replica that was paused, and wakes up right before a
 * change.
 */
export type CreateGate = (touches: () => Touched, assertHeld: () => void) => Gate;

/** For operations that change no secret: no freeze stops them. */
export const openGate: Gate = {
  pass: async () => undefined,
  prefetch: () => undefined,
  guard: (ports) => ports,
};
