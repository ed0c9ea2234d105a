/** Stores the freezes in one Lease that every bot pod and terminal reads. */

import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import { within } from '../core/call.ts';
import type { Card, Text } from '../core/card.ts';
import { formatWords } from '../core/card.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Log } from '../core/log.ts';
import { commandExample, Message, quoted, say, suggest } from '../core/message.ts';
import type { Actor } from '../core/names.ts';
import { StoredActor } from '../core/names.ts';
import { describeDuration } from '../core/time.ts';
import type { Role } from '../engine/leader-election.ts';
import type { Loop } from '../engine/loops.ts';
import { everyWhileLeading } from '../engine/loops.ts';
import type { CreateGate, Ports } from '../engine/operation.ts';
import type { ReadRecord, RecordKind, RecordStore, Records } from '../engine/records.ts';
import type { RejectedRecord } from '../engine/rejected-record.ts';
import { describeRejected, remedyFor } from '../engine/rejected-record.ts';
import type { Touched } from '../permissions/freeze-scope.ts';
import {
  blocks,
  describeWrites,
  describeWritesFirst,
  everything,
  FreezeScope,
} from '../permissions/freeze-scope.ts';
import type { Permissions } from '../permissions/permissions.ts';
import type { ReplyTarget, Surface } from '../ports/surface.ts';
import { Announcements } from './announced-freezes.ts';

/** The Lease's record is unsigned or unreadable, so everything counts as frozen. */
export interface UnreadableFreezes {
  readonly unreadable: true;
  readonly rejected: RejectedRecord;
}

export type FreezeStatus = (FreezeState & { readonly unreadable?: false }) | UnreadableFreezes;

/** The maximum age of a cached read. */
const maxAgeMs = 1_000;

/** Anyone who needs more freezes than this should freeze everything instead. */
export const maxFreezes = 50;

const readTimeoutMs = 5_000;

const maxTries = 5;

/**
 * Reads and changes the freezes. It depends only on Kubernetes. While the Lease can't be read, no secret may be
 * changed.
 */
export class Freezes {
  readonly #records: Records<FreezeState>;
  readonly #clock: Clock;
  #last: Read | undefined;
  #known: FreezeStatus | undefined;

  constructor({ records, clock }: { readonly records: RecordStore; readonly clock: Clock }) {
    this.#records = records.of(freezeRecord);
    this.#clock = clock;
  }

  /** Reads the Lease now. Safe to repeat. */
  read(): Promise<FreezeStatus> {
    const reading = { began: this.#clock.monotonic(), answer: this.#ask() };
    // Callers that are waiting for this read get its error. Later callers read again.
    reading.answer.catch(() => {
      if (this.#last === reading) this.#last = undefined;
    });
    this.#last = reading;
    return reading.answer;
  }

  /** The result of the last read, or undefined if that read failed. */
  get known(): FreezeStatus | undefined {
    return this.#known;
  }

  /** Reuses a read that began within the last second. */
  async readRecent(): Promise<FreezeStatus> {
    const last = this.#last;
    if (last === undefined || last.began < this.#clock.monotonic() - maxAgeMs) return this.read();
    return last.answer;
  }

  /** If this throws, the scope is not frozen, unless the write succeeded and only its response was lost. */
  freeze(freeze: Freeze, call: Call): Promise<FreezeResult> {
    return this.#change<FreezeResult>(call, 'freezing writes', (frozen) => {
      if (frozen.unreadable === true) return { answer: { outcome: 'unreadable', rejected: frozen.rejected } };
      const before = frozen.freezes.find(({ scope }) => scope === freeze.scope);
      if (before !== undefined) return { answer: { outcome: 'already', freeze: before } };
      const state = frozen.freezes.length < maxFreezes ? withFreeze(frozen, freeze) : undefined;
      return state === undefined ? { answer: { outcome: 'full' } } : { state, answer: { outcome: 'done' } };
    });
  }

  /**
   * Ends the freeze of exactly this scope. `clears` replaces an unsigned record with an empty one, and then the
   * caller must show what it contained. A signed record that can't be read is never replaced.
   */
  thaw(scope: FreezeScope, by: Actor, call: Call, clears: boolean): Promise<ThawResult> {
    return this.#change<ThawResult>(call, 'thawing writes', (frozen) => {
      if (frozen.unreadable === true) {
        const { rejected } = frozen;
        return clears && rejected.problem === 'unsigned'
          ? { state: { freezes: [], thawed: [] }, answer: { outcome: 'cleared', rejected } }
          : { answer: { outcome: 'unreadable', rejected } };
      }
      const person = { id: by.id, name: by.name, surface: by.surface };
      const found = withThaw(frozen, scope, person, new Date(this.#clock.now()).toISOString());
      return found === undefined
        ? { answer: { outcome: 'none', others: frozen.freezes } }
        : { state: found.state, answer: { outcome: 'done', thawed: found.thawed } };
    });
  }

  async #ask(): Promise<FreezeStatus> {
    const call = { signal: new AbortController().signal, requestId: 'freeze' };
    try {
      this.#known = await within(call, readTimeoutMs, 'asking whether writes are frozen', async (limited) =>
        statusOf(await this.#records.get(limited)),
      );
      return this.#known;
    } catch (error) {
      this.#known = undefined;
      throw isKnownError(error) ? readError(error) : error;
    }
  }

