/** Decides which of a path's stored statements count, and what follows from them. */

import type { KeyName } from '../../core/names/names.ts';
import { type Acceptance, readStatements, type Statement } from '../metadata/answers.ts';
import type { Dated } from '../metadata/dates.ts';
import { hasSchedule } from '../metadata/rotation-policy.ts';

/** An acceptance counts while its key has a schedule, and a version once it exists. */
export function statementsOf(metadata: Dated): readonly Statement[] {
  return readStatements(metadata).filter((each) =>
    each.says === 'accepts' ? hasSchedule(metadata, each.key) : each.version <= metadata.currentVersion,
  );
}

export function acceptancesOf(metadata: Dated, key: KeyName): readonly Acceptance[] {
  return statementsOf(metadata).flatMap((each) => (each.says === 'accepts' && each.key === key ? each : []));
}
