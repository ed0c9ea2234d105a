/** Finds the objects that get a value by another route than an ExternalSecret's own Secret in a watched workload. */

import type { Workloads } from '../../ports/workloads.ts';
import type { HoldersContext } from './context.ts';
import { flaggerPrimaries, secretCopies } from './copies.ts';

export function createHolderSearch(context: HoldersContext): Workloads['otherHolders'] {
  return async (locations) => {
    context.requireCaches();
    return locations.secrets.flatMap((secret) => [
      ...secretCopies(context, secret),
      ...flaggerPrimaries(context, secret),
    ]);
  };
}
