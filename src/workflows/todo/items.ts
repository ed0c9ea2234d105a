/** Derives the to-do list from Vault's metadata, the failing syncs and what apps lack. The list itself is never stored. */

import type { UnmetReference } from '../../changes/apps/unmet.ts';
import { isReadable, type Loss, likelyLossOf } from '../../changes/lost/find.ts';
import type { RemovedKey } from '../../changes/lost/removed-keys.ts';
import type { Call } from '../../core/async/call.ts';
import { mapInTurns } from '../../core/async/map-in-turns.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { OtherExternalSecret, SyncedSecret, SyncFailure } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { PathSurroundings } from '../../keys/answer/read.ts';
import type { Catalog, CatalogPath } from '../../keys/catalog/catalog.ts';
import type { UnrecordedWrites } from '../../keys/catalog/unrecorded-writes.ts';
import { type Dismissal, findDismissal } from '../../keys/metadata/dismissals.ts';
import { noEntries, type StoredEntries } from '../../keys/metadata/lists.ts';
import { readRenewalLink } from '../../keys/metadata/values/renewal-links.ts';
import { listMissingKeys } from '../../keys/selection/missing.ts';
import { isExtractedAs } from '../../keys/selection/removed.ts';
import { hasNamesake } from '../../keys/selection/sources.ts';
import type { KeyWork } from '../../keys/state/open-work.ts';
import { keyStatesOf } from '../../keys/state/read.ts';
import type { PathSetup } from '../../keys/state/read-evidence.ts';
import { joinCredentials } from './credentials.ts';
import type { FindWork, KindOfWork, LocatedFinding, Subject, WorkFinding } from './item.ts';
import { kindsOfWork, type WorkKind, workKinds } from './kinds.ts';
import { issuerOfLeak } from './obstacles.ts';
import { byUrgency, type SortKey, sortKeyAmong } from './order.ts';
import { isPartOfAnother } from './problems.ts';
import { targetOf, workloadsOf } from './target.ts';
import { wayBackOfFailure, wayBackOfUnmet } from './way-back.ts';

export interface WorkItem extends LocatedFinding {
  readonly kind: WorkKind;
  readonly dismissal?: Dismissal | undefined;
  /** Set if other items of its path may change its place on the list. */
  readonly sortKey?: SortKey;
  readonly describe?: TodoSource['describe'];
}

/** Finds a feature's items. The kinds are one table, because `--kind`, JSON and the metrics list them. */
export interface TodoSource {
  readonly kind: WorkKind;
  readonly find: FindWork;
  /** Replaces the kind's own text. */
  readonly describe?: KindOfWork['describe'] | undefined;
}

const trunkSources = workKinds.flatMap((kind): readonly TodoSource[] => {
  const { find } = kindsOfWork[kind];
  return find === undefined ? [] : [{ kind, find }];
});

export interface FailingSecret {
  readonly secret: SyncedSecret;
  readonly failure: SyncFailure;
}

/** All are required, so that no view can have a shorter list than another. */
interface WorkInputs extends Pick<UnrecordedWrites, 'unrecorded'>, Pick<PathSurroundings, 'workloads'> {
  readonly catalog: Catalog;
  readonly removed: ReadonlyMap<string, readonly RemovedKey[]>;
  readonly failing: readonly FailingSecret[];
  /** Nobody knows which mount these read. */
  readonly withoutStore: readonly OtherExternalSecret[];
  readonly unmet: readonly UnmetReference[];
  readonly todoSources: readonly TodoSource[];
  readonly defersSteps: boolean;
}

