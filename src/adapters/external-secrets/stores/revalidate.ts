/** Asks External Secrets to validate a store again. */

import type { Call } from '../../../core/async/call.ts';
import type { StoreName } from '../../../core/ports/secret-sync.ts';
import { annotateOnce } from '../../clients/kubernetes/annotate.ts';
import { describeResource } from '../../clients/kubernetes/resources.ts';
import type { SyncContext } from '../sync/context.ts';
import { storeResource } from './stores.ts';

export async function revalidateStore(
  { api, admission }: SyncContext,
  store: StoreName,
  mark: string,
  call: Call,
): Promise<void> {
  const where = storeResource(store);
  const activity = `asking External Secrets to revalidate ${describeResource(where)}`;
  await admission.require(store.kind, activity, call);
  await annotateOnce(api, { where, what: 'revalidate', mark, activity }, undefined, call);
}
