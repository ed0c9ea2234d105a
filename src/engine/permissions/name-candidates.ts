/** Rules out the secrets that a word can't mean, because spelling every name of ten thousand secrets is slow. */

import { groupByNamespace } from '../../core/names/by-namespace.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { lowerCase, ResourceName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { type Workloads, workloadKinds } from '../../core/ports/workloads.ts';
import type { Spelling } from './secret-names.ts';

const kinds: ReadonlySet<string> = new Set(['secret', ...workloadKinds.map(lowerCase)]);

interface PathIndex {
  /** The paths are in lower case. */
  readonly byPath: ReadonlyMap<string, readonly SyncedSecret[]>;
  readonly withOtherNames: readonly SyncedSecret[];
}

/** By cached list, because one command looks a word up several times. */
const indexes = new WeakMap<readonly SyncedSecret[], PathIndex>();

/**
 * Returns at least the secrets that have the word as one of these spellings, or that read a role or an unsupported
 * path, which a scope can name too. The result isn't sorted, or is `all` itself if the word rules nothing out. `word` is
 * in lower case, and has no cluster.
 */
export function narrowByName(
  workloads: Pick<Workloads, 'secretsNamedBy'>,
  all: readonly SyncedSecret[],
  word: string,
  spellings: readonly Spelling[],
): readonly SyncedSecret[] {
  const segments = word.split('/');
  const [first = '', second] = segments;
  if (second === undefined || kinds.has(first)) return all;
  const name = spellings.includes('namespace/workload') ? ResourceName.safeParse(second).data : undefined;
  const groups = groupByNamespace(all);
  const named = [...groups.keys()]
    .filter((namespace) => locate(noFocus, { namespace }).namespace === first)
    .flatMap((namespace) => {
      const used = name
        ? workloadKinds.flatMap((kind) => workloads.secretsNamedBy({ kind, namespace, name }))
        : [];
      return (groups.get(namespace) ?? []).filter(
        (each) => each.name === second || each.targetSecret === second || used.includes(each.targetSecret),
      );
    });
  const { byPath, withOtherNames } = indexes.getOrInsertComputed(all, indexPaths);
  // A path may follow a mount.
  const readers = segments.flatMap((_, at) => byPath.get(segments.slice(at).join('/')) ?? []);
  return [...new Set([...named, ...readers, ...withOtherNames])];
}

function indexPaths(all: readonly SyncedSecret[]): PathIndex {
  const byPath = new Map<string, SyncedSecret[]>();
  for (const secret of all) {
    for (const { path } of secret.reads) {
      const key = lowerCase(path);
      const readers = byPath.get(key);
      if (readers === undefined) byPath.set(key, [secret]);
      else if (readers.at(-1) !== secret) readers.push(secret);
    }
  }
  return { byPath, withOtherNames: all.filter((each) => each.staticRoles ?? each.unsupportedReads) };
}
