/** Finds the objects that may have a value, but that the bot can neither update nor verify. */

import pLimit from 'p-limit';
import type { Call } from '../../core/async/call.ts';
import type { UnverifiableHolder } from '../../core/ports/other-holders.ts';
import type { HolderSearch } from '../../core/ports/workloads.ts';
import type { ResourceKind } from '../clients/kubernetes/resources.ts';
import { maxConcurrentRequests } from '../clients/kubernetes/self-review.ts';
import type { HoldersContext } from './context.ts';
import { flaggerPrimaries, secretCopies } from './copies.ts';
import { agentWorkloads, directReaderSources } from './direct-readers.ts';
import { type HolderSource, listHolders } from './list-holders.ts';
import { pathWriterSources, pushSecretSource } from './push-secrets.ts';
import { reloadedJobSource } from './reloaded-jobs.ts';
import { explainUnusedSecrets } from './secret-users.ts';
import { uncachedSources } from './uncached-objects.ts';
import { podSource } from './unwatched-pods.ts';

/**
 * How long searches skip a kind after finding that it isn't installed. Nothing is missed, because an operator can't
 * be installed, start, and deliver a value in so short a time.
 */
const notInstalledMs = 5_000;

/**
 * Implements the searches of the Workloads port. Kinds that aren't in the cache are listed again for each search, so that they
 * need no watch and don't delay startup.
 */
export function createHolderSearch(context: HoldersContext): HolderSearch {
  const skippedUntil = new Map<ResourceKind, number>();
  async function list(source: HolderSource, call: Call): Promise<readonly UnverifiableHolder[]> {
    const now = context.clock.monotonic();
    if (now < (skippedUntil.get(source.kind) ?? now)) return [];
    const holders = await listHolders(context.api, source, call);
    if (holders === undefined) skippedUntil.set(source.kind, now + notInstalledMs);
    // The search for pods finds every Job that has the value, so Jobs that can't be read hide nothing.
    return (holders ?? []).filter(
      ({ reason }) => source.kind !== 'Job' || reason.code === 'rerun-by-reloader',
    );
  }
  const otherHolders: HolderSearch['otherHolders'] = async (locations, call) => {
    context.requireCaches();
    const namespaces = new Set(locations.secrets.map(({ namespace }) => namespace));
    const sources = [
      ...directReaderSources(context, locations),
      ...pathWriterSources(locations),
      ...context.cacheGaps().flatMap((gap) => uncachedSources(gap, locations)),
      ...[...namespaces].flatMap((namespace) => [
        pushSecretSource(namespace, locations),
        podSource(context, namespace, locations),
        ...(locations.includesReloadedJobs ? [reloadedJobSource(context, namespace, locations)] : []),
      ]),
    ];
    const listed = await pLimit(maxConcurrentRequests).map(sources, (each) => list(each, call));
    return [
      ...locations.secrets.flatMap((secret) => [
        ...secretCopies(context, secret),
        ...flaggerPrimaries(context, secret),
      ]),
      ...context.derivedHolders(locations),
      ...agentWorkloads(context, locations),
      ...listed.flat(),
    ];
  };
  return {
    otherHolders,
    explainUnusedSecrets: (secrets, call) => explainUnusedSecrets(context, list, secrets, call),
  };
}
