/** Keeps the alerts in one Alertmanager equal to the open incidents, and sends it the notices. */

import type { Call } from '../../core/async/call.ts';
import { waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { Alert, Alertmanager } from '../../core/ports/alertmanager.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { IncidentReport, IncidentReports } from '../../workflows/health/incident-report.ts';
import {
  type AlertContext,
  alertsWhileOpen,
  ended,
  expiredNotices,
  isAbout,
  isNotice,
  jobLabel,
  labelOf,
  noticeAlerts,
  untracked,
} from './alerts.ts';
import type { Notice, Notices } from './notices.ts';

export interface SenderOptions extends Pick<AlertContext, 'labels' | 'render'> {
  readonly reports: () => IncidentReports;
  readonly notices: Pick<Notices, 'all'>;
  /** The same for all pods of an installation. Undefined until this pod has reached the API server. */
  readonly installation: () => string | undefined;
  /** Identifies this process, and stands in for the installation until that is known. */
  readonly owner: string;
  /** How long a new leader may need to notice a problem that the last one didn't save. */
  readonly failingMs: number;
  readonly clock: Clock;
  readonly log: Log;
}

/** Alertmanager keeps alerts only in memory, so it has them again this long after a restart. */
const refreshMs = 30_000;

const retryMs = 3_000;

/** How long an alert waits for Alertmanager's list. */
const listWaitMs = 1_500;

/** It stores nothing: Alertmanager's own list shows what an earlier pod has sent. Every pod runs one. */
export class AlertSender {
  readonly #alertmanager: Alertmanager;
  readonly #options: SenderOptions;
  /** When each notice was first sent, by Alertmanager's clock. */
  readonly #sentNotices = new WeakMap<Notice, number>();
  #sent = '';
  /** What fired after this pod's last post, and how far Alertmanager's clock was ahead. They stand in for its list. */
  #firing: readonly Alert[] = [];
  #aheadMs = 0;
  #dueAt = Number.NEGATIVE_INFINITY;
  #problem: string | undefined;
  /** The incidents whose end was sent. If their alert fires again, another pod sees the problem, and may be right. */
  #ended: ReadonlySet<string> = new Set();
  /** When this pod first saw each alert that it has no incident for, since that was last refreshed. */
  #unknownSince: ReadonlyMap<string, number> = new Map();

  constructor(alertmanager: Alertmanager, options: SenderOptions) {
    this.#alertmanager = alertmanager;
    this.#options = options;
  }

  loops(): readonly Loop[] {
    const name = `sending alerts to ${this.#alertmanager.url}`;
    const work = (call: Call): Promise<void> => this.check(call);
    return [
      everyWhileLeading(this.#options, {
        name,
        everyMs: 500,
        timeoutMs: undefined,
        isLeader: () => true,
        work,
      }),
    ];
  }

  problems(): readonly string[] {
    return this.#problem === undefined ? [] : [this.#problem];
  }

  /** Never throws. */
  async flush(signal: AbortSignal): Promise<void> {
    if (this.#hasNews()) await this.#send({ signal, requestId: 'alertmanager' }).catch(() => undefined);
  }

  /** Throws alertmanager-unreachable. */
  async check(call: Call): Promise<void> {
    const { clock } = this.#options;
    if (clock.monotonic() < this.#dueAt && (this.#problem !== undefined || !this.#hasNews())) return;
    try {
      await this.#send(call);
      [this.#problem, this.#dueAt] = [undefined, clock.monotonic() + refreshMs];
    } catch (error) {
      if (isKnownError(error)) [this.#problem, this.#dueAt] = [error.problem, clock.monotonic() + retryMs];
      throw error;
    }
  }

  #hasNews(): boolean {
    const { notices, reports } = this.#options;
    return notices.all.some((each) => !this.#sentNotices.has(each)) || summarise(reports()) !== this.#sent;
  }

  async #send(call: Call): Promise<void> {
    const { clock } = this.#options;
    const listing = this.#alertmanager.list(jobLabel, call);
    const isListed = await waitAtMost(
      clock,
      listWaitMs,
      listing.then(
        () => true,
        () => false,
      ),
    );
    if (isListed !== true) await this.#post(this.#firing, clock.now() + this.#aheadMs, call);
    const { alerts, now } = await listing;
    this.#aheadMs = now - clock.now();
    const reports = await this.#post(alerts, now, call);
    // Only the list shows whether an earlier pod's alert has yet to be ended.
    this.#sent = summarise(reports);
    this.#ended = new Set(reports.incidents.filter(({ isOver }) => isOver).map(idOf));
  }

  /** Returns the reports that it has sent. */
  async #post(firing: readonly Alert[], now: number, call: Call): Promise<IncidentReports> {
    const { labels, render, installation, owner } = this.#options;
    // Read after the wait, in which this pod may have lost the leadership.
    const [reports, notices] = [this.#options.reports(), this.#options.notices.all];
    const installations = [labelOf(installation() ?? owner), labelOf(owner)] as const;
    const context = { now, labels, render, installations };
    const alerts = [
      ...this.#incidentAlerts(reports, firing, context),
      ...(reports.isComplete ? expiredNotices(firing, context) : []),
      ...notices.flatMap((each) => noticeAlerts(each, this.#sentNotices.get(each), firing, context)),
    ];
    if (alerts.length > 0) await this.#alertmanager.post(alerts, call);
    // A notice is only posted once. Another pod's incident isn't kept, because a stale copy would look abandoned.
    const posted = new Set(alerts.map(({ labels }) => labels['incident']));
    const kept = firing.filter((each) => isNotice(each) && !posted.has(each.labels['incident']));
    this.#firing = [...kept, ...alerts.filter(({ endsAt }) => endsAt > now)];
    for (const each of notices) this.#sentNotices.set(each, this.#sentNotices.get(each) ?? now);
    return reports;
  }

  #incidentAlerts(
    { incidents, isComplete }: IncidentReports,
    firing: readonly Alert[],
    context: AlertContext,
  ): readonly Alert[] {
    const left = new Set(firing.filter((each) => !isNotice(each)));
    const take = (report: IncidentReport): readonly Alert[] =>
      [...left].filter((each) => isAbout(report, each, context) && left.delete(each));
    const open = incidents
      .filter(({ isOver }) => !isOver)
      .flatMap((report) => alertsWhileOpen(report, take(report), context));
    const over = incidents
      .filter((report) => report.isOver && !this.#ended.has(idOf(report)))
      .toReversed()
      .flatMap((report) => take(report).map((each) => ended(each, report.card, context)));
    // Only the leader knows all incidents. No other pod can end an alert that this one sent under its own name.
    const judged = context.installations.slice(isComplete ? 0 : 1);
    const unknown = [...left].filter(({ labels }) => judged.includes(labels['installation'] ?? ''));
    return [...open, ...over, ...this.#abandoned(unknown).map((each) => untracked(each, context))];
  }

  /** A pod that has lost the API server reports for itself, so an alert is only abandoned if nobody refreshes it. */
  #abandoned(unknown: readonly Alert[]): readonly Alert[] {
    const { clock, failingMs } = this.#options;
    const now = clock.monotonic();
    const keyOf = ({ labels, endsAt }: Alert): string => JSON.stringify([labels, endsAt]);
    const sinceOf = (alert: Alert): number => this.#unknownSince.get(keyOf(alert)) ?? now;
    this.#unknownSince = new Map(unknown.map((each) => [keyOf(each), sinceOf(each)]));
    return unknown.filter((each) => now - sinceOf(each) >= failingMs + 2 * refreshMs);
  }
}

function idOf({ alertname, source, number, since }: IncidentReport): string {
  return JSON.stringify([alertname, source, number, since]);
}

function summarise({ incidents }: IncidentReports): string {
  return JSON.stringify(incidents.map((each) => (each.isOver ? idOf(each) : each)));
}
