/** Builds the checklist that shows whether Vault could be restored. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Inline, Step, Text } from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import type { Actor } from '../../core/names/names.ts';
import type { SnapshotStatus } from '../../core/ports/snapshots.ts';
import type { Replica } from '../../core/ports/vault.ts';
import { count } from '../../core/text.ts';
import { dayMs, describeDuration } from '../../core/time.ts';
import {
  type Confirmable,
  Confirmation,
  confirmable,
  confirmationTexts,
  isBeforeRekey,
} from '../../workflows/health/confirmations.ts';

export interface ReadinessFacts {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** The status of the snapshots, or a string that says why it couldn't be read. */
  readonly snapshots: SnapshotStatus | string;
  readonly maxAgeMs: number;
  readonly replicas: readonly Replica[];
  readonly confirmations: readonly Confirmation[] | string;
  readonly shareHolders: readonly Actor[];
  /** The Vault's name, unless it is the main Vault. */
  readonly vault?: string | undefined;
}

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
  if (typeof snapshots === 'string') return { text: `${title}unknown (${snapshots})`, state: 'unverifiable' };
  const { cronJob, lastGood, runs } = snapshots;
  if (cronJob === undefined)
    return { text: `${title}none, because the snapshot CronJob doesn’t exist`, state: 'failed' };
  if (lastGood === undefined) return { text: `${title}none has succeeded yet`, state: 'failed' };
  const age = now - Date.parse(lastGood);
  const last = runs[0];
  const warnings: readonly Inline[] = [
    ...(last?.state === 'failed' ? [`; the latest Job failed (${last.why ?? 'no reason given'})`] : []),
    ...(cronJob.suspended ? ['; the CronJob is suspended'] : []),
  ];
  const text: Text = [title, { time: lastGood }, ` (${describeDuration(age)} ago)`, ...warnings];
  return { text, state: age > maxAgeMs ? 'failed' : warnings.length > 0 ? 'unverifiable' : 'done' };
}

/** Raft needs three nodes to survive the loss of one. */
const minReplicas = 3;

function replicasStep({ replicas }: ReadinessFacts): Step {
  const unsealed = replicas.filter(({ state }) => state === 'active' || state === 'standby');
  const others = replicas
    .filter((each) => !unsealed.includes(each))
    .map(({ name, state }) => `${name} is ${state}`);
  const advice =
    replicas.length < minReplicas
      ? `. Vault needs ${minReplicas} to survive the loss of one. If it has more, list them in the configuration`
      : '';
  const text = `Nodes: ${unsealed.length} of ${replicas.length} unsealed${others.length === 0 ? '' : ` (${others.join(', ')})`}${advice}`;
  return { text, state: unsealed.length >= minReplicas && others.length === 0 ? 'done' : 'failed' };
}

/**
 * Returns the title of a checklist item. With auto-unseal, the unseal keys are titled "Recovery keys": they can't
 * unseal Vault then, but can still generate a root token.
 */
function titleOf(item: Confirmable, { replicas }: ReadinessFacts): string {
  const { unsealKey } = replicas.find((each) => each.unsealKey !== undefined) ?? {};
  return item === 'shares' && unsealKey !== undefined
    ? `Recovery keys (a restore also requires the ${unsealKey})`
    : confirmationTexts[item].title;
}

function confirmationStep(item: Confirmable, facts: ReadinessFacts): Step {
  if (typeof facts.confirmations === 'string')
    return { text: `${titleOf(item, facts)}: unknown (${facts.confirmations})`, state: 'unverifiable' };
  const all = facts.confirmations.filter((each) => each.item === item);
  const current = all.filter((each) => !isBeforeRekey(each, facts.replicas));
  const step = stepFrom(current, item, facts);
  return current.length < all.length && step.state !== 'done'
    ? {
        ...step,
        text: [...[step.text].flat(), '. Earlier confirmations don’t count, because the keys were replaced'],
      }
    : step;
}

function stepFrom(confirmations: readonly Confirmation[], item: Confirmable, facts: ReadinessFacts): Step {
  const title = titleOf(item, facts);
  if (item === 'shares' && facts.shareHolders.length > 0) return shareHoldersStep(confirmations, facts);
  const [newest] = confirmations;
  if (newest === undefined) {
    return {
      text: [
        `${title}: not confirmed yet. Check that ${confirmationTexts[item].claim}, then run `,
        confirmCommand(item, facts),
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
      ...(note === undefined ? [] : [` (${quoted(note)})`]),
      ...(expired
        ? [
            `. Repeat this check, because confirmations expire after ${confirmationTexts[item].validDays} days`,
          ]
        : []),
    ],
    state: expired ? 'unverifiable' : 'done',
  };
}

/**
 * Builds the checklist item for the unseal keys. It needs a confirmation from every configured key holder, because
 * each can vouch only for their own key.
 */
function shareHoldersStep(confirmations: readonly Confirmation[], facts: ReadinessFacts): Step {
  const { shareHolders, now } = facts;
  const confirmed = shareHolders.filter((holder) =>
    confirmations.some((each) => each.by.id === holder.id && !isExpired(each, now)),
  );
  const missing = shareHolders.filter((holder) => !confirmed.includes(holder));
  const oldest = confirmations.filter((each) => confirmed.some(({ id }) => id === each.by.id)).at(-1);
  const names = missing.flatMap((person, index): Inline[] => [
    index === 0 ? '. Still waiting for ' : ', ',
    { person },
  ]);
  return {
    text: [
      `${titleOf('shares', facts)}: confirmed by ${confirmed.length} of ${count(shareHolders.length, 'key holder')}`,
      ...(oldest === undefined ? [] : [' (oldest confirmation: ', { time: oldest.at }, ')']),
      ...names,
      ...(missing.length === 0
        ? []
        : [
            '. Each holder should check that they still have their key, then run ',
            confirmCommand('shares', facts),
          ]),
    ],
    state: missing.length === 0 ? 'done' : confirmed.length === 0 ? 'failed' : 'unverifiable',
  };
}

function confirmCommand(item: Confirmable, { vault }: ReadinessFacts): Inline {
  return botCommand('vault confirm', { item, vault });
}

function isExpired({ item, at }: Confirmation, now: number): boolean {
  return now - Date.parse(at) > confirmationTexts[item].validDays * dayMs;
}
