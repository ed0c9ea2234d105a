/** Finds entries of `clusters`, `vaults` and `grants` that contradict each other. */

import { isPlaintextOverNetwork } from '../../../adapters/clients/kubernetes/kubeconfig.ts';
import { isSameVault } from '../../../core/names/vault-address.ts';
import { trimEndSlashes, trimSlashes } from '../../../core/text.ts';
import { matchesPattern } from '../../../engine/permissions/patterns.ts';
import { addressesOf, allVaults, mountsOf, vaultNamesOf } from '../fleet-layout.ts';
import type { ClusterEntry } from '../schema/clusters.ts';
import type { Configuration } from '../schema/schema.ts';
import type { VaultSection } from '../schema/vault.ts';
import { mountListProblems } from './mounts.ts';
import { formatKey, type Problem, problemIf, within } from './schema.ts';

export function fleetProblems(configuration: Configuration): readonly Problem[] {
  const { clusters } = configuration;
  return [
    ...vaultProblems(configuration),
    ...repeats(clusters, (a, b) => a.name === b.name).map(([at, first]) => ({
      key: ['clusters', at, 'name'],
      problem: `is already the name of clusters[${first}]`,
    })),
    ...localProblems(clusters),
    ...mountListProblems(configuration),
    ...within(['clusters'], clusters, (entry) => [
      ...connectionProblems(entry),
      ...vaultListProblems(configuration, entry),
    ]),
    ...sameServerProblems(configuration),
  ];
}

/** Finds duplicates. For each item that equals an earlier one, returns its index and the index of the earlier item. */
function repeats<Item>(
  items: readonly Item[],
  isSame: (one: Item, other: Item) => boolean,
): readonly (readonly [at: number, first: number])[] {
  return items.flatMap((item, at) => {
    const first = items.slice(0, at).findIndex((earlier) => isSame(earlier, item));
    return first < 0 ? [] : [[at, first] as const];
  });
}

/** Converts an index into `allVaults` to that Vault's key in the configuration: `vault` or `vaults[n]`. */
function vaultKey(at: number): Problem['key'] {
  return at === 0 ? ['vault'] : ['vaults', at - 1];
}

function isSameNamespace(one: VaultSection, other: VaultSection): boolean {
  return trimSlashes(one.namespace ?? '') === trimSlashes(other.namespace ?? '');
}

function vaultProblems(configuration: Configuration): readonly Problem[] {
  const vaults = allVaults(configuration);
  const { clusters } = configuration;
  const used = new Set(clusters.flatMap((entry) => vaultNamesOf(configuration, entry)));
  return [
    ...repeats(vaults, (a, b) => a.name === b.name).map(([at, first]) => ({
      key: [...vaultKey(at), 'name'],
      problem: `is already the name of ${first === 0 ? 'the main Vault (vault.name)' : formatKey(vaultKey(first))}`,
    })),
    ...repeats(vaults, (a, b) => isSameVault(a.address, b.address) && isSameNamespace(a, b)).map(
      ([at, first]) => ({
        key: [...vaultKey(at), 'address'],
        problem: `is the same as ${formatKey(vaultKey(first))}.address. Use a URL that reaches this Vault from the bot’s cluster, and put its in-cluster URL in knownAs. For another mount of the same Vault, use otherMounts`,
      }),
    ),
    ...vaults.flatMap((vault, at) =>
      repeats(mountsOf(vault), (a, b) => a === b).map(([mount]) => ({
        key: [...vaultKey(at), 'otherMounts', mount - 1],
        problem: 'is already listed as a mount of this Vault',
      })),
    ),
    ...configuration.vaults.flatMap(({ name }, at) =>
      problemIf(
        clusters.length > 0 && !used.has(name),
        ['vaults', at],
        'isn’t used by any cluster. Add its name to a cluster’s vaults, or remove it',
      ),
    ),
    ...(clusters.length === 0 ? ambiguousUrlProblems(configuration, vaults, ['vaults']) : []),
  ];
}

/**
 * Reports two Vaults of one cluster that share a URL. The bot uses a secret store's URL to tell which Vault the store
 * reads, so each URL must belong to only one of them.
 */
