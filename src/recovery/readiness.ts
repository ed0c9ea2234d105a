/** Builds the checklist that shows whether Vault could be restored. */

import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import type { Inline, Step, Text } from '../core/card.ts';
import type { Actor } from '../core/names.ts';
import { StoredActor } from '../core/names.ts';
import { containsUnsealShare } from '../core/pasted-keys.ts';
import { dayMs, describeDuration } from '../core/time.ts';
import type { RecordKind, RecordStore, Records } from '../engine/records.ts';
import { isFromTerminal } from '../engine/records.ts';
import type { SnapshotStatus } from '../ports/snapshots.ts';
import type { Replica } from '../ports/vault.ts';

export interface ReadinessFacts {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** A string is the reason why the status couldn't be read. */
  readonly snapshots: SnapshotStatus | string;
  readonly maxAgeMs: number;
  readonly replicas: readonly Replica[];
  readonly confirmations: readonly Confirmation[] | string;
  readonly shareHolders: readonly Actor[];
}

export const confirmable = ['restore-drill', 'shares', 'age-key', 'root-token', 'audit-device'] as const;

/** Returns the prerequisites of a restore in order, each observed by the bot or confirmed by a person. */
export function readinessSteps(facts: ReadinessFacts): readonly Step[] {
  return [
    snapshotStep(facts),
    replicasStep(facts),
    ...confirmable.map((item) => confirmationStep(item, facts)),
  ];
}

function snapshotStep({ snapshots, maxAgeMs, now }: ReadinessFacts): Step {
  const title = 'Last snapshot: ';
  if (typeof snapshots === 'string') return { text: `${title}not seen, ${snapshots}`, state: 'unsure' };
  const { cronJob, lastGood, runs } = snapshots;
  if (cronJob === undefined)
    return { text: `${title}none, there is no CronJob that takes them`, state: 'failed' };
  if (lastGood === undefined) return { text: `${title}none has ended well yet`, state: 'failed' };
  const age = now - Date.parse(lastGood);
  const last = runs[0];
  const warnings: readonly Inline[] = [
    ...(last?.state === 'failed' ? [`; the newest Job failed (${last.why ?? 'it does not say why'})`] : []),
    ...(cronJob.suspended ? ['; the CronJob is suspended'] : []),
  ];
  const text: Text = [title, { time: lastGood }, ` (${describeDuration(age)} ago)`, ...warnings];
  return { text, state: age > maxAgeMs ? 'failed' : warnings.length > 0 ? 'unsure' : 'done' };
}

/** Raft needs three nodes to survive the loss of one. */
const minReplicas = 3;

function replicasStep({ replicas }: ReadinessFacts): Step {
  const unsealed = replicas.filter(({ state }) => state === 'active' || state === 'standby');
  const others = replicas
    .filter((each) => !unsealed.includes(each))
    .map(({ name, state }) => `${name} is ${state}`);
  const text = `Replicas: ${unsealed.length} of ${Math.max(replicas.length, minReplicas)} unsealed${others.map((each) => `; ${each}`).join('')}`;
  return { text, state: unsealed.length >= minReplicas && others.length === 0 ? 'done' : 'failed' };
}

/** A prerequisite that the bot can't check. A person confirms it, and the confirmation expires. */
export type Confirmable = (typeof confirmable)[number];

interface ConfirmationText {
  readonly title: string;
  /** The statement that a person confirms. */
  readonly claim: string;
  readonly validDays: number;
}

export const confirmationTexts: Readonly<Record<Confirmable, ConfirmationText>> = {
  'restore-drill': {
    title: 'Restore drill',
    claim: 'a snapshot was restored into an empty cluster, and could be read there',
    validDays: 90,
  },
  shares: {
    title: 'Unseal shares',
    claim: 'the share of this person is at hand, outside the cluster',
    validDays: 90,
  },
  'age-key': {
    title: 'Age key',
    claim: 'a copy outside the cluster decrypts the secrets in Git',
    validDays: 90,
  },
  'root-token': { title: 'Root token', claim: 'it was revoked', validDays: 180 },
  'audit-device': { title: 'Audit device', claim: 'one is on, and its log is kept', validDays: 180 },
};

/** With auto-unseal, the keys are recovery keys: they can't unseal Vault, but can still generate a root token. */
function titleOf(item: Confirmable, { replicas }: ReadinessFacts): string {
  const { unsealKey } = replicas.find((each) => each.unsealKey !== undefined) ?? {};
  return item === 'shares' && unsealKey !== undefined
    ? `Recovery shares (a restore needs the ${unsealKey}, too)`
    : confirmationTexts[item].title;
}

function confirmationStep(item: Confirmable, facts: ReadinessFacts): Step {
  const title = titleOf(item, facts);
  if (typeof facts.confirmations === 'string')
    return { text: `${title}: not seen, ${facts.confirmations}`, state: 'unsure' };
  const confirmations = facts.confirmations.filter((each) => each.item === item);
  if (item === 'shares' && facts.shareHolders.length > 0) return shareHoldersStep(confirmations, facts);
  const [newest] = confirmations;
  if (newest === undefined) {
    return {
      text: [
        `${title}: nobody has confirmed that ${confirmationTexts[item].claim}. `,
        { code: `/vault confirm ${item}` },
      ],
      state: 'failed',
    };
  }
  const { by, at, note } = newest;
  const expired = isExpired(newest, facts.now);
  return {
    text: [
      `${title}: confirmed by `,
      { person: by },
      ', ',
      { time: at },
      ...(note === undefined ? [] : [` (${note})`]),
      ...(expired ? [`, too long ago: it holds for ${confirmationTexts[item].validDays} days`] : []),
    ],
    state: expired ? 'unsure' : 'done',
  };
}

