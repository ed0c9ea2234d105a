/** Finds the commands of other programs that the bot shows to users. */

import { type Program, Visitor } from 'oxc-parser';
import type { Source } from './read-source.ts';

/*
 * A string matches if it is such a command, contains one between backticks, or ends with one after a colon.
 * Interpolated values appear as `${}`.
 */

const program =
  '(?:kubectl|bao|flux|helm|cmctl|sops|git|openssl|talhelper gensecret|vault (?:operator|kv|read|write|policy)) ';

const command = new RegExp(`^(?:${program}|age-keygen$)`);

const within = new RegExp(`\`(${program}[^\`]+)\`|: (${program}[^\`]*[^\`.])$`, 'g');

/** Omits programs whose names also occur in prose, as in `sops reads` or `a git host`. */
const mentioned = /\b(?:kubectl|bao|flux|helm|cmctl) [a-z]/;

export function shownCommands({ parsed }: Source): readonly string[] {
  return textsIn(parsed.program).flatMap((text) => {
    const inText = [...text.matchAll(within)].map(([, quoted, last = '']) => quoted ?? last);
    if (inText.length > 0) return inText;
    return command.test(text) || mentioned.test(text) ? [text] : [];
  });
}

/** A pipe between two words or a shell's own script, outside a Markdown table. */
const shellProgram = /\b(?:ba|z)?sh -c |(?:^|\n)(?!\s*\|)[^\n]*[^|\s] \| (?:\$\{\}|[a-z])/;

/** Nobody can check a program before running it, so values are entered and copied with `chatelaine write`. */
export function showsShellProgram({ parsed }: Source): boolean {
  return textsIn(parsed.program).some((text) => shellProgram.test(text));
}

/** The files that may still show one, and why. */
export const shellProgramExceptions: Readonly<Record<string, string>> = {
  'src/adapters/account/excess-permissions.ts': 'It searches a list of role bindings, and handles no value.',
  'src/adapters/account/reinstall.ts': 'It applies the chart’s manifests, and writes no value to Vault.',
  'src/features/pull-requests/edit-cards.ts': 'The value goes into a SOPS file, and not to Vault.',
  'src/features/pull-requests/encrypted/steps.ts': 'A SOPS file goes to the cluster, and not to Vault.',
  'src/features/pull-requests/plan/collisions.ts': 'The output of talhelper goes to SOPS, and not to Vault.',
  'src/features/init/cluster/next-steps.ts':
    'Only `init` prints it. A token goes from one cluster to another.',
  'src/features/init/worker/admin-steps.ts':
    'Only `init` prints them. An admin credential goes into a Secret.',
};

const knownTexts = new WeakMap<Program, readonly string[]>();

/** Every string and template in a file. */
export function textsIn(file: Program): readonly string[] {
  const known = knownTexts.get(file);
  if (known !== undefined) return known;
  const texts: string[] = [];
  new Visitor({
    Literal: ({ value }) => void (typeof value === 'string' && texts.push(value)),
    TemplateLiteral: ({ quasis }) => void texts.push(quasis.map(({ value }) => value.cooked).join('${}')),
  }).visit(file);
  knownTexts.set(file, texts);
  return texts;
}
