/** Translates the error text of External Secrets into an explanation that is safe to show. */

import { commandExample } from '../../core/message.ts';
import type { Warning } from './events.ts';
import type { SecretSummary } from './external-secret.ts';

/** An External Secrets failure, in the bot's own words. */
export interface Explanation {
  readonly says: string;
  /** What the user should do, as a sentence without a full stop. */
  readonly fix?: string;
  /** Set if the cause may be Vault or the connection to it, rather than the path being read. */
  readonly causedByVault?: true;
  /** Set if the path or key may be missing in Vault. */
  readonly lacksValue?: true;
  /** Set if the failure is temporary, so that External Secrets' own retries resolve it. */
  readonly isTransient?: true;
}

const unknownFailure = {
  says: 'External Secrets reported an unrecognised error',
  fix: 'Check the events: `kubectl get events -A --field-selector involvedObject.kind=ExternalSecret`',
};

export function explainOrUnknown(status: string, warning: Warning | undefined): Explanation {
  return explainFailure(warning?.message ?? status) ?? explainFailure(status) ?? unknownFailure;
}

/*
 * External Secrets has no error codes for a failed sync, only the text of an Event. That text is matched but never
 * shown. Threat: a template or decoding error can quote the value that it failed on, and no value may ever reach
 * Slack. For an unknown failure, users are told where to read the Events.
 */
const knownFailures: readonly (Explanation & { readonly pattern: RegExp })[] = [
  {
    pattern: /Vault is sealed/i,
    says: 'Vault is sealed',
    causedByVault: true,
    fix: `Unseal it: ${commandExample('/vault unseal')}`,
  },
  {
    pattern: /unable to log ?in|auth\/[\w/-]+\/login/i,
    says: 'Vault rejected the login',
    causedByVault: true,
    fix: 'Check the Vault role and Kubernetes auth settings in the secret store',
  },
  {
    pattern: /permission denied/i,
    says: 'permission denied',
    fix: 'Ask a Vault admin to give the External Secrets role read access to PATH',
  },
  {
    pattern: /cannot find secret data for key/i,
    says: 'a required key is missing in Vault',
    lacksValue: true,
    fix: 'Check the secret’s status to see which key is missing. Add it in Vault, or correct its name in the ExternalSecret',
  },
  {
    pattern: /Secret does not exist/i,
    says: 'the secret does not exist',
    lacksValue: true,
    fix: 'Write it in Vault, or correct its path in the ExternalSecret',
  },
  {
    pattern: /could not get (?:Cluster)?SecretStore/i,
    says: 'the secret store does not exist',
    fix: 'Restore the store, or point the ExternalSecret at another one',
  },
  {
    pattern: /SecretStore "[^"]*" is not ready/i,
    says: 'the secret store is not ready',
    causedByVault: true,
    fix: `Run ${commandExample('/vault doctor')} to find out why the store can’t reach or log in to Vault`,
  },
  {
    pattern: /denied by spec\.condition/i,
    says: 'the secret store doesn’t allow this namespace',
    fix: "Allow this namespace in the store's conditions",
  },
  {
    pattern: /target is immutable|secret is immutable/i,
    says: 'its target Secret is immutable',
    fix: 'Delete the Secret, and External Secrets will recreate it',
  },
  {
    pattern: /owned by another ExternalSecret/i,
    says: 'its target Secret belongs to another ExternalSecret',
    fix: 'Change the target of one of the two ExternalSecrets',
  },
  {
    pattern: /apply template|execute template/i,
    says: 'its template failed',
    fix: 'Check that spec.target.template works with the value',
  },
  {
    pattern: /decoding strategy|illegal base64/i,
    says: 'the value could not be decoded',
    fix: 'Set decodingStrategy to match the value’s encoding',
  },
  {
    pattern: /invalid secret keys/i,
    says: 'a key name is not valid in a Kubernetes Secret',
    fix: 'Rename the key in Vault, or set a different secretKey in the ExternalSecret',
  },
  {
    pattern: /connection refused|no such host|i\/o timeout|deadline exceeded|connection reset|EOF\b/i,
    says: 'Vault could not be reached',
    causedByVault: true,
    isTransient: true,
    fix: `Check that Vault is up: ${commandExample('/vault status')}`,
  },
  {
    pattern: /quota exceeded|Code: 429/i,
    says: 'Vault is rate limiting External Secrets',
    fix: 'Raise the Vault rate limit quota for kv/data, which External Secrets is exceeding',
  },
  {
    pattern: /Code: 5\d\d/,
    says: 'Vault returned a server error',
    causedByVault: true,
    isTransient: true,
    fix: `Check Vault: ${commandExample('/vault status')}`,
  },
  {
    pattern: /object has been modified|Operation cannot be fulfilled/i,
    says: 'another client updated the Secret at the same time',
    isTransient: true,
  },
  {
    // This generic status is all that remains if the Event has expired, or if External Secrets left out Vault's
    // error. The two flags make the bot check for a sealed Vault and for missing keys itself.
    pattern: /could not get secret data from provider/i,
    says: 'External Secrets can’t read the secret from Vault, for an unknown reason',
    causedByVault: true,
    lacksValue: true,
    fix: `Run ${commandExample('/vault status')}, then check that PATH exists and that External Secrets has permission to read it. The ExternalSecret’s events or the operator’s log may show the cause`,
  },
];

/** The explanation of a failure's text. Undefined if the failure isn't known. */
export function explainFailure(text: string): Explanation | undefined {
  const found = knownFailures.find(({ pattern }) => pattern.test(text));
  if (found === undefined) return undefined;
  const { pattern: _, ...explained } = found;
  return explained;
}

/** Replaces `PATH` in the fix with the first key that the ExternalSecret reads, as written there. */
export function withPath<T extends Explanation | undefined>(why: T, { references }: SecretSummary): T {
  const keys = references.flatMap((each) => (each.how === 'find' ? [] : each.key));
  const fix = why?.fix?.replace('PATH', keys[0] ?? 'the Vault path');
  return why?.fix === undefined ? why : { ...why, fix };
}
