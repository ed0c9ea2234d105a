/** Lists a path that the bot can't name among the holders that it can't verify. */

import { maxShownNameLength, type UnsupportedPath } from '../../core/reasons/unsupported-names.ts';
import { quote } from '../../core/sanitize.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';

/** The holder has no namespace, because it stands for a path. */
export function unsupportedPathHolder(path: UnsupportedPath): OtherHolder {
  const name = quote(`${path.mount}/${path.path}`, maxShownNameLength);
  return unverifiableHolder({ kind: '', name, reason: { code: 'unsupported-path', ...path } });
}
