/** Lists the failing ExternalSecrets, each with its reason. */

import type { Call } from '../../../core/async/call.ts';
import { storedCommand } from '../../../core/cards/message.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import { loginAdvice, storeAdvice, storeGroupOf } from '../../../core/ports/sync-health.ts';
import { clauseOf } from '../../../core/reasons/phrase.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import { explainSyncFailure } from '../../../core/reasons/sync-failures.ts';
import type { SecretSummary } from '../external-secret.ts';
import { readFailed, updateFailed } from '../ready-messages.ts';
import { storeCauseIn } from '../stores/cause.ts';
import type { StoreSummary } from '../stores/stores.ts';
import type { SyncContext } from './context.ts';
import { fetchWarnings, type Warning } from './events.ts';
import { type Explanation, explainWithStore, firstRemoteKey } from './explain-failure.ts';
import { failureGroup } from './failure-groups.ts';
import { noNewValueReason } from './rules.ts';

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
  return failing.map((secret) => {
    const store = index.storeOf(secret);
    const hasReadyStore =
      secret.ready.status === 'False' && store !== undefined && store.ready.status !== 'False';
    return {
      ...withStoreAdvice(secret, warnings.get(secret.uid), store),
      ...(hasReadyStore && { hasReadyStore }),
      ...(mayRejectValue(secret) && { mayRejectValue: true }),
    };
  });
}

/** A read only depends on the value if it decodes it, or parses it to find a nested key. */
function mayRejectValue({ ready, references }: SecretSummary): boolean {
  if (ready.message !== readFailed) return ready.message === updateFailed;
  return references.some(
    (each) =>
      each.how === 'find' ||
      each.decoding !== undefined ||
      (each.property !== undefined && (each.how === 'extract' || each.property.includes('.'))),
  );
}

/** Fits the fix to the way in which the store logs in. */
function withStoreAdvice(
  secret: SecretSummary,
  warning: Warning | undefined,
  store: StoreSummary | undefined,
): SyncFailure {
  const explanation = explainWithStore(secret, warning, store);
  const failure = failureOf(secret, explanation);
  const login = store?.login;
  if (login === undefined || failure.noSecret) return failure;
  const { cause } = explanation;
  // Vault gives the same answer for an expired token and for a path that its policy doesn't cover.
  if (cause === 'permission-denied' && login.method === 'token') {
    const fix = `${loginAdvice(login)}. If the token is valid, give it read access to the path`;
    return { ...failure, group: describeStore(secret), fix };
  }
  const seen = warning && storeCauseIn(warning.message);
  return cause === 'login-rejected' || (failure.bySeal && seen === 'certificate')
    ? { ...failure, fix: storeAdvice({ login, cause: seen }) }
    : failure;
}

function failureOf(secret: SecretSummary, explanation: Partial<Explanation>): SyncFailure {
  const { name, ready } = secret;
  const base = { ...name, since: ready.since };
  const missing = noNewValueReason(secret);
  if (missing !== undefined) {
    const fix =
      missing.code === 'target-missing'
        ? `If another tool should create the Secret ${secret.targetSecret}, check that tool. Otherwise, set spec.target.creationPolicy to Owner in the ExternalSecret`
        : 'Restore the missing data in Vault';
    return {
      ...base,
      group: failureGroup(missing.code),
      description: describeReason(missing),
      fix,
      bySeal: false,
      noSecret: true,
    };
  }
  const { cause, causedByVault = false, ...flags } = explanation;
  const { phrase, fix } =
    cause === undefined ? unrecognised : explainSyncFailure(cause, firstRemoteKey(secret));
  // If a store can't reach Vault, all the failures that this causes form one group, whatever each message says.
  return {
    ...base,
    ...flags,
    description: clauseOf(phrase),
    ...(fix !== undefined && { fix }),
    groupFix: cause && explainSyncFailure(cause, 'the path of each ExternalSecret').fix,
    group: causedByVault ? describeStore(secret) : failureGroup(cause ?? 'unrecognised'),
    bySeal: causedByVault,
    noSecret: false,
  };
}

const unrecognised = {
  phrase: 'External Secrets reported an unrecognised error',
  fix: `Check the events: ${storedCommand(shell`kubectl get events -A --field-selector involvedObject.kind=ExternalSecret`)}`,
};

function describeStore({ name, store }: SecretSummary): string {
  return storeGroupOf({ ...store, ...(store.kind === 'SecretStore' && { namespace: name.namespace }) });
}
