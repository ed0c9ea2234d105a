/** Searches the texts that a proposal publishes for secret values. */

import { ChatelaineError } from '../../core/errors.ts';
import type { KeyName } from '../../core/names/names.ts';
import { SecretValue } from '../../core/secret-value.ts';
import { type NewValues, userProvidedNames } from '../../keys/values/sources.ts';
import type { ProposalProgress, ProposeState } from './proposal.ts';

/**
 * The minimum length of an entered value to search for. Shorter values occur in many texts by accident, and can be
 * guessed anyway.
 */
const minSearchableLength = 8;

/**
 * Throws value-leaks if a text for the Git host contains a plaintext value. Call this before sending anything. The
 * texts are built without the values, but someone may have typed one into a reason, a template, or a comment in a
 * neighbouring file.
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
    activity: 'checking the pull request for plaintext values',
    problem: `the secret value appears in the ${places.join(', in the ')}`,
    state: 'Nothing was sent to the Git host.',
    next: 'Remove the value from any names and from --reason, then try again. If you can’t find it there, please report this as a bug in Chatelaine.',
  });
}

/** Throws value-leaks if an entered value appears in a text that was already published, because others may know it. */
export function assertNotPublished(
  values: ReadonlyMap<KeyName, SecretValue>,
  progress: ProposalProgress,
  texts: readonly PublicText[],
): void {
  const searchable = [...values].filter(([, value]) => isSearchable(value, progress));
  const places = findLeaks(new Map(searchable), texts);
  if (places.length === 0) return;
  throw new ChatelaineError({
    code: 'value-leaks',
    activity: 'checking the merged change for plaintext values',
    problem: `the secret value appears in the ${places.join(', in the ')}, where others can read it`,
    state: 'Nothing was written to Vault.',
    next: 'Treat the value as leaked. Get a new one and enter that instead.',
  });
}

/**
 * Whether finding this value in a text would show a leak. It wouldn't if the value is short, or is part of the
 * secret's names, as `jellyfin` is part of `media/jellyfin`.
 */
function isSearchable(
  value: SecretValue,
  { target, where = '', properties: keys }: ProposalProgress,
): boolean {
  const names = [target, where, ...keys].join(' ');
  return !value.isShorterThan(minSearchableLength) && !value.appearsIn(names);
}

/**
 * A text that others can read, with a label for messages: `file
 * kubernetes/apps/media/jellyfin/app/externalsecret.yaml`.
 */
export interface PublicText {
  readonly name: string;
  readonly text: string;
}

/** Searches for the values in all common encodings. Returns the labels of the matching texts, never a value. */
export function findLeaks(
  values: ReadonlyMap<KeyName, SecretValue>,
  texts: readonly PublicText[],
): readonly string[] {
  const isIn = SecretValue.finder(values.values());
  const leaking = texts.filter(({ text }) => isIn(text));
  // Don't return a label that contains a value. That can happen because a label includes the file's name.
  return [...new Set(leaking.map(({ name }) => (isIn(name) ? 'file name' : name)))];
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
          { name: 'pull request title', text: text.title },
          { name: 'pull request description', text: text.body },
          { name: 'commit message', text: text.message },
        ]),
    { name: 'branch name', text: branch },
    ...labels.map((label) => ({ name: 'pull request labels', text: label })),
  ];
}