const Confirmation = z.strictObject({
  item: z.enum(confirmable),
  by: StoredActor,
  at: z.iso.datetime(),
  note: z.string().max(200).optional(),
});

export type Confirmation = z.infer<typeof Confirmation>;

/** Each holder can only confirm their own unseal key. */
function shareHoldersStep(confirmations: readonly Confirmation[], facts: ReadinessFacts): Step {
  const { shareHolders, now } = facts;
  const confirmed = shareHolders.filter((holder) =>
    confirmations.some((each) => each.by.id === holder.id && !isExpired(each, now)),
  );
  const missing = shareHolders.filter((holder) => !confirmed.includes(holder));
  const oldest = confirmations.filter((each) => confirmed.some(({ id }) => id === each.by.id)).at(-1);
  const names = missing.flatMap((person, index): Inline[] => [
    index === 0 ? '; missing: ' : ', ',
    { person },
  ]);
  return {
    text: [
      `${titleOf('shares', facts)}: confirmed by ${confirmed.length} of ${shareHolders.length} holders`,
      ...(oldest === undefined ? [] : [' since ', { time: oldest.at }]),
      ...names,
      ...(missing.length === 0
        ? []
        : ['. Each checks that they still have theirs, then: ', { code: '/vault confirm shares' }]),
    ],
    state: missing.length === 0 ? 'done' : confirmed.length === 0 ? 'failed' : 'unsure',
  };
}

function isExpired({ item, at }: Confirmation, now: number): boolean {
  return now - Date.parse(at) > confirmationTexts[item].validDays * dayMs;
}

/** Snapshot names and links, which look random but are not secrets. */
const harmlessText = /\bvault-\d{8}T\d{6}Z[\w.-]*|\bhttps:\/\/[a-z0-9.-]+(?:\/[a-z0-9_-]{1,30})*/g;

/** Prefixes of the tokens and keys of the systems that the bot works with. */
const knownSecretFormats =
  /\b(?:hv[sbr]\.|s\.[A-Za-z0-9]{16}|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|xapp-|AKIA)|AGE-SECRET-KEY|-----BEGIN|\beyJ[\w-]{8,}/i;

const longWord = /[A-Za-z0-9+/_=.-]{16,}/g;

/**
 * Returns the reason to reject a note, if there is one. Threat: notes are shown to everyone with read permission, and
 * a person could paste the secret that they are confirming.
 */
export function noteProblem(note: string): string | undefined {
  if (/[^\P{C}]/u.test(note)) return 'it has line breaks or characters that can’t be seen';
  if (note.length > 200) return 'it is longer than 200 characters';
  const suspicious = note.replace(harmlessText, ' ');
  if (
    containsUnsealShare(suspicious) ||
    knownSecretFormats.test(suspicious) ||
    (suspicious.match(longWord) ?? []).some(looksRandom)
  )
    return 'it holds something that looks like a secret';
  return undefined;
}

/** Whether letters and digits alternate more often than in a real word. */
function looksRandom(word: string): boolean {
  const turns = word.match(/[A-Z]+|[a-z]+|\d+/g) ?? [];
  return /\d/.test(word) && /[A-Za-z]/.test(word) && turns.length >= 5;
}

export const confirmationRecords: RecordKind<Confirmation> = {
  role: 'confirmation',
  schema: Confirmation,
  id: ({ item, by }) => `${item}-${by.surface}-${by.id.toLowerCase()}`,
  terminalMaySign: ({ by }, signer) => isFromTerminal({ actor: by }, signer),
};

/** Stores the newest confirmation of each person for each item. */
export class Confirmations {
  readonly #records: Records<Confirmation>;
  readonly #clock: Clock;

  constructor(records: RecordStore, clock: Clock) {
    this.#records = records.of(confirmationRecords);
    this.#clock = clock;
  }

  /** Returns the newest first. Throws kubernetes-unreachable or kubernetes-denied. */
  async list(call: Call): Promise<readonly Confirmation[]> {
    const all = await this.#records.list(call);
    return all.map(({ record }) => record).toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at));
  }

  /** Replaces the person's older confirmation, so it is safe to repeat. Throws the API server's errors. */
  async record(
    item: Confirmable,
    { by, note }: { readonly by: Actor; readonly note?: string | undefined },
    call: Call,
  ): Promise<Confirmation> {
    const at = new Date(this.#clock.now()).toISOString();
    const confirmation = Confirmation.parse({ item, by: { ...by, name: by.name.slice(0, 120) }, at, note });
    const id = confirmationRecords.id?.(confirmation);
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call, id);
      // The result is undefined if the same person confirmed the item concurrently.
      if ((await this.#records.save(before, confirmation, call)) !== undefined) return confirmation;
    }
  }
}

export interface Recovery {
  readonly confirmations: Confirmations;
  /** The unseal key holders from the configuration. May be empty. */
  readonly shareHolders: readonly Actor[];
  /** The maximum age of the last good snapshot. */
  readonly maxAgeMs: number;
  /** The base URL of the documentation, if one is configured. */
  readonly docsUrl?: string | undefined;
}
