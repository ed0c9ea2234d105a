/** Searches the texts that a proposal publishes for secret values. */

import { ChatelaineError } from '../core/errors.ts';
import type { PropertyName } from '../core/names.ts';
import { SecretValue } from '../core/secret-value.ts';
import type { NewValues } from '../secrets/sources.ts';
import { userProvidedNames } from '../secrets/sources.ts';
import type { ProposalProgress, ProposeState } from './proposal.ts';

/** Shorter values occur in many texts by accident, and can be guessed anyway. */
const minSearchableLength = 8;

/**
 * Throws value-leaks if anything that is sent to the Git host holds a value, which goes there only encrypted. Nothing was
 * sent then. It should never happen, since the texts are built without the values. But somebody may have typed a value into
 * a reason, a template or a comment of a neighbouring file.
 */
export function assertNothingLeaks(
  state: ProposeState,
  { secretParts }: Pick<NewValues, 'secretParts'>,
  labels: readonly string[],
): void {
  const userProvided = userProvidedNames(state.sources);
  const searchable = [...secretParts].filter(
    ([name, value]) => !userProvided.includes(name) || isSearchable(value, state.progress),
  );
  const places = findLeaks(new Map(searchable), outgoingTexts(state, labels));
  if (places.length === 0) return;
  throw new ChatelaineError({
    code: 'value-leaks',
    doing: 'looking for the value in what is about to be proposed',
    wrong: `the value is in the ${places.join(', in the ')}`,
    state: 'Nothing was sent to the Git host.',
    next: 'Ask again, without the value in a reason or a name. If you didn’t put it there, that is a bug of Chatelaine: please report it.',
  });
}

/**
 * Throws value-leaks if a value that a person has entered is in a text that was published before: then others know it.
 */
export function assertNotPublished(
  values: ReadonlyMap<PropertyName, SecretValue>,
  progress: ProposalProgress,
  texts: readonly PublicText[],
): void {
  const searchable = [...values].filter(([, value]) => isSearchable(value, progress));
  const places = findLeaks(new Map(searchable), texts);
  if (places.length === 0) return;
  throw new ChatelaineError({
    code: 'value-leaks',
    doing: 'looking for the value in what was merged',
    wrong: `the value is in the ${places.join(', in the ')}, where others can read it`,
    state: 'Nothing was written to Vault.',
    next: 'Treat it as leaked: get a new one, and enter that.',
  });
}

/** A match means nothing if a person chose a short value, or a part of the names, as `jellyfin` is of `media/jellyfin`. */
function isSearchable(value: SecretValue, { target, where = '', properties }: ProposalProgress): boolean {
  const names = [target, where, ...properties].join(' ');
  return !value.isShorterThan(minSearchableLength) && !value.appearsIn(names);
}

/** A text that others can read, and what people call it: `file kubernetes/apps/media/jellyfin/app/externalsecret.yaml`. */
export interface PublicText {
  readonly name: string;
  readonly text: string;
}

/** Searches for the values in all common encodings. Returns where they are, never what. */
export function findLeaks(
  values: ReadonlyMap<PropertyName, SecretValue>,
  texts: readonly PublicText[],
): readonly string[] {
  const isIn = SecretValue.finder(values.values());
  const leaking = texts.filter(({ text }) => isIn(text));
  // The value may be in a file's name, too.
  return [...new Set(leaking.map(({ name }) => (isIn(name) ? 'name of a file' : name)))];
}

/** Everything in a proposal that is sent to the Git host. */
function outgoingTexts(
  { files, text, branch }: ProposeState,
  labels: readonly string[],
): readonly PublicText[] {
  return [
    ...files.flatMap((file) => [
      { name: `path ${file.path}`, text: file.path },
      ...('text' in file ? [{ name: `file ${file.path}`, text: file.text }] : []),
    ]),
    ...(text === undefined
      ? []
      : [
          { name: 'title of the pull request', text: text.title },
          { name: 'text of the pull request', text: text.body },
          { name: 'message of the commit', text: text.message },
        ]),
    { name: 'name of the branch', text: branch },
    ...labels.map((label) => ({ name: 'labels of the pull request', text: label })),
  ];
}