/** Lists the items, including the dismissed ones, most urgent first. */
export async function findWork(
  {
    catalog,
    removed,
    unrecorded,
    failing,
    withoutStore,
    unmet,
    workloads,
    todoSources,
    defersSteps,
  }: WorkInputs,
  now: number,
  call: Call,
): Promise<readonly WorkItem[]> {
  const { paths, roles, mount, issuers = [], loginChecks = [], unread, rotationsPerDay, vault } = catalog;
  const itemsOf = listerOf(todoSources, now);
  const checksByPath = Map.groupBy(loginChecks, ({ path }) => path);
  const needed = new Set(
    [...failing.map(({ secret }) => secret), ...unmet.flatMap(({ readers }) => readers)].flatMap(pathsOf),
  );
  const factsByPath = new Map(
    paths.filter(({ path }) => needed.has(path)).map(({ path, facts }) => [path, facts]),
  );
  // An item about an ExternalSecret keeps its dismissal in the first path that exists.
  const itemsAbout = (subject: Omit<Subject, 'path' | 'policies' | 'keyWork'>): readonly WorkItem[] => {
    const path = subject.readers.flatMap(pathsOf).find((each) => factsByPath.has(each));
    return itemsOf({ ...subject, path, policies: [], keyWork: [] }, path && factsByPath.get(path)?.metadata);
  };
  const dailyLimit = rotationsPerDay === undefined ? undefined : { rotationsPerDay, vault, now };
  const subjectOf = (each: CatalogPath): Subject => {
    const setup = {
      issuers: issuers.filter(({ path }) => path === each.path),
      loginChecks: checksByPath.get(each.path),
    };
    const surroundings = { workloads, issuers: setup.issuers, loginChecks: setup.loginChecks ?? [] };
    const unrecordedVersions = unrecorded.flatMap(({ record }) =>
      record.path === each.path ? record.version : [],
    );
    const readAgain = defersSteps ? () => subjectOf(each) : undefined;
    return {
      mount,
      unrecordedVersions,
      removed: removed.get(each.path)?.filter((key) => !isAlsoUnmet(key, each, unmet)),
      surroundings,
      dailyLimit,
      readAgain,
      ...pathSubject(each, setup, now),
    };
  };
  const ofPaths: WorkItem[] = [];
  await mapInTurns(paths, call, (each) => ofPaths.push(...itemsOf(subjectOf(each), each.facts.metadata)));
  return [
    ...withPathsShown(ofPaths),
    ...roles.flatMap(({ path, role, readers, policy, leakedAt }) =>
      itemsOf({ path, role, readers, leakedAt, policies: policy ? [policy] : [], keyWork: [] }),
    ),
    ...failing.flatMap(({ secret, failure }) => {
      const loss = lossAmong(secret, factsByPath, unread);
      const missingKeys = loss
        ? undefined
        : failure.lacksValue && missingKeysAmong(secret, factsByPath, unread);
      const wayBack = (loss ?? failure.hasReadyStore) && wayBackOfFailure(secret, factsByPath, now);
      return itemsAbout({ readers: [secret], failure, missingKeys, loss, wayBack });
    }),
    ...withoutStore.flatMap((each) =>
      itemsAbout({ target: formatObjectName(each), readers: [], missingStore: each.store }),
    ),
    ...paths
      .filter(({ readers }) => readers.some(isRetained))
      .flatMap((each) => retainedItems(each, itemsOf)),
    ...[...Map.groupBy(unmet, ({ workload, secret }) => `${workload.namespace}/${secret}`)].flatMap(
      ([secret, same]) => {
        const readers = [...new Set(same.flatMap((each) => each.readers))];
        return itemsAbout({
          target: readers[0] ? formatObjectName(readers[0]) : secret,
          readers,
          unmet: same,
          wayBack: wayBackOfUnmet(same, factsByPath, now),
        });
      },
    ),
  ].toSorted(byUrgency);
}

/** An ordinary key that a workload names already has that workload's item. */
function isAlsoUnmet(
  { key, protectsData }: RemovedKey,
  { readers }: CatalogPath,
  unmet: readonly UnmetReference[],
): boolean {
  return (
    !protectsData &&
    unmet.some((each) =>
      each.readers.some((reader) => readers.includes(reader) && isExtractedAs(reader, key, each.keys)),
    )
  );
}

/** The `openBao` provider reads a deleted version as empty. The sync then succeeds, but leaves the Secret as it was. */
function retainedItems({ path, readers, facts }: CatalogPath, itemsOf: Lister): readonly WorkItem[] {
  return readers.filter(isRetained).flatMap((reader) => {
    const { metadata } = facts;
    const loss = isReadable(metadata) ? undefined : likelyLossOf(reader, path, undefined);
    const subject = { path, readers: [reader], policies: [], keyWork: [], loss };
    return itemsOf({ ...subject, goneVersion: metadata.currentVersion }, metadata);
  });
}

function isRetained({ unverifiable }: SyncedSecret): boolean {
  return unverifiable.some(({ code }) => code === 'target-retained');
}

