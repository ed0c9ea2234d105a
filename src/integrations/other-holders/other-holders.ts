/** Finds the objects that may have a value, but that the bot can neither update nor verify. */

import pLimit from 'p-limit';
import { maxConcurrentRequests } from '../../clients/kubernetes/self-review.ts';
import type { Workloads } from '../../ports/workloads.ts';
import type { HoldersContext } from './context.ts';
import { flaggerPrimaries, secretCopies } from './copies.ts';
import { agentWorkloads, directReaderSources } from './direct-readers.ts';
import { listHolders } from './list-holders.ts';
import { pushSecretSource } from './push-secrets.ts';
import { podSource } from './unwatched-pods.ts';

/** The kinds that aren't cached are listed for each search, so they add no watch and don't delay startup. */
export function createHolderSearch(context: HoldersContext): Workloads['otherHolders'] {
  return async (locations, call) => {
    context.requireCaches();
    const namespaces = new Set(locations.secrets.map(({ namespace }) => namespace));
    const sources = [
      ...directReaderSources(context, locations),
      ...[...namespaces].flatMap((namespace) => [
        pushSecretSource(namespace, locations),
        podSource(context, namespace, locations),
      ]),
    ];
    const limit = pLimit(maxConcurrentRequests);
    const listed = await Promise.all(
      sources.map((each) => limit(() => listHolders(context.api, each, call))),
    );
    return [
      ...locations.secrets.flatMap((secret) => [
        ...secretCopies(context, secret),
        ...flaggerPrimaries(context, secret),
      ]),
      ...agentWorkloads(context, locations),
      ...listed.flat(),
    ];
  };
}
