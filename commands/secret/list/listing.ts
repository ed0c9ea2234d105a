/** Reads, filters and sorts the secrets that `secret list` shows. */

import { formatObjectName } from '../../../src/core/names/names.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { OverdueRotation } from '../../../src/keys/catalog/metadata-cache.ts';
import { type Coverage, joinCoverage } from '../../../src/keys/catalog/read-cache.ts';
import { markChecksInProgress } from '../../../src/workflows/todo/checks-in-progress.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import {
  activeFilters,
  deadlineOf,
  type Entry,
  entriesOf,
  type KeyFilters,
  type MountCatalog,
  matches,
  nextKey,
  oldestKey,
  readCatalogs,
  sortBy,
  workOf,
} from './entries.ts';
import { type Health, isFailing, readHealth } from './health.ts';
import { type ListSources, listSources } from './sources.ts';

export const sortOrders = ['age', 'due', 'name'] as const;

export interface ListRequest extends KeyFilters {
  readonly namespace?: string | undefined;
  readonly failing?: boolean | undefined;
  readonly sort?: (typeof sortOrders)[number] | undefined;
}

export interface Listing extends ListSources {
  readonly request: ListRequest;
  readonly now: number;
  readonly health: Health;
  readonly catalogs: readonly MountCatalog[];
  readonly coverage: Coverage;
  /** Before the filters on keys. */
  readonly entries: readonly Entry[];
  readonly shown: readonly Entry[];
  /** The open work of the shown secrets. */
  readonly work: readonly WorkItem[];
}

/** In Slack, a longer list waits only briefly for the dates that aren't cached, unless they select or order its rows. */
const maxSecretsToWaitFor = 500;

const briefWaitMs = 2_000;

export async function readListing(context: CommandContext, request: ListRequest): Promise<Listing> {
  const sources = listSources(context, request.namespace);
  const filters = activeFilters(request);
  const isOnlyFailing = request.failing === true;
  // A question about dates doesn't depend on pods, and reports an outage of Vault as unreadable paths.
  const health = await readHealth(
    context,
    filters.length === 0 || isOnlyFailing ? sources : { ...sources, mounts: [] },
  );
  const mounts = sources.mounts.map((each) =>
    isOnlyFailing ? { ...each, secrets: each.secrets.filter((secret) => isFailing(secret, health)) } : each,
  );
  const mayBePartial =
    context.actor.surface === 'slack' && filters.length === 0 && request.sort === undefined;
  const catalogs = await readCatalogs(mounts, (vault) => ({
    isOffline: health.outages.has(vault),
    waitMs: mayBePartial && sources.all.length > maxSecretsToWaitFor ? briefWaitMs : undefined,
  }));
  const now = context.clock.now();
  const entries = await withChecksInProgress(entriesOf(catalogs, now));
  const matching = entries.filter((entry) => filters.every((filter) => matches(entry, filter)));
  const shown =
    request.sort === undefined ? problemsFirst(matching, health) : sortBy(matching, sortKeys[request.sort]);
  const coverage = joinCoverage(catalogs.map((each) => each.coverage));
  return { ...sources, request, now, health, catalogs, coverage, entries, shown, work: workOf(shown) };
}

async function withChecksInProgress(entries: readonly Entry[]): Promise<readonly Entry[]> {
  const marked = new Map<WorkItem, WorkItem>();
  for (const [context, group] of Map.groupBy(entries, (entry) => entry.context)) {
    const items = [
      ...new Set(group.flatMap(({ work }) => work.filter(({ kind }) => kind === 'undelivered'))),
    ];
    const results = await markChecksInProgress(context, items);
    for (const [index, item] of items.entries())
      if (results[index]?.isBeingChecked) marked.set(item, results[index]);
  }
  if (marked.size === 0) return entries;
  return entries.map((entry) => ({ ...entry, work: entry.work.map((item) => marked.get(item) ?? item) }));
}

const sortKeys: Readonly<Record<(typeof sortOrders)[number], (entry: Entry) => string | undefined>> = {
  age: (entry) => oldestKey(entry)?.changedAt,
  due(entry) {
    const key = nextKey(entry);
    return key && deadlineOf(key);
  },
  name: ({ name }) => name,
};

function problemsFirst(entries: readonly Entry[], health: Health): readonly Entry[] {
  const {
    notReady = [],
    failing = [],
    open = [],
    rest = [],
  } = Object.groupBy(entries, ({ name, secret, work }) => {
    if (secret.ready.status !== 'True') return 'notReady';
    if (health.failing.has(name)) return 'failing';
    return work.length > 0 ? 'open' : 'rest';
  });
  return [...notReady, ...failing, ...open, ...rest];
}

/** The overdue rotations of the shown secrets, the longest overdue first. */
export function overdueIn({ work }: Listing): readonly OverdueRotation[] {
  return work.flatMap(({ kind, policy, path = '', readers }) =>
    kind === 'overdue' && policy !== undefined
      ? { ...policy, path, names: readers.map(formatObjectName) }
      : [],
  );
}
