/** The card of `secret revoke`. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { deliveryCard } from '../../delivery/cards/delivery.ts';
import { deliveryInventory } from '../../delivery/inventory.ts';
import { hasFailure } from '../../delivery/state.ts';
import { withCredentials } from '../../issuers/cards.ts';
import { openCredentials } from '../../issuers/state.ts';
import { verdictOf } from '../../verdict/verdict.ts';
import type { RevocationState } from './state.ts';

export function revocationCard(state: RevocationState, status: OperationStatus): Card {
  const { target, version } = state;
  const what = `the old credential of ${target}`;
  const isRevoked = openCredentials(state, 'issue').length === 0;
  const card = deliveryCard(state, status, () => ({
    working: { title: `Revoking ${what}` },
    newValue: `v${version}`,
    noun: 'credential',
    failure: status.fault && {
      state: 'warning',
      title: `Stopped while revoking ${what}`,
      lines: errorLines(status.fault),
    },
    incomplete: { explain: (reason) => reason, lines: isRevoked ? [] : forceLines(state) },
    complete: () => ({ title: isRevoked ? `Revoked ${what}` : `${target} is up to date` }),
  }));
  return withCredentials(card, state, status, `Revoking ${what}`);
}

/** Only offered for what the bot can't see, and never as a button. */
function forceLines(state: RevocationState): readonly Text[] {
  const { target, path, credentials = [] } = state;
  if (hasFailure(state) || verdictOf(deliveryInventory(state)).outcome !== 'unverified') return [];
  const properties = credentials.map(({ secretKey }) => secretKey);
  const command = botCommand('secret revoke', { target, properties, path, force: true });
  return [['If you have checked that yourself, run ', command, '.']];
}
