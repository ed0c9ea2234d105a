/** Decides which keys of `secret new` get a generated value. */

import type { KeyName } from '../../../core/names/names.ts';
import type { AddNote } from '../../../core/request-notes.ts';
import { listInProse, plural } from '../../../core/text.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import type { KeyAnswer } from '../../../keys/answer/answer.ts';
import { answerForNewKey } from '../../../keys/answer/read.ts';
import { describeKeyReason } from '../../../keys/answer/reason.ts';
import { noteUnfitFormat } from '../../../keys/answer/unfit-format.ts';
import { valueKinds } from '../../../keys/values/generate.ts';
import {
  type ValueSource,
  type ValueSourceOptions,
  valueSources,
  withLocations,
} from '../../../keys/values/sources.ts';
import { storedText } from '../../../repository/notes.ts';
import { isStoredInVault, type NewSecretRequest } from '../../../workflows/proposals/request.ts';

type Request = Pick<NewSecretRequest, 'target' | 'category'> &
  Parameters<typeof withLocations>[1] & {
    /** False if the requester can't enter a value, or has declined to. */
    readonly mayEnter?: boolean;
  };

export interface ChosenSources {
  readonly sources: ValueSource[];
  /** About random values that may not work. They go into the pull request and its result. */
  readonly warnings: readonly string[];
}

/** Slack asks for a value that can't be random after the merge, unless the requester has chosen its format or location. */
export function chooseSources(
  { actor, addNote = () => {} }: Pick<CommandContext, 'actor' | 'addNote'>,
  keys: readonly KeyName[],
  options: ValueSourceOptions,
  request: Request,
): ChosenSources {
  const isDeclared = (request.location ?? request.database) !== undefined;
  const mayAsk =
    actor.surface === 'slack' && !isDeclared && !hasFormat(options) && isStoredInVault(request.category);
  const answers = keys.map((key) => answerForNewKey(request.target, key));
  // Release 0.9.0 generates a setting or a login, so someone who can't enter one gets a warning instead of a refusal.
  const asked = answers
    .filter((each) => mayAsk && (request.mayEnter === false ? isFromElsewhere(each) : needsPerson(each)))
    .map(({ key }) => key);
  const generated = answers.filter(({ key }) => !asked.includes(key));
  // A location or a database accounts for another system's copy, but not for a random setting.
  const doubted = generated.filter((each) => (isDeclared ? each.how === 'setting' : needsPerson(each)));
  const warnings = warningsAbout(doubted, options);
  if (warnings.length > 0) addNote('generated-anyway');
  if (asked.length > 0) addNote('entered-instead', ...asked);
  const typed = [...asked, ...(options.typed ?? [])];
  const sources = valueSources(generated, { ...options, typed });
  noteUnfitFormats(addNote, generated, sources);
  return { sources: withLocations(sources, request), warnings };
}

/** As for first values, except that a name which says nothing, such as `api-key` or `password`, asks for a new value. */
function needsPerson(answer: KeyAnswer): boolean {
  const isLogin = answer.reason.kind === 'login' && answer.key.toLowerCase() !== 'password';
  return isFromElsewhere(answer) || answer.how === 'setting' || isLogin;
}

function isFromElsewhere({ how, reason }: KeyAnswer): boolean {
  return how === 'enter' || reason.kind === 'issued';
}

function noteUnfitFormats(
  addNote: AddNote,
  answers: readonly KeyAnswer[],
  sources: readonly ValueSource[],
): void {
  for (const answer of answers) {
    const source = sources.find(({ name }) => name === answer.key);
    if (source?.by === 'recipe') noteUnfitFormat(addNote, answer, source.recipe);
  }
}

export function hasFormat({ kind, length, alphabet }: ValueSourceOptions): boolean {
  return kind !== 'password' || (length ?? alphabet) !== undefined;
}

/** A key pair or an entered value is no random string. The keys come first, because a long warning is cut. */
function warningsAbout(answers: readonly KeyAnswer[], { kind }: ValueSourceOptions): readonly string[] {
  if (answers.length === 0 || !valueKinds.some((each) => each === kind)) return [];
  const keys = listInProse(answers.map(({ key }) => key));
  const reasons = answers.map(({ key, reason }) => describeKeyReason({ key, ...reason }));
  return [
    storedText(
      `${keys} ${plural(answers.length, 'gets a random value', 'get random values')}. ${reasons.join(' ')}`,
    ),
  ];
}
