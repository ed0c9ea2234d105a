/** Lists the names by which people call a secret, and the order in which those count. */

import { formatPlainName, locate, noFocus } from '../../core/names/locate.ts';
import { lowerCase, type VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workload } from '../../core/ports/workloads.ts';

/** An ExternalSecret in a cluster, or one that a pull request would create. */
export interface Nameable {
  readonly secret: Pick<SyncedSecret, 'namespace' | 'name' | 'targetSecret'>;
  readonly mount: string;
  readonly paths: () => readonly VaultPath[];
  readonly workloads: () => readonly Workload[];
}

/** Names have no cluster. One with neither a path nor a workload means the whole secret. */
interface Name {
  readonly text: string;
  readonly path?: VaultPath;
  readonly workload?: Workload;
}

function ofPaths(prefix: (mount: string) => string) {
  return ({ mount, paths }: Nameable): readonly Name[] =>
    paths().map((path) => ({ text: `${prefix(mount)}${path}`, path }));
}

function ofWorkloads(spell: (workload: Workload) => string) {
  return ({ workloads }: Nameable): readonly Name[] =>
    workloads().map((workload) => ({ text: spell(workload), workload }));
}

const spellings = {
  namespace: ({ secret }) => [{ text: locate(noFocus, secret).namespace }],
  'namespace/name': ({ secret }) => [{ text: formatPlainName(secret) }],
  name: ({ secret }) => [{ text: secret.name }],
  'namespace/target': ({ secret }) => [{ text: formatPlainName({ ...secret, name: secret.targetSecret }) }],
  target: ({ secret }) => [{ text: secret.targetSecret }],
  'namespace/workload': ofWorkloads(formatPlainName),
  workload: ofWorkloads(({ name }) => name),
  path: ofPaths(() => ''),
  'mount/path': ofPaths((mount) => `${mount}/`),
  'data/path': ofPaths(() => 'data/'),
  'mount/data/path': ofPaths((mount) => `${mount}/data/`),
  'kind/target': ({ secret }) => [{ text: `secret/${secret.targetSecret}` }],
  'kind/workload': ofWorkloads(({ kind, name }) => `${kind}/${name}`),
} satisfies Record<string, (nameable: Nameable) => readonly Name[]>;

export type Spelling = keyof typeof spellings;

/** The first step that has a match wins. The spellings within a step are equals. */
export type Order = readonly (readonly Spelling[])[];

/** A command for a single secret tries these spellings before it looks for a certificate or a deleted secret. */
export const secretFirst: Order = [
  ['namespace/name'],
  ['mount/path'],
  ['namespace/target'],
  ['name'],
  ['target'],
];

/** A scope may be a pattern, so it is only matched against full names. */
export const scopeSpellings: readonly Spelling[] = [
  'namespace',
  'namespace/name',
  'namespace/workload',
  'path',
  'mount/path',
];

/** For a word that a command doesn't know. Kinds come last, because a namespace or a mount can be called `secret`. */
export const everySpelling: Order = [
  [...secretFirst.flat(), 'namespace/workload', 'workload', 'path', 'data/path', 'mount/data/path'],
  ['kind/target', 'kind/workload'],
];

export function spellNames(nameable: Nameable, wanted: readonly Spelling[]): readonly Name[] {
  return wanted.flatMap((spelling): readonly Name[] => spellings[spelling](nameable));
}

export interface NameMatch<Subject extends Nameable> extends Name {
  readonly of: Subject;
}

/** `word` is in lower case, and has no cluster. */
export function matchName<Subject extends Nameable>(
  subjects: readonly Subject[],
  word: string,
  order: Order,
): readonly NameMatch<Subject>[] {
  for (const step of order) {
    const matches = subjects.flatMap((of) =>
      spellNames(of, step).flatMap((name) => (lowerCase(name.text) === word ? { ...name, of } : [])),
    );
    if (matches.length > 0) return matches;
  }
  return [];
}
