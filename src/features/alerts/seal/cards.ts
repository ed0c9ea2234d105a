/** The cards for an incident about Vault or its nodes. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card, Inline, Text } from '../../../core/cards/card.ts';
import type { Actor } from '../../../core/names/names.ts';
import { concernsOnlyBot, isAccessFault } from '../../../core/ports/vault-health.ts';
import { count, listInProse, plural } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import type { Entry } from '../../../workflows/health/incident.ts';
import { type AdviceOptions, instructions, lastCheckLines } from '../../../workflows/health/instructions.ts';
import {
  hadEmergency,
  isUnstable,
  isWorking,
  needsUnsealKeys,
  type Resync,
  type SealIncident,
  type SealState,
  type SecretsDue,
} from '../../../workflows/health/seal-state.ts';
import {
  describeImpact,
  describeOutage,
  describeProblem,
  describeReplica,
  mayAffectOnlyBot,
} from '../../../workflows/health/wording.ts';
import {
  closingLine,
  lateLine,
  listFailingAction,
  suppressedLine,
  timelineCard,
  vaultStatusAction,
} from '../cards.ts';
import { hasNews, isFullyResynced, isNothingToResync } from '../resync/progress.ts';
import {
  describeResyncProgress,
  describeResyncResult,
  reportedSeparatelyLines,
  stillFailingLines,
  stillFailingTitle,
} from '../resync/wording.ts';

export interface SealCardOptions extends AdviceOptions {
  /** The unseal key holders. */
  readonly mention: readonly Actor[];
  /** How long all Vault nodes must be healthy before the incident ends. */
  readonly stableMs: number;
  /** The clusters that use this Vault, but that the bot can't watch right now. */
  readonly unreachable?: readonly string[] | undefined;
}

/**
 * Builds the alert for sealed or unreachable Vault nodes. The result must depend only on the arguments, not on the
 * current time, because the Slack message is edited whenever the result changes.
 */
export function sealCard(state: SealState, incident: SealIncident, options: SealCardOptions): Card {
  const isOver = incident.endedAt !== undefined || incident.calmSince !== undefined;
  const card = isOver
    ? withUnreachable(recoveredCard(incident, options), incident, options)
    : openCard(state, incident, options);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident)] };
}

/** Nothing updates the message once the incident has ended, so it must not go on asking for attention. */
function doubtfulState({ endedAt }: SealIncident): Card['state'] {
  return endedAt === undefined ? 'warning' : 'info';
}

function withUnreachable(card: Card, incident: SealIncident, { unreachable = [] }: SealCardOptions): Card {
  if (unreachable.length === 0) return card;
  const line = `Couldn’t check or resync the ExternalSecrets in ${listInProse(unreachable)}, which Chatelaine can’t reach. External Secrets will retry on its own.`;
  return {
    ...card,
    state: card.state === 'success' ? doubtfulState(incident) : card.state,
    lines: [...(card.lines ?? []), line],
  };
}

const restoreAction: Action = { label: 'How to restore', command: botCommand('vault readiness') };

const unsealGuideAction: Action = { label: 'How to unseal', command: botCommand('vault unseal') };

/** The unseal is the last moment at which the Secrets still have the newer values. */
const justRestoredLine =
  'If you have just restored Vault’s volumes, stop External Secrets before you unseal: see docs/runbooks/revert-volumes.md.';

function openCard(state: SealState, incident: SealIncident, options: SealCardOptions): Card {
  const { replicas, fault } = state;
  const { number, severity, suppressed, changes, due, resync } = incident;
  const isDown = severity === 'emergency';
  const advice = instructions(replicas, isDown ? options.mention : [], { ...options, fault });
  const { lines, details } = arrangeAdvice(state, incident, advice);
  return {
    ...headingOf(state, isDown),
    lines: [...lines, ...(resync === undefined || isNothingToResync(resync) ? [] : resyncLines(incident))],
    actions: [
      ...(replicas.some(needsUnsealKeys) ? [unsealGuideAction] : []),
      ...(replicas.every(({ state }) => state === 'uninitialised') ? [restoreAction] : []),
      vaultStatusAction,
    ],
    details: [
      ...details,
      ...lastCheckLines(fault),
      ...replicas.map((replica) => `${describeReplica(replica)}.`),
      ...(isDown && !concernsOnlyBot(fault) ? dueLines(due) : []),
      `Incident ${number}.`,
      ...suppressedLine(changes, suppressed),
    ],
  };
}

