/** The card for the incident about Raft members that the bot doesn't watch. */

import type { Card, Inline } from '../../../core/cards/card.ts';
import { describeUnlistedPeers, unhealthyPeerLines } from '../../../core/ports/raft-members.ts';
import { vaultStatusAction } from '../cards.ts';
import type { MemberIncident } from './incidents.ts';

export function memberCard({ peers, calmSince }: MemberIncident, advice: readonly Inline[]): Card {
  const actions = [vaultStatusAction];
  if (calmSince !== undefined)
    return { state: 'info', title: 'Vault’s Raft members no longer need attention', actions };
  return {
    state: 'warning',
    title: describeUnlistedPeers(peers),
    lines: [...unhealthyPeerLines(peers), advice],
    actions,
  };
}
