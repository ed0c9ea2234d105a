/** Asks External Secrets to validate a store again. */

import { annotateOnce } from '../../clients/kubernetes/annotate.ts';
import { describeWhere } from '../../clients/kubernetes/resources.ts';
import type { Call } from '../../core/call.ts';
import type { StoreName } from '../../ports/secret-sync.ts';
import type { SyncContext } from './context.ts';
import { whereOfStore } from './stores.ts';

export async function revalidateStore(
  { api, guard }: SyncContext,
  store: StoreName,
  mark: string,
  call: Call,
): Promise<void> {
  const where = whereOfStore(store);
  const doing = `asking External Secrets to look at ${describeWhere(where)} again`;
  await guard.require(store.kind, doing, call);
  await annotateOnce(api, { where, what: 'revalidate', mark, doing }, undefined, call);
}
