/** Finds the values that a rollback would bring back although they no longer work. */

import { z } from 'zod';
import { daysUntil } from '../../../core/expiry-date.ts';
import { KeyName } from '../../../core/names/names.ts';
import { mayBeInVersion, readValueRecords, stateOfValue, type Versioned } from './records.ts';

export const DeadValue = z.strictObject({
  key: KeyName,
  cause: z.enum(['revoked', 'expired']),
  on: z.iso.date(),
});

export type DeadValue = z.infer<typeof DeadValue>;

/** Leaves out a value that is in use anyway, because the rollback doesn't change it. */
export function findDeadValues(metadata: Versioned, version: number, now: number): readonly DeadValue[] {
  return readValueRecords(metadata)
    .filter((each) => stateOfValue(metadata, each) !== 'current')
    .filter((each) => mayBeInVersion(each, version))
    .flatMap(({ key, revoked, expires }): readonly DeadValue[] => {
      if (revoked !== undefined) return [{ key, cause: 'revoked', on: revoked }];
      return expires !== undefined && daysUntil(expires, now) <= 0
        ? [{ key, cause: 'expired', on: expires }]
        : [];
    });
}
