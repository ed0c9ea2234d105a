/** Finds the ExternalSecrets and workloads that lack the newest version of a secret. */

import { formatObjectName } from '../../src/core/names.ts';
import { formatWorkload } from '../../src/delivery/state.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import type { SyncedSecret } from '../../src/ports/secret-sync.ts';
import type { NewestValue } from '../../src/secrets/newest-value.ts';
import { hasRead, isBehind } from '../../src/secrets/newest-value.ts';

/** The ExternalSecrets and workloads that don't have the newest version, or may not have it. */
export interface Coverage {
  readonly notReady: readonly SyncedSecret[];
  readonly outdated: readonly string[];
  readonly unknown: readonly string[];
}

export function coverageOf(
  { secrets }: CommandContext,
  secret: Secret,
  newest: readonly NewestValue[],
): Coverage {
  const { readers } = secret;
  const workloads = (answer: 'no' | 'unknown'): readonly string[] => [
    ...new Set(
      secrets
        .consumersOf(readers)
        .filter((each) => newest.some((version) => isBehind(each, version, answer)))
        .map(({ workload }) => formatWorkload(workload)),
    ),
  ];
  const unread = readers.filter((reader) => newest.some((version) => !hasRead(reader, version)));
  return {
    notReady: readers.filter(({ ready }) => ready.status !== 'True'),
    outdated: [...unread.map((each) => `ExternalSecret ${formatObjectName(each)}`), ...workloads('no')],
    unknown: workloads('unknown'),
  };
}
