/** Describes an incident for a receiver that keeps its own list of what is open, such as Alertmanager. */

import type { Card } from '../../core/cards/card.ts';

export interface IncidentReport {
  /** The kind of incident. */
  readonly alertname: string;
  /** The Vault or mount, unless it is the main one. */
  readonly source: string | undefined;
  /** Tells the incidents of one kind and source apart. Absent if only one can be open. */
  readonly number: number | undefined;
  readonly since: string;
  readonly card: Card;
  /** Names what a person has to do now. People are notified again when such a step comes up. */
  readonly step?: string | undefined;
  /** Set while only the bot is known to be affected. People are notified again when the problem spreads. */
  readonly scope?: 'bot' | undefined;
  /** Whether the problem is gone. The incident stays a while longer, in case it returns. */
  readonly isOver: boolean;
}

export interface IncidentReports {
  readonly incidents: readonly IncidentReport[];
  /** Whether this pod is the leader and has read the stored incidents, so that it misses none of them. */
  readonly isComplete: boolean;
}

export function joinReports(all: readonly IncidentReports[]): IncidentReports {
  return {
    incidents: all.flatMap(({ incidents }) => incidents),
    isComplete: all.every(({ isComplete }) => isComplete),
  };
}