  /** Retries if another process has written in the meantime (optimistic concurrency). */
  async #change<Answer>(
    call: Call,
    doing: string,
    change: (frozen: FreezeStatus) => { readonly state?: FreezeState; readonly answer: Answer },
  ): Promise<Answer> {
    for (let tries = 0; tries < maxTries; tries += 1) {
      const stored = await this.#records.get(call);
      const { state, answer } = change(statusOf(stored));
      if (state === undefined) return answer;
      const saved = await (stored?.rejected === undefined
        ? this.#records.save(stored, state, call)
        : this.#records.replaceUnsigned(stored.rejected, state, call));
      if (saved === undefined) continue;
      this.#last = { began: this.#clock.monotonic(), answer: Promise.resolve(state) };
      return answer;
    }
    throw new ChatelaineError({
      code: 'kubernetes-conflict',
      doing,
      wrong: `others changed the freezes ${maxTries} times in the meantime`,
      state: 'Nothing changed.',
      next: say`${suggest('/vault status')} shows what is frozen. Then ask again.`,
    });
  }
}

interface Read {
  readonly began: number;
  readonly answer: Promise<FreezeStatus>;
}

export const maxReasonLength = 300;

export const Freeze = z.strictObject({
  scope: FreezeScope,
  by: StoredActor,
  since: z.iso.datetime(),
  reason: z.string().min(1).max(maxReasonLength),
});

export type Freeze = z.infer<typeof Freeze>;

export type FreezeResult =
  | { readonly outcome: 'done' }
  | { readonly outcome: 'already'; readonly freeze: Freeze }
  | { readonly outcome: 'full' }
  | { readonly outcome: 'unreadable'; readonly rejected: RejectedRecord };

/** Recent thaws are kept so that they can be announced. */
const maxThawed = 20;

export const Thawed = z.strictObject({ freeze: Freeze, by: StoredActor, at: z.iso.datetime() });

export type Thawed = z.infer<typeof Thawed>;

/** The Lease's content. Any other content counts as a freeze of everything. */
export const FreezeState = z.strictObject({
  freezes: z.array(Freeze).max(maxFreezes),
  thawed: z.array(Thawed).max(maxThawed),
});

export type FreezeState = z.infer<typeof FreezeState>;

export const freezeRecord: RecordKind<FreezeState> = {
  role: 'freeze',
  schema: FreezeState,
  legacyAnnotation: 'chatelaine.dev/freezes',
  // The record holds everyone's freezes. Anyone who can write Leases could also lift them by deleting it.
  terminalMaySign: () => true,
};

/** Returns undefined if the scope is already frozen. */
export function withFreeze(state: FreezeState, freeze: Freeze): FreezeState | undefined {
  if (state.freezes.some(({ scope }) => scope === freeze.scope)) return undefined;
  return { ...state, freezes: [...state.freezes, freeze] };
}

export type ThawResult =
  | { readonly outcome: 'done'; readonly thawed: Thawed }
  | { readonly outcome: 'cleared' | 'unreadable'; readonly rejected: RejectedRecord }
  | { readonly outcome: 'none'; readonly others: readonly Freeze[] };

/** Returns undefined if the scope has no freeze. */
export function withThaw(
  state: FreezeState,
  scope: FreezeScope,
  by: Thawed['by'],
  at: string,
): { readonly state: FreezeState; readonly thawed: Thawed } | undefined {
  const freeze = state.freezes.find((each) => each.scope === scope);
  if (freeze === undefined) return undefined;
  const thawed = { freeze, by, at };
  return {
    thawed,
    state: {
      freezes: state.freezes.filter((each) => each !== freeze),
      thawed: [...state.thawed, thawed].slice(-maxThawed),
    },
  };
}

