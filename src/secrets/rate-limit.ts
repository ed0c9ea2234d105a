/** Limits how often a path is written, so that Vault keeps its last good version. */

import { ChatelaineError } from '../core/errors.ts';
import { commandExample } from '../core/message.ts';
import { dayMs, describeDuration } from '../core/time.ts';
import type { Settings } from '../engine/operation.ts';
import type { SecretMetadata } from '../ports/vault.ts';
import { describeMaxVersions } from '../ports/vault.ts';
import { readVerifiedVersion, readWriteTimes } from './version-metadata.ts';

/**
 * The wording of a plan's errors, such as `rotate`, `rotating` and `rotated`. `newFlags` is appended to the suggested
 * `/secret new` command for a key that nothing reads yet.
 */
export interface VersionPlanWords {
  readonly verb: 'rotate' | 'set';
  readonly doing: string;
  readonly done: string;
  readonly newFlags: string;
}

export type PathMetadata = Pick<
  SecretMetadata,
  'currentVersion' | 'custom' | 'versions' | 'maxVersions' | 'maxVersionsIs'
>;

/**
 * Throws limit-reached during the pause after the last write, and once the writes of the last 24 hours reach
 * `rotationsPerDay` or half of `max_versions`.
 *
 * Threat: KV v2 keeps `max_versions` versions (10 by default) and drops the oldest. Anyone who can write could
 * therefore destroy the last good value by writing often, without permission to delete.
 */
export function assertWithinLimits(check: {
  readonly target: string;
  readonly metadata: PathMetadata;
  readonly settings: Settings;
  readonly now: number;
  readonly words: VersionPlanWords;
}): void {
  const { metadata, settings, now } = check;
  const recent = readWriteTimes(metadata)
    .map((record) => ({ ...record, ageMs: now - Date.parse(record.at) }))
    // Also include writes dated up to a day in the future. A clock was ahead when they were recorded, so they may be
    // recent.
    .filter(({ ageMs }) => Math.abs(ageMs) < dayMs);
  const [last] = recent;
  if (last !== undefined && last.ageMs >= 0 && last.ageMs < settings.pauseSeconds * 1000) {
    throw limitError(
      check,
      `this secret was last ${check.words.done} ${describeDuration(last.ageMs)} ago (v${last.version})`,
      pauseRule(settings),
    );
  }
  const limit = Math.max(1, Math.min(settings.rotationsPerDay, Math.floor(metadata.maxVersions / 2)));
  if (recent.length < limit) return;
  const proven = readVerifiedVersion(metadata.custom);
  const good = proven === undefined ? '' : ` The last verified version is v${proven}.`;
  throw limitError(
    check,
    `this secret was ${check.words.done} ${recent.length} times in the last 24 hours`,
    `The daily limit is ${limit}. Vault keeps ${describeMaxVersions(metadata)}, and too many changes could push out the last working one.${good} Find out why this secret is being ${check.words.done} so often.`,
  );
}

function limitError(
  { target, words }: { readonly target: string; readonly words: VersionPlanWords },
  wrong: string,
  next: string,
): ChatelaineError {
  return new ChatelaineError({
    code: 'limit-reached',
    doing: `${words.doing} ${target}`,
    wrong,
    state: 'Nothing was changed.',
    next,
  });
}

function pauseRule({ pauseSeconds }: Settings): string {
  return `Wait at least ${pauseSeconds} s between rotations of the same path. To check the previous rotation, use ${commandExample('/secret status')}.`;
}
