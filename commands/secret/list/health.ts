/** Finds out which secrets of `secret list` don't sync, and whether Vault or External Secrets is the cause. */

import { waitAtMost } from '../../../src/core/async/promises.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { shownVaultName } from '../../../src/core/ports/fleet.ts';
import { joinOutages, outagesAmong, type SyncOutage } from '../../../src/core/ports/sync-health.ts';
import { isLoginFault } from '../../../src/core/ports/vault-health.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { describeOutage } from '../../../src/workflows/health/wording.ts';
import { lossTitles } from '../../../src/workflows/lost-data/cards.ts';
import { type OpenLoss, readKnownLosses } from '../../../src/workflows/lost-data/open-losses.ts';
import { secretsAwaitingValues } from '../../../src/workflows/proposals/stored-proposals.ts';
import type { ListSources, MountSecrets } from './sources.ts';

export interface Health {
  /** By the name of the Vault. */
  readonly outages: ReadonlyMap<string, string>;
  /** Why a Vault that has an active node doesn't work. Its metadata may still be readable. */
  readonly faults: readonly string[];
  /** The broken parts of External Secrets that the statuses of the listed secrets don't show yet. */
  readonly syncOutages: readonly SyncOutage[];
  /** The names of the secrets that don't sync, although they aren't waiting for a first value. */
  readonly notSyncing: ReadonlySet<string>;
  readonly waiting: ReadonlySet<string>;
}

export async function readHealth(
  { gitops, call, records, noSigningKey }: CommandContext,
  { all, mounts }: Pick<ListSources, 'all' | 'mounts'>,
): Promise<Health> {
  const notReady = all.filter(({ ready }) => ready.status !== 'True').map(formatObjectName);
  const awaiting = notReady.length === 0 ? new Set() : await secretsAwaitingValues(gitops, call);
  // Ask Vault directly whether it is sealed. The ExternalSecrets may still be Ready, because External Secrets
  // notices only at their next refresh, up to an hour later.
  const [vaults, losses] = await Promise.all([
    findOutages(mounts),
    readKnownLosses({ records, call, noSigningKey }),
  ]);
  return {
    ...vaults,
    faults: [...losses.flatMap((each) => describeLoss(each, mounts)), ...vaults.faults],
    syncOutages: outagesAmong(
      joinOutages(mounts.flatMap(({ context }) => context.secretSync.syncHealth())),
      all.filter(({ ready }) => ready.status === 'True'),
    ),
    notSyncing: new Set(notReady.filter((name) => !awaiting.has(name))),
    waiting: new Set(notReady.filter((name) => awaiting.has(name))),
  };
}

/** The list comes from caches, so it doesn't wait for a hanging Vault. The check continues, and the next list has its result. */
const faultWaitMs = 1_000;

/** Describes each Vault that is sealed, unreachable or failing. Names it if there are several. */
async function findOutages(mounts: readonly MountSecrets[]): Promise<Pick<Health, 'outages' | 'faults'>> {
  const vaults = new Map(mounts.map(({ context }) => [context.view.vault, context]));
  const outages = await Promise.all(
    [...vaults].map(async ([name, { vault, call, clock, fleet }]) => {
      const nodes = await vault.replicas(call);
      const hasLeader = nodes.some(({ state }) => state === 'active');
      const fault = hasLeader ? await waitAtMost(clock, faultWaitMs, vault.fault(call)) : undefined;
      // The CLI knows no nodes if it has no address for Vault. The bot's own login says nothing about the syncs.
      const outage = nodes.length === 0 || isLoginFault(fault) ? undefined : describeOutage(nodes, fault);
      const hasOthers = fleet.mounts.some((each) => each.vault !== name);
      return outage === undefined
        ? []
        : { name, hasLeader, title: hasOthers ? `${name}: ${outage}` : outage };
    }),
  );
  const { failing = [], down = [] } = Object.groupBy(outages.flat(), ({ hasLeader }) =>
    hasLeader ? 'failing' : 'down',
  );
  return {
    outages: new Map(down.map(({ name, title }) => [name, title])),
    faults: failing.map(({ title }) => title),
  };
}

/** Leaves out a Vault that isn't listed. */
function describeLoss({ instance, incident }: OpenLoss, mounts: readonly MountSecrets[]): readonly string[] {
  const listed = mounts.find(({ context: { view, fleet } }) => view.vault === (instance ?? fleet.main.vault));
  if (listed === undefined) return [];
  const name = shownVaultName(listed.context.fleet, listed.context.view.vault);
  return [`${name === undefined ? '' : `${name}: `}${lossTitles[incident.loss.code]}`];
}