export const nothingFrozen: FreezeStatus = { freezes: [], thawed: [] };

/** Threat: a record was forged, or written by a newer release. If in doubt, everything is frozen. */
function statusOf(stored: ReadRecord<FreezeState> | undefined): FreezeStatus {
  if (stored === undefined) return nothingFrozen;
  return stored.rejected === undefined ? stored.record : { unreadable: true, rejected: stored.rejected };
}

function readError({ code, wrong }: ChatelaineError): ChatelaineError {
  return new ChatelaineError({
    code,
    doing: 'asking whether writes are frozen',
    wrong,
    state: 'Whether writes are frozen can’t be checked, so nothing was changed.',
    next: say`Ask again once the API server answers. ${suggest('/vault doctor')} says what is wrong.`,
  });
}

function describeUnreadable(rejected: RejectedRecord): string {
  return `${describeRejected(rejected)}, so everything counts as frozen`;
}

/** Explains how to lift the global freeze that a rejected record causes. */
export function unreadableRemedy(rejected: RejectedRecord): string {
  return rejected.problem === 'unsigned'
    ? `${remedyFor(rejected)} To lift every freeze in it instead, run ${commandExample(`/${thawCommand(everything)}`)}.`
    : remedyFor(rejected);
}

/** One line for each freeze, for status cards. If the freezes can't be read, a line says so. */
export async function freezeLines(freezes: Freezes, now: number): Promise<readonly Text[]> {
  try {
    const frozen = await freezes.read();
    if (frozen.unreadable === true)
      return [
        formatWords(`Frozen: ${describeUnreadable(frozen.rejected)}. ${unreadableRemedy(frozen.rejected)}`),
      ];
    return frozen.freezes.map((freeze) => freezeLine(freeze, now));
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return [`Whether writes are frozen is not known: ${error.wrong}. Until it is, nothing is written.`];
  }
}

const minuteMs = 60_000;

export function freezeLine({ scope, by, since, reason }: Freeze, now: number): Text {
  const age = describeDuration(now - Date.parse(since));
  return [
    `Frozen: ${describeWrites(scope)}, since `,
    { time: since },
    now - Date.parse(since) < minuteMs ? ' by ' : ` (${age}) by `,
    { person: by },
    `: “${reason}”.`,
  ];
}

export function thawCommand(scope: FreezeScope): string {
  return scope === everything ? 'secret thaw' : `secret thaw ${scope}`;
}

export type BlockingFreeze = Freeze | UnreadableFreezes;

/** Returns the widest freeze that blocks a change. `touches` is only called if something is frozen. */
export function findBlockingFreeze(frozen: FreezeStatus, touches: () => Touched): BlockingFreeze | undefined {
  if (frozen.unreadable === true) return frozen;
  if (frozen.freezes.length === 0) return undefined;
  const touched = touches();
  const all = frozen.freezes.filter(({ scope }) => blocks(scope, touched));
  return all.toSorted((a, b) => a.scope.length - b.scope.length || a.since.localeCompare(b.since))[0];
}

export function frozenError(
  freeze: BlockingFreeze,
  { permissions }: { readonly permissions: Permissions },
): ChatelaineError {
  const isUnreadable = 'rejected' in freeze;
  return new ChatelaineError({
    code: 'frozen',
    doing: 'asking whether writes are frozen',
    wrong: isUnreadable ? describeUnreadable(freeze.rejected) : describeFreeze(freeze),
    state: 'Nothing was changed.',
    next: isUnreadable
      ? unreadableRemedy(freeze.rejected)
      : nextStep(freeze, permissions.whoMay('thaw', freeze.scope)),
  });
}

/** Returns text like `secret changes in media/** have been frozen since … by @ada: “…”`. */
export function describeFreeze({ scope, since, by, reason }: Freeze): string {
  return `${describeWrites(scope)} have been frozen since ${withoutMilliseconds(since)} by @${by.name}: ${quoted(reason)}`;
}

function withoutMilliseconds(iso: string): string {
  return `${iso.slice(0, 19)}Z`;
}

