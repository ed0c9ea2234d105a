/** Lists the bootstrap secrets of every cluster, from the repository's files and the deployers' inventories. */

import { type Call, within } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { untilAborted } from '../../core/async/promises.ts';
import { timeoutSignal } from '../../core/async/timer.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import { qualifiedName } from '../../core/names/locate.ts';
import { everyNamespace, formatObjectName } from '../../core/names/names.ts';
import type { Deployments } from '../../core/ports/deployer.ts';
import { clusterViews, type ViewName } from '../../core/ports/fleet.ts';
import { compareNames, count } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Context, Fleet } from '../../engine/operation.ts';
import { isAgeKeyName } from './age-key.ts';
import { encryptedSuffix, type FileListing, type RepositoryFile, type SopsFiles } from './files.ts';
import { findPlacements, type PlacedSecret, type Placements, withLocated } from './placements.ts';
import type { BootstrapSecret } from './secret.ts';

export interface CatalogSource extends Pick<Context, 'fleet' | 'gitHost' | 'actor' | 'call' | 'clock'> {
  readonly gitops?: { readonly sopsFiles: SopsFiles } | undefined;
}

export interface BootstrapCatalog {
  /** Sorted by name. It includes those that the actor may not see. */
  readonly secrets: readonly BootstrapSecret[];
  /** Absent without a Git host, or if it couldn't be read. */
  readonly listing: FileListing | undefined;
  readonly gaps: readonly CatalogGap[];
}

export interface CatalogGap {
  readonly source: 'files' | 'inventory';
  readonly problem: string;
  /** Set if every later attempt will have the same gap, such as for lack of a permission in the cluster. */
  readonly isLasting?: boolean;
}

export const gapTasks: Readonly<Record<CatalogGap['source'], string>> = {
  files: 'list every SOPS file',
  inventory: 'check which SOPS files are deployed',
};

export function describeGap({ source, problem }: CatalogGap): string {
  return `Couldn’t ${gapTasks[source]}: ${problem}.`;
}

/** A view would rather be incomplete than late. A command that is about a file waits longer, and so does a script. */
const waitsMs = { brief: 3_000, full: 20_000 };

/** In the bot, a read continues for the next command after its own has stopped waiting. */
const backgroundMs = 120_000;

/** As long as `list` keeps the dates from Vault. */
const reuseMs = 60_000;

const recent = new WeakMap<Fleet, { readonly catalog: BootstrapCatalog; readonly at: number }>();

/** Reads both sources now. A source that fails is a gap. `knownPaths` are read too, whatever their names. */
export async function readCatalog(
  source: CatalogSource,
  waitMs = waitsMs.full,
  knownPaths: readonly string[] = [],
): Promise<BootstrapCatalog> {
  const { fleet, clock } = source;
  const at = clock.monotonic();
  const [files, ...clusters] = await Promise.all([
    readFiles(source, waitMs),
    ...clusterViews(fleet).map((view) => readCluster(source, view, waitMs)),
  ]);
  const [known, placed] = await Promise.all([
    readKnownFiles(source, files.listing, knownPaths, waitMs),
    Promise.all(clusters.map((each) => placeFiles(source, each, files.listing, waitMs))),
  ]);
  const others = [known, ...placed].flatMap(({ found }) => found);
  const listing = files.listing && {
    ...files.listing,
    files: uniqueBy([...files.listing.files, ...others], ({ path }) => path),
  };
  const isApplied = ({ path }: RepositoryFile): boolean =>
    placed.some(({ placements }) => placements?.applied.has(path));
  const secrets = placed.flatMap(({ placements, ...cluster }) => {
    // A file that no cluster is known to apply is listed once.
    const own = (listing?.files ?? []).filter(
      (file) => placements?.applied.has(file.path) || (cluster.view.focus === fleet.home && !isApplied(file)),
    );
    const entries = own.map((file) => entryOfFile(file, placements?.applied.get(file.path) ?? []));
    return inCluster(cluster, entries, placements?.withoutFile ?? []);
  });
  const gaps = [files, known, ...placed].flatMap(({ gap }) => gap ?? []);
  const catalog = { secrets: secrets.toSorted((a, b) => compareNames(a.name, b.name)), listing, gaps };
  if (knownPaths.length > 0) return catalog;
  if (gaps.every(({ isLasting }) => isLasting)) recent.set(fleet, { catalog, at });
  else recent.delete(fleet);
  return catalog;
}

