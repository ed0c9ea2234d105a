/** Finds the paths that have values, and that nothing is seen to read or write. */

import { type Call, within } from '../../core/async/call.ts';
import { readTimeoutMs } from '../../core/async/decision.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { QualifiedNamespace, VaultPath } from '../../core/names/names.ts';
import type { KeyTree, SecretMetadata } from '../../core/ports/vault.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { dayMs } from '../../core/time.ts';
import type { Context, View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { type WalkGap, walkMount } from '../../keys/catalog/walk-mount.ts';
import { issuerEntriesAt } from '../../keys/selection/issuer-entries.ts';
import { loginChecksAt } from '../../keys/selection/login-checks.ts';
import { readKeyTree } from '../../keys/selection/nested.ts';
import { proposalRecords } from '../../workflows/proposals/proposal.ts';
import { mayBeInMount } from '../../workflows/proposals/views.ts';
import { lastReadersOf, type PathMemory } from './last-readers.ts';

export type UnreadSource = View & {
  readonly records: RecordStore;
  readonly clock: Clock;
  readonly call: Call;
};

/** A gap has no text, because an error may name a path that the reader isn't allowed to see. */
export type UnreadGap =
  WalkGap | 'too-many' | 'path-denied' | 'vault' | 'cluster' | 'other-readers' | 'records';

interface Candidate extends PathMemory {
  /** Whether the record of last readers is unreadable, so that any namespace may be in it. */
  readonly areReadersUnknown?: boolean;
}

export interface UnreadPath extends Candidate {
  readonly metadata: SecretMetadata;
  readonly tree: KeyTree;
}

export interface UnreadSurvey<Found = UnreadPath> {
  readonly found: readonly Found[];
  readonly gaps: readonly UnreadGap[];
}

/** Each takes two requests. */
export const maxInspected = 200;

/** Only a grant's `paths` can cover a path without a reader. The same grant must cover a last reader, if one is known. */
export function maySeePath(
  { permissions, actor }: Pick<Context, 'permissions' | 'actor'>,
  { path, readers, areReadersUnknown }: Candidate,
): boolean {
  const fallback = areReadersUnknown ? ('*' as QualifiedNamespace) : undefined;
  const namespaces = readers.length === 0 ? [fallback] : readers.map(({ namespace }) => namespace);
  return namespaces.some((namespace) =>
    permissions.allows(actor, 'read', { namespace, path, isChosen: true }),
  );
}

export function seesEveryCluster({ cluster }: Pick<View, 'cluster'>): boolean {
  const { ready, problems, unreachable = [] } = cluster.health();
  return ready && problems.length + unreachable.length === 0;
}

function noteGap(
  { call }: UnreadSource,
  gaps: Set<UnreadGap>,
  gap: UnreadGap,
): (error: unknown) => undefined {
  return (error) => {
    if (!isRecoverable(error, call)) throw error;
    gaps.add(error.code === 'cache-not-ready' ? 'cluster' : gap);
  };
}

/**
 * `maxAgeMs` is how long the last listing is reused, even if it failed. Alerts wait for the one in the background.
 * A listing that decides a change gets at least the limit for decisions.
 */
const occasions = {
  query: { maxAgeMs: 0, timeoutMs: 60_000 },
  change: { maxAgeMs: 0, timeoutMs: 5_000 },
  background: { maxAgeMs: dayMs, timeoutMs: 2_000 },
};

export type ListOccasion = keyof typeof occasions;

const listings = new WeakMap<object, UnreadSurvey<VaultPath> & { readonly at: number }>();

export async function listMount(
  source: UnreadSource,
  occasion: ListOccasion,
): Promise<UnreadSurvey<VaultPath>> {
  const { vault, clock } = source;
  const { maxAgeMs, timeoutMs } = occasions[occasion];
  const [last, at] = [listings.get(vault), clock.monotonic()];
  if (last !== undefined && at - last.at < maxAgeMs) return last;
  const found: VaultPath[] = [];
  const gaps = new Set<UnreadGap>();
  listings.set(vault, { found: [], gaps: ['vault'], at });
  await within(source.call, readTimeoutMs(source.call, timeoutMs), 'listing the mount', async (call) => {
    for await (const path of walkMount({ vault, call }, (gap) => gaps.add(gap))) found.push(path);
  }).catch(noteGap(source, gaps, 'vault'));
  const listing = { found, gaps: [...gaps], at };
  listings.set(vault, listing);
  return listing;
}

/** Searches the `listed` and the remembered paths. It checks no grant, so `isWanted` or the caller must. */
export async function findUnreadPaths(
  source: UnreadSource,
  listed: UnreadSurvey<VaultPath>,
  isWanted: (path: Candidate) => boolean,
  limit: number = maxInspected,
): Promise<UnreadSurvey> {
  const gaps = new Set(listed.gaps);
  const stored = await lastReadersOf(source)
    .get(source.call)
    .catch(noteGap(source, gaps, 'records'));
  if (stored?.rejected) gaps.add('records');
  if (!seesEveryCluster(source)) return { found: [], gaps: ['cluster'] };
  const known = new Map(stored?.record?.map((each) => [each.path, each]));
  const candidates = [...new Set([...known.keys(), ...listed.found])]
    .map((path) => known.get(path) ?? { path, readers: [], areReadersUnknown: gaps.has('records') })
    .filter((each) => isWanted(each) && !hasKnownReader(source, each.path));
  if (candidates.length > limit) gaps.add('too-many');
  const found = await inspectPaths(source, candidates.slice(0, limit), gaps).catch(
    noteGap(source, gaps, 'vault'),
  );
  return { found: found ?? [], gaps: [...gaps] };
}

function hasKnownReader(source: UnreadSource, path: VaultPath): boolean {
  const all = [source.secretSync.readersOf(path), issuerEntriesAt(source, path), loginChecksAt(source, path)];
  return all.some(({ length }) => length > 0);
}

async function inspectPaths(
  source: UnreadSource,
  candidates: readonly Candidate[],
  gaps: Set<UnreadGap>,
): Promise<readonly UnreadPath[]> {
  const { vault, secretSync, call } = source;
  const read = await mapConcurrently(candidates, 8, async (each): Promise<readonly UnreadPath[]> => {
    try {
      const [metadata, tree] = [
        await vault.metadata(each.path, call),
        await readKeyTree(vault, each.path, call),
      ];
      return tree.size === 0 || secretSync.possibleReadersOf(each.path).length > 0
        ? []
        : [{ ...each, metadata, tree }];
    } catch (error) {
      if (!isKnownError(error, 'vault-missing', 'vault-deleted', 'vault-denied')) throw error;
      if (error.code === 'vault-denied') gaps.add('path-denied');
      return [];
    }
  });
  const paths = read.flat().map(({ path }) => path);
  if (paths.length === 0) return [];
  const used = [...(await findProposed(source, gaps)), ...(await findUsedByOthers(source, paths, gaps))];
  return read.flat().filter(({ path }) => !used.includes(path));
}

async function findProposed(source: UnreadSource, gaps: Set<UnreadGap>): Promise<readonly VaultPath[]> {
  const all = await proposalRecords(source.records)
    .scan(source.call)
    .catch(noteGap(source, gaps, 'records'));
  if (all?.rejected.length) gaps.add('records');
  return (all?.readable ?? [])
    .flatMap(({ record }) => [record, record.revised])
    .flatMap((each) => (each?.path && mayBeInMount(source, each) ? each.path : []));
}

const blindSpots: readonly string[] = [
  'kind-unlisted',
  'cluster-unseen',
  'resource-unparsable',
  'cache-outdated',
];

/** Whether a holder with this reason stands for a place that couldn't be searched. */
export function isBlindSpot(reason: Reason | undefined): boolean {
  return blindSpots.includes(reason?.code ?? '');
}

/** A holder doesn't say which path it uses, so the search is halved until it does. Concurrent searches share their lists. */
async function findUsedByOthers(
  source: UnreadSource,
  paths: readonly VaultPath[],
  gaps: Set<UnreadGap>,
): Promise<readonly VaultPath[]> {
  const holders = await source.workloads.otherHolders(
    { secrets: [], paths, writtenPaths: paths },
    source.call,
  );
  const seen = holders.filter(({ reason }) => !isBlindSpot(reason));
  if (seen.length < holders.length) gaps.add('other-readers');
  if (seen.length === 0) return [];
  if (paths.length === 1) return paths;
  const middle = Math.floor(paths.length / 2);
  const halves = [paths.slice(0, middle), paths.slice(middle)];
  return (await Promise.all(halves.map((half) => findUsedByOthers(source, half, gaps)))).flat();
}
