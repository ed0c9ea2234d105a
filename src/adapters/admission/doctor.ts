/** Doctor check for the admission policy that limits the bot to its annotations. */

import type { Call } from '../../core/async/call.ts';
import type { Text } from '../../core/cards/card.ts';
import type { AnnotatedKind } from '../../core/ports/cluster.ts';
import { type Finding, findingsFor } from '../../core/ports/doctor.ts';
import type { StoreName } from '../../core/ports/secret-sync.ts';
import { PolicyCheck, type PolicyOptions, type ProtectedKind } from './policy-check.ts';

const findings = findingsFor('Kubernetes');

const storeKinds = ['ClusterSecretStore', 'SecretStore'] as const;

const requiredKinds: readonly AnnotatedKind[] = ['ExternalSecret', 'Deployment', 'StatefulSet', 'DaemonSet'];

/**
 * Kinds of which a cluster may have no objects. The doctor doesn't report it if the policy can't be tested on one of
 * them. If the cause is a missing read permission, the RBAC audit reports that.
 */
const optionalKinds: readonly ProtectedKind[] = [
  'Rollout',
  'Kustomization',
  'GitRepository',
  'Application',
  'ApplicationSet',
  'Certificate',
];

/**
 * Checks whether the admission policy is enforced for each kind. It creates a new `PolicyCheck`, so that no cached
 * result is reused.
 */
export async function inspectPolicy(
  options: PolicyOptions,
  stores: readonly StoreName[],
  fix: Text,
  call: Call,
): Promise<readonly Finding[]> {
  const admission = new PolicyCheck(options);
  const used = storeKinds.filter((kind) => stores.some((store) => store.kind === kind));
  const results = await Promise.all(
    [...requiredKinds, ...used, ...optionalKinds].map(async (kind) => ({
      kind,
      status: await admission.check(kind, call),
    })),
  );
  const inState = (state: string): readonly ProtectedKind[] =>
    results.filter((each) => each.status.state === state).map(({ kind }) => kind);
  const [enforced, unenforced] = [inState('enforced'), inState('not-enforced')];
  return [
    ...(unenforced.length === 0 ? [] : [notEnforced(unenforced, options.policy, fix)]),
    ...results.flatMap(({ kind, status }) =>
      status.state === 'unknown' && !optionalKinds.includes(kind)
        ? [
            (status.hasNone ? findings.unknown : findings.notRun)(
              `whether the admission policy is enforced for ${kind}`,
              status.why,
              status.hasNone
                ? 'No action is needed. The policy will be tested once such an object exists.'
                : fix,
            ),
          ]
        : [],
    ),
    ...(enforced.length === 0
      ? []
      : [
          findings.ok(
            `the admission policy is enforced for ${enforced.join(', ')}`,
            `${options.policy} denied a dry run of a forbidden change`,
          ),
        ]),
  ];
}

function notEnforced(unenforced: readonly ProtectedKind[], policy: string, fix: Text): Finding {
  return findings.error(
    `the admission policy is not enforced for ${unenforced.join(', ')}, so the bot could gain access to Secrets`,
    `a test change that ${policy} should have denied was accepted. The policy, its binding or its Deny action is missing`,
    fix,
  );
}
