/** The warnings about rotating a key of which the bot knows little. */

import { createRecipe, describeRecipe, type Recipe } from '../values/generate.ts';

/** Every message that offers to treat a value as stored only in Vault has these warnings. */
export const locationWarnings: readonly string[] = [
  'It is safe to rotate a value that is stored only in Vault, such as an app’s own API key. But if a database or another system also stores the value, a rotation would lock the app out.',
  'Never rotate a value that the app uses to encrypt data, or that it only reads during setup. The app’s data could become unreadable.',
];

/** Says what a rotation generates for values whose format isn't recorded. `what` names them. */
export function unknownFormatWarning(what: string, recipe: Recipe = createRecipe({})): string {
  return `Chatelaine doesn’t know the current format of ${what}, so it will generate: ${describeRecipe(recipe)}.`;
}
