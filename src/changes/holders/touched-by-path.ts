/** Lists what a freeze can cover of a KV path, for background tasks that have no delivery. */

import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { Ports } from '../../engine/operation.ts';

export function touchedByPath({ secretSync }: Pick<Ports, 'secretSync'>, path: VaultPath): readonly string[] {
  return [path, ...secretSync.readersOf(path).flatMap((each) => [each.namespace, formatObjectName(each)])];
}
