/** Chooses URLs for Vault's nodes that its certificate is valid for. */

import { addressCoveredBy } from '../../../core/names/vault-address.ts';
import type { VaultPod } from '../../../core/ports/survey.ts';
import type { InitOptions } from '../options.ts';

/** A node that the certificate doesn't cover is only unchecked: the certificate may be a proxy's, or another node's. */
export async function chooseNodeNames(
  { prompt, ports, call }: InitOptions,
  pods: readonly VaultPod[],
): Promise<readonly VaultPod[]> {
  if (!pods.some(({ address }) => address.startsWith('https:'))) return pods;
  const names = await ports.certificateNames(call);
  const unchecked = pods
    .filter(({ address }) => addressCoveredBy(address, names) === undefined)
    .map(({ address }) => new URL(address).hostname);
  const reason =
    names.length === 0 ? 'couldn’t read a trusted certificate' : 'found a certificate for other names';
  prompt.say(
    unchecked.length === 0
      ? '✓ The certificate at VAULT_ADDR is valid for the node names in vault.replicas'
      : `▲ Couldn’t check that Vault’s certificate is valid for ${unchecked.join(', ')}: init ${reason} at VAULT_ADDR. Before you deploy, make sure that vault.replicas uses names that the certificate has, which often end in .svc.cluster.local. Otherwise the bot reports those nodes as unreachable.`,
  );
  return pods.map((pod) => ({ ...pod, address: addressCoveredBy(pod.address, names) ?? pod.address }));
}
