/** Reads, filters and sorts the secrets that `secret list` shows. */

import { type AppSurvey, surveyApps } from '../../../src/changes/apps/survey.ts';
import { findUnmet } from '../../../src/changes/apps/unmet.ts';
import { mayHideEmptiedLine } from '../../../src/changes/references/compare.ts';
import { type Call, within } from '../../../src/core/async/call.ts';
import { attempt } from '../../../src/core/async/interruption.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { SyncedSecret, SyncFailure } from '../../../src/core/ports/secret-sync.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { keyCoverage } from '../../../src/keys/catalog/catalog.ts';
import type { OverdueRotation } from '../../../src/keys/catalog/metadata-cache.ts';
import { type Coverage, joinCoverage } from '../../../src/keys/catalog/read-cache.ts';
import { findOutages, type Outage } from '../../../src/workflows/todo/health.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { workSourceOf } from '../../../src/workflows/todo/open-work.ts';
import {
  findFailing,
  type Overview,
  type OverviewOptions,
  readOverview,
} from '../../../src/workflows/todo/overview.ts';
import { joinWork } from '../../../src/workflows/todo/read.ts';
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
  sortBy,
  workOf,
} from './entries.ts';
import { type ListGap, type OtherSecrets, startListingOthers } from './others.ts';
import { type ListSources, listSources } from './sources.ts';
import { readSyncs, type Syncs } from './syncs.ts';

export const sortOrders = ['age', 'due', 'name'] as const;

export interface ListRequest extends KeyFilters {
  readonly namespace?: string | undefined;
  readonly failing?: boolean | undefined;
  readonly sort?: (typeof sortOrders)[number] | undefined;
}

export interface Listing extends ListSources {
  readonly request: ListRequest;
  readonly now: number;
  readonly syncs: Syncs;
  /** Of External Secrets, only those that the statuses of the listed secrets don't show yet. */
  readonly outages: readonly Outage[];
  /** The names of the secrets that a failing workload uses. */
  readonly failing: ReadonlySet<string>;
  readonly catalogs: readonly MountCatalog[];
  readonly coverage: Coverage;
  /** Before the filters on keys. */
  readonly entries: readonly Entry[];
  readonly shown: readonly Entry[];
  /** The open work of the shown secrets, and the work that belongs to none. Its steps may be deferred. */
  readonly work: readonly WorkItem[];
  /** Empty if the request has a filter, because those are about Vault and External Secrets. */
  readonly others: readonly OtherSecrets[];
}

/** In Slack, a longer list waits only briefly for the dates that aren't cached, unless they select or order its rows. */
const maxSecretsToWaitFor = 500;

const briefWaitMs = 2_000;

export async function readListing(context: CommandContext, request: ListRequest): Promise<Listing> {
  const sources = listSources(context, request.namespace);
  const filters = activeFilters(request);
  const isOnlyFailing = request.failing === true;
  const listOthers =
    filters.length > 0 || isOnlyFailing ? async () => [] : startListingOthers(context, sources);
  // A question about dates doesn't depend on pods, and reports an outage of Vault as unreadable paths.
  const isAboutApps = filters.length === 0 || isOnlyFailing;
  const [syncs, ...surveyed] = await Promise.all([
    readSyncs(context, sources.all),
    ...sources.mounts.map(async ({ context, ...scope }) => {
      const survey = await surveyApps(
        context,
        isAboutApps ? scope : { ...scope, secrets: [] },
        isAboutApps ? 'all' : 'unready',
      );
      return { context, survey: isOnlyFailing ? onlySuspects(context, survey) : { ...survey, ...scope } };
    }),
  ]);
  const mayBePartial =
    context.actor.surface === 'slack' && filters.length === 0 && request.sort === undefined;
  const waitMs = mayBePartial && sources.all.length > maxSecretsToWaitFor ? briefWaitMs : undefined;
  const options = { waitMs, whileVaultIsDown: { isOffline: true }, skipsHealth: !isAboutApps };
  const catalogs = await Promise.all(
    surveyed.map(async ({ context, survey }): Promise<MountCatalog> => {
      const overview = await readFromCaches(context, request, survey, options);
      return { ...overview, context, secrets: survey.secrets, coverage: keyCoverage(overview.catalog) };
    }),
  );
  const failing = new Set(
    catalogs.flatMap((each) => each.failing).map(({ reader }) => formatObjectName(reader)),
  );
  const isFailing = ({ name, secret, work }: Entry): boolean =>
    secret.ready.status !== 'True' || failing.has(name) || work.some(({ unmet }) => unmet);
  const entries = entriesOf(catalogs).filter((entry) => !isOnlyFailing || isFailing(entry));
  const matching = entries.filter((entry) => filters.every((filter) => matches(entry, filter)));
  const shown =
    request.sort === undefined ? problemsFirst(matching, failing) : sortBy(matching, sortKeys[request.sort]);
  const withoutSecret = catalogs.map(({ open }) => open.filter(({ readers }) => readers.length === 0));
  const work = joinWork([workOf(shown), ...(filters.length === 0 ? withoutSecret : [])]);
  const coverage = joinCoverage(catalogs.map((each) => each.coverage));
  const now = context.clock.now();
  const outages = findOutages(
    catalogs,
    sources.all.filter(({ ready }) => ready.status === 'True'),
  );
  const others = await listOthers();
  return {
    ...sources,
    request,
    now,
    syncs,
    outages,
    failing,
    catalogs,
    coverage,
    entries,
    shown,
    work,
    others,
  };
}

