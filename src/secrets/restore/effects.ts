/** Describes what a rollback changes besides the version number. */

import { z } from 'zod';
import type { Text } from '../../core/cards/card.ts';
import { KeyName } from '../../core/names/names.ts';
import { listKeys, plural } from '../../core/text.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import { mayHaveLeaked } from '../metadata/leaked-versions.ts';
import { areChangesOnRecord, findRotatedAfter } from '../metadata/restores.ts';
import { findScheduled } from '../metadata/rotation-policy.ts';
import { DeadValue, findDeadValues } from '../metadata/values/dead.ts';
import type { VersionState } from '../write/state.ts';

export const RestoreEffects = z.strictObject({
  /** The keys that are known to get another value. */
  reverted: z.array(KeyName),
  /** Set if other keys may change too, because the bot doesn't know what some of the reverted versions changed. */
  mayRevertOthers: z.literal(true).optional(),
  removed: z.array(KeyName),
  isLeaked: z.literal(true).optional(),
  dead: z.array(DeadValue).optional(),
  /** The automatic rotations that the rollback pauses. */
  paused: z.array(z.strictObject({ property: z.string(), days: z.int() })),
});

export type RestoreEffects = z.infer<typeof RestoreEffects>;

/** `keys` are those that may change, and `removed` those that the old version lacks. */
export function findEffects(
  metadata: SecretMetadata,
  restores: number,
  { keys, removed = [] }: { readonly keys: readonly KeyName[]; readonly removed?: readonly KeyName[] },
  now: number,
): RestoreEffects {
  const dead = findDeadValues(metadata, restores, now);
  const reverted = findRotatedAfter(metadata, restores, keys);
  return {
    reverted: reverted.filter((name) => !removed.includes(name)),
    ...(!areChangesOnRecord(metadata, restores) && { mayRevertOthers: true }),
    removed: [...removed],
    ...(mayHaveLeaked(metadata.custom, restores) && { isLeaked: true }),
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
    effects.isLeaked &&
      `Warning: v${restores} was reported as leaked. ${isDone ? 'The leaked values are back in Vault' : 'Restoring it would put the leaked values back into use'}.`,
    ...(effects.dead ?? []).map(
      ({ key, cause, on }) =>
        `Warning: the value of ${key} in v${restores} ${cause === 'revoked' ? 'was reported as revoked' : 'expired'} on ${on}, so it probably no longer works.`,
    ),
    ...describeKeyChanges(effects, `v${restores}`, isDone),
  ];
  return [...lines.flatMap((line) => line ?? []), ...pauseLines(state)];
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
    ...(changed.length > 0 ? [`The rollback ${revert} ${changed.join(', and ')}.`] : []),
    ...(removed.length > 0
      ? [`The rollback ${remove} ${removed.join(', ')}, which didn’t exist in ${version}.`]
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
      { command: `/secret policy ${target} ${keys.join(' ')} --path ${path} --every ${days}d --auto` },
      '.',
    ];
  });
}
