/** Describes the resync after an unseal in words. */

import { count, plural } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import { Resync } from '../../../workflows/health/seal-state.ts';
import { listNames } from '../failure/incidents.ts';

/** Lists the stores and ExternalSecrets that still fail, with reasons. */
export function stillFailingLines({ total, live, failed, stores }: Resync): readonly string[] {
  const rest = total - live - failed.length;
  return [
    ...(stores === undefined ? [] : [`Not Ready: ${stores}.`]),
    ...failed.map(({ name, why }) => `${name}: ${why}`),
    ...(rest > 0 ? [`and ${rest} more`] : []),
  ];
}

/** Returns text like `14 of 14 ExternalSecrets recovered within 38 s of Vault’s return`. */
export function describeResyncResult({ total, live, since, endedAt = since }: Resync): string {
  const after = `${describeDuration(Date.parse(endedAt) - Date.parse(since))} of Vault’s return`;
  if (total === 0) return 'No ExternalSecrets needed a resync';
  return `${live} of ${count(total, 'ExternalSecret')} recovered within ${after}`;
}

/** It is in the past tense, because the message isn't updated when these recover. */
export function reportedSeparatelyLines({ names, endedAt }: Resync): readonly string[] {
  if (endedAt === undefined || names.length === 0) return [];
  const [was, is] = [plural(names.length, 'was', 'were'), plural(names.length, 'is', 'are')];
  return [`${listNames(names)} ${was} still failing afterwards, and ${is} reported separately.`];
}

export function describeResyncProgress({ total, live, stores }: Resync): string {
  if (stores !== undefined)
    return `Waiting for External Secrets to reconnect to Vault. This can take a few minutes. Not Ready yet: ${stores}.`;
  if (total === 0)
    return 'Checking whether any ExternalSecrets failed during the outage and need to be resynced.';
  return `Resyncing ${count(total, 'ExternalSecret')} after the outage (${live} Ready so far).`;
}

/** Returns the end of a title, like `home/paperless still fails`. */
export function stillFailingTitle({ total, live, failed }: Resync): string {
  const open = total - live;
  if (open === 0) return 'a secret store is not Ready';
  const [first] = failed;
  return open === 1 && first !== undefined
    ? `${first.name} is still failing`
    : `${count(open, 'ExternalSecret')} ${plural(open, 'is', 'are')} still failing`;
}
