/** The JSON result of `secret list`, which is also the source of its CSV export. */

import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { viewField } from '../../../src/core/ports/fleet.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { credentialsPath, type StaticRole } from '../../../src/core/ports/vault.ts';
import type { ResultEntry, ResultFacts } from '../../../src/core/result/schema.ts';
import { daysSince } from '../../../src/core/time.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { externalSecretFacts } from '../../../src/interfaces/dispatcher/facts/queries.ts';
import { fetchesKey, type KeyRow, workloadsOfKey } from '../../../src/keys/catalog/catalog.ts';
import { readersBy } from '../../../src/keys/catalog/metadata-cache.ts';
import { modeOf } from '../../../src/keys/metadata/rotation-policy.ts';
import { distinctWorkloads, outdatedFacts } from '../../../src/workflows/todo/app-notes.ts';
import { withAllSteps } from '../../../src/workflows/todo/deferred-steps.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import { workFacts } from '../../../src/workflows/todo/wording.ts';
import {
  activeFilters,
  deadlineOf,
  type MountCatalog,
  matches,
  rowsOf,
  sortBy,
  unlistedPaths,
} from './entries.ts';
import { type Listing, overdueIn } from './listing.ts';
import { loginFacts, testedKeys } from './logins.ts';

export function listFacts(listing: Listing): ResultFacts {
  const { request, shown, catalogs, work, unmanaged, coverage, now } = listing;
  const names = new Set(shown.map(({ name }) => name));
  return {
    workloads: distinctWorkloads(
      catalogs.flatMap(({ failing }) => failing).filter(({ reader }) => names.has(formatObjectName(reader))),
    ).map(({ workload }) => ({
      kind: workload.kind,
      name: formatObjectName(workload),
      state: 'failing',
    })),
    ...outdatedFacts(catalogs),
    skippedWorkloads: new Set(catalogs.flatMap(({ survey }) => survey.skipped.map(formatWorkload))).size,
    externalSecrets: shown.map(({ secret }) => externalSecretFacts(secret)),
    keys: [
      ...keyFacts(listing),
      ...listing.catalogs.flatMap(unlistedFacts),
      ...listing.catalogs.flatMap(unsupportedFacts),
    ],
    keysReadAt: new Date(now - coverage.ageMs).toISOString(),
    todo: withAllSteps(work).map(workFacts),
    unmanagedExternalSecrets: unmanaged.map((each) => ({
      name: formatObjectName(each),
      reason: each.reason,
    })),
    ...otherFacts(listing),
    ...(request.overdue === true && {
      overdue: overdueIn(listing).map(({ path, key, days, last, due }) => ({
        path,
        key,
        everyDays: days,
        lastRotatedAt: last,
        dueAt: due,
      })),
    }),
  };
}

function otherFacts({ others }: Listing): ResultFacts {
  const unlisted = others.filter(({ gaps }) => gaps.length > 0).map(({ source }) => source);
  return Object.assign(
    unlisted.length === 0 ? {} : { unlisted },
    ...others.map((each) => each.facts()),
  ) as ResultFacts;
}

/** Lists the keys of the shown secrets. With filters, only the keys because of which a secret is shown. */
function keyFacts({ request, shown, catalogs, now }: Listing): readonly ResultEntry<'keys'>[] {
  const filters = activeFilters(request);
  // Two mounts can have the same path, but each has its own list of the path's readers.
  const contexts = new Map(
    catalogs.flatMap(({ context, catalog }) =>
      [...catalog.paths, ...catalog.roles].map(({ readers }) => [readers, context] as const),
    ),
  );
  const tested = testedKeys({ catalogs });
  const order = { age: ({ changedAt }: KeyRow) => changedAt, due: deadlineOf, name: () => '' }[
    request.sort ?? 'name'
  ];
  const all = sortBy(rowsOf(shown, catalogs), ([row]) => order(row)).flatMap(([row, entry]) => {
    const work = withAllSteps(entry.work.filter((item) => isAbout(item, row)));
    if (filters.length > 0 && !filters.some((filter) => matches({ keys: [row], work }, filter))) return [];
    return {
      ...describeKey(contexts.get(row.readers) ?? entry.context, row, now),
      todo: work.map(({ kind }) => kind),
      ...loginFacts(tested, row),
    };
  });
  // Several mounts of a Vault can list the same role.
  return [
    ...Map.groupBy(all, ({ vault, mount, path, key }) => `${vault} ${mount} ${path} ${key}`).values(),
  ].map((same) =>
    same.reduce((one, other) => ({
      ...one,
      externalSecrets: [...new Set([...one.externalSecrets, ...other.externalSecrets])],
      workloads: [...new Set([...(one.workloads ?? []), ...(other.workloads ?? [])])],
    })),
  );
}

function isAbout({ readers, key }: WorkItem, row: KeyRow): boolean {
  return (
    readers === row.readers &&
    row.location !== 'not-secret' &&
    (row.role !== undefined || (key ?? row.key) === row.key)
  );
}

function placeOf(
  context: CommandContext,
  path: string,
  role: StaticRole | undefined,
): Pick<ResultEntry<'keys'>, 'vault' | 'mount' | 'path'> {
  const vault = viewField(context).view?.vault;
  return role === undefined
    ? { vault, mount: context.vault.mount, path }
    : { vault, mount: role.mount, path: path.slice(role.mount.length + 1) };
}

function describeKey(context: CommandContext, row: KeyRow, now: number): ResultEntry<'keys'> {
  const { path, role, key, readers, changedAt, policy } = row;
  return {
    ...placeOf(context, path, role),
    key,
    location: row.location,
    changedAt,
    ageDays: changedAt === undefined ? undefined : daysSince(changedAt, now),
    estimated: row.isEstimate,
    rotation: policy === undefined ? 'none' : modeOf(policy),
    everyDays: policy?.days,
    dueAt: policy?.due,
    expiresOn: row.expires,
    renewUrl: row.renewUrl,
    externalSecrets: readers.filter((each) => fetchesKey(each, row)).map(formatObjectName),
    workloads: workloadsOfKey(row, context.workloads).map(formatWorkload),
  };
}

/** An audit must show what it doesn't cover, so each path with unknown keys gets a row too. */
function unlistedFacts({ context, secrets, coverage }: MountCatalog): readonly ResultEntry<'keys'>[] {
  const all = readersBy(secrets, (secret) => [...new Set(unlistedPaths(secret, coverage))]);
  return [...all].map(([path, readers]) => ({
    ...placeOf(
      context,
      path,
      readers[0]?.staticRoles?.find((role) => credentialsPath(role) === path),
    ),
    externalSecrets: readers.map(formatObjectName),
    problem: coverage.unread.has(path) ? 'unreadable' : 'search',
  }));
}

/** The bot can't manage a path or a key whose name it doesn't accept, but an audit must still list it. */
function unsupportedFacts({ context, secrets, catalog }: MountCatalog): readonly ResultEntry<'keys'>[] {
  const row = (path: string, readers: readonly SyncedSecret[], key?: string): ResultEntry<'keys'> => ({
    ...placeOf(context, path, undefined),
    key,
    externalSecrets: readers.map(formatObjectName),
    problem: 'unsupported-name',
  });
  const reads = readersBy(secrets, (secret) => [
    ...new Set(secret.unsupportedReads?.map(({ path }) => path)),
  ]);
  return [
    ...catalog.paths.flatMap(({ path, readers, facts }) =>
      (facts.unsupportedKeys ?? []).map((key) => row(path, readers, key)),
    ),
    ...[...reads].map(([path, readers]) => row(path, readers)),
  ];
}