/** An unseal command comes first. In an outage it stands alone, because the title gives the impact. */
function arrangeAdvice(
  state: SealState,
  incident: SealIncident,
  advice: readonly Text[],
): Record<'lines' | 'details', readonly Text[]> {
  const { replicas, fault } = state;
  const consequences = describeConsequences(state, incident);
  if (fault !== undefined || !replicas.some(needsUnsealKeys))
    return { lines: [consequences, ...advice], details: [] };
  if (incident.severity === 'warning') return { lines: [...advice, consequences], details: [] };
  return {
    lines: advice,
    details: [...(replicas.every(needsUnsealKeys) ? [justRestoredLine] : []), consequences],
  };
}

function headingOf(state: SealState, isDown: boolean): Pick<Card, 'state' | 'title' | 'isLoud'> {
  if (isDown) {
    const title = describeOutage(state.replicas, state.fault) ?? 'Vault has no leader';
    return { state: isAccessFault(state.fault) ? 'warning' : 'failure', title, isLoud: true };
  }
  return { state: 'warning', title: describeProblem(state) || 'Vault is electing a new leader' };
}

function describeConsequences(state: SealState, incident: SealIncident): Text {
  const { since, severity } = incident;
  if (severity === 'warning')
    return ['The problem began ', { time: problemStart(state, since) }, `. ${describeRedundancy(state)}`];
  const { replicas, fault, leaderlessSince = since } = state;
  const due = concernsOnlyBot(fault) ? undefined : incident.due;
  return [
    fault === undefined ? 'The outage began ' : 'The first check failed ',
    { time: fault?.since ?? leaderlessSince },
    `. ${describeImpact(replicas, fault)}`,
    ...(due?.failing
      ? [
          ` ${count(due.failing, 'ExternalSecret')} ${plural(due.failing, 'is', 'are')} failing, likely as a result.`,
        ]
      : []),
    ...nextToFail(due, mayAffectOnlyBot(replicas, fault)),
  ];
}

/** A node that fails soon after a recovery continues the incident, but its problem is newer. */
function problemStart({ replicas, leaderlessSince }: SealState, incidentStart: string): string {
  const starts = replicas
    .filter((node) => !isWorking(node))
    .map(({ downSince }) => downSince ?? incidentStart);
  const [first = incidentStart] = starts.concat(leaderlessSince ?? []).toSorted();
  return first > incidentStart ? first : incidentStart;
}

function describeRedundancy({ replicas, leaderlessSince }: SealState): string {
  if (leaderlessSince !== undefined)
    return 'The other nodes are likely electing a leader, which usually takes seconds.';
  const up = replicas.filter(isWorking).length;
  const spare = up - Math.floor(replicas.length / 2) - 1;
  if (spare < 0) return 'Vault is still serving secrets.';
  // A standby that can't forward requests may still have its vote.
  const cannot = replicas.some(({ isCutOff }) => isCutOff) ? 'may not' : 'can’t';
  return spare === 0
    ? `Vault is still serving secrets, but ${cannot} tolerate another node failure.`
    : `Vault is still serving secrets, and can tolerate the loss of ${spare} more of its nodes.`;
}

function nextToFail(due: SecretsDue | undefined, isUncertain: boolean): readonly Inline[] {
  const [next] = due?.next ?? [];
  return next === undefined
    ? []
    : [
        ` ExternalSecrets ${isUncertain ? 'may' : 'will'} fail as they refresh. The next refresh is for ${next.name}, `,
        { time: next.at },
        '.',
      ];
}

function dueLines(due: SecretsDue | undefined): readonly string[] {
  if (due === undefined) return [];
  const { next, more } = due;
  return [
    ...(more === 0 ? [] : [`${next.length + more} ExternalSecrets need Vault within the hour.`]),
    ...(due.past === 0
      ? []
      : [`${count(due.past, 'ExternalSecret')} ${plural(due.past, 'is', 'are')} overdue for a sync.`]),
  ];
}

/** The outage began before this pod monitored Vault, so another may have posted an alert that it couldn't store. */
const coversEarlierLine = 'This also ends any earlier alert about this outage.';

