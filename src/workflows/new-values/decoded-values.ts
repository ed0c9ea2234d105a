/** Adapts the values of a proposal to the decoding strategies of the ExternalSecrets that will read them. */
import type { VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { assertKeyPairArrives, decodingsOf, fitRecipeToDecoding } from '../../keys/values/decoding.ts';
import { createRecipe } from '../../keys/values/generate.ts';
import { keyNamesOf, type ValueSource } from '../../keys/values/sources.ts';

/**
 * Adjusts how the values are generated, so that External Secrets doesn't alter them by decoding them. Throws
 * not-rotatable if that is impossible. Values that a person provides are checked later, when they are entered.
 */
export function adaptToDecoding(
  sources: readonly ValueSource[],
  {
    readers,
    path,
    activity,
  }: { readonly readers: readonly SyncedSecret[]; readonly path: VaultPath; readonly activity: string },
): readonly ValueSource[] {
  return sources.map((source) => {
    const decodings = keyNamesOf([source]).flatMap((key) => decodingsOf(readers, path, key));
    if (source.by === 'pair') assertKeyPairArrives(source.recipe.kind, decodings, activity);
    if (source.by !== 'recipe') return source;
    const isLengthChosen = source.recipe.length !== createRecipe({ kind: source.recipe.kind }).length;
    return { ...source, recipe: fitRecipeToDecoding(source.recipe, decodings, { activity, isLengthChosen }) };
  });
}
