/**
 * Guards against values that Flux would corrupt. A Kustomization pastes each variable into YAML as text, so a leading
 * `*` fails the build, a leading `#` silently empties the field, and digits become a number.
 */

import type { KeyName } from '../../core/names/names.ts';
import type { DeliveryState } from '../../delivery/state.ts';
import type { Refusal } from '../../refusals/refusal.ts';
import type { Recipe } from './generate.ts';

function isSubstituted({ consumers }: DeliveryState): boolean {
  return consumers.some(({ uses }) => uses.includes('substituteFrom'));
}

export function checkRecipesFitYaml(
  delivery: DeliveryState,
  keys: readonly { readonly name: KeyName; readonly recipe: Recipe }[],
): Refusal | undefined {
  const unsafe = keys.find(({ recipe }) => recipe.kind === 'digits' || recipe.alphabet === 'symbols');
  return unsafe && isSubstituted(delivery) ? { code: 'value-breaks-yaml', key: unsafe.name } : undefined;
}

/** An entered value isn't refused, because its issuer chose it, and the manifest may be written to accept it. */
export function substitutionWarnings(delivery: DeliveryState): readonly string[] {
  return isSubstituted(delivery)
    ? [
        'Flux substitutes this value into YAML without escaping it. If it starts with a symbol, is a number or has several lines, check that it arrives intact.',
      ]
    : [];
}
