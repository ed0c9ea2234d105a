/** Lists the failing ExternalSecrets, each with its reason. */

import type { Call } from '../../../core/async/call.ts';
import { storedCommand } from '../../../core/cards/message.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import { loginAdvice, type StoreLogin, storeAdvice, storeGroupOf } from '../../../core/ports/sync-health.ts';
import { clauseOf } from '../../../core/reasons/phrase.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import { explainSyncFailure, type SyncFailureCause } from '../../../core/reasons/sync-failures.ts';
import type { SecretSummary } from '../external-secret.ts';
import { storeCauseIn } from '../stores/cause.ts';
import type { SyncContext } from './context.ts';
import { fetchWarnings, type Warning } from './events.ts';
import { explainSync, firstRemoteKey } from './explain-failure.ts';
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
  return failing.map((secret) =>
    withStoreAdvice(secret, warnings.get(secret.uid), index.storeOf(secret)?.login),
  );
}

/** Fits the fix to the way in which the store logs in. */
function withStoreAdvice(
  secret: SecretSummary,
  warning: Warning | undefined,
  login: StoreLogin | undefined,
): SyncFailure {
  const failure = failureOf(secret, warning);
  if (login === undefined || failure.noSecret) return failure;
  const { cause } = explainSync(secret, warning) ?? {};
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

function failureOf(secret: SecretSummary, warning: Warning | undefined): SyncFailure {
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
  const { cause, causedByVault = false, ...flags } = explainSync(secret, warning) ?? {};
  const { phrase, fix } =
    cause === undefined ? unrecognised : explainSyncFailure(cause, firstRemoteKey(secret));
  // If a store can't reach Vault, all the failures that this causes form one group, whatever each message says.
  return {
    ...base,
    ...flags,
    ...valueFlags(secret, cause),
    description: clauseOf(phrase),
    ...(fix !== undefined && { fix }),
    groupFix: cause && explainSyncFailure(cause, 'the path of each ExternalSecret').fix,
    group: causedByVault ? describeStore(secret) : failureGroup(cause ?? 'unrecognised'),
    bySeal: causedByVault,
    noSecret: false,
  };
}

/** Without its Event, a template that lacks a key only has a generic status. */
function valueFlags({ templateTexts }: SecretSummary, cause?: SyncFailureCause): Partial<SyncFailure> {
  if (cause === undefined) return templateTexts ? { lacksValue: true } : {};
  return cause === 'template-failed' || cause === 'decoding-failed' ? { rejectsValue: true } : {};
}

const unrecognised = {
  phrase: 'External Secrets reported an unrecognised error',
  fix: `Check the events: ${storedCommand(shell`kubectl get events -A --field-selector involvedObject.kind=ExternalSecret`)}`,
};

function describeStore({ name, store }: SecretSummary): string {
  return storeGroupOf({ ...store, ...(store.kind === 'SecretStore' && { namespace: name.namespace }) });
}