/**
 * Builds the card for a Vault that is healthy again, including any ExternalSecrets that failed during the outage and
 * haven't recovered.
 */
function recoveredCard(incident: SealIncident, options: SealCardOptions): Card {
  const { resync } = incident;
  const details = recoveryDetails(incident, options);
  const lines = [
    describeRecovery(incident),
    ...resyncLines(incident),
    ...(incident.found ? [coversEarlierLine] : []),
  ];
  const recovered = { title: 'Vault has recovered', lines, actions: [vaultStatusAction], details };
  if (isUnstable(incident)) {
    const line = `It keeps going down, so the all-clear will come once it has stayed up for ${describeDuration(options.stableMs)}.`;
    return {
      ...recovered,
      state: 'warning',
      title: 'Vault is up again, but unstable',
      lines: [line, ...resyncLines(incident)],
    };
  }
  if (resync === undefined) return { ...recovered, state: 'success' };
  if (resync.endedAt === undefined && incident.endedAt !== undefined) {
    return {
      state: doubtfulState(incident),
      title: 'Vault has recovered, but the resync didn’t finish',
      lines: ['Some ExternalSecrets may still be failing.', describeRecovery(incident)],
      actions: [listFailingAction, vaultStatusAction],
      details,
    };
  }
  if (isFullyResynced(resync)) return { ...recovered, state: 'success' };
  if (resync.endedAt === undefined) return { ...recovered, state: 'waiting' };
  const hasEnded = incident.endedAt !== undefined;
  return {
    state: doubtfulState(incident),
    title: hasEnded
      ? 'Vault has recovered, but not everything synced again at once'
      : `Vault has recovered, but ${stillFailingTitle(resync)}`,
    lines: [
      ...stillFailingLines(resync).slice(0, 1),
      'Anything that keeps failing gets an alert of its own.',
      ...lines,
    ],
    actions: [...diagnoseActions(resync), vaultStatusAction],
    details: [...stillFailingLines(resync).slice(1), ...details],
  };
}

function describePastImpact(incident: SealIncident): string {
  if (incident.worst === 'emergency') return 'Vault was temporarily unavailable';
  return hadEmergency(incident)
    ? 'Vault stayed up, but temporarily refused Chatelaine’s requests'
    : 'Vault kept serving secrets, apart from a possible brief pause to elect a leader';
}

function describeRecovery(incident: SealIncident): string {
  const { since, calmSince = since, endedAt } = incident;
  const impact = describePastImpact(incident);
  if (endedAt === undefined) return `${impact}.`;
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  return `${impact}. Recovery took ${took}.`;
}

function recoveryDetails(
  { number, since, calmSince = since, endedAt, changes }: SealIncident,
  { stableMs }: SealCardOptions,
): readonly Text[] {
  return [
    [`Incident ${number}: from `, { time: since }, ' to ', { time: calmSince }, '.'],
    ...closingLine(calmSince, endedAt, stableMs),
    ...(changes < 3 ? [] : [`The status changed ${changes} times.`]),
  ];
}

/** Describes the progress or result of the resync. */
function resyncLines(incident: SealIncident): readonly Text[] {
  const { resync } = incident;
  if (resync === undefined) return [];
  const summary =
    resync.endedAt === undefined ? describeResyncProgress(resync) : `${describeResyncResult(resync)}.`;
  return [...(hasNews(incident, resync) ? [summary] : []), ...reportedSeparatelyLines(resync)];
}

/** The resync has just tried a sync, so another one would fail too. */
function diagnoseActions({ failed }: Resync): readonly Action[] {
  const [first, ...others] = failed;
  if (first === undefined) return [];
  return others.length === 0
    ? [{ label: 'Status', command: botCommand('secret status', { target: first.name }), style: 'primary' }]
    : [listFailingAction];
}

/** Builds a reply for the Slack thread under the incident's alert. If things got worse, it includes instructions. */
export function sealEntryCard(
  entry: Entry,
  { replicas, fault }: SealState,
  { at, mention, ...options }: AdviceOptions & Pick<SealCardOptions, 'mention'> & { readonly at: number },
): Card {
  return timelineCard(entry, at, entry.mention ? instructions(replicas, mention, { ...options, fault }) : []);
}
