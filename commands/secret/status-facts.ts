/** The JSON result of `secret status`. */

import { formatObjectName } from '../../src/core/names.ts';
import type { ResultEntry, ResultFacts } from '../../src/core/result.ts';
import { keepsPreviousValue } from '../../src/delivery/restart-decision.ts';
import { formatWorkload } from '../../src/delivery/state.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { externalSecretFacts, uncheckedSources } from '../../src/dispatcher/query-facts.ts';
import type { SignedSource } from '../../src/dispatcher/signed-state.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import type { Certificate } from '../../src/ports/certificates.ts';
import { hasRead } from '../../src/secrets/newest-value.ts';
import { coverageOf } from './status-coverage.ts';
import type { PathStatus } from './status-reads.ts';

/** Lists the signed records that matter for this secret, but can't be verified without a signing key. */
export function unsignedSources(
  { noSigningKey, gitops }: CommandContext,
  secret: Secret,
): readonly SignedSource[] {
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
): ResultFacts {
  const newest = paths.flatMap((each) => each.newest ?? []);
  const { outdated, unknown } = coverageOf(context, secret, newest);
  const isKnown = paths.every(({ known }) => known);
  // Without the newest version there is nothing to compare with.
  const canCompare = isKnown && paths.every(({ missing }) => missing.length === 0);
  const externalSecrets = secret.readers.map((reader): ResultEntry<'externalSecrets'> => {
    const isStale = newest.some((version) => !hasRead(reader, version));
    const isVerified = canCompare && reader.ready.status === 'True';
    return {
      ...externalSecretFacts(reader),
      state: isStale ? 'stale' : isVerified ? 'verified' : 'unverifiable',
    };
  });
  const unverified = new Set(
    externalSecrets.filter(({ state }) => state !== 'verified').map(({ name }) => name),
  );
  const consumers = Map.groupBy(context.secrets.consumersOf(secret.readers), ({ workload }) =>
    formatWorkload(workload),
  );
  const workloads = [...consumers].flatMap(([id, uses]) =>
    uses.slice(0, 1).map(({ workload }): ResultEntry<'workloads'> => {
      const named = { kind: workload.kind, name: formatObjectName(workload) };
      if (outdated.includes(id)) return { ...named, state: 'stale' };
      if (unknown.includes(id) || uses.some(({ reader }) => unverified.has(formatObjectName(reader))))
        return { ...named, state: 'unverifiable' };
      return {
        ...named,
        state: uses.some((each) => keepsPreviousValue(each.workload)) ? 'verified' : 'no-restart-needed',
      };
    }),
  );
  return {
    unchecked: [
      ...uncheckedSources(context.cluster, { vault: !isKnown }),
      ...unsignedSources(context, secret),
    ],
    secret: secret.name,
    paths: paths.flatMap(({ facts }) => ('path' in facts ? [facts] : [])),
    roles: paths.flatMap(({ facts }) => ('path' in facts ? [] : [facts])),
    externalSecrets,
    workloads,
  };
}
