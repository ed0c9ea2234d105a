/** Translates Flux's error text into an explanation that is safe to show. */

import type { ObjectName } from '../../core/names/names.ts';
import type { ReadyCondition } from '../../core/ports/secret-sync.ts';
import { oneLine } from '../../core/sanitize.ts';
import { Conditions, readyCondition } from '../clients/kubernetes/fields.ts';

/**
 * Returns the Ready condition, with any failure described in the bot's own words. Threat: Flux quotes the input that
 * it failed on, which has included a Secret's data (kustomize-controller#419). Its text is matched here and goes no
 * further, neither to Slack nor into a Lease.
 */
export function safeReadyCondition(
  resource: 'kustomization' | 'gitrepository' | 'helmrelease',
  { namespace, name }: ObjectName,
  conditions: Conditions = [],
): ReadyCondition {
  const ready = readyCondition(conditions, []);
  if (ready.status !== 'False') return { ...ready, message: '' };
  const text = rawMessageOf(conditions);
  // The patterns are written for Kustomizations and sources, and would misread Helm's error messages.
  const known =
    resource === 'helmrelease' ? undefined : knownFailures.find(([pattern]) => pattern.test(text));
  const cause = known?.[1].replace('$1', known[0].exec(text)?.[1] ?? '');
  const object = failedObject.exec(text)?.[1];
  const message =
    cause === undefined
      ? `for details, run \`kubectl describe ${resource} -n ${namespace} ${name}\``
      : `${object === undefined ? '' : `${object}: `}${cause}`;
  return { ...ready, message };
}

function rawMessageOf(conditions: Conditions): string {
  return oneLine(conditions.find(({ type }) => type === 'Ready')?.message ?? '');
}

/**
 * Captures the kind and name of the failed object from a message such as `ExternalSecret/media/jellyfin dry-run
 * failed`.
 */
const failedObject = /^([A-Z][A-Za-z]{1,62}(?:\/[a-z0-9][a-z0-9.-]{0,252}){1,2}) (?:dry-run|apply) failed/;

/**
 * Patterns for Flux's error text, each with the explanation to show. The first pattern that matches is used. `$1` is
 * replaced with the Kubernetes name that the pattern captured.
 */
const knownFailures: readonly (readonly [RegExp, string])[] = [
  [/namespaces "([a-z0-9-]{1,63})" not found/, 'the namespace $1 does not exist'],
  [/no matches for kind "([A-Za-z]{1,63})"/, 'the cluster doesn’t have the resource type $1'],
  [/\bdependency '([a-z0-9.-]{1,253}\/[a-z0-9.-]{1,253})' /, 'it is waiting for the Kustomization $1'],
  [/SOPS encrypted, configuring decryption/, 'a file is encrypted, but decryption is not configured'],
  [/decrypt/, 'a file could not be decrypted'],
  [/field is immutable|immutable field/, 'an immutable field was changed'],
  [/denied the request|ValidatingAdmissionPolicy/, 'an admission policy refused it'],
  [/failed calling webhook/, 'an admission webhook can’t be called'],
  [/exceeded quota: /, 'the namespace’s ResourceQuota is full'],
  [/because it is being terminated/, 'its namespace is being deleted'],
  [/is forbidden: /, 'Flux doesn’t have permission to apply it'],
  [/^health check failed|timeout waiting for: /i, 'the applied resources didn’t become ready in time'],
  [/kustomization path not found/, 'its path doesn’t exist in the repository'],
  [/artifact not found/i, 'its source has no artifact yet'],
  [/^post build failed/, 'variable substitution failed'],
  [/kustomize build failed|accumulating resources|failed to decode Kubernetes/, 'the kustomize build failed'],
  [
    /authentication required|authentication failed|unable to authenticate|invalid credentials/i,
    'the Git host refused its credentials',
  ],
  [/could ?n[o']t find remote ref|reference not found/i, 'its branch does not exist'],
  [/no such host|connection refused|i\/o timeout|deadline exceeded/, 'the Git host could not be reached'],
  [/ is invalid: |unknown field|strict decoding/, 'it is not valid'],
];
