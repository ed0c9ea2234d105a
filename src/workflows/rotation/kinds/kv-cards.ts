/** The card of a KV rotation. */

import { versionCard } from '../../../changes/operations/version/cards.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { describeKeyReason } from '../../../keys/answer/reason.ts';
import { describeRecipe } from '../../../keys/values/generate.ts';
import { KvRotationState } from './kv-state.ts';

export function kvCard(state: KvRotationState, status: OperationStatus): Card {
  const recipes = [...new Set(state.properties.map(({ recipe }) => describeRecipe(recipe)))];
  return versionCard(state, status, {
    gerund: 'Rotating',
    done: 'rotated',
    retryVerb: 'rotate',
    value: recipes.join('; '),
    // Afterwards, the pods have shown whether this value breaks the app too.
    lines: state.cautions
      ?.filter(({ kind }) => kind !== 'broke-app' || status.phase === 'working')
      .map(describeKeyReason),
  });
}
