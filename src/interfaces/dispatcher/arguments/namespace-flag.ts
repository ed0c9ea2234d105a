/** Turns `jellyfin -n media`, as kubectl's users type it, into `media/jellyfin`. */

import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import { Namespace } from '../../../core/names/names.ts';
import type { Command } from '../command.ts';
import { fieldsOf } from './fields.ts';
import { commandNamed } from './parse.ts';
import { parseWords } from './parse-words.ts';

/** The type of the first argument, for commands whose schema declares it as plain text. */
const subjects: Readonly<Record<string, 'secret' | 'scope'>> = {
  'secret new': 'secret',
  'secret remove': 'secret',
  'secret list': 'scope',
  'secret todo': 'scope',
  'secret classify': 'scope',
  'secret leaked': 'scope',
  'secret freeze': 'scope',
  'secret thaw': 'scope',
};

/** Whether a command's first argument is a secret, or a scope, which can also be a whole namespace. */
export function subjectOf(command: Command): 'secret' | 'scope' | undefined {
  return (
    subjects[command.name] ?? (fieldsOf(command).some(({ kind }) => kind === 'target') ? 'secret' : undefined)
  );
}

/** Removes every `-n` and `--namespace`. A missing value is returned as an empty string. */
export function splitNamespaces(
  commands: readonly Command[],
  typed: readonly string[],
): { readonly words: readonly string[]; readonly namespaces: readonly string[] } {
  const words: string[] = [];
  const namespaces: string[] = [];
  const remaining = [...typed];
  for (let word = remaining.shift(); word !== undefined; word = remaining.shift()) {
    const flag = /^(?:-n|--namespace)(?:=(.*))?$/s.exec(word);
    if (flag === null || words.includes('--') || awaitsValue(commands, words)) words.push(word);
    else namespaces.push(flag[1] ?? remaining.shift() ?? '');
  }
  return { words, namespaces };
}

function awaitsValue(commands: readonly Command[], words: readonly string[]): boolean {
  const command = commandNamed(commands, words);
  return (
    command !== undefined &&
    fieldsOf(command).some(({ flag, kind }) => kind !== 'flag' && `--${flag}` === words.at(-1))
  );
}

type Applied = { readonly words: readonly string[] } | { readonly problem: string };

/** No problem quotes an argument, because it may be a secret value. */
export function applyNamespaceFlag(commands: readonly Command[], typed: readonly string[]): Applied {
  const { words, namespaces } = splitNamespaces(commands, typed);
  const command = commandNamed(commands, words);
  if (namespaces.length === 0 || command === undefined) return { words: typed };
  if (subjectOf(command) === undefined) return { problem: `${command.name} doesn’t take --namespace` };
  const namespace = Namespace.safeParse(namespaces[0]).data;
  if (namespace === undefined || namespaces.length > 1)
    return { problem: '--namespace requires the name of one namespace' };
  return qualifyWords(command, words, namespace);
}

function qualifyWords(command: Command, words: readonly string[], namespace: Namespace): Applied {
  // The parser would skip an empty name, and the command would then cover the whole namespace.
  const filled = words.map((word) => (word.match(oneName) === null ? 'name' : word));
  const isSubject = words.map((_, at) => argumentAt(command, filled, at) === command.positional[0]);
  // A command that needs a name must not fall back to the whole namespace if a script's variable is empty.
  const needsName = subjectOf(command) === 'secret' || command.name === 'secret leaked';
  if (!isSubject.includes(true)) return { words: needsName ? words : words.toSpliced(2, 0, namespace) };
  const names = words.filter((_, at) => isSubject[at]).flatMap((word) => word.match(oneName) ?? ['']);
  const isInside = (name: string): boolean =>
    name.includes('/') ? name.startsWith(`${namespace}/`) : name !== '';
  if (!names.map(withoutCluster).every(isInside))
    return { problem: 'with --namespace, specify only the names of secrets in that namespace' };
  // A pattern also matches Vault paths, which secrets in other namespaces may read.
  if (names.some((name) => /[*∗@]/.test(name)))
    return { problem: '--namespace can’t be combined with a pattern or a user' };
  const qualify = (name: string): string => {
    const bare = withoutCluster(name);
    return bare.includes('/') ? name : `${name.slice(0, -bare.length)}${namespace}/${bare}`;
  };
  return { words: words.map((word, at) => (isSubject[at] ? word.replace(oneName, qualify) : word)) };
}

const oneName = /[^\s,]+/g;

/** Returns the key of the positional argument that a word belongs to. The first two words are the command's name. */
export function argumentAt(command: Command, words: readonly string[], at: number): string | undefined {
  const upTo = (end: number) => parseWords(command, words.slice(2, end), () => true).rawArgs;
  const [before, after] = [upTo(at), upTo(at + 1)];
  return command.positional.find((key) => JSON.stringify(before[key]) !== JSON.stringify(after[key]));
}
