/**
 * The Bash functions that collect the values of a printed command in the array `v`. They must work in Bash 3.2, and have
 * no single quote, backtick or double backslash, so that Bash, Zsh, fish and Slack all pass them on unchanged.
 */

import { encodedByteCount, type Recipe } from '../../keys/values/generate.ts';

/** Threat: the rest of a paste reaches the shell, which shows it, runs it and saves it in its history. */
export const promptFunctions = [
  // It swallows input until the person reacts, however slowly the rest arrives.
  'no() { echo "Nothing was written: $1. Press Ctrl-C." >&2; cat >/dev/null; exit 1; }',
  // A line is the whole value if only blank ones follow within a second. A terminal turns CRLF into two line breaks.
  'quiet() { while read -rt1 -n1 c; do [ -z "$c" ] || no "several lines"; done; }',
  // Without `-n`, Bash reads ahead, and hides the further lines from `quiet`. `d` is Backspace, which the terminal no longer handles.
  'line() { printf "$1: "; IFS= read -rn999999 x || exit; [ -t 0 ] && quiet; echo; d=$(printf "\\177"); while [[ $x =~ .$d ]]; do x=${x/?$d}; done; [[ $x && ! $x =~ [[:cntrl:]] ]] || no "empty, or a control key"; }',
  'ask() { line $1; v+=("$x"); }',
  'put() { printf %s "${v[$1]}"; }',
  // In canonical mode, a terminal cuts a line at 1,024 or 4,096 bytes.
  'v=(); if [ -t 0 ]; then trap "stty $(stty -g)" EXIT; stty -echo -icanon || exit; fi',
];

/**
 * The name is hidden too, because people paste the content instead. The Vault CLI would replace bytes that aren't UTF-8,
 * and `read` only succeeds at a NUL. As with `--from-file`, a single line loses its final line break.
 */
export const fileFunction =
  'load() { line "File with $1"; f=${x/#\\~/$HOME}; [ -f "$f" ] && x=$(iconv -f UTF-8 -t UTF-8 <"$f") && [ "$x" ] && ! IFS= read -rd "" all <"$f" || no "not a text file"; [[ $x =~ [[:cntrl:]] ]] && x=$all; v+=("$x"); }';

/** Such as `hex_64`. */
export function generatorName({ kind, length }: Recipe): string {
  return `${kind}_${length}`;
}

export function generatorFunction(recipe: Recipe): string {
  return `${generatorName(recipe)}() { x=$(${generatorOf(recipe)}); [ \${#x} = ${recipe.length} ] || exit; v+=("$x"); }`;
}

/** Letters and digits are part of every alphabet. */
function generatorOf(recipe: Recipe): string {
  const { kind, length } = recipe;
  const draw = (characters: string): string =>
    `head -c ${length * 256} /dev/urandom | LC_ALL=C tr -dc ${characters} | cut -c1-${length}`;
  const encode = `head -c ${encodedByteCount(recipe)} /dev/urandom | base64`;
  return {
    password: draw('A-Za-z0-9'),
    hex: draw('a-f0-9'),
    digits: draw('0-9'),
    base64: `${encode} | tr -dc A-Za-z0-9+/=`,
    base64url: `${encode} | tr +/ _- | tr -dc A-Za-z0-9_-`,
    uuid: 'uuidgen | tr A-F a-f',
  }[kind];
}
