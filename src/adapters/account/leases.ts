/** Doctor checks for the Leases in which the bot stores its state. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { shell } from '../../core/cards/shell-command.ts';
import type { Clock } from '../../core/clock.ts';
import { checkClock } from '../../core/ports/clock-skew.ts';
import { type Finding, findingsFor } from '../../core/ports/doctor.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { reinstallCommand } from './reinstall.ts';

const findings = findingsFor('Kubernetes');

const CreatedObject = z.object({ metadata: z.object({ creationTimestamp: z.string() }) });

/** Checks with a dry run that a Lease can be stored. The Lease's timestamp also reveals the API server's clock. */
export async function inspectLeases(
  { api, clock }: { readonly api: KubernetesApi; readonly clock: Clock },
  namespace: string,
  call: Call,
): Promise<readonly Finding[]> {
  const name = 'doctor';
  const body = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace },
    spec: { holderIdentity: name },
  };
  const before = clock.now();
  return attempt(call, async () => {
    const answer = await api.tryLease({ kind: 'Lease', namespace }, body, call);
    const theirs = Date.parse(CreatedObject.safeParse(answer).data?.metadata.creationTimestamp ?? '');
    return [
      findings.ok(`Leases can be written in ${namespace}`, 'a dry run succeeded'),
      ...(Number.isNaN(theirs)
        ? []
        : [checkClock(findings, 'the API server', { server: theirs, before, after: clock.now() })]),
      otherLeaseWriters(namespace),
    ];
  }).recover((error) => [
    findings.error(
      `the bot can’t write Leases in the ${namespace} namespace, so it can’t start any operation`,
      error.problem,
      reinstallCommand(namespace),
    ),
  ]);
}

/**
 * Asks the user to check who else can write the bot's Leases, which the bot can't find out itself. Threat: the Leases
 * hold the journals from which the bot resumes operations, so anyone who can write one can make the bot resume work
 * that nobody requested.
 */
function otherLeaseWriters(namespace: string): Finding {
  return findings.unknown(
    `who else can write Leases in ${namespace}`,
    'the bot can only check its own permissions',
    [
      'Ask a cluster admin to run ',
      shell`kubectl get rolebindings -n ${namespace} -o wide`,
      '. Anyone with the edit role can write Leases.',
    ],
  );
}
