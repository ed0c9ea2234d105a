/** Describes what a rollback changes besides the version number. */

import { z } from 'zod';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Text } from '../../../core/cards/card.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { SecretMetadata } from '../../../core/ports/vault.ts';
import { listKeys, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { areChangesOnRecord, findRotatedAfter } from '../../../keys/metadata/restores.ts';
import { findScheduled } from '../../../keys/metadata/rotation-policy.ts';
import { DeadValue, findHazards } from '../../../keys/state/restore.ts';
import type { VersionState } from '../../write/state.ts';

export const RestoreEffects = z.strictObject({
  /** The keys that are known to get another value. */
  reverted: z.array(KeyName),
  /** Set if other keys may change too, because the bot doesn't know what some of the reverted versions changed. */
  mayRevertOthers: z.literal(true).optional(),
  removed: z.array(KeyName),
  isLeaked: z.literal(true).optional(),
  /** Set if only these keys' values have leaked. */
  leakedKeys: z.array(KeyName).optional(),
  dead: z.array(DeadValue).optional(),
  /** Set if the workloads are only known to have worked on this version, which is older than the restored one. */
  lastHealthy: z.int().optional(),
  /** The automatic rotations that the rollback pauses. */
  paused: z.array(z.strictObject({ property: z.string(), days: z.int() })),
});

export type RestoreEffects = z.infer<typeof RestoreEffects>;

interface RestoredKeys {
  /** Those that may change. */
  readonly keys: readonly KeyName[];
  /** Those that the old version lacks. */
  readonly removed?: readonly KeyName[];
  /** Those that do change, if the caller knows all of them. */
  readonly changed?: readonly KeyName[];
}

export function findEffects(
  metadata: SecretMetadata,
  restores: number,
  { keys, removed = [], changed }: RestoredKeys,
  now: number,
): RestoreEffects {
  const { isLeaked, leakedKeys, dead } = findHazards(metadata, restores, now, changed);
  const reverted = findRotatedAfter(metadata, restores, keys);
  return {
    reverted: reverted.filter((name) => !removed.includes(name)),
    ...(!areChangesOnRecord(metadata, restores) && { mayRevertOthers: true }),
    removed: [...removed],
    ...(isLeaked && { isLeaked }),
    ...(leakedKeys.length > 0 && { leakedKeys: [...leakedKeys] }),
    ...(dead.length > 0 && { dead: [...dead] }),
    paused: findScheduled(metadata, reverted),
  };
}

type Rollback = VersionState & { readonly effects?: RestoreEffects | undefined };

/** Says what the rollback will do, or what it did. Returns no lines if it ended without doing anything. */
export function effectLines(state: Rollback, { phase }: Pick<OperationStatus, 'phase'>): readonly Text[] {
  const { effects, restores, write } = state;
  const isDone = write.version !== undefined;
  if (effects === undefined || (!isDone && phase === 'ended')) return [];
  const lines = [
    ...restoredLeakLines(state),
    ...(effects.dead ?? []).map(
      ({ key, cause, on }) =>
        `Warning: the value of ${key} in v${restores} ${cause === 'revoked' ? 'was reported as revoked' : 'expired'} on ${on}, so it probably no longer works.`,
    ),
    ...describeKeyChanges(effects, `v${restores}`, isDone),
    write.state === 'written' && effects.reverted.length > 0 && !effects.mayRevertOthers
      ? 'No other key changed.'
      : undefined,
  ];
  return [...lines.flatMap((line) => line ?? []), ...pauseLines(state)];
}

export function restoredLeakLines({ effects, restores, write }: Rollback): readonly string[] {
  if (!effects?.isLeaked) return [];
  const result =
    write.version === undefined
      ? 'Going back to it would put the leaked values back into use'
      : 'The leaked values are back in Vault';
  return [`Warning: ${describeLeak(effects, `v${restores}`)}. ${result}.`];
}

function describeLeak({ leakedKeys }: RestoreEffects, version: string): string {
  return leakedKeys === undefined
    ? `${version} was reported as leaked`
    : `${listKeys(leakedKeys)} in ${version} ${plural(leakedKeys.length, 'was', 'were')} reported as leaked`;
}

/** A rollback that brings back a leaked, revoked or expired value is never a success, even if every app works. */
export function withHazards(card: Card, { effects }: Rollback): Card {
  const cause = effects?.isLeaked ? 'leaked' : effects?.dead?.[0]?.cause;
  if (card.state !== 'success' || cause === undefined) return card;
  const title = [
    card.title,
    `, but ${cause === 'expired' ? 'an' : 'a'} ${cause} value is back in use`,
  ].flat();
  return { ...card, state: 'warning', title };
}

function describeKeyChanges(effects: RestoreEffects, version: string, isDone: boolean): readonly string[] {
  const { reverted, removed, mayRevertOthers } = effects;
  const [revert, remove] = isDone ? ['reverted', 'removed'] : ['will revert', 'will remove'];
  const others = `any ${reverted.length > 0 ? 'other ' : ''}key that was changed after ${version}`;
  const changed = [
    ...(reverted.length > 0 ? [listKeys(reverted)] : []),
    ...(mayRevertOthers ? [others] : []),
  ];
  return [
    ...(changed.length > 0 ? [`The undo ${revert} ${changed.join(', and ')}.`] : []),
    ...(removed.length > 0
      ? [`The undo ${remove} ${removed.join(', ')}, which didn’t exist in ${version}.`]
      : []),
  ];
}

/** The pause is saved together with the version's author. */
export function pauseLines({ effects, target, path, write, recorded }: Rollback): readonly Text[] {
  if (write.version !== undefined && recorded !== true) return [];
  return [...Map.groupBy(effects?.paused ?? [], ({ days }) => days)].map(([days, policies]) => {
    const keys = policies.map(({ property }) => property);
    const subject = `Automatic rotation of ${listKeys(keys)}`;
    if (write.version === undefined) return `${subject} will pause.`;
    return [
      `${subject} is paused. To resume it once the app accepts ${plural(keys.length, 'a new value', 'new values')}, run `,
      botCommand('secret policy', { target, properties: keys, path, every: `${days}d`, auto: true }),
      '.',
    ];
  });
}