function nextStep(freeze: Freeze, may: Message): Message {
  const command = thawCommand(freeze.scope);
  const thaw =
    may.text === ''
      ? 'Nobody may thaw it: no grant in the configuration has the right `thaw`. Whoever maintains it can add one.'
      : say`${may} may thaw it: ${commandExample(`/${command}`)}`;
  return say`Ask @${freeze.by.name} whether the freeze is still needed. ${thaw}`;
}

export interface GateOptions {
  readonly freezes: Freezes;
  readonly permissions: Permissions;
  readonly clock: Clock;
}

const retryPauseMs = 500;

/**
 * While the freezes can't be read, nothing may be changed. Like the journal, a gate retries for as long as the call
 * lasts, and then throws the last error.
 */
export function createGates({ freezes, permissions, clock }: GateOptions): CreateGate {
  return (touches, assertHeld) => {
    async function pass(call: Call): Promise<void> {
      for (;;) {
        call.signal.throwIfAborted();
        try {
          // The result is at most a second old.
          const freeze = findBlockingFreeze(await freezes.readRecent(), touches);
          if (freeze !== undefined) throw frozenError(freeze, { permissions });
          call.signal.throwIfAborted();
          assertHeld();
          return;
        } catch (error) {
          if (!isRecoverable(error, call)) throw error;
          await clock.sleep(retryPauseMs, call.signal).catch(() => {
            throw error;
          });
        }
      }
    }
    return {
      pass,
      prefetch: () => void freezes.read().catch(() => undefined),
      guard: (ports) => guardPorts(ports, pass),
    };
  };
}

type Methods<Port> = readonly (keyof Port)[];

/** The methods that may be called during a freeze. Every other method, including future ones, counts as a change. */
const allowedWhileFrozen: { readonly [Name in keyof Ports]-?: Methods<NonNullable<Ports[Name]>> } = {
  vault: [
    'metadata',
    'properties',
    'versionKeys',
    'list',
    'staticRole',
    'dynamicRole',
    'accessTerms',
    'accessTicket',
    'accessLogins',
    'accessEnd',
    'replicas',
    'raft',
    'session',
  ],
  // `policyStatus` is a dry run.
  cluster: ['health', 'namespaces', 'policyStatus'],
  secretSync: [
    'externalSecrets',
    'externalSecret',
    'secretOwners',
    'readersOf',
    'readersOfRole',
    'possibleReadersOf',
    'sourceNamespaces',
    'stores',
    'failures',
    'awaitSync',
    // This only triggers validation of the store.
    'revalidateStore',
  ],
  workloads: ['workloadsUsing', 'watchRollout', 'awaitRollout'],
  databases: ['databasesIn', 'databaseUsers', 'passwordsSetAtStart', 'seenSecret', 'awaitPassword'],
  // Taking a snapshot changes no secret, so a freeze doesn't stop it.
  snapshots: ['status', 'policyStatus', 'start', 'awaitEnd'],
  deployer: ['deployments'],
  certificates: ['list', 'find', 'issuers', 'lastRequest', 'awaitRenewed'],
  gitHost: [
    'info',
    'head',
    'readFile',
    'listFolder',
    'isDescendant',
    'findProposals',
    'newestProposal',
    'proposal',
    'reviews',
    'commentedApprovals',
    // This reports who approved, and changes nothing in the pull request.
    'setStatus',
  ],
};

function guardPorts(ports: Ports, pass: (call: Call) => Promise<void>): Ports {
  const guard = <Port extends object>(port: Port, methods: Methods<Port>): Port =>
    new Proxy(port, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        if (methods.includes(name as keyof Port)) return member.bind(target);
        // The `Call` is the last argument of every method.
        return async (...given: unknown[]) => {
          await pass(given.at(-1) as Call);
          return Reflect.apply(member, target, given);
        };
      },
    });
  const { vault, cluster, secretSync, workloads, databases, snapshots, deployer, certificates, gitHost } =
    ports;
  return {
    vault: guard(vault, allowedWhileFrozen.vault),
    cluster: guard(cluster, allowedWhileFrozen.cluster),
    secretSync: guard(secretSync, allowedWhileFrozen.secretSync),
    workloads: guard(workloads, allowedWhileFrozen.workloads),
    databases: guard(databases, allowedWhileFrozen.databases),
    snapshots: snapshots && guard(snapshots, allowedWhileFrozen.snapshots),
    deployer: guard(deployer, allowedWhileFrozen.deployer),
    certificates: guard(certificates, allowedWhileFrozen.certificates),
    gitHost: gitHost && guard(gitHost, allowedWhileFrozen.gitHost),
  };
}

