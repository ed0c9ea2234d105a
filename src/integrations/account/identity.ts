/** Doctor check for the identity that the bot uses in the cluster. */

import type { Finding } from '../../ports/doctor.ts';
import { findingsFor } from '../../ports/doctor.ts';

const findings = findingsFor('Kubernetes');

/**
 * Warns unless the bot uses a dedicated ServiceAccount in its own namespace. The admission policy restricts only the
 * ServiceAccount that the chart creates there, so any other account would be unrestricted.
 */
export function checkAccount(username: string, namespace: string): Finding {
  const accounts = `system:serviceaccount:${namespace}:`;
  if (username.startsWith(accounts) && username !== `${accounts}default`)
    return findings.ok('the bot is its own ServiceAccount', username);
  return findings.warning(
    'the bot is another account than the one that the admission policy holds back',
    `it is ${username}, and the policy names the one that the chart has made in ${namespace}`,
    'Give it a token of that ServiceAccount.',
  );
}
