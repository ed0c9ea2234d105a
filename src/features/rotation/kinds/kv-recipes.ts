/** Chooses the format of each new value in a KV rotation. */

import { findFluxDanger, lettersAndDigits } from '../../../changes/checks/substitution.ts';
import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import type { NoteCode } from '../../../core/request-notes.ts';
import { quoteIfWord } from '../../../core/text.ts';
import type { KeyAnswer } from '../../../keys/answer/answer.ts';
import type { StoredEntries } from '../../../keys/metadata/lists.ts';
import { readRecipe } from '../../../keys/metadata/recipes.ts';
import type { SecretStructure } from '../../../keys/selection/nested.ts';
import { breaksUrl } from '../../../keys/selection/template-uses.ts';
import { decodingsOf, fitRecipeToDecoding } from '../../../keys/values/decoding.ts';
import { createRecipe, type Recipe } from '../../../keys/values/generate.ts';
import type { RecipeOptions } from './definition.ts';

export interface SecretToRotate extends SecretStructure {
  readonly metadata: StoredEntries;
  /** Absent if the delivery isn't planned yet. */
  readonly workloads?: readonly Workload[];
}

/** Throws if the options are unusable, or if an ExternalSecret would corrupt the values. */
export function chooseRecipe(
  { addNote }: Pick<PlanContext, 'addNote'>,
  secret: SecretToRotate,
  { key, format }: Pick<KeyAnswer, 'key' | 'format'>,
  options: RecipeOptions,
): Recipe {
  const { target, path, tree, readers } = secret;
  const requested = requestedRecipe(options, format);
  const danger = findDanger(secret, key, requested);
  if (danger !== undefined) addNote?.(danger, `${quoteIfWord(key)} in ${target}`);
  const recipe = danger === undefined ? requested : lettersAndDigits(requested.length);
  return fitRecipeToDecoding(recipe, decodingsOf(readers, path, key, tree), {
    activity: `rotating ${target}`,
    isLengthChosen: options.length === recipe.length,
  });
}

function findDanger(secret: SecretToRotate, key: KeyName, recipe: Recipe): NoteCode | undefined {
  const { workloads = [], metadata } = secret;
  if (breaksUrl(secret, key, recipe)) return 'format-breaks-url';
  return findFluxDanger(workloads, recipe, readRecipe(metadata, key));
}

/** The default is the key's known format, or else a password. */
function requestedRecipe(options: RecipeOptions, previous: Recipe | undefined): Recipe {
  if (previous === undefined || options.kind !== undefined) return createRecipe(options);
  const length = options.length ?? (previous.kind === 'uuid' ? undefined : previous.length);
  const alphabet = options.alphabet ?? (previous.kind === 'password' ? previous.alphabet : undefined);
  return createRecipe({ kind: previous.kind, length, alphabet });
}
