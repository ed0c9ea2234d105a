/** Checks that the stores can read the mount that the bot writes to. */

import type { Call } from '../../../core/async/call.ts';
import { type Finding, findingsFor, listSome } from '../../../core/ports/doctor.ts';
import { type StoreCause, storeAdvice } from '../../../core/ports/sync-health.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listPages } from '../../clients/kubernetes/list.ts';
import { describeResource } from '../../clients/kubernetes/resources.ts';
import { readStoreAuth } from './auth.ts';
import { fetchStoreCause } from './cause.ts';
import { checkStandbyReads, vaultClientOf } from './standby-reads.ts';
import {
  checkedMountOf,
  layoutInOwnVault,
  pointsAtMount,
  readStore,
  type StoreSummary,
  storeResource,
  type VaultIdentity,
} from './stores.ts';

const findings = findingsFor('External Secrets');

export interface InspectedStore extends StoreSummary {
  readonly auth?: { readonly mountPath: string; readonly role: string };
  readonly cause?: StoreCause | undefined;
}

/** Reads the stores from the API server, so that they are known even if the caches never fill. */
export async function readStores(api: KubernetesApi, call: Call): Promise<readonly InspectedStore[]> {
  const kinds = ['ClusterSecretStore', 'SecretStore'] as const;
  const found = await Promise.all(
    kinds.map(async (kind) => {
      const [where, activity] = [{ kind }, `listing each ${kind}`];
      const pages = listPages({ verb: 'list', where, activity }, (query) =>
        api.get(where, activity, call, query),
      );
      const objects: unknown[] = [];
      for await (const { items } of pages) objects.push(...(items ?? []));
      return objects.map((object) => {
        const auth = readStoreAuth(object)?.login;
        return { ...readStore(kind, object), auth };
      });
    }),
  );
  const stores = found.flat();
  const failing = stores
    .filter(({ ready, vault }) => vault && ready.status === 'False')
    .slice(0, maxExplained);
  return Promise.all(
    stores.map(async (store) =>
      failing.includes(store) ? { ...store, cause: await fetchStoreCause(api, store, call) } : store,
    ),
  );
}

const maxExplained = 10;

export interface StoreExpectations {
  readonly vault: VaultIdentity;
  /** The role with which the bot itself logs in to Vault. */
  readonly role?: string;
  /** Absent if only one cluster and one mount are configured. */
  readonly fleet?: FleetExpectations | undefined;
}

interface FleetExpectations {
  /** All the mounts that this cluster uses. */
  readonly used: readonly VaultIdentity[];
  /** The configured Vaults that are missing from this cluster's `vaults` setting. */
  readonly unlisted: readonly { readonly name: string; readonly identity: VaultIdentity }[];
  /** The configured mounts that belong to this cluster's Vaults, but are missing from its `mounts` setting. */
  readonly unlistedMounts: readonly VaultIdentity[];
  /** Whether this is a remote cluster that shares the Vault with another cluster. */
  readonly isSharedRemotely: boolean;
}

const storeManifest = 'manifests/external-secrets/cluster-secret-store.yaml';

/** Checks which Vault the stores use, and whether they are Ready. */
export function checkStores(
  stores: readonly InspectedStore[],
  { vault, role, fleet }: StoreExpectations,
  replicas: readonly Replica[],
): readonly Finding[] {
  const ours = stores.filter((store) => pointsAtMount(store, vault));
  const { used = [vault], unlisted = [], isSharedRemotely = false } = fleet ?? {};
  const elsewhere = stores.filter(
    (store) => store.vault !== undefined && used.every((each) => layoutInOwnVault(store, each) === undefined),
  );
  const others = elsewhere.filter((store) =>
    unlisted.every(({ identity }) => layoutInOwnVault(store, identity) === undefined),
  );
  const notListed = [...checkUnlistedVaults(elsewhere, unlisted), ...checkUnlistedMounts(stores, fleet)];
  const places = used.map(({ addresses, mount }) => `${addresses.join(' or ')}, mount ${mount}`);
  const expected = `the bot writes to ${listSome(places)}`;
  if (!used.some((each) => stores.some((store) => pointsAtMount(store, each)))) {
    const fix = `Add the stores’ Vault URL to vault.knownAs, or apply ${storeManifest} with your Vault URL.`;
    return [
      ...notListed,
      findings.error(
        'no store reads the mount that the bot writes to',
        `${listSome(stores.map(describeStore)) || 'there is no store'}; ${expected}`,
        fix,
      ),
    ];
  }
  return [
    ...ours.flatMap((store) => checkStore(store, role)),
    ...notListed,
    ...(isSharedRemotely ? checkServiceUrls(ours) : []),
    ...checkStandbyReads(ours.map(vaultClientOf), replicas),
    ...(others.length === 0
      ? []
      : [
          findings.warning(
            'some stores use a different Vault, so the bot ignores their secrets',
            `${listSome(others.map(describeStore))}; ${expected}`,
            'If it is the same Vault under another URL, add that URL to vault.knownAs.',
          ),
        ]),
  ];
}

