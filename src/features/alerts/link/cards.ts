/** The cards for an incident about a part of External Secrets, a store or Vault's certificate. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, type Card, capitalise } from '../../../core/cards/card.ts';
import {
  describePart,
  describeSyncImpact,
  describeSyncProblem,
  type SyncProblem,
  syncAdvice,
} from '../../../core/ports/sync-health.ts';
import { listInProse } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import { aboutVault } from '../../../workflows/health/named-vault.ts';
import { expiryLine } from '../../../workflows/health/wording.ts';
import { lateLine, listFailingAction, vaultStatusAction } from '../cards.ts';
import type { BrokenLink, LinkIncident } from './incidents.ts';

/** Vault's status says nothing about External Secrets or the bot's watches. */
export function linkAction({ link: { problem } }: LinkIncident): Action {
  return problem.code === 'certificate-expiring' || problem.code === 'store-not-ready'
    ? vaultStatusAction
    : listFailingAction;
}

/**
 * Builds the alert. The result must depend only on the arguments, not on the current time, because the Slack message is
 * edited whenever the result changes.
 */
export function linkCard(incident: LinkIncident, graceMs: number): Card {
  const { problem } = incident.link;
  const details = [`Incident ${incident.number}.`, ...lateLine(incident, graceMs)];
  const { actions = [], ...current } = currentCard(incident);
  const card = { ...current, actions: [...actions, linkAction(incident)], details };
  return problem.code === 'certificate-expiring' ? aboutVault(problem.vault, card) : card;
}

function currentCard({ link, since, unprovenSince, calmSince, removed }: LinkIncident): Card {
  const { problem } = link;
  if (calmSince !== undefined) {
    const took = describeDuration(Math.max(0, Date.parse(unprovenSince ?? calmSince) - Date.parse(since)));
    return {
      state: 'success',
      title: describeLink(link, 'working'),
      lines: [`The problem lasted ${took}.`],
    };
  }
  if (removed === true)
    return {
      state: 'info',
      title: 'No longer in use',
      lines: [`The problem was: ${describeLink(link, 'broken')}.`],
    };
  if (problem.code === 'certificate-expiring')
    return { state: 'warning', title: describeLink(link, 'broken'), lines: [expiryLine(problem)] };
  if (problem.code === 'unwatched') return unwatchedCard(problem.why, since);
  if (unprovenSince !== undefined) return unprovenCard(problem, link.toSync);
  return {
    state: 'warning',
    title: describeLink(link, 'broken'),
    lines: [
      syncAdvice(problem),
      `${describeSyncImpact(problem, link.total)} Running apps keep their current secrets.`,
      ['First seen ', { time: since }, `. Affected: ${listAffected(link)}.`],
    ],
  };
}

function unwatchedCard(why: string, since: string): Card {
  return {
    state: 'warning',
    title: unwatchedTitles.broken,
    lines: [
      [
        'It has had no current data since ',
        { time: since },
        ` (${why}), so it can’t tell whether secrets sync.`,
      ],
      [
        'The likely cause is a missing permission, an overloaded API server, or a conversion webhook that fails and stops External Secrets too. To narrow it down, run ',
        botCommand('vault doctor'),
      ],
    ],
  };
}

const unwatchedTitles = {
  broken: 'Chatelaine can’t watch the cluster',
  working: 'Chatelaine can watch the cluster again',
};

function unprovenCard(problem: SyncProblem, target: string | undefined): Card {
  const part = capitalise(describePart(problem));
  if (problem.code === 'store-not-ready')
    return {
      state: 'waiting',
      title: `${part} is Ready, but not every ExternalSecret has synced again`,
      lines: ['External Secrets usually retries within seven minutes.'],
      actions: [listFailingAction],
    };
  const title = `${part} hasn’t synced anything since it was down`;
  const next = 'The next refresh will show whether it works.';
  if (target === undefined) return { state: 'waiting', title, lines: [next] };
  return {
    state: 'waiting',
    title,
    lines: [`${next} To find out now, sync ${target}.`],
    actions: [{ label: 'Sync', command: botCommand('secret sync', { target }), style: 'primary' }],
  };
}

function listAffected({ names, total }: BrokenLink): string {
  return listInProse(total > names.length ? [...names, `${total - names.length} more`] : names);
}

export function describeLink({ problem, otherStores }: BrokenLink, state: 'broken' | 'working'): string {
  if (problem.code === 'certificate-expiring')
    return `Vault’s TLS certificate ${state === 'broken' ? 'expires soon' : 'was renewed'}`;
  if (problem.code === 'unwatched') return unwatchedTitles[state];
  if (otherStores !== undefined)
    return `${describePart(problem)} and ${otherStores} more are ${state === 'broken' ? 'not Ready' : 'Ready again'}`;
  if (state === 'broken') return capitalise(describeSyncProblem(problem));
  return `${capitalise(describePart(problem))} is ${problem.code === 'store-not-ready' ? 'Ready' : 'working'} again`;
}
