/** The warnings and buttons of an alert about missing keys, which can provide them without showing the offer first. */

import { createHash } from 'node:crypto';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Action } from '../../core/cards/card.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { identifyKey } from '../../core/products/identify.ts';
import { listKeys } from '../../core/text.ts';
import type { View } from '../../engine/operation.ts';

export const unknownOriginWarning =
  'Chatelaine can’t verify that this ExternalSecret matches Git. If you don’t recognise it, don’t provide its values.';

export function comesFromGit(
  { deployer, secretSync }: Pick<View, 'deployer' | 'secretSync'>,
  secret: SyncedSecret | undefined,
): boolean {
  return secret !== undefined && deployer.reviewedSources(secretSync.definingObjects(secret)).length > 0;
}

/** An alert has no offer, so it judges by the name alone. */
export function mayBeGeneratedOnGuess(key: string): boolean {
  const identity = identifyKey({ names: [key] });
  return identity?.kind === 'own' && identity.isGuess === true;
}

interface AlertOffer {
  readonly warnings: readonly string[];
  /** Takes the place of an offer's ID in the button, and binds it to the keys and warnings. */
  readonly token: string;
  readonly actions: readonly Action[];
}

export function alertOffer(target: string, keys: readonly string[], isFromGit = false): AlertOffer {
  const sorted = keys.toSorted();
  const guessed = sorted.filter(mayBeGeneratedOnGuess);
  const guess = `Chatelaine may generate ${listKeys(guessed)}. If stored data depends on the old value, enter that instead.`;
  const warnings = [...(guessed.length > 0 ? [guess] : []), ...(isFromGit ? [] : [unknownOriginWarning])];
  const shown = JSON.stringify([sorted, guessed, isFromGit]);
  const token = createHash('sha256').update(shown).digest('hex').slice(0, 12);
  const actions: readonly Action[] = [
    {
      label: 'Provide the values',
      command: botCommand('secret new', { target, provide: token }),
      style: 'primary',
    },
    { label: 'Enter a value', command: botCommand('secret set', { target, properties: keys }) },
  ];
  return { warnings, token, actions };
}