/**
 * For a view that has other work: starts reading, and returns a function to call when that work is done. A catalog
 * from the last minute is used again, unless the Git host has shown by then that the branch has moved.
 */
export function prefetchCatalog(source: CatalogSource): () => Promise<BootstrapCatalog> {
  const { fleet, clock, actor } = source;
  const waitMs = actor.surface === 'slack' ? waitsMs.brief : waitsMs.full;
  const known = recent.get(fleet);
  const usable = known !== undefined && clock.monotonic() - known.at < reuseMs ? known : undefined;
  const check = async ({ catalog }: NonNullable<typeof usable>): Promise<BootstrapCatalog> => {
    const { listing, gap } = await readFiles(source, waitMs, () => recent.delete(fleet));
    if (listing?.commit === catalog.listing?.commit) return catalog;
    recent.delete(fleet);
    return gap && !listing ? { ...catalog, gaps: [gap] } : readCatalog(source, waitMs);
  };
  const fresh = usable === undefined ? readCatalog(source, waitMs) : check(usable);
  // The caller may fail or finish without asking for it.
  fresh.catch(() => undefined);
  return async () => (usable !== undefined && recent.get(fleet) === usable ? usable.catalog : fresh);
}

/** Waits for a read from the Git host. In the bot, the read continues after the wait times out. */
function awaitGitHost<Found>(
  { actor, call }: CatalogSource,
  waitMs: number,
  read: (call: Call) => Promise<Found>,
): Promise<Found> {
  return within(call, waitMs, 'listing the SOPS files', (limited) => {
    const own: Call = actor.surface === 'slack' ? { ...call, signal: timeoutSignal(backgroundMs) } : limited;
    return untilAborted(read(own), limited.signal);
  });
}

async function readFiles(
  source: CatalogSource,
  waitMs: number,
  onMoved?: () => void,
): Promise<{ readonly listing?: FileListing; readonly gap?: CatalogGap }> {
  const { gitHost, gitops, call } = source;
  if (gitHost === undefined || gitops === undefined) return {};
  return attempt(call, async () => {
    const listing = await awaitGitHost(source, waitMs, (own) => gitops.sopsFiles.read(gitHost, own, onMoved));
    if (listing.unsupported === 0) return { listing };
    const problem = `Chatelaine doesn’t accept the path of ${count(listing.unsupported, 'file')}`;
    return { listing, gap: { source: 'files', problem, isLasting: true } as const };
  }).recover((error) => ({ gap: gapOf('files', error) }));
}

/** Files whose names don't mark them as encrypted. */
interface OtherFiles {
  readonly found: readonly RepositoryFile[];
  readonly gap?: CatalogGap | undefined;
}

async function readKnownFiles(
  source: CatalogSource,
  listing: FileListing | undefined,
  paths: readonly string[],
  waitMs: number,
): Promise<OtherFiles> {
  const { gitHost, gitops, call } = source;
  if (!gitHost || !gitops || !listing || paths.length === 0) return { found: [] };
  return attempt(call, async () => ({
    found: await awaitGitHost(source, waitMs, (own) =>
      gitops.sopsFiles.readPaths(gitHost, listing, paths, own),
    ),
  })).recover((error) => ({ found: [], gap: gapOf('files', error) }));
}

/** Links a cluster's Secrets to the listed files, and looks for the files of the rest. */
async function placeFiles(
  source: CatalogSource,
  cluster: Cluster,
  listing: FileListing | undefined,
  waitMs: number,
): Promise<Cluster & OtherFiles & { readonly placements: Placements | undefined }> {
  const { gitHost: host, gitops, fleet, call } = source;
  const { view, deployments } = cluster;
  const placements = deployments && findPlacements(deployments, listing);
  const listed = { ...cluster, placements, found: [] };
  if (!host || !gitops || !listing || !placements?.withoutFile.length) return listed;
  const { deployer } = fleet.viewOf(view);
  return attempt(call, async () => {
    const files = await awaitGitHost(source, waitMs, (own) =>
      gitops.sopsFiles.locate({ host, deployer, view }, listing, placements.withoutFile, own),
    );
    return {
      ...cluster,
      placements: withLocated(placements, files),
      found: files.flatMap((each) => each ?? []),
    };
  }).recover((error) => ({ ...listed, gap: gapOf('files', error) }));
}

