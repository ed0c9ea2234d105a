/** Decides which values an edited ExternalSecret needs, and at which path of one mount. */

import { fallBackOn } from '../../../core/errors.ts';
import { isInFocus, locate } from '../../../core/names/locate.ts';
import type { KeyName, PlainObjectName, VaultPath } from '../../../core/names/names.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { keyNamesOf, type ValueSource } from '../../../keys/values/sources.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import type { RevisionContext } from './checks.ts';
import { unclearEdit } from './errors.ts';
import { type Matching, matchKeys, type ReadKey } from './keys.ts';
import { extractedPaths, type ReadingFacts, readingOf } from './reading.ts';

export interface Destination {
  readonly path: VaultPath;
  /** The values to write, including the added keys, which a person must decide on. */
  readonly sources: readonly ValueSource[];
  /** The keys at `path` that the pull request makes the ExternalSecret read. */
  readonly keys: readonly ReadKey[];
  readonly added: readonly KeyName[];
  /** The keys that already have a value. */
  readonly kept: readonly KeyName[];
  readonly dropped: readonly KeyName[];
}

/** The most keys that a proposal can store. */
const maxKeys = 50;

/** Each path costs a request to Vault. */
const maxPaths = 20;

/** Returns undefined if the pull request adds no key in this mount. Throws manifest-refused and not-permitted. */
export async function findDestination(
  context: RevisionContext,
  record: ProposalRecord,
  target: PlainObjectName,
  facts: Omit<ReadingFacts, 'has'>,
): Promise<Destination | undefined> {
  const existing = await readExisting(context, target, facts);
  // `smtp.password` may be read from the object or the JSON in `smtp`.
  const has = (path: VaultPath, key: KeyName): boolean =>
    existing.get(path)?.some((each) => `${key}.`.startsWith(`${each}.`)) === true;
  const matching = matchKeys(record.sources, readingOf({ ...facts, has }));
  const all = [...matching.matches.flatMap(({ keys }) => keys), ...matching.added];
  // An added entry for a path that the requester can't see gets no value. If it needs one, the sync fails.
  const isMissing = (read: ReadKey): boolean =>
    !has(read.path, read.key) && (existing.has(read.path) || !matching.added.includes(read));
  const [path = all[0]?.path, another] = new Set(all.filter(isMissing).map((each) => each.path));
  if (path === undefined) return undefined;
  if (another !== undefined) throw unclearEdit('the ExternalSecret now needs values at several Vault paths');
  const destination = destinationAt(path, matching, (key) => has(path, key));
  if (Math.max(destination.keys.length, keyNamesOf(destination.sources).length) > maxKeys)
    throw unclearEdit(`the ExternalSecret now needs more than ${maxKeys} keys`);
  const kept = all.filter((each) => has(each.path, each.key)).map(({ key }) => key);
  return { ...destination, kept };
}

function destinationAt(
  path: VaultPath,
  { matches, added, dropped }: Matching,
  has: (key: KeyName) => boolean,
): Omit<Destination, 'kept'> {
  const here = matches.filter(({ keys }) => keys[0]?.path === path);
  const sources = here.map(({ source }) => source).filter((each) => !keyNamesOf([each]).every(has));
  const half = keyNamesOf(sources).find(has);
  if (half !== undefined)
    throw unclearEdit(`${half} already has a value, but the other key of its pair doesn’t`);
  const addedHere = added.filter((each) => each.path === path);
  const missing = addedHere.map(({ key }) => key).filter((key) => !has(key));
  return {
    path,
    sources: [...sources, ...missing.map((name) => ({ by: 'person' as const, name }))],
    keys: [...here.flatMap(({ keys }) => keys), ...addedHere],
    added: missing,
    dropped,
  };
}

/** Lists the keys at each path that the requester may use. Threat: an edit reveals the key names of other teams. */
async function readExisting(
  context: RevisionContext,
  target: PlainObjectName,
  facts: Omit<ReadingFacts, 'has'>,
): Promise<ReadonlyMap<VaultPath, readonly KeyName[]>> {
  const { vault, call, permissions, actor } = context;
  const { namespace } = target;
  const { secret } = facts;
  const paths = pathsOf(secret).filter((path) =>
    permissions.allows(actor, 'propose', {
      namespace,
      path,
      ...(!isOwnPath(context, target, facts, path) && { isChosen: true }),
    }),
  );
  if (paths.length > maxPaths)
    throw unclearEdit(`the ExternalSecret reads more than ${maxPaths} Vault paths`);
  const existing = new Map<VaultPath, readonly KeyName[]>();
  for (const path of paths) {
    const keys = await existingKeyNames(vault, path, call).catch(fallBackOn(['vault-denied'], undefined));
    if (keys !== undefined) existing.set(path, keys);
  }
  // A template can render a missing key as an empty string, so no failed sync would reveal a wrong assumption.
  if (secret.templateInputs !== undefined && extractedPaths(secret).some((path) => !existing.has(path))) {
    for (const path of extractedPaths(secret)) permissions.require(actor, 'propose', { namespace, path });
    throw unclearEdit('the ExternalSecret extracts a Vault path that Chatelaine can’t access');
  }
  return existing;
}

/** Whether the path belongs to the namespace even without the edited ExternalSecret. */
function isOwnPath(
  { gitops, secretSync, view }: RevisionContext,
  target: PlainObjectName,
  { before, plannedPath }: Pick<ReadingFacts, 'before' | 'plannedPath'>,
  path: VaultPath,
): boolean {
  if (path === plannedPath || path === gitops.pathFor(target)) return true;
  const neighbours = secretSync
    .readersOf(path)
    .filter(
      (each) =>
        isInFocus(view, each) &&
        locate(view, each).namespace === target.namespace &&
        each.name !== target.name,
    );
  return [before, ...neighbours].some((each) => each !== undefined && pathsOf(each).includes(path));
}
