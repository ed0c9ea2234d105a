/** The cards of the messages that offer first values. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Inline } from '../../../core/cards/card.ts';
import type { Actor } from '../../../core/names/names.ts';
import { withRequestNotes } from '../../../core/request-notes.ts';
import { count, listKeys, plural } from '../../../core/text.ts';
import { listNames } from '../../alerts/exports.ts';
import { withFormerAdvice } from '../move-in/cards.ts';
import { offerCard } from '../offer/cards.ts';
import type { OfferMessage } from './record.ts';

export const listWaitingAction: Action = {
  label: 'List failing secrets',
  command: botCommand('secret list', { failing: true }),
};

const withdrawals: Readonly<Record<NonNullable<OfferMessage['withdrawn']>, (target: string) => string>> = {
  provided: (target) => `${target} no longer needs values`,
  suspended: (target) => `Chatelaine can’t offer values for ${target} right now`,
  summarised: (target) => `${target} is one of many apps that lack values, which a later message covers`,
};

export function messageCard(message: OfferMessage, mention: readonly Actor[]): Card {
  const { offer, number, withdrawn, lacking } = message;
  if (offer === undefined) return summaryCard(message, mention);
  const { target, id } = offer;
  const args = { provide: `${id}-${number}` };
  const notes = offer.isFormerUnchecked ? [{ code: 'former-paths-unchecked', names: [] }] : [];
  if (withdrawn === undefined)
    return withRequestNotes(withFormerAdvice(offerCard(offer, args), offer, args, 'channel'), notes);
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  if (withdrawn === 'suspended' && lacking !== undefined) {
    const rest = lacking.length === 0 ? 'hasn’t synced them yet' : `still lacks ${listKeys(lacking)}`;
    return { state: 'waiting', title: `${target} has values in Vault, but ${rest}`, actions: [status] };
  }
  return {
    state: 'info',
    title: withdrawals[withdrawn](target),
    actions: withdrawn === 'provided' ? [] : [status],
  };
}

function summaryCard({ members, crowd, endedAt, withdrawn }: OfferMessage, mention: readonly Actor[]): Card {
  if (withdrawn === 'summarised')
    return { state: 'info', title: 'A later message covers the apps that lack values' };
  if (endedAt !== undefined) return { state: 'info', title: 'The apps that lacked values no longer do' };
  const apps = crowd?.apps ?? members.length;
  const people = mention.flatMap((person): Inline[] => [{ person }, ' ']);
  return {
    state: 'failure',
    isLoud: true,
    title: `${count(apps, 'app')} ${plural(apps, 'lacks its', 'lack their')} values. Is Vault empty, or the wrong one?`,
    lines: [
      [
        ...people,
        `Vault lacks values for ${members.length === apps ? '' : 'the ExternalSecrets '}${listNames(members)}, and many apps began to fail at once.`,
      ],
      'If this cluster was rebuilt, restore Vault first: follow docs/runbooks/restore.md. New values would lock the apps out of their data.',
      [
        'If the apps are moving to Vault from other Secrets, keep their values: run ',
        botCommand('secret new', { target: 'NAME', copy: true }),
        ' for each.',
      ],
      ['If the apps really are new, run ', botCommand('secret new', { target: 'NAME' }), ' for each.'],
    ],
    actions: [{ label: 'Vault status', command: botCommand('vault status') }, listWaitingAction],
  };
}