/** Keeps the secrets that may be failing, so that Vault isn't asked about the others. */
function onlySuspects(context: CommandContext, survey: AppSurvey): AppSurvey {
  const broken = new Set([
    ...findFailing(context, survey).map(({ reader }) => reader),
    ...findUnmet(context, survey, () => []).flatMap(({ readers }) => readers),
  ]);
  const isKept = (secret: SyncedSecret): boolean =>
    secret.ready.status !== 'True' || broken.has(secret) || mayHideEmptiedLine(secret);
  const consumers = survey.consumers.filter(({ reader }) => isKept(reader));
  return { ...survey, secrets: survey.secrets.filter(isKept), consumers };
}

/** The caches show which secrets aren't Ready, so the list doesn't depend on the Events that say why. */
async function readFromCaches(
  context: CommandContext,
  request: ListRequest,
  survey: AppSurvey,
  options: OverviewOptions,
): Promise<Overview & Pick<MountCatalog, 'eventGaps'>> {
  const source = workSourceOf(context);
  const eventGaps: ListGap[] = [];
  const readFailures = (call: Call): Promise<readonly SyncFailure[]> =>
    attempt(call, () => within(call, briefWaitMs, 'reading Events', source.readFailures)).recover((error) => {
      eventGaps.push({ task: 'check why syncs fail', problem: error.problem });
      return [];
    });
  // `--overdue` has a line for each overdue key, whose place depends on its step.
  const defersSteps = request.overdue !== true;
  const overview = await readOverview({ ...source, readFailures, defersSteps }, survey, options);
  // Without a signing key, no record can be read. The command says that once, for all kinds.
  return { ...overview, gaps: context.noSigningKey === undefined ? overview.gaps : [], eventGaps };
}

export const sortKeys: Readonly<Record<(typeof sortOrders)[number], (entry: Entry) => string | undefined>> = {
  age: (entry) => oldestKey(entry)?.changedAt,
  due(entry) {
    const key = nextKey(entry);
    return key && deadlineOf(key);
  },
  name: ({ name }) => name,
};

function problemsFirst(entries: readonly Entry[], withFailure: Listing['failing']): readonly Entry[] {
  const groups = Map.groupBy(entries, ({ name, secret, work }) => {
    if (secret.ready.status !== 'True') return 'notReady';
    if (withFailure.has(name)) return 'failing';
    return work.length > 0 ? 'open' : 'rest';
  });
  return (['notReady', 'failing', 'open', 'rest'] as const).flatMap((each) => groups.get(each) ?? []);
}

/** The overdue rotations of the shown secrets, the longest overdue first. */
export function overdueIn({ work }: Listing): readonly OverdueRotation[] {
  return work.flatMap(({ kind, policy, path = '', readers }) =>
    kind === 'overdue' && policy !== undefined
      ? { ...policy, path, names: readers.map(formatObjectName) }
      : [],
  );
}
