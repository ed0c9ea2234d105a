/** The port for one replica of Alertmanager. */

import type { Call } from '../async/call.ts';

export type AlertLabels = Readonly<Record<string, string>>;

/** The labels that the bot sets itself, and finds its alerts by. */
export const ownLabels = [
  'alertname',
  'severity',
  'job',
  'installation',
  'incident',
  'source',
  'step',
] as const;

/** Its labels are its identity. Times are in milliseconds since 1970. */
export interface Alert {
  readonly labels: AlertLabels;
  readonly annotations: AlertLabels;
  readonly startsAt: number;
  /** Alertmanager announces the alert as resolved at this time, with its last annotations. */
  readonly endsAt: number;
}

export interface FiringAlerts {
  /** `receivers` are those that the routes have chosen for the alert. */
  readonly alerts: readonly (Alert & { readonly receivers: readonly string[] })[];
  /** Alertmanager's own time. It ignores an earlier end of an alert, unless that is in its past. */
  readonly now: number;
}

export interface Alertmanager {
  readonly url: string;
  /** Includes silenced and inhibited alerts. Throws alertmanager-unreachable. */
  list(labels: AlertLabels, call: Call): Promise<FiringAlerts>;
  /** Safe to repeat. Throws alertmanager-unreachable. */
  post(alerts: readonly Alert[], call: Call): Promise<void>;
}
