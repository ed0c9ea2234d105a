/** Looks for a new app's values among the paths that nothing reads, in case it was moved or its path is mistyped. */

import { locate, qualifiedNamespace } from '../../../core/names/locate.ts';
import { formatObjectName, KeyName, namespaceOf, type VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { dayMs } from '../../../core/time.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { hasNeverSynced, includesKey } from '../../../keys/selection/missing.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import {
  countSharedWords,
  findUnreadPaths,
  type ListOccasion,
  listMount,
  maySeePath,
  type PathMemory,
  resembles,
  type UnreadPath,
  type UnreadSource,
  type UnreadSurvey,
} from '../../unread-paths/exports.ts';
import type { Offer } from '../offer/offer.ts';

interface Lack {
  readonly path: VaultPath;
  /** Empty if nothing names them. */
  readonly keys: readonly KeyName[];
}

export interface FormerPath extends UnreadPath {
  /** The new paths that it has values for. */
  readonly fills: readonly VaultPath[];
  /** Whether only namespaces that were the last to sync it read those. Otherwise no channel may learn its name. */
  readonly isOwn: boolean;
  /** Set if no name is similar, but it has just lost its last reader and has all the missing keys. */
  readonly isByKeys: boolean;
}

const maxCandidates = 20;

const maxNamed = 3;

export function lacksOf({ paths }: Offer): readonly Lack[] {
  return paths.map(({ path, keys }) => ({ path, keys: keys.map(({ name }) => name) }));
}

/** The result is for any user. Makes no request unless a reader `isWaiting`. */
export async function findFormerPaths(
  source: UnreadSource,
  lacks: readonly Lack[],
  occasion: ListOccasion,
  isWaiting: (reader: SyncedSecret) => boolean = hasNeverSynced,
): Promise<UnreadSurvey<FormerPath>> {
  const waiting = lacks.flatMap((lack) => {
    const readers = source.secretSync.readersOf(lack.path).filter(isWaiting);
    return readers.length === 0 ? [] : { ...lack, readers, isLike: resembles(lack.path, readers) };
  });
  if (waiting.length === 0) return { found: [], gaps: [] };
  const listed = await listMount(source, occasion);
  const isSimilar = (old: PathMemory): boolean => waiting.some(({ isLike }) => isLike(old));
  // The watch dates a loss a few seconds later.
  const isRecent = ({ readers, unreadSince = Number.POSITIVE_INFINITY }: PathMemory): boolean =>
    readers.length > 0 && source.clock.now() - unreadSince < dayMs;
  // Each search has its own limit, so that many deleted apps don't hide a similar name.
  const surveys = await Promise.all([
    findUnreadPaths(source, listed, isSimilar, maxCandidates),
    findUnreadPaths(
      source,
      { found: [], gaps: [] },
      (old) => isRecent(old) && !isSimilar(old),
      maxCandidates,
    ),
  ]);
  const gaps = [...new Set(surveys.flatMap((each) => each.gaps))];
  const all = surveys
    .flatMap(({ found }) => found)
    .flatMap((old) => {
      const { names } = findLeaves(old.tree);
      const has = (key: KeyName): boolean => includesKey(names, key);
      const isByKeys = !isSimilar(old);
      const filled = waiting.filter(({ keys, isLike }) =>
        isByKeys ? keys.length > 0 && keys.every(has) : isLike(old) && (keys.length === 0 || keys.some(has)),
      );
      const owners = old.readers.flatMap(({ namespace, hasOwnStore }) => (hasOwnStore ? [] : namespace));
      const isOwn = filled
        .flatMap(({ path }) => source.secretSync.possibleReadersOf(path))
        .every((each) => owners.includes(qualifiedNamespace(locate(source.view, each))));
      return filled.length === 0 ? [] : { ...old, fills: filled.map(({ path }) => path), isOwn, isByKeys };
    });
  // A similar name, such as that of a mistyped path, says more than the same keys do.
  const found = all.toSorted(
    (a, b) => Number(a.isByKeys) - Number(b.isByKeys) || Number(b.isOwn) - Number(a.isOwn),
  );
  return { found, gaps };
}

/** Names the paths that a changed ExternalSecret may have meant, if the actor may see them. A `lack` must have no values at all. */
export async function describeSimilarPaths(context: CommandContext, lack: Lack): Promise<readonly string[]> {
  const { mount } = context.vault;
  const { found, gaps } = await findFormerPaths(
    context,
    [lack],
    'change',
    (each) => each.secretHolds !== undefined,
  );
  const named = found.filter((each) => !each.isByKeys && maySeePath(context, each)).slice(0, maxNamed);
  if (named.length === 0 && gaps.length > 0) context.addNote?.('former-paths-unchecked');
  if (named.length === 0) return [];
  const paths = named.map(({ path }) => `${mount}/${path}`).join(' or ');
  return [
    `Did you mean ${paths}, which no ExternalSecret reads? If so, correct ${lack.path} in the manifest, and write nothing to Vault.`,
  ];
}

/** The Secrets in the target's namespace that the path's last readers made. */
export function secretsMadeFrom(
  view: UnreadSource['view'],
  { readers }: PathMemory,
  target: string,
): string[] {
  const namespace = namespaceOf(target);
  const remembered = qualifiedNamespace(locate(view, { namespace }));
  return readers
    .filter((each) => each.namespace === remembered && !each.hasOwnStore)
    .map(({ targetSecret }) => formatObjectName({ namespace, name: targetSecret }));
}

/** Adds to an offer only the names that its audience may see. */
export function withFormerPaths(
  offer: Offer,
  found: readonly FormerPath[],
  mayName: (path: FormerPath) => boolean,
): Offer {
  const named = found.filter(mayName).slice(0, maxNamed);
  const former = named.map(({ path, isOwn, isByKeys }) => ({ path, isOwn, ...(isByKeys && { isByKeys }) }));
  return found.length === 0 ? offer : { ...offer, former };
}

/** Two paths can each have their own `password`, so a key only goes to the one that is named most like the old path. */
export function withoutRivals<Copy extends Lack>(from: VaultPath, copies: readonly Copy[]): Copy[] {
  const overlap = ({ keys: a }: Lack, { keys: b }: Lack): boolean =>
    a.length === 0 || b.length === 0 || a.some((key) => b.includes(key));
  const likeness = ({ path }: Lack): number => countSharedWords(from, path);
  return copies.filter((copy) =>
    copies.every((other) => other === copy || !overlap(copy, other) || likeness(copy) > likeness(other)),
  );
}

/** The top-level keys that hold the wanted ones, except for those that would replace a value. */
export function keysToCopy(
  { tree }: FormerPath,
  wanted: readonly KeyName[],
  existing: readonly KeyName[],
): KeyName[] {
  return [...tree.keys()]
    .flatMap((name) => KeyName.safeParse(name).data ?? [])
    .filter((name) => includesKey(wanted, name) && !includesKey(existing, name));
}