interface Cluster {
  readonly view: ViewName;
  readonly deployments: Deployments | undefined;
  readonly gap?: CatalogGap | undefined;
}

async function readCluster({ fleet, call }: CatalogSource, view: ViewName, waitMs: number): Promise<Cluster> {
  const { deployer, cluster } = fleet.viewOf(view);
  const { focus } = view;
  // Don't wait for a remote cluster that is known to be unreachable.
  if (focus !== undefined && focus !== fleet.home && cluster.health().unreachable?.includes(focus)) {
    const problem = `Chatelaine has no current data from cluster ${focus}`;
    return { view, deployments: undefined, gap: { source: 'inventory', problem } };
  }
  return attempt(call, async () => ({
    view,
    deployments: await within(call, waitMs, 'reading the inventory', (each) => deployer.deployments(each)),
  })).recover((error) => ({ view, deployments: undefined, gap: gapOf('inventory', error) }));
}

function gapOf(source: CatalogGap['source'], { code, problem }: ChatelaineError): CatalogGap {
  const isSlow = source === 'files' && code === 'deadline-passed';
  return {
    source,
    problem: isSlow ? 'the Git host hasn’t returned them yet, so try again in a moment' : problem,
    isLasting: code === 'kubernetes-denied',
  };
}

type Entry = Pick<BootstrapSecret, 'namespace' | 'path' | 'file' | 'problem' | 'secrets'>;

function entryOfFile({ path, summary }: RepositoryFile, applied: readonly PlacedSecret[]): Entry {
  if ('problem' in summary) return { path, problem: summary.problem, secrets: [], namespace: everyNamespace };
  const unlisted = summary.secrets.filter(({ name }) => applied.every((each) => each.name !== name));
  const secrets = [
    ...applied,
    ...unlisted.flatMap(({ namespace, name }) => (namespace ? { namespace, name } : [])),
  ];
  const [only = everyNamespace, another] = new Set([
    ...secrets.map(({ namespace }) => namespace),
    ...unlisted.map(({ namespace = everyNamespace }) => namespace),
  ]);
  return { path, file: summary, secrets, namespace: another === undefined ? only : everyNamespace };
}

/** Adds the Secrets without a file, such as an age key that was created by hand, and names each entry. */
function inCluster(
  { view, deployments }: Cluster,
  ofFiles: readonly Entry[],
  withoutFile: readonly PlacedSecret[],
): readonly BootstrapSecret[] {
  const ageKeys = (deployments?.decryptionSecrets() ?? []).map(({ secret }) => secret);
  const ageKeyNames = new Set(ageKeys.map(formatObjectName));
  const files = Map.groupBy(
    ofFiles.flatMap(({ secrets }) => uniqueBy(secrets, formatObjectName)),
    formatObjectName,
  );
  const others = uniqueBy([...withoutFile, ...ageKeys], formatObjectName)
    .filter((each) => !files.has(formatObjectName(each)))
    .map((each): Entry => ({ namespace: each.namespace, secrets: [each] }));
  return [...ofFiles, ...others].map((entry) => {
    const names = [...new Set(entry.secrets.map(formatObjectName))];
    const [first = ''] = names;
    const isNamed =
      !isGenerated(entry) &&
      entry.namespace !== everyNamespace &&
      names.length === 1 &&
      files.get(first)?.length === 1;
    return {
      ...entry,
      name: qualifiedName({ cluster: view.focus, name: isNamed ? first : (entry.path ?? first) }),
      view,
      deployments,
      isAgeKey: names.some((name) => ageKeyNames.has(name)) || hasAgeKeyName(entry),
    };
  });
}

/** The name of a generated Secret changes with its values. */
function isGenerated({ file }: Entry): boolean {
  return file?.secrets.length === 0 && file.values.every(({ section }) => section === undefined);
}

/** A file for a `secretGenerator` has the key's name itself. */
function hasAgeKeyName({ path, file }: Entry): boolean {
  return [path?.replace(encryptedSuffix, '') ?? '', ...(file?.values ?? []).map(({ key }) => key)].some(
    isAgeKeyName,
  );
}
