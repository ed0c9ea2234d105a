/** Translates Argo CD's error text into an explanation that is safe to show. */

import type { Application } from './objects.ts';

/**
 * Describes a failure in the bot's own words, and names the command that shows the original text. Threat: Argo CD
 * quotes the manifest or the patch that failed, which can contain a Secret's data. So Argo CD's text is only matched
 * against patterns here, and is never shown or stored.
 */
export function explainArgoFailure({ namespace, name }: Application, message: string): string {
  const details = `run \`kubectl describe ${resource} -n ${namespace} ${name}\``;
  const known = knownFailures.find(([pattern]) => pattern.test(message));
  if (known === undefined) return `For details, ${details}`;
  return `${known[1].replace('$1', known[0].exec(message)?.[1] ?? '')}. For details, ${details}`;
}

/**
 * The resource name for kubectl. It includes the API group, because other groups also have a kind named Application.
 */
const resource = 'applications.argoproj.io';

/**
 * Patterns for Argo CD's error text, each with the explanation to show. The first pattern that matches is used. `$1`
 * is replaced with the Kubernetes name that the pattern captured.
 */
const knownFailures: readonly (readonly [RegExp, string])[] = [
  [/namespaces "([a-z0-9-]{1,63})" not found/, 'The namespace $1 does not exist'],
  [/could not find [a-z0-9.-]{0,253}\/([A-Za-z]{1,63}) for/, 'The cluster doesn’t have the resource type $1'],
  [/no matches for kind "([A-Za-z]{1,63})"/, 'The cluster doesn’t have the resource type $1'],
  [
    /not permitted in project|do not match any of the allowed destinations/,
    'Its project doesn’t allow the change',
  ],
  [/project \S{1,253} which does not exist/, 'Its project does not exist'],
  [/field is immutable|immutable field/, 'An immutable field was changed'],
  [/denied the request|ValidatingAdmissionPolicy/, 'An admission policy refused the change'],
  [/failed calling webhook/, 'An admission webhook can’t be called'],
  [/exceeded quota: /, 'The namespace’s ResourceQuota is full'],
  [/because it is being terminated/, 'The namespace is being deleted'],
  [/is forbidden: /, 'Argo CD doesn’t have permission to apply the change'],
  [/app path does not exist/, 'Its path doesn’t exist in the repository'],
  [
    /authentication required|authentication failed|invalid credentials/i,
    'The Git host refused its credentials',
  ],
  [/unable to resolve '/i, 'Its target revision does not exist'],
  [/kustomize build/, 'The kustomize build failed'],
  [/helm (?:template|dependency)/, 'Helm could not render the chart'],
  [/no such host|connection refused|i\/o timeout/, 'A server could not be reached'],
  [/ is invalid: |unknown field|strict decoding|failed to unmarshal/i, 'A manifest is not valid'],
];

/**
 * Returns the message of the condition with which Argo CD reports that it couldn't reliably compare the Application
 * with Git. Undefined if there is no such condition.
 */
export function comparisonError({ conditions }: Application): string | undefined {
  return conditions.find(({ type }) => ['ComparisonError', 'InvalidSpecError', 'UnknownError'].includes(type))
    ?.message;
}