function lossAmong(
  secret: SyncedSecret,
  factsByPath: ReadonlyMap<string, CatalogPath['facts']>,
  unread: Catalog['unread'],
): Loss | undefined {
  const isKnown = (path: string): boolean =>
    !unread.has(path) && factsByPath.get(path)?.keysProblem === undefined;
  const keysAt = (path: string): Loss['keys'] | undefined => {
    const facts = factsByPath.get(path);
    return isKnown(path) && isReadable(facts?.metadata) ? facts?.keys.map(({ key }) => key) : undefined;
  };
  return pathsOf(secret)
    .filter(isKnown)
    .map((path) => likelyLossOf(secret, path, keysAt(path), keysAt))
    .find((loss) => loss !== undefined);
}

/** Undefined if the keys of a path are unknown, because generating a key that exists would replace its value. */
function missingKeysAmong(
  secret: SyncedSecret,
  factsByPath: ReadonlyMap<string, CatalogPath['facts']>,
  unread: Catalog['unread'],
): readonly string[] | undefined {
  const isKnown = (path: string): boolean => !unread.has(path) && factsByPath.get(path)?.keys.length !== 0;
  if (!pathsOf(secret).every(isKnown)) return undefined;
  return listMissingKeys(secret, (path) => factsByPath.get(path)?.keys.map(({ key }) => key));
}

/** Makes an item name its path if another path of its secret has the same key, or the same item. */
function withPathsShown(items: readonly WorkItem[]): readonly WorkItem[] {
  const nameOf = ({ target, key }: WorkItem): string => `${target} ${key}`;
  const mayBeUnclear = new Set(
    items.filter(({ readers, path }) =>
      readers.some(({ reads }) => reads.some((read) => read.path !== path)),
    ),
  );
  const byName = Map.groupBy(mayBeUnclear, nameOf);
  return items.map((item) => {
    if (!mayBeUnclear.has(item)) return item;
    const { readers, path, key } = item;
    const isUnclear =
      byName.get(nameOf(item))?.some((other) => other.path !== path) ||
      (key !== undefined && hasNamesake(readers, path, key));
    return isUnclear ? { ...item, showsPath: true } : item;
  });
}

/** These kinds are about a server or an issuer, whatever the key is classified as. */
const serverKinds: readonly KeyWork['kind'][] = ['login-refused', 'old-credential', 'password-not-set'];

function pathSubject({ path, readers, facts }: CatalogPath, setup: PathSetup, now: number): Subject {
  const keys = keyStatesOf(setup, facts.metadata);
  const keyWork = keys
    .flatMap((state) => state.openWork(now))
    .filter(({ kind, key, isReplaced }) => {
      if (serverKinds.includes(kind)) return true;
      const found = facts.keys.find((each) => each.key === key);
      // Removing a key ends its expiry, but doesn't revoke its value.
      if (found === undefined) return facts.keysProblem !== undefined || kind === 'leaked' || isReplaced;
      return found.location !== 'not-secret';
    });
  return { path, readers, facts, policies: facts.policies, keys, keyWork };
}

type Lister = (subject: Subject, metadata?: StoredEntries) => readonly WorkItem[];

function listerOf(ofFeatures: readonly TodoSource[], now: number): Lister {
  const sources = [...trunkSources, ...ofFeatures].toSorted(
    (a, b) => workKinds.indexOf(a.kind) - workKinds.indexOf(b.kind),
  );
  return (subject, metadata = noEntries) => {
    const items: WorkItem[] = [];
    const issuers = subject.surroundings?.issuers ?? [];
    for (const { kind, find, describe } of sources)
      for (const each of joinCredentials(find(subject, now), issuers)) {
        const item = itemOf(subject, metadata, kind, each);
        items.push(describe ? { ...item, describe } : item);
      }
    if (items.length < 2) return items;
    const listed = items.filter((each) => !isPartOfAnother(each, items));
    return listed.map((each) => ({ ...each, sortKey: sortKeyAmong(listed, each) }));
  };
}

function itemOf(subject: Subject, metadata: StoredEntries, kind: WorkKind, found: WorkFinding): WorkItem {
  const { path, role, readers, failure, facts } = subject;
  const location = facts?.keys.find(({ key }) => key === found.key)?.location;
  const target = subject.target ?? targetOf(subject, found.key, kind === 'undelivered');
  return {
    kind,
    path,
    role,
    readers,
    failure,
    target,
    ...(found.isUntested && workloadsOf(subject, target)),
    link: found.key === undefined ? undefined : readRenewalLink(metadata, found.key),
    isShared: location === 'shared',
    isExternal: location === 'external',
    ...(kind === 'leaked' && issuerOfLeak(subject, found.key)),
    dismissal: findDismissal(metadata, kind, found),
    ...found,
  };
}
