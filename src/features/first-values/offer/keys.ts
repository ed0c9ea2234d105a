/** Turns the answer for a missing key into its line of an offer. */

import { z } from 'zod';
import { KeyName } from '../../../core/names/names.ts';
import { isDatabaseLogin } from '../../../core/products/common-names.ts';
import { upperSnakeCase } from '../../../core/text.ts';
import { clearRecipe, findObstruction, type KeyAnswer } from '../../../keys/answer/answer.ts';
import type { KeyReason } from '../../../keys/answer/reason.ts';
import type { Location } from '../../../keys/metadata/locations.ts';
import { namesAnotherSystem } from '../../../keys/selection/named-like-login.ts';
import { createRecipe, StoredRecipe, type ValueKind, valueKinds } from '../../../keys/values/generate.ts';

export const OfferedKey = z.strictObject({
  name: KeyName,
  /** Tells it from a key of the same name at another path. */
  id: KeyName,
  kind: z.enum(['own', 'data', 'database', 'issued', 'login', 'setting', 'file', 'unknown']),
  app: z.string().max(100).optional(),
  /** Absent if a person enters the value. */
  recipe: StoredRecipe.optional(),
  /** Set if a person went against the suggestion, or picked the format. */
  isChosen: z.literal(true).optional(),
  /** The location that is recorded for a later rotation. */
  location: z.enum(['vault-only', 'shared', 'external', 'encryption-key']).optional(),
});

export type OfferedKey = z.infer<typeof OfferedKey>;

export const sourceChoices = ['enter', 'generate', ...valueKinds] as const;

export interface SourceChoice {
  readonly source: (typeof sourceChoices)[number];
  readonly length?: number | undefined;
}

interface MissingKey {
  readonly id: KeyName;
  readonly answer: KeyAnswer;
  /** Whether a database in the cluster takes its password from the key. */
  readonly isDatabasePassword: boolean;
  /** The issuer that has to create the value. */
  readonly issuer: string | undefined;
}

const lineKinds: Readonly<Partial<Record<KeyReason['kind'], OfferedKey['kind']>>> = {
  own: 'own',
  served: 'own',
  'maybe-own': 'own',
  'first-start': 'own',
  data: 'data',
  issued: 'issued',
  login: 'login',
  setting: 'setting',
  file: 'file',
  structure: 'file',
  'private-key': 'file',
  'password-hash': 'file',
};

/** Throws if the choice is a generated value that no command may write. */
export function offerKey(missing: MissingKey, choice: SourceChoice | undefined): OfferedKey {
  const { id, answer, issuer } = missing;
  const isSuggested = isGeneratedByDefault(missing);
  const { source, length } = choice ?? { source: isSuggested ? 'generate' : 'enter' };
  const recipe = source === 'enter' ? undefined : recipeFor(answer, source, length);
  const isChosen = source !== (isSuggested ? 'generate' : 'enter') || length !== undefined;
  const line = {
    name: answer.key,
    id,
    kind: kindOf(missing, recipe !== undefined),
    app: (issuer ?? answer.appearance.app)?.slice(0, 100),
    recipe: recipe && clearRecipe(answer, 'command', recipe),
    isChosen: isChosen || undefined,
  };
  return { ...line, location: locationFor(line, answer) };
}

/** A key that the bot doesn't know is entered, because it may be a vendor's. */
function isGeneratedByDefault({ answer, isDatabasePassword, issuer }: MissingKey): boolean {
  if (issuer !== undefined || findObstruction([answer], 'command') !== undefined) return false;
  return (
    ['generate', 'change-at-server', 'keep'].includes(answer.how) ||
    (answer.how === 'ask' && isDatabasePassword)
  );
}

function recipeFor(answer: KeyAnswer, source: ValueKind | 'generate', length: number | undefined) {
  if (source !== 'generate') return createRecipe({ kind: source, length });
  return length === undefined ? (answer.format ?? createRecipe({})) : createRecipe({ length });
}

export function isNamedLikeDatabaseLogin({ appearance, key }: KeyAnswer): boolean {
  return appearance.kind === 'login' && isDatabaseLogin(upperSnakeCase(key));
}

function kindOf(
  { answer, isDatabasePassword, issuer }: MissingKey,
  isGenerated: boolean,
): OfferedKey['kind'] {
  const { how, reason, appearance } = answer;
  if (issuer !== undefined) return 'issued';
  if (how === 'setting') return how;
  const kind = (how === 'enter' ? lineKinds[reason.kind] : undefined) ?? lineKinds[appearance.kind];
  const isNamedLikeOne = isGenerated && kind === 'login' && isNamedLikeDatabaseLogin(answer);
  return isDatabasePassword || isNamedLikeOne ? 'database' : (kind ?? 'unknown');
}

/** Nothing is recorded for a guess. A setting is one, and recording it would make `leaked` skip the key. */
function locationFor(
  { kind, recipe, name }: OfferedKey,
  { how, appearance }: KeyAnswer,
): Exclude<Location, 'not-secret'> | undefined {
  if (how === 'change-at-server') return undefined;
  if (appearance.kind === 'data' && kind !== 'issued') return 'encryption-key';
  if (kind === 'database') return 'shared';
  if (recipe === undefined) return kind === 'issued' && how === 'enter' ? 'external' : undefined;
  return isOnlyInVault(name, appearance) ? 'vault-only' : undefined;
}

function isOnlyInVault(key: KeyName, { kind }: KeyReason): boolean {
  return (kind === 'own' || kind === 'served') && !namesAnotherSystem(key);
}

/** Whether a new value would cut the app off from data that it already has. */
export function needsNewApp({ kind, recipe, location }: OfferedKey): boolean {
  return recipe !== undefined && (kind === 'database' || kind === 'data' || location === 'encryption-key');
}
