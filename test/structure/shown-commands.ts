/** Finds the commands of other programs that the bot shows to users. */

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

export function textsIn(node: unknown): readonly string[] {
  if (Array.isArray(node)) return node.flatMap(textsIn);
  if (typeof node !== 'object' || node === null) return [];
  const { type, value, quasis } = node as Record<string, unknown>;
  const inside = Object.values(node).flatMap(textsIn);
  if (type === 'Literal' && typeof value === 'string') return [value];
  return type === 'TemplateLiteral' ? [templateText(quasis), ...inside] : inside;
}

function templateText(quasis: unknown): string {
  const parts = quasis as readonly { readonly value: { readonly cooked: string } }[];
  return parts.map(({ value }) => value.cooked).join('${}');
}
