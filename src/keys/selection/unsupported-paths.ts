/** Says that a requested key is, or may be, in a path that the bot can't name. */

import { say } from '../../core/cards/message.ts';
import type { ErrorDetails } from '../../core/errors.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import {
  explainUnsupportedKeys,
  maySupplyKey,
  unsupportedPathLines,
  unsupportedPathsOf,
} from '../../engine/permissions/unsupported-paths.ts';

type Explanation = Pick<ErrorDetails, 'problem' | 'next'>;

/** No keys stand for any key. */
export function linesAboutKeys(
  reader: SyncedSecret,
  mount: string,
  keys: readonly KeyName[],
): readonly string[] {
  const unsupportedReads = reader.unsupportedReads?.filter((each) => maySupplyKey(each, keys));
  return unsupportedPathLines(unsupportedPathsOf({ ...reader, unsupportedReads }, mount));
}

/** Corrects the explanation for keys that none of the supported paths has. */
export function explainUnknownKeys(
  reader: SyncedSecret,
  mount: string,
  keys: readonly KeyName[],
  usual: Explanation,
): Explanation {
  const lines = linesAboutKeys(reader, mount, keys);
  if (lines.length === 0) return usual;
  return (
    explainUnsupportedKeys(reader, mount, keys) ?? { ...usual, next: say`${lines.join(' ')} ${usual.next}` }
  );
}
