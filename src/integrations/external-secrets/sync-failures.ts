/** Lists the failing ExternalSecrets, each with its reason. */

import type { Call } from '../../core/call.ts';
import type { SyncFailure } from '../../ports/secret-sync.ts';
import type { SyncContext } from './context.ts';
import type { Warning } from './events.ts';
import { fetchWarnings } from './events.ts';
import { explainOrUnknown, withPath } from './explain-failure.ts';
import type { SecretSummary } from './external-secret.ts';
import { failureGroup } from './failure-groups.ts';
import { noNewValueReason } from './sync-rules.ts';

/**
 * Implements `SecretSync.failures`. It also reads the Warning Events, because an ExternalSecret's status only says
 * that a sync failed, not why.
 */
export async function listFailures(
  { api, index }: Pick<SyncContext, 'api' | 'index'>,
  call: Call,
): Promise<readonly SyncFailure[]> {
  const failing = index.failing();
  const hasFailedStatus = failing.some(({ ready }) => ready.status === 'False');
  const warnings = hasFailedStatus ? await fetchWarnings(api, call) : new Map<string, Warning>();
  return failing.map((secret) => failureOf(secret, warnings.get(secret.uid)));
}

function failureOf(secret: SecretSummary, warning: Warning | undefined): SyncFailure {
  const { name, ready } = secret;
  const base = { ...name, since: ready.since };
  const missing = noNewValueReason(secret);
  if (missing !== undefined) {
    const fix =
      ready.reason === 'SecretMissing'
        ? `If another tool should create the Secret ${secret.targetSecret}, check that tool. Otherwise, set spec.target.creationPolicy to Owner in the ExternalSecret`
        : 'Restore the missing data in Vault';
    return { ...base, group: failureGroup(missing), says: missing, fix, bySeal: false, noSecret: true };
  }
  const { causedByVault = false, ...why } = withPath(explainOrUnknown(ready.message, warning), secret);
  // If a store can't reach Vault, all the failures that this causes form one group, whatever each message says.
  return {
    ...base,
    ...why,
    group: causedByVault ? describeStore(secret) : failureGroup(why.says),
    bySeal: causedByVault,
    noSecret: false,
  };
}

function describeStore({ name, store }: SecretSummary): string {
  return `${store.kind} ${store.kind === 'SecretStore' ? `${name.namespace}/` : ''}${store.name}`;
}