export interface AnnounceOptions {
  readonly freezes: Freezes;
  readonly records: RecordStore;
  readonly surface: Surface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly freezeMs?: number;
}

const defaultIntervalMs = 3_000;

/**
 * Each announcement is saved only after it was posted. If the leader dies in between, the freeze is announced twice,
 * which is better than not at all.
 */
export function announceFreezes(options: AnnounceOptions): Loop {
  const announcements = new Announcements(options.records);
  return everyWhileLeading(options, {
    name: 'the announcement of freezes',
    everyMs: options.freezeMs ?? defaultIntervalMs,
    timeoutMs: 60_000,
    isLeader: () => options.role() === 'leader',
    work: (call) => announce(options, announcements, call),
  });
}

async function announce(options: AnnounceOptions, announcements: Announcements, call: Call): Promise<void> {
  const frozen = await options.freezes.readRecent();
  const announced = await announcements.read(call);
  const now = cardsOf(frozen);
  const gone = frozen.unreadable === true ? [] : announced.filter(({ key }) => !now.has(key));
  for (const { key, shown } of gone) {
    await options.surface.update(shown, endedCard(frozen, key), { final: true }, call).catch(ignoreRefusal);
    await announcements.update((all) => all.filter((each) => each.key !== key), call);
  }
  for (const [key, card] of now) {
    if (announced.some((each) => each.key === key)) continue;
    // An unreadable record has no time, so its message must not replace that of an earlier one.
    const name = key === unreadableKey ? undefined : `freeze ${key}`;
    const shown = await options.surface.show(options.place, card, call, name);
    await announcements.update((all) => [...all, { key, shown: { ...shown } }], call);
  }
}

const unreadableKey = 'unreadable';

function cardsOf(frozen: FreezeStatus): ReadonlyMap<string, Card> {
  if (frozen.unreadable === true) return new Map([[unreadableKey, unreadableCard(frozen.rejected)]]);
  return new Map(frozen.freezes.map((freeze) => [keyOf(freeze), frozenCard(freeze)]));
}

export function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'failure',
    title: 'All secret changes are frozen: the record of freezes can’t be read',
    lines: [`The Lease ${rejected.lease.name} ${rejected.reason}.`, formatWords(unreadableRemedy(rejected))],
    actions: rejected.problem === 'unsigned' ? [{ label: 'Thaw', command: thawCommand(everything) }] : [],
  };
}

function keyOf({ scope, since }: Freeze): string {
  return `${since} ${scope}`;
}

export function frozenCard({ scope, by, since, reason }: Freeze): Card {
  return {
    state: 'warning',
    title: `${describeWritesFirst(scope)} are frozen`,
    lines: [
      `Reason: “${reason}”.`,
      'The bot changes nothing there until it is thawed. External Secrets keeps syncing.',
    ],
    actions: [{ label: 'Thaw', command: thawCommand(scope) }],
    askedBy: by,
    details: [['Frozen since ', { time: since }, '.']],
  };
}

function endedCard(frozen: FreezeStatus, key: string): Card {
  const thawed =
    frozen.unreadable === true ? undefined : frozen.thawed.find(({ freeze }) => keyOf(freeze) === key);
  return thawedCard(thawed);
}

/** Replaces the message about a freeze. `thawed` is undefined if it is no longer known who lifted it. */
export function thawedCard(thawed: Thawed | undefined): Card {
  if (thawed === undefined) {
    return {
      state: 'success',
      title: 'This freeze has ended',
      lines: ['Who ended it is not known any more.'],
    };
  }
  const { freeze, by, at } = thawed;
  return {
    state: 'success',
    title: `${describeWritesFirst(freeze.scope)} are allowed again`,
    lines: [
      [
        `They were frozen for ${describeDuration(Date.parse(at) - Date.parse(freeze.since))} by `,
        { person: freeze.by },
        `: “${freeze.reason}”.`,
      ],
    ],
    askedBy: by,
    details: [['Frozen ', { time: freeze.since }, ', thawed ', { time: at }, '.']],
  };
}

/** A deleted message can't be edited, and must not block the other announcements. */
function ignoreRefusal(error: unknown): void {
  if (!isKnownError(error, 'slack-refused')) throw error;
}
