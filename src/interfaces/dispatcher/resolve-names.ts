/**
 * Lets every command take any name from the manifests. A command first takes a word as it is, which may also be a
 * certificate, a namespace or a deleted secret. Only a word that it can't decide is resolved, so that no name changes
 * its meaning.
 */

import { errorBeforeChange, isKnownError, type NameForm, type UnknownNames } from '../../core/errors.ts';
import { formatPlainName, locate, locateName, noFocus, qualifiedName } from '../../core/names/locate.ts';
import { type Actor, tidyName } from '../../core/names/names.ts';
import { quote } from '../../core/sanitize.ts';
import type { View } from '../../engine/operation.ts';
import { hasOtherNamesake, readingsIn, searchName } from '../../engine/permissions/name-readings.ts';
import { everySpelling, secretFirst } from '../../engine/permissions/secret-names.ts';
import { loadedMountViews } from '../../engine/views.ts';
import type { RawArguments } from './arguments/raw.ts';
import type { Invocation } from './command.ts';
import { helpsToChoose, narrowByKeys, shareValues, typedKeys } from './narrow-by-keys.ts';
import { secretsEverywhere } from './routing/fleet-secrets.ts';
import { unlessRefused } from './unless-refused.ts';

/** Repeats `run` with a full name for each word that it doesn't know. Throws ambiguous-secret, and what `run` throws. */
export async function withResolvedNames<Answer extends { readonly unknownNames?: UnknownNames | undefined }>(
  home: View,
  request: Invocation & { readonly actor: Actor },
  run: (rawArgs: RawArguments) => Promise<Answer>,
  resolved: readonly string[] = [],
): Promise<Answer> {
  const outcome = await run(request.rawArgs).catch((error: unknown) => {
    if (isKnownError(error)) return error;
    throw error;
  });
  const isAmbiguous = isKnownError(outcome, 'ambiguous-secret');
  const found =
    outcome.unknownNames && resolve(home, request, { ...outcome.unknownNames, isAmbiguous }, resolved);
  if (found !== undefined) {
    const rawArgs = withName(request, found.word, found.name);
    return withResolvedNames(home, { ...request, rawArgs }, run, [...resolved, tidyName(found.name)]);
  }
  if (isKnownError(outcome)) throw outcome;
  return outcome;
}

/** Like `withResolvedNames`, for a lookup that can only throw about a name, such as one that fills a form. */
export async function lookUpByAnyName<Found>(
  home: View,
  request: Invocation & { readonly actor: Actor },
  lookUp: (rawArgs: RawArguments) => Promise<Found>,
): Promise<Found> {
  const run = async (rawArgs: RawArguments) => ({ found: await lookUp(rawArgs), unknownNames: undefined });
  return (await withResolvedNames(home, request, run)).found;
}

const maxNamed = 5;

function resolve(
  home: View,
  request: Invocation & { readonly actor: Actor },
  { words, form, isAmbiguous }: UnknownNames & { readonly isAmbiguous: boolean },
  resolved: readonly string[],
): { readonly word: string; readonly name: string } | undefined {
  const { actor } = request;
  const typed = wordsIn(request).map(tidyName);
  for (const word of words.filter((each) => typed.includes(tidyName(each)))) {
    if (resolved.includes(tidyName(word)) || isNamespace(home, actor, word, form)) continue;
    const candidates = fullNamesFor(home, request, word, { form, isAmbiguous }).toSorted();
    const [name, another] = candidates;
    if (name === undefined || candidates.includes(word)) continue;
    if (another === undefined) return { word, name };
    const more = candidates.length > maxNamed ? ` and ${candidates.length - maxNamed} more` : '';
    throw errorBeforeChange({
      code: 'ambiguous-secret',
      activity: `looking for ${quote(word)}`,
      problem: `${quote(word)} can mean ${candidates.slice(0, maxNamed).join(' or ')}${more}`,
      next: 'Use one of those names.',
      candidates,
      unknownNames: { words: [word], form },
    });
  }
  return undefined;
}

/** If the command found the word ambiguous, its own error stands, unless the keys rule a secret out. */
function fullNamesFor(
  home: View,
  { actor, command, rawArgs }: Invocation & { readonly actor: Actor },
  word: string,
  { form, isAmbiguous }: { readonly form: NameForm; readonly isAmbiguous: boolean },
): readonly string[] {
  const order = isAmbiguous ? secretFirst : everySpelling;
  const search = unlessRefused(() => searchName(loadedMountViews(home.fleet), actor, word, order));
  if (search === undefined) return [];
  const keys = form === 'secret' ? typedKeys(rawArgs) : [];
  if (!helpsToChoose(search.matches, keys))
    return isAmbiguous ? [] : readingsIn(search, form).map(({ name }) => name);
  const matches = narrowByKeys(search.matches, keys);
  const narrowed = { ...search, matches };
  // A secret's name would extend the change to its namesakes, which may read another value.
  const equals = shareValues(matches, keys)
    ? matches.filter((each) => !hasOtherNamesake(narrowed, each))
    : [];
  const chosen =
    equals.find(({ of: { view, secret } }) =>
      view.permissions.allows(actor, command.permission, { namespace: secret.namespace }),
    ) ?? equals[0];
  return chosen === undefined
    ? readingsIn(narrowed, form).map(({ name }) => name)
    : [qualifiedName({ ...search, name: formatPlainName(chosen.of.secret) })];
}

/** A command that takes namespaces has understood such a word, whatever else it lacked. */
function isNamespace(home: View, actor: Actor, word: string, form: NameForm): boolean {
  if (form !== 'scope' && form !== 'freeze') return false;
  const all = unlessRefused(() => secretsEverywhere(home, actor)) ?? [];
  return all.some((each) => locate(noFocus, each).namespace === locateName(noFocus, word).name);
}

const separators = /[\s,]+/;

function wordsIn({ command, rawArgs }: Invocation): readonly string[] {
  const [subject = ''] = command.positional;
  return [rawArgs[subject] ?? []].flat().flatMap((each) => String(each).split(separators));
}

/**
 * Replaces a word of the command's first argument. It drops `--confirm` from a removal, because a script that repeats
 * the command could otherwise remove a different secret.
 */
export function withName(request: Invocation, word: string, name: string): RawArguments {
  const { command, rawArgs } = request;
  const [subject = ''] = command.positional;
  const words = wordsIn(request).map((each) => (tidyName(each) === tidyName(word) ? name : each));
  const { confirm: _confirm, ...unconfirmed } = rawArgs;
  return {
    ...(command.permission === 'remove' ? unconfirmed : rawArgs),
    [subject]: Array.isArray(rawArgs[subject]) ? words : words.join(','),
  };
}
