/** The cards for an incident about failing ExternalSecrets. */

import { describeWayBack, wayBackActions } from '../../../changes/delivery/cards/way-back.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, capitalise, formatMarkup, type Inline, type Text } from '../../../core/cards/card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { count, listKeys } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import type { IncidentRules } from '../../../workflows/health/incident.ts';
import { alertOffer } from '../../../workflows/new-values/alert.ts';
import { closingLine, lateLine, listFailingAction, suppressedLine } from '../cards.ts';
import { FailureIncident, hasOtherCause, missingKeysOf } from './incidents.ts';

/**
 * Builds the alert for failing ExternalSecrets. The result must depend only on the arguments, not on the current
 * time, because the Slack message is edited whenever the result changes.
 */
export function failureCard(incident: FailureIncident, { graceMs, stableMs }: IncidentRules): Card {
  const card = currentCard(incident, stableMs);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident, graceMs)] };
}

function currentCard(incident: FailureIncident, stableMs: number): Card {
  if (hasOtherCause(incident)) return otherCauseCard(incident);
  return incident.calmSince === undefined ? openCard(incident) : resolvedCard(incident, stableMs);
}

function openCard(incident: FailureIncident): Card {
  const { number, since, noSecret, suppressed, changes, members, beyond } = incident;
  const total = members.length + beyond;
  const [first] = members;
  const { warnings = [], actions = [] } = repairOffer(incident);
  const impact = noSecret
    ? 'The Secret doesn’t exist, so pods that need it can’t start.'
    : 'Running apps keep their current values, but won’t receive new ones.';
  return {
    state: noSecret ? 'failure' : 'warning',
    title: `${total === 1 && first !== undefined ? first.name : count(total, 'ExternalSecret')} can’t be synced`,
    lines: [...repairLines(incident), ...warnings, ['Failing since ', { time: since }, `. ${impact}`]],
    actions: [
      ...actions,
      ...(first === undefined
        ? []
        : [{ label: 'Status', command: botCommand('secret status', { target: first.name }) }]),
      ...(total > 1 ? [listFailingAction] : []),
    ],
    details: [
      ...(total > 1 ? [memberLine(incident)] : []),
      `Failure ${number}.`,
      ...suppressedLine(changes, suppressed),
    ],
  };
}

/** Says what is wrong and how to fix it. Since External Secrets 2.14, a missing value and a denied read look alike. */
function repairLines(incident: FailureIncident): readonly Text[] {
  const { members, beyond, fix } = incident;
  const missing = missingValueLine(incident);
  if (missing === undefined) return [causeLine(incident)];
  const hasOthers = members.length + beyond > 1 && fix !== undefined;
  return hasOthers ? [missing, formatMarkup(`The others may have another cause. ${fix}.`)] : [missing];
}

function missingValueLine(incident: FailureIncident): Text | undefined {
  const { description, members } = incident;
  const missing = missingKeysOf(incident);
  const [first] = members;
  if (first !== undefined && incident.isLost === true)
    return `Vault lacks a value that ${first.name} needs. Unless its path is mistyped, its Secret likely has the last copy, so don’t delete the Secret. Its status shows any similar path, and how to copy the value back.`;
  if (first !== undefined && missing.length > 0) {
    const names = listKeys(missing);
    return `Vault has no value for ${names}, which ${first.name} needs.`;
  }
  if (first !== undefined && incident.needsKeyNames === true)
    return formatMarkup(
      `${capitalise(description)}. Chatelaine can’t tell which keys ${first.name} needs, so name any that Vault lacks.`,
    );
  return undefined;
}

function causeLine({ description, fix, members, beyond, wayBack }: FailureIncident): Text {
  const [first] = members;
  const cause = `${capitalise(description)}.${fix === undefined ? '' : ` ${fix}.`}`;
  if (members.length + beyond > 1)
    return formatMarkup(
      `${cause} External Secrets will then retry all of them automatically within a few minutes.`,
    );
  return formatMarkup(
    first === undefined || wayBack !== undefined
      ? cause
      : `${cause} Then run ${commandExample('secret sync', { target: first.name })}`,
  );
}

/**
 * Returns the buttons that fix the failure, and their warnings. If Vault lacks a key, they provide its value. Any other cause
 * must be fixed outside the bot, and a sync would be refused or fail until then.
 */
function repairOffer(
  incident: FailureIncident,
): Partial<Pick<Card, 'actions'> & { readonly warnings: readonly Text[] }> {
  const { wayBack } = incident;
  const target = incident.members[0]?.name;
  if (target === undefined) return {};
  if (wayBack !== undefined)
    return { warnings: [describeWayBack(target, wayBack)], actions: wayBackActions(target, wayBack) };
  const missing = missingKeysOf(incident);
  if (incident.isLost === true) return {};
  if (missing.length > 0) return alertOffer(target, missing, incident.isFromGit);
  if (incident.needsKeyNames !== true) return {};
  return {
    actions: [
      { label: 'Provide the values', command: botCommand('secret new', { target }), style: 'primary' },
    ],
  };
}

export const maxNamed = 10;

function memberLine({ members, beyond }: FailureIncident): Text {
  const line: Inline[] = members
    .slice(0, maxNamed)
    .flatMap(({ name, since }, index) => [`${index === 0 ? '' : ', '}${name} (since `, { time: since }, ')']);
  const rest = members.length + beyond - Math.min(members.length, maxNamed);
  return [...line, rest > 0 ? ` and ${rest} more.` : '.'];
}

/**
 * Builds the card for an incident whose ExternalSecrets still fail, but now with a different error. It gives no
 * advice, because the new error has its own alert.
 */
function otherCauseCard(incident: FailureIncident): Card {
  const { number, description, otherError, members, beyond } = incident;
  const total = members.length + beyond;
  const only = total === 1 ? members[0]?.name : undefined;
  return {
    state: 'warning',
    title: `${only ?? count(total, 'ExternalSecret')} still can’t be synced, but the error has changed`,
    lines: [
      ...(otherError === undefined ? [] : [`${members[0]?.name} now reports “${otherError}”.`]),
      `The earlier error was “${description}”. That problem may still exist.`,
    ],
    actions: [
      only === undefined
        ? listFailingAction
        : { label: 'Status', command: botCommand('secret status', { target: only }) },
    ],
    details: [...(only === undefined ? [memberLine(incident)] : []), `Failure ${number}.`],
  };
}

function resolvedCard(incident: FailureIncident, stableMs: number): Card {
  const { number, description, since, calmSince = since, endedAt, lastNames, peak, changes } = incident;
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  return {
    state: 'success',
    title: `No longer failing: ${lastNames ?? 'the affected ExternalSecrets'}`,
    lines: [
      `The error was “${description}”.${endedAt === undefined ? '' : ` It lasted ${took}.`} Every affected ExternalSecret has since synced or been deleted, so no action is needed.`,
    ],
    actions: [listFailingAction],
    details: [
      [`Failure ${number}: from `, { time: since }, ' to ', { time: calmSince }, '.'],
      ...closingLine(calmSince, endedAt, stableMs),
      ...(peak < 2 ? [] : [`Up to ${count(peak, 'ExternalSecret')} failed at the same time.`]),
      ...(changes < 3 ? [] : [`The status changed ${changes} times.`]),
    ],
  };
}
