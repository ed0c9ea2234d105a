/** The options that the monitors of all kinds of incidents share. */

import type { Card } from '../../core/cards/card.ts';
import { targetCommandsInCard } from '../../core/cards/commands.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { IncidentRules, Incidents } from '../../workflows/health/incident.ts';
import { aboutVault } from '../../workflows/health/named-vault.ts';
import type { Leading } from '../tasks.ts';
import type { Chain } from './decide.ts';
import type { IncidentStoreOptions } from './incident-store.ts';

export interface SharedMonitorOptions
  extends Pick<
      IncidentStoreOptions<Incidents>,
      'records' | 'surface' | 'place' | 'role' | 'clock' | 'log' | 'pollMs'
    >,
    Pick<Leading, 'apiServerOutage'> {
  readonly rules: IncidentRules;
  /** Returns what all monitors know, from memory. */
  readonly chain: () => Chain;
  readonly isQuiet: () => boolean;
  /** The bot's own cluster, if several are configured. The snapshots and any in-cluster Vault URL are there. */
  readonly home?: ClusterName | undefined;
}

/** For an observer that reads the cached cluster. */
export function withClusterTiming(options: SharedMonitorOptions) {
  return { ...options, everyMs: Math.min(10_000, options.rules.graceMs / 4), timeoutMs: 10_000 };
}

export function withVaultAndCluster(
  card: Card,
  shownName: string | undefined,
  { home }: SharedMonitorOptions,
): Card {
  return aboutVault(shownName, targetCommandsInCard(card, { cluster: home }));
}