/**
 * Reports stores that point at a configured Vault that is missing from this cluster's `vaults`. The bot doesn't look
 * for ExternalSecrets that use such a store, so it would report a rotation as verified without having synced them.
 */
function checkUnlistedVaults(
  stores: readonly InspectedStore[],
  unlisted: FleetExpectations['unlisted'],
): readonly Finding[] {
  return unlisted.flatMap(({ name, identity }) => {
    const found = stores.filter((store) => layoutInOwnVault(store, identity) !== undefined);
    if (found.length === 0) return [];
    return findings.error(
      `some stores point at Vault ${name}, which isn’t configured for this cluster, so the bot doesn’t sync their secrets`,
      listSome(found.map(describeStore)),
      `Add ${name} to this cluster’s \`vaults\`. If the stores actually use one of this cluster’s own Vaults, add their URL to that Vault’s \`knownAs\` instead.`,
    );
  });
}

/**
 * Warns about stores that can read a mount that is missing from this cluster's `mounts`. The bot doesn't expect this
 * cluster to use that mount. So while the cluster is unreachable, the bot would report a change in the mount as
 * verified without having checked the cluster.
 */
function checkUnlistedMounts(
  stores: readonly InspectedStore[],
  fleet: FleetExpectations | undefined,
): readonly Finding[] {
  return (fleet?.unlistedMounts ?? []).flatMap((identity) => {
    const found = stores.filter((store) => pointsAtMount(store, identity));
    if (found.length === 0) return [];
    return findings.warning(
      `some stores can read mount ${identity.mount}, which this cluster doesn’t list, so the bot may miss their secrets`,
      listSome(found.map(describeStore)),
      `Add ${identity.mount} to this cluster’s \`mounts\`, or set the \`path\` of these stores to a mount that is already listed.`,
    );
  });
}

/**
 * Reports stores that reach a shared Vault through an in-cluster Service URL. The same Service URL usually leads to a
 * different Vault in each cluster, and the bot can't check which.
 */
function checkServiceUrls(stores: readonly InspectedStore[]): readonly Finding[] {
  const internal = stores.filter(({ vault }) => /\.svc(?:[.:/]|$)/.test(vault?.server ?? ''));
  if (internal.length === 0) return [];
  return [
    findings.unknown(
      'whether an in-cluster URL leads to the Vault that the other clusters use',
      listSome(internal.map(describeStore)),
      'If this cluster runs its own Vault, add that Vault to the top-level `vaults`, and name it in this cluster’s `vaults`.',
    ),
  ];
}

function describeStore(store: InspectedStore): string {
  const { vault, auth } = store;
  if (vault === undefined) return `${describeResource(storeResource(store))} (not a Vault store)`;
  const login = auth === undefined ? '' : `, auth/${auth.mountPath}, role ${auth.role}`;
  return `${describeResource(storeResource(store))} at ${vault.server}, mount ${vault.path ?? 'set in each key'}${login}`;
}

function checkStore(store: InspectedStore, role: string | undefined): readonly Finding[] {
  const { ready, vault, auth, login, cause } = store;
  const name = describeResource(storeResource(store));
  const fix = `Compare the store with ${storeManifest}, and check its Vault role against manifests/vault/setup.sh.`;
  return [
    ready.status === 'True'
      ? findings.ok(`${name} is Ready`, describeStore(store))
      : findings.error(
          `${name} is not Ready, so External Secrets can’t sync from it`,
          `${ready.reason}: ${ready.message}; ${describeStore(store)}`,
          ready.status === 'False' && login
            ? `${storeAdvice({ login, cause, checkedMount: checkedMountOf(store) })}.`
            : fix,
        ),
    ...(vault?.version === 'v1'
      ? [findings.error(`${name} reads the mount as KV v1`, describeStore(store), fix)]
      : []),
    ...(role !== undefined && auth?.role === role
      ? [
          findings.error(
            `${name} logs in with the bot’s own role`,
            `${describeStore(store)}: External Secrets needs read access, which the bot must not have`,
            fix,
          ),
        ]
      : []),
  ];
}
