/** The card of a KV rotation. */

import type { Card } from '../core/card.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { describeRecipe } from '../secrets/generate.ts';
import { versionCard } from '../secrets/version-cards.ts';
import { KvRotationState } from './kv.ts';

export function kvCard(state: KvRotationState, status: OperationStatus): Card {
  const recipes = [...new Set(state.properties.map(({ recipe }) => describeRecipe(recipe)))];
  return versionCard(state, status, {
    doing: 'Rotating',
    done: 'rotated',
    retryVerb: 'rotate',
    value: recipes.join('; '),
  });
}
