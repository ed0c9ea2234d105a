/** Warns a dry run if its syncs may read from an OpenBao standby that the bot can't wait for. */

import { isActiveService } from '../../../core/names/vault-address.ts';
import type { PlanStep } from '../../../core/plan.ts';
import { mayHideReadingStandbys } from '../../../core/ports/vault-health.ts';
import type { CommandContext } from '../command.ts';

export async function noteStaleReads(
  { vault, cluster, secretSync, call, addNote }: CommandContext,
  steps: readonly PlanStep[],
): Promise<void> {
  if (!call.isDryRun || !steps.some(({ action }) => action === 'sync') || !cluster.health().ready) return;
  if (secretSync.stores().every(({ server }) => server === undefined || isActiveService(server))) return;
  if (mayHideReadingStandbys(await vault.replicas(call))) addNote?.('stale-reads');
}
