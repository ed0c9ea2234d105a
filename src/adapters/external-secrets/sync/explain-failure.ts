/** Recognises the cause of a failed sync in the error text of External Secrets. */

import type { SyncFailureCause } from '../../../core/reasons/sync-failures.ts';
import type { SecretSummary } from '../external-secret.ts';
import { updateFailed } from '../ready-messages.ts';
import type { StoreSummary } from '../stores/stores.ts';
import type { Warning } from './events.ts';

/** A recognised failure. */
export interface Explanation {
  readonly cause: SyncFailureCause;
  /** Set if the cause may be Vault or the connection to it, rather than the path being read. */
  readonly causedByVault?: true;
  /** Set if the path or key may be missing in Vault. */
  readonly lacksValue?: true;
}

/**
 * Prefers the newest warning, because the status only has a generic message. Since External Secrets 2.14, a warning
 * only repeats the status. So the explanation may improve a message, but must not decide what the bot does.
 */
export function explainSync(secret: SecretSummary, warning: Warning | undefined): Explanation | undefined {
  // If the API server refused the update, the warning also contains its error. So this exact text means a template.
  if (warning?.message === updateFailed && secret.templateTexts !== undefined)
    return { cause: 'template-failed', lacksValue: true };
  return explainFailure(warning?.message ?? '') ?? explainFailure(secret.ready.message);
}

/** Replaces the generic cause with one that the bot has seen itself, in the store's status or at Vault. */
export function refineCause(
  cause: SyncFailureCause,
  store: StoreSummary | undefined,
  outage?: SyncFailureCause,
): SyncFailureCause {
  if (cause !== 'read-failed') return cause;
  if (store === undefined) return 'store-missing';
  return outage ?? (store.ready.status === 'False' ? 'store-not-ready' : cause);
}

/** Like `explainSync`, but also considers the store. */
export function explainWithStore(
  secret: SecretSummary,
  warning: Warning | undefined,
  store: StoreSummary | undefined,
): Partial<Explanation> {
  const found = explainSync(secret, warning);
  // Without its Event, a template that lacks a key only has a generic status.
  if (found === undefined) return secret.templateTexts ? { lacksValue: true } : {};
  const cause = refineCause(found.cause, store);
  if (cause === found.cause) return found;
  return cause === 'store-missing' ? { cause } : { cause, causedByVault: true };
}

/*
 * External Secrets has no error codes for a failed sync, only the text of an Event. That text is matched but never
 * shown. Threat: a template or decoding error can quote the value that it failed on, and no value may ever reach
 * Slack. For an unknown failure, users are told where to read the Events.
 */
const knownFailures: readonly (Explanation & { readonly pattern: RegExp })[] = [
  {
    pattern: /Vault is sealed/i,
    cause: 'vault-sealed',
    causedByVault: true,
  },
  {
    pattern: /unable to log ?in|auth\/[\w/-]+\/login/i,
    cause: 'login-rejected',
    causedByVault: true,
  },
  {
    pattern: /permission denied/i,
    cause: 'permission-denied',
  },
  {
    pattern: /cannot find secret data for key/i,
    cause: 'key-missing',
    lacksValue: true,
  },
  {
    // The second text comes from the openBao provider.
    pattern: /Secret does not exist|secret not found: at /i,
    cause: 'path-missing',
    lacksValue: true,
  },
  {
    pattern: /could not get (?:Cluster)?SecretStore/i,
    cause: 'store-missing',
  },
  {
    pattern: /SecretStore "[^"]*" is not ready/i,
    cause: 'store-not-ready',
    causedByVault: true,
  },
  {
    pattern: /denied by spec\.condition/i,
    cause: 'namespace-not-allowed',
  },
  {
    pattern: /target is immutable|secret is immutable/i,
    cause: 'target-immutable',
  },
  {
    pattern: /owned by another ExternalSecret/i,
    cause: 'target-taken',
  },
  {
    pattern: /apply template|execute template/i,
    cause: 'template-failed',
    lacksValue: true,
  },
  {
    pattern: /decoding strategy|illegal base64/i,
    cause: 'decoding-failed',
  },
  {
    pattern: /invalid secret keys/i,
    cause: 'key-name-invalid',
  },
  {
    pattern: /connection refused|no such host|i\/o timeout|deadline exceeded|connection reset|EOF\b/i,
    cause: 'vault-unreachable',
    causedByVault: true,
  },
  {
    pattern: /quota exceeded|Code: 429/i,
    cause: 'rate-limited',
  },
  {
    pattern: /Code: 5\d\d/,
    cause: 'vault-error',
    causedByVault: true,
  },
  {
    pattern: /object has been modified|Operation cannot be fulfilled/i,
    cause: 'write-conflict',
  },
  {
    // This generic status is all that remains if the Event has expired, and all that 2.14 or later reports.
    // The two flags make the bot check for a sealed Vault and for missing keys itself.
    pattern: /could not get secret data from provider/i,
    cause: 'read-failed',
    causedByVault: true,
    lacksValue: true,
  },
];

/** The explanation of a failure's text. Undefined if the failure isn't known. */
export function explainFailure(text: string): Explanation | undefined {
  const found = knownFailures.find(({ pattern }) => pattern.test(text));
  if (found === undefined) return undefined;
  const { pattern: _, ...explained } = found;
  return explained;
}

/** The first key that the ExternalSecret reads, as written there. */
export function firstRemoteKey({ references }: SecretSummary): string | undefined {
  return references.flatMap((each) => (each.how === 'find' ? [] : each.key))[0];
}
