/** Forces an ExternalSecret to sync by annotating it. */

import type { Call } from '../../../core/async/call.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName, type ObjectName } from '../../../core/names/names.ts';
import {
  describeGenerated,
  type GeneratedValue,
  type SyncTarget,
  type SyncTicket,
} from '../../../core/ports/secret-sync.ts';
import { annotateOnce } from '../../clients/kubernetes/annotate.ts';
import { unexpectedResponse } from '../../clients/kubernetes/errors.ts';
import { parseSecret, type SecretSummary } from '../external-secret.ts';
import { awaitStandbys } from './await-standbys.ts';
import type { SyncContext } from './context.ts';
import { syncedResourceVersion } from './synced-version.ts';

/**
 * Forces a sync, unless that would replace generated values that the user hasn't agreed to lose. The annotation is
 * sent with the resourceVersion of the object that was checked, so it is rejected if someone adds a generator after
 * the check.
 */
export async function forceSync(
  context: SyncContext,
  { regenerates = [], write, ...name }: SyncTarget,
  mark: string,
  call: Call,
): Promise<SyncTicket> {
  const { api, index, admission } = context;
  const activity = `asking External Secrets to sync ${formatObjectName(name)}`;
  await admission.require('ExternalSecret', activity, call);
  const lostBySync = (secret: SecretSummary): readonly GeneratedValue[] =>
    index
      .generatedValues(secret)
      .filter((each) => each.by !== 'dynamic-role' && !regenerates.includes(each.name));
  const check = (object: unknown): void => {
    const secret = parseSecret(object);
    if (secret === undefined) throw unexpectedResponse({ verb: 'get', where: whereOf(name), activity });
    const lost = lostBySync(secret);
    if (lost.length > 0) throw syncWouldRegenerate(activity, lost);
  };
  const doubt = await awaitStandbys(context, index.summary(name), mark, call);
  const cached = index.summary(name);
  const known = cached !== undefined && lostBySync(cached).length === 0 ? cached : undefined;
  const change = { where: whereOf(name), what: 'sync', mark, activity, check } as const;
  const { metadata, status } = await annotateOnce(api, change, known, call);
  return {
    name,
    uid: metadata.uid,
    mark,
    expected: syncedResourceVersion(metadata),
    before: status?.syncedResourceVersion ?? '',
    doubt,
    write,
  };
}

function syncWouldRegenerate(activity: string, values: readonly GeneratedValue[]): ChatelaineError {
  return new ChatelaineError({
    code: 'would-regenerate',
    activity,
    problem: `a sync would also replace this secret’s generated values (${describeGenerated(values)})`,
    state: 'It was not synced.',
    next: 'To replace the generated values too, sync it with `--regenerate`.',
  });
}

function whereOf({ namespace, name }: ObjectName) {
  return { kind: 'ExternalSecret', namespace, name } as const;
}