function ambiguousUrlProblems(
  configuration: Configuration,
  vaults: readonly VaultSection[],
  key: Problem['key'],
): readonly Problem[] {
  const sharesUrl = (a: VaultSection, b: VaultSection): boolean =>
    isSameNamespace(a, b) &&
    !isSameVault(a.address, b.address) &&
    addressesOf(a).some((one) => addressesOf(b).some((other) => isSameVault(one, other)));
  const keyOf = (at: number): string =>
    formatKey(vaultKey(allVaults(configuration).findIndex((each) => each === vaults[at])));
  return repeats(vaults, sharesUrl).map(([at, first]) => ({
    key,
    problem: `makes one cluster use both ${keyOf(first)} and ${keyOf(at)}, which share a URL in address or knownAs. The bot couldn’t tell which one a secret store reads`,
  }));
}

function localProblems(clusters: readonly ClusterEntry[]): readonly Problem[] {
  if (clusters.length > 0 && !clusters.some(({ local }) => local))
    return [{ key: ['clusters'], problem: 'must include the bot’s own cluster, with local: true' }];
  return repeats(clusters, (a, b) => a.local && b.local).map(([at, first]) => ({
    key: ['clusters', at, 'local'],
    problem: `is already set for clusters[${first}]. Only the cluster that the bot runs in is local`,
  }));
}

const serverKeys = ['server', 'tokenFile', 'caFile'] as const;
const kubeconfigKeys = ['kubeconfig', 'context'] as const;

function connectionProblems(entry: ClusterEntry): readonly Problem[] {
  const refuse = (keys: readonly (keyof ClusterEntry)[], problem: string): readonly Problem[] =>
    keys.filter((key) => entry[key] !== undefined).map((key) => ({ key: [key], problem }));
  if (entry.local)
    return refuse(
      [...serverKeys, ...kubeconfigKeys],
      'can’t be set for the local cluster. Set it under kubernetes',
    );
  if (entry.kubeconfig !== undefined) return refuse(serverKeys, 'can’t be used together with kubeconfig');
  if (entry.server === undefined)
    return [{ key: [], problem: 'must have server and tokenFile, or kubeconfig, or local: true' }];
  return [
    ...refuse(['context'], 'can only be used with kubeconfig'),
    ...(entry.tokenFile === undefined ? [{ key: ['tokenFile'], problem: 'is required with server' }] : []),
    ...(isPlaintextOverNetwork(entry.server) ? refuse(['server'], 'must start with https://') : []),
  ];
}

function vaultListProblems(configuration: Configuration, entry: ClusterEntry): readonly Problem[] {
  const all = allVaults(configuration);
  const names = vaultNamesOf(configuration, entry);
  const known = all.map(({ name }) => name);
  return [
    ...within(['vaults'], names, (name) =>
      problemIf(!known.includes(name), [], `must be the name of a configured Vault: ${known.join(', ')}`),
    ),
    ...problemIf(
      entry.local && !names.includes(configuration.vault.name),
      ['vaults'],
      'must include the main Vault (vault.name), because this is the local cluster',
    ),
    ...ambiguousUrlProblems(
      configuration,
      all.filter(({ name }) => names.includes(name)),
      ['vaults'],
    ),
  ];
}

function sameServerProblems({ clusters, kubernetes }: Configuration): readonly Problem[] {
  const targets = clusters.map((entry) => {
    const { server, kubeconfig, context = '' } = entry.local ? kubernetes : entry;
    if (kubeconfig !== undefined) return `${kubeconfig}\n${context}`;
    return server && trimEndSlashes(new URL(server).href);
  });
  return repeats(targets, (a, b) => a !== undefined && a === b).map(([at, first]) => ({
    key: ['clusters', at],
    problem: `connects to the same API server as clusters[${first}]`,
  }));
}

/** Finds cluster patterns that match no cluster, with which a grant would silently do nothing. */
export function grantClusterProblems({ grants, clusters }: Configuration): readonly Problem[] {
  const names = clusters.map(({ name }) => name);
  const problem =
    names.length === 0
      ? 'can only be *, because the configuration lists no clusters'
      : `matches none of the configured clusters: ${names.join(', ')}`;
  return within(['grants'], grants, (grant) =>
    within(['clusters'], grant.clusters ?? [], (pattern) =>
      problemIf(pattern !== '*' && !names.some((name) => matchesPattern(pattern, name)), [], problem),
    ),
  );
}
