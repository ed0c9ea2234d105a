/** Decides which of a path's stored statements count, and what follows from them. */

import type { KeyName } from '../../core/names/names.ts';
import { type Acceptance, readStatements, type Statement } from '../metadata/answers.ts';
import { readChanges } from '../metadata/changes.ts';
import type { Dated } from '../metadata/dates.ts';
import { hasSchedule } from '../metadata/rotation-policy.ts';
import { readFirstVersions } from '../metadata/values/first-versions.ts';
import { readKeyFacts } from './read.ts';
import { isWithinKeys } from './read-replacements.ts';

/** An acceptance counts while its key has a schedule, and a version once it exists. */
export function statementsOf(metadata: Dated): readonly Statement[] {
  return readStatements(metadata).filter((each) =>
    each.says === 'accepts' ? hasSchedule(metadata, each.key) : each.version <= metadata.currentVersion,
  );
}

export function acceptancesOf(metadata: Dated, key: KeyName): readonly Acceptance[] {
  return statementsOf(metadata).flatMap((each) => (each.says === 'accepts' && each.key === key ? each : []));
}

/** Lists the versions in which the bot itself gave the key another value, including those of a pasted command. */
export function findOwnReplacements(metadata: Dated, key: KeyName): readonly number[] {
  const changes = readChanges(metadata);
  return readKeyFacts({}, metadata, key).replacements.flatMap(({ version, by }) =>
    by === 'bot' || (by === 'someone' && isWithinKeys(changes.get(version)?.keys ?? [], key)) ? version : [],
  );
}

/**
 * Whether, by a person's word, a version that stays has the value that the key had in `version`. That is enough to let
 * Vault's limit drop the version, but never to delete it.
 */
export function isSaidToStay(
  metadata: Dated,
  { key, version }: { readonly key: KeyName; readonly version: number },
  dropped: readonly number[],
): boolean {
  const firstVersionOf = readFirstVersions(metadata, key);
  const staying = metadata.versions.filter(
    (each) => each.state === 'live' && !dropped.includes(each.version),
  );
  return statementsOf(metadata).some(
    (statement) =>
      statement.says === 'same-until' &&
      statement.key === key &&
      version < statement.version &&
      findOwnReplacements(metadata, key).every((each) => each <= version || each > statement.version) &&
      staying.some((each) => firstVersionOf(each.version) === firstVersionOf(statement.version)),
  );
}
