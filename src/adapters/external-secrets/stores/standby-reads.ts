/** Checks whether External Secrets may read outdated values from a Vault standby. */

import { isActiveService } from '../../../core/names/vault-address.ts';
import { type Finding, findingsFor } from '../../../core/ports/doctor.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import { mayHideReadingStandbys, standbyServesReads } from '../../../core/ports/vault-health.ts';
import { describeResource } from '../../clients/kubernetes/resources.ts';
import { type StoreSummary, storeResource } from './stores.ts';

const findings = findingsFor('External Secrets');

/** A store or generator through which External Secrets reads Vault. `what` names it: `ClusterSecretStore vault`. */
export interface VaultClient {
  readonly what: string;
  readonly server: string;
}

export function vaultClientOf(store: StoreSummary): VaultClient {
  return { what: describeResource(storeResource(store)), server: store.vault?.server ?? '' };
}

/**
 * Checks whether External Secrets may read from a standby node. Since OpenBao 2.5, standbys serve reads themselves,
 * with some lag. A sync right after a write can then deliver the old value and still be Ready.
 */
export function checkStandbyReads(
  clients: readonly VaultClient[],
  replicas: readonly Replica[],
): readonly Finding[] {
  return clients.flatMap((client) => {
    const { what, server } = client;
    const pinned =
      replicas.length > 1 ? replicas.find(({ address }) => sameHost(address, server)) : undefined;
    if (pinned !== undefined) return [checkPinned(client, pinned)];
    if (isActiveService(server)) return [];
    if (mayHideReadingStandbys(replicas))
      return [
        findings.note(
          `${what} may read stale data from a standby node`,
          `OpenBao’s standbys serve reads, and the bot doesn’t know the nodes behind ${server}`,
          'If OpenBao has several nodes, list them in vault.replicas, or route this URL only to the active node. Otherwise, a rotation can succeed while a Secret keeps the old value until its next refresh.',
        ),
      ];
    const answering = replicas.filter(standbyServesReads);
    if (replicas.length < 2 || answering.length === 0) return [];
    return [
      findings.warning(
        `${what} may read stale data from a standby node`,
        `${server} may not be the active Service; ${answering.map(({ name, version }) => `${name} ${version}`).join(', ')}`,
        'Set its server to the active Service (vault-active or openbao-active).',
      ),
    ];
  });
}

function sameHost(one: string, other: string): boolean {
  const host = hostOf(one);
  return host !== '' && host === hostOf(other);
}

function hostOf(address: string): string {
  return URL.canParse(address) ? new URL(address).host : '';
}

function checkPinned({ what }: VaultClient, { name, state, address }: Replica): Finding {
  const fix = 'Set its server to the Service that routes to the active node.';
  const evidence = `${address} is ${name}, ${state} now`;
  return state === 'active'
    ? findings.warning(`${what} points at a single Vault node`, evidence, fix)
    : findings.error(`${what} points at a Vault node that is not active`, evidence, fix);
}
