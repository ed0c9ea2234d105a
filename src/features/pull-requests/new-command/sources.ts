/** Decides which keys of `secret new` get a generated value. */

import type { KeyName } from '../../../core/names/names.ts';
import type { AddNote } from '../../../core/request-notes.ts';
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
import { isStoredInVault, type NewSecretRequest } from '../../../workflows/proposals/request.ts';

type Request = Pick<NewSecretRequest, 'target' | 'category'> & Parameters<typeof withLocations>[1];

/** Slack asks for a value that can't be random after the merge, unless the requester has chosen its format or location. */
export function chooseSources(
  { actor, addNote = () => {} }: Pick<CommandContext, 'actor' | 'addNote'>,
  keys: readonly KeyName[],
  options: ValueSourceOptions,
  request: Request,
): ValueSource[] {
  const isDeclared = (request.location ?? request.database) !== undefined;
  const mayAsk =
    actor.surface === 'slack' && !isDeclared && !hasFormat(options) && isStoredInVault(request.category);
  const answers = keys.map((key) => answerForNewKey(request.target, key));
  // Release 0.8.0 generates a setting with a warning, so that stays the default.
  const asked = answers
    .filter((each) => mayAsk && needsPerson(each) && each.how !== 'setting')
    .map(({ key }) => key);
  const generated = answers.filter(({ key }) => !asked.includes(key));
  const cautions = isDeclared ? [] : cautionsAbout(generated, options);
  if (cautions.length > 0) addNote('generated-anyway', ...cautions);
  if (asked.length > 0) addNote('entered-instead', ...asked);
  const typed = [...asked, ...(options.typed ?? [])];
  const sources = valueSources(generated, { ...options, typed });
  noteUnfitFormats(addNote, generated, sources);
  return withLocations(sources, request);
}

/** As for first values, except that a login or an unknown key is generated, because its server may be new too. */
function needsPerson({ how, reason }: KeyAnswer): boolean {
  return how === 'enter' || how === 'setting' || reason.kind === 'issued';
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

/** A key pair or an entered value is no random string. */
function cautionsAbout(answers: readonly KeyAnswer[], { kind }: ValueSourceOptions): readonly string[] {
  return valueKinds.some((each) => each === kind)
    ? answers.filter(needsPerson).map(({ key, reason }) => describeKeyReason({ key, ...reason }))
    : [];
}
