/** Finds the pinned version that keeps the next step of a to-do item from working. */

import { findPin } from '../../changes/checks/known-refusals.ts';
import { isNameOf } from '../../core/names/locate.ts';
import { formatObjectName, KeyName } from '../../core/names/names.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import type { LocatedFinding } from './item.ts';

/** The bot refuses to write a value that the named ExternalSecret wouldn't sync. */
export function findPinnedVersion({ next, key, path, target, readers }: LocatedFinding): string | undefined {
  const name = KeyName.safeParse(key).data;
  if (name === undefined || (next !== 'rotate' && next !== 'set')) return undefined;
  const reads = readers
    .filter((reader) => isNameOf(target, formatObjectName(reader)))
    .flatMap((reader) => reader.reads.filter((read) => read.path === path && maySupply(read, name)));
  return findPin(reads)?.versions[0];
}
