/** Builds the alerts that start, continue or end an incident or a notice. It does no I/O. */

import { hash } from 'node:crypto';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Alert, AlertLabels } from '../../core/ports/alertmanager.ts';
import { dayMs } from '../../core/time.ts';
import type { IncidentReport } from '../../workflows/health/incident-report.ts';
import { type Notice, noticeLifetimeMs } from './notices.ts';
import type { Annotations } from './text.ts';

export interface AlertContext {
  /** Alertmanager's time. */
  readonly now: number;
  /** The labels from the configuration. */
  readonly labels: AlertLabels;
  /** Keeps the alerts of two installations apart. New alerts get the first, and the others are this pod's earlier ones. */
  readonly installations: readonly [string, ...string[]];
  readonly render: (card: Card, isOver?: boolean) => Annotations;
}

export const jobLabel = { job: 'chatelaine' };

/** The labels of a seal, apart from the two IDs. */
export function sealLabels(configured: AlertLabels): AlertLabels {
  return { ...configured, ...jobLabel, alertname: 'ChatelaineVault', severity: 'critical', step: 'unseal' };
}

const noticeName = 'ChatelaineNotice';

/** Threat: an alert expires because the bot has died, and receivers announce that as resolved. */
const lifetimeMs = 30 * dayMs;

const vaultStatus = { label: 'Vault status', command: botCommand('vault status') };

const showTodo = { label: 'Show to-do list', command: botCommand('secret todo') };

const expiredCard: Card = {
  state: 'info',
  title: 'A notice has expired. Its problem may remain.',
  actions: [showTodo],
};

const untrackedCard: Card = {
  state: 'info',
  title: 'Chatelaine no longer tracks this alert. If its problem remains, another alert covers it.',
  actions: [vaultStatus, showTodo],
};

/** Short, because receivers put it in their titles. */
export function labelOf(...parts: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(parts)).slice(0, 8);
}

export function isAbout(report: IncidentReport, { labels }: Alert, { installations }: AlertContext): boolean {
  return installations.some((each) => labels['incident'] === incidentLabel(report, each));
}

function incidentLabel({ alertname, source, number }: IncidentReport, installation: string): string {
  return labelOf(installation, alertname, source, number);
}

/**
 * Each severity, step and wider scope is an alert of its own, because a new text notifies nobody. The warning of an incident that has become
 * critical keeps firing. The critical alert ends once Vault serves again, or the next outage would notify nobody.
 */
export function alertsWhileOpen(
  report: IncidentReport,
  firing: readonly Alert[],
  context: AlertContext,
): readonly Alert[] {
  const { alertname, source, since, card, step, scope } = report;
  const severity = card.isLoud === true ? 'critical' : 'warning';
  const [installation] = context.installations;
  const own = {
    alertname,
    severity,
    incident: incidentLabel(report, installation),
    ...(source && { source }),
    ...(step && { step }),
    ...(scope && { scope }),
  };
  const isNew = !firing.some(
    ({ labels }) =>
      labels['severity'] === severity &&
      (step === undefined || labels['step'] === step) &&
      (scope !== undefined || labels['scope'] === undefined),
  );
  const title = ['No longer critical, but not over: ', card.title].flat();
  return [...(isNew ? [newAlert(own, Date.parse(since), context)] : []), ...firing].map((alert) =>
    severity === 'warning' && alert.labels['severity'] === 'critical'
      ? ended(alert, { ...card, title }, context)
      : continued(alert, card, context),
  );
}

/** `sentAt` is set if the notice was sent before. It is then only sent again if Alertmanager has forgotten it early. */
export function noticeAlerts(
  { id, card }: Notice,
  sentAt: number | undefined,
  firing: readonly Alert[],
  context: AlertContext,
): readonly Alert[] {
  if (sentAt !== undefined && context.now - sentAt >= noticeLifetimeMs) return [];
  const incident = labelOf(id, card.requestId, context.installations[0]);
  if (sentAt !== undefined && firing.some(({ labels }) => labels['incident'] === incident)) return [];
  const alert = newAlert(
    { alertname: noticeName, severity: 'warning', incident },
    sentAt ?? context.now,
    context,
  );
  return [continued(alert, card, context)];
}

export function isNotice({ labels }: Alert): boolean {
  return labels['alertname'] === noticeName;
}

/** Includes those of other installations, which may be gone. */
export function expiredNotices(firing: readonly Alert[], context: AlertContext): readonly Alert[] {
  return firing
    .filter((alert) => isNotice(alert) && context.now - alert.startsAt >= noticeLifetimeMs)
    .map((alert) => ended(alert, expiredCard, context));
}

export function untracked(alert: Alert, context: AlertContext): Alert {
  return ended(alert, untrackedCard, context);
}

export function ended(alert: Alert, card: Card, { now, render }: AlertContext): Alert {
  const endsAt = now - 1_000;
  return { ...alert, annotations: render(card, true), startsAt: Math.min(alert.startsAt, endsAt), endsAt };
}

function continued(alert: Alert, card: Card, { now, render }: AlertContext): Alert {
  return { ...alert, annotations: render(card), endsAt: now + lifetimeMs };
}

function newAlert(own: AlertLabels, since: number, { now, labels, installations }: AlertContext): Alert {
  const all = { ...labels, ...jobLabel, installation: installations[0], ...own };
  return { labels: all, annotations: {}, startsAt: Math.min(since, now), endsAt: now };
}
