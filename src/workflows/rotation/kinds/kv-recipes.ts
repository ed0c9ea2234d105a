/** Chooses the format of each new value in a KV rotation. */

import { findFluxDanger, lettersAndDigits } from '../../../changes/checks/substitution.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import type { VersionPlan } from '../../../changes/operations/version/plan.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import type { NoteCode } from '../../../core/request-notes.ts';
import { quoteIfWord } from '../../../core/text.ts';
import { clearRecipe, type KeyAnswer } from '../../../keys/answer/answer.ts';
import { noteUnfitFormat } from '../../../keys/answer/unfit-format.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { readRecipe } from '../../../keys/metadata/recipes.ts';
import { chooseKey, type SecretStructure } from '../../../keys/selection/nested.ts';
import { breaksUrl } from '../../../keys/selection/template-uses.ts';
import { decodingsOf, fitRecipeToDecoding, isDecoded } from '../../../keys/values/decoding.ts';
import { createRecipe, type Recipe, recipeProblem } from '../../../keys/values/generate.ts';
import type { RecipeOptions, RotationRequest } from './definition.ts';
import type { KvRotationState } from './kv-state.ts';

type Formats = Pick<KeyAnswer, 'key' | 'format' | 'requiredFormat' | 'isFormatCorrected'>;

export interface SecretToRotate extends SecretStructure {
  readonly metadata: StoredEntries;
  /** Absent if the delivery isn't planned yet. */
  readonly workloads?: readonly Workload[];
}

/** Returns the keys of a planned version, each with its recipe. Throws if a value can't be generated. */
export function keysToGenerate(
  context: PlanContext,
  { secret, attendance, recipeOptions = {} }: RotationRequest,
  { state: { path }, tree, metadata, workloads, answers }: VersionPlan,
): KvRotationState['properties'] {
  const readers = context.secretSync.readersOf(path);
  const structure = { target: secret.name, path, tree, metadata, readers, workloads };
  return answers.map((answer) => ({
    ...chooseKey(tree, answer.key),
    recipe: clearRecipe(answer, attendance, chooseRecipe(context, structure, answer, recipeOptions)),
  }));
}

/** Throws if the options are unusable, or if an ExternalSecret would corrupt the values. */
export function chooseRecipe(
  { addNote }: Pick<PlanContext, 'addNote'>,
  secret: SecretToRotate,
  answer: Formats,
  options: RecipeOptions,
): Recipe {
  const { target, path, tree, readers } = secret;
  const { key } = answer;
  const requested = requestedRecipe(options, answer);
  const danger = findDanger(secret, key, requested);
  if (danger !== undefined) addNote?.(danger, `${quoteIfWord(key)} in ${target}`);
  const recipe = danger === undefined ? requested : lettersAndDigits(requested.length);
  const decodings = decodingsOf(readers, path, key, tree);
  if (choosesFormat(options)) {
    if (!isDecoded(decodings)) noteUnfitFormat(addNote, answer, recipe);
  } else if (answer.isFormatCorrected && danger === undefined)
    addNote?.('format-corrected', `${quoteIfWord(key)} in ${target}`);
  return fitRecipeToDecoding(recipe, decodings, {
    activity: `rotating ${target}`,
    isLengthChosen: options.length === recipe.length,
  });
}

export function choosesFormat({ kind, length, alphabet }: RecipeOptions): boolean {
  return (kind ?? length ?? alphabet) !== undefined;
}

function findDanger(secret: SecretToRotate, key: KeyName, recipe: Recipe): NoteCode | undefined {
  const { workloads = [], metadata } = secret;
  if (breaksUrl(secret, key, recipe)) return 'format-breaks-url';
  return findFluxDanger(workloads, recipe, readRecipe(metadata, key));
}

/** The default is the key's known format, or else a password. */
function requestedRecipe(options: RecipeOptions, formats: Formats): Recipe {
  const { format: previous } = formats;
  if (previous === undefined || options.kind !== undefined) return createRecipe(options);
  const length = options.length ?? (previous.kind === 'uuid' ? undefined : previous.length);
  const alphabet = options.alphabet ?? (previous.kind === 'password' ? previous.alphabet : undefined);
  return createRecipe({
    kind: meansPassword(options, formats) ? 'password' : previous.kind,
    length,
    alphabet,
  });
}

/** A script may be older than the table's row for its app, and so ask for what only a password can have. */
function meansPassword({ alphabet, length }: RecipeOptions, { format, requiredFormat }: Formats): boolean {
  if (alphabet !== undefined) return true;
  if (length === undefined || format === undefined || format.kind !== requiredFormat?.kind) return false;
  return recipeProblem({ ...format, length }) !== undefined;
}
