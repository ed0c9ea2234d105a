/** Checks whether an app has got the values that its message asked for. */

import type { WorkSurvey } from '../../../core/evidence.ts';
import { formatObjectName, type KeyName, type VaultPath } from '../../../core/names/names.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { includesKey, isFailingSecret } from '../../../keys/selection/missing.ts';
import type { AppPorts } from '../apps.ts';
import type { OfferMessage } from './record.ts';

/** Finds the keys that are still missing. A sync doesn't rule them out, because it can extract half of a path's keys. */
export async function surveyOffer(
  { secretSync, workloads }: AppPorts,
  { members, offer }: OfferMessage,
  keysAt: (path: VaultPath) => Promise<readonly KeyName[]>,
): Promise<WorkSurvey<KeyName>> {
  const waiting = secretSync
    .externalSecrets()
    .filter((each) => members.includes(formatObjectName(each)))
    .filter(
      (each) =>
        isFailingSecret(each) ||
        workloads
          .workloadsUsing(each.namespace, each.targetSecret)
          .some(({ ready, replicas }) => ready < replicas),
    );
  const paths = offer?.paths.filter(({ path }) => waiting.flatMap(pathsOf).includes(path)) ?? [];
  const found: KeyName[] = [];
  for (const { path, keys } of paths) {
    const others = offer?.unplaced?.paths.includes(path) ? offer.unplaced.paths : [path];
    const existing = (await Promise.all(others.map(keysAt))).flat();
    found.push(...keys.flatMap(({ id, name }) => (includesKey(existing, name) ? [] : id)));
  }
  // If nothing names a path's keys, only a sync shows that they are the right ones.
  const gaps = waiting.some(isFailingSecret) ? paths.filter(({ keys }) => keys.length === 0) : [];
  return { found, checked: members, gaps };
}
