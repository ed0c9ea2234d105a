/** Doctor check for the identity that the bot uses in the cluster. */

import { type Finding, findingsFor } from '../../core/ports/doctor.ts';

const findings = findingsFor('Kubernetes');

/**
 * Warns unless the bot uses a dedicated ServiceAccount in its own namespace. The admission policy restricts only the
 * ServiceAccount that the chart creates there, so any other account would be unrestricted.
 */
export function checkAccount(username: string, namespace: string): Finding {
  const accounts = `system:serviceaccount:${namespace}:`;
  if (username.startsWith(accounts) && username !== `${accounts}default`)
    return findings.ok('the bot uses its own ServiceAccount', username);
  return findings.warning(
    'the bot isn’t using the ServiceAccount that the admission policy restricts',
    `it runs as ${username}, but the policy applies to the chart’s ServiceAccount in ${namespace}`,
    'Run the bot with a token for that ServiceAccount.',
  );
}

/** Returns the namespace in a ServiceAccount's username, or undefined if the user isn't a ServiceAccount. */
export function namespaceOfAccount(username: string): string | undefined {
  return /^system:serviceaccount:([a-z0-9-]{1,63}):/.exec(username)?.[1];
}
