/** Recognises why a store can't use Vault in the error text of External Secrets, which is matched but never shown. */

import { type Call, within } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { StoreName } from '../../../core/ports/secret-sync.ts';
import type { StoreCause } from '../../../core/ports/sync-health.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { newestWarning } from '../sync/events.ts';

const patterns: readonly (readonly [StoreCause, RegExp])[] = [
  ['certificate', /x509:|tls: failed to verify/],
  ['sealed', /Vault is sealed/i],
  ['unreachable', /dial tcp|no such host|i\/o timeout|deadline exceeded|connection reset|EOF\b/i],
  ['server-error', /Code: 5\d\d/],
  ['refused', /Code: 40[03]|invalid vault credentials/],
  [
    'no-credential',
    /(?:secret|configmap|serviceaccount)s? "[^"]*" not found|cannot (?:get|find) .{0,30}(?:secret|service account)/i,
  ],
];

export function storeCauseIn(text: string): StoreCause | undefined {
  return patterns.find(([, pattern]) => pattern.test(text))?.[0];
}

/** The cause only improves the advice, so it must not hold up an alert. */
const timeoutMs = 2_000;

/** Implements `SecretSync.storeCause`. */
export async function fetchStoreCause(
  api: KubernetesApi,
  { kind, namespace, name }: StoreName,
  call: Call,
): Promise<StoreCause | undefined> {
  const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name},type=Warning`;
  return attempt(call, async () => {
    const activity = `reading ${kind} Events`;
    const events = await within(call, timeoutMs, activity, (limited) =>
      api.get({ kind: 'Event', namespace }, activity, limited, { fieldSelector }),
    );
    return storeCauseIn(newestWarning(events).warning?.message ?? '');
  }).recover(() => undefined);
}
