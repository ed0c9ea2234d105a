/** The JSON result of `secret status`. */

import { otherHolderFacts } from '../../../src/changes/delivery/facts.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { Certificate } from '../../../src/core/ports/certificates.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { externalSecretFacts, uncheckedSources } from '../../../src/interfaces/dispatcher/facts/queries.ts';
import type { SignedSource } from '../../../src/interfaces/dispatcher/signed-state.ts';
import type { StatusInventory } from './inventory.ts';
import type { PathStatus } from './reads.ts';

/** Lists the signed records that matter for this secret, but can't be verified without a signing key. */
export function unsignedSources(
  { noSigningKey, gitops }: CommandContext,
  secret: Secret,
): readonly Exclude<SignedSource, 'writes'>[] {
  if (noSigningKey === undefined) return [];
  return [
    ...(gitops !== undefined && secret.target.ready.status !== 'True' ? (['proposals'] as const) : []),
    ...(secret.staticRoles.length > 0 ? (['role-policies'] as const) : []),
  ];
}

export function certificateFacts(certificate: Certificate): ResultFacts {
  const { revision, ready, notAfter } = certificate;
  return {
    certificate: { name: formatObjectName(certificate), revision, ready: ready.status === 'True', notAfter },
  };
}

export function statusFacts(
  context: CommandContext,
  secret: Secret,
  paths: readonly PathStatus[],
  inventory: StatusInventory,
): ResultFacts {
  const isKnown = paths.every(({ known }) => known);
  const externalSecrets = inventory.externalSecrets.map(({ reader, state }) => ({
    ...externalSecretFacts(reader),
    state,
  }));
  const workloads = inventory.workloads.map(({ workload, state }) => ({
    kind: workload.kind,
    name: formatObjectName(workload),
    state,
  }));
  return {
    unchecked: [
      ...uncheckedSources(context.cluster, {
        vault: !isKnown,
        pods: inventory.workloads.some(({ reason }) => reason?.code === 'pods-unreadable'),
      }),
      ...unsignedSources(context, secret),
    ],
    secret: secret.name,
    paths: paths.flatMap(({ facts }) => ('path' in facts ? [facts] : [])),
    roles: paths.flatMap(({ facts }) => ('path' in facts ? [] : [facts])),
    externalSecrets,
    workloads,
    ...otherHolderFacts(inventory.others),
  };
}
