/** The guard against a change to a workload that names a key which its ExternalSecret's spec doesn't deliver. */

import { readersUsedBy } from '../../../changes/checks/restarts.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { findMissingReferences } from '../../../changes/references/compare.ts';
import { findUnreached, missingKeyReason } from '../../../changes/references/holders.ts';
import { describeHolder } from '../../../changes/verdict/inventory-cards.ts';
import type { Guard } from '../guard.ts';

/** `removedKey` covers the keys that have left an extracted path. */
export const missingKey: Guard = async ({ writes, restarts }, context) => {
  const restarted = new Set(restarts.map(formatWorkload));
  const unreached = writes
    .filter(({ isDone, how }) => !isDone && how !== 'restore')
    .map(({ path, generated, entered }) =>
      findUnreached(context, { path, keys: [...generated, ...entered] }),
    );
  const found = [
    ...(await Promise.all(unreached)).flatMap(({ missing }) => missing),
    ...readersUsedBy(context, restarts)
      .flatMap((reader) => findMissingReferences(context, reader, () => undefined))
      .filter(({ workload }) => restarted.has(formatWorkload(workload))),
  ];
  return found.map(({ workload, ...missing }) => {
    const name = formatWorkload(workload);
    return {
      code: 'key-not-delivered',
      subject: `${name} ${missing.keys.join()}`,
      names: [
        context.permissions.allows(context.actor, 'read', { namespace: workload.namespace })
          ? describeHolder({ name, reason: missingKeyReason(missing) })
          : 'A workload in another namespace needs a key that its Secret lacks.',
      ],
    };
  });
};
