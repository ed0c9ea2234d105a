/** Presents the outages that an overview found. */

import { botCommand } from '../../core/cards/bot-command.ts';
import { type Action, capitalise } from '../../core/cards/card.ts';
import { describeSyncProblem } from '../../core/ports/sync-health.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import { describeOutage, describeProblem } from '../health/wording.ts';
import { lossTitles } from '../lost-data/cards.ts';
import type { Outage, VaultOutage } from './health.ts';

export const showVaultStatus: Action = { label: 'Vault status', command: botCommand('vault status') };

/** Names the Vault if there are several. */
export function outageTitle(outage: Outage): string {
  if (outage.code === 'sync-down') return capitalise(describeSyncProblem(outage.problem));
  return `${outage.vault === undefined ? '' : `${outage.vault}: `}${describeVaultOutage(outage)}`;
}

/** For the views of secrets, where a node that is down changes nothing else. */
export function outageLine(outage: Outage): string {
  return `${outageTitle(outage)}${outage.code === 'nodes-down' ? ', but Vault is still serving secrets' : ''}.`;
}

export function describeVaultOutage(outage: VaultOutage): string {
  if (outage.code === 'data-lost') return lossTitles[outage.loss.code];
  if (outage.code === 'certificate-expiring') return 'Vault’s TLS certificate expires soon';
  return describeOutage(outage.replicas, outage.fault) ?? describeProblem(outage);
}

export function outageFacts(outages: readonly Outage[]): ResultFacts {
  if (outages.length === 0) return {};
  return {
    outages: outages.map((each) =>
      each.code === 'sync-down'
        ? { code: each.code, cluster: each.problem.cluster }
        : { code: each.code, vault: each.vault },
    ),
  };
}
