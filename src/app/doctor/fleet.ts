/** Runs the doctor checks for every configured cluster and Vault. */

import { runChecks } from '../../../commands/vault/doctor/run-checks.ts';
import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import type { KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import { mergeVaultReads, type VaultReads } from '../../adapters/external-secrets/vault-reads.ts';
import { type Call, within } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { clusterOf, withoutCluster } from '../../core/names/cluster-prefix.ts';
import type { ClusterName } from '../../core/names/names.ts';
import { type Area, type DoctorCheck, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import {
  clustersOfVault,
  type FleetLayout,
  type FleetMount,
  shownVaultName,
} from '../../core/ports/fleet.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { allVaults, layoutOf } from '../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import type { VaultSection } from '../../setup/config/schema/vault.ts';
import { identityOf } from '../connect/adapters.ts';
import { type FleetConnections, mountsOfVaults } from '../connect/fleet.ts';
import { findingForVault, findingInCluster } from './labels.ts';
import { unmanagedSecretsCheck } from './unmanaged.ts';

/** Returns the ExternalSecrets that were merged and are waiting for their first value. */
export type AwaitingValues = (call: Call) => Promise<ReadonlySet<string>>;

interface Context {
  readonly configuration: Configuration;
  readonly layout: FleetLayout;
  readonly fleet: FleetConnections;
  readonly awaitingValues: AwaitingValues;
}

/**
 * The timeouts for pinging one cluster and for running its checks. Their sum must stay below the doctor's overall
 * timeout for a check, because the finding for that timeout wouldn't say which cluster was slow.
 */
const pingTimeoutMs = 5_000;
const checksTimeoutMs = 22_000;

/**
 * The checks in these areas run once for each KV mount that a cluster uses, because their findings depend on the
 * mount. All other checks run once per cluster.
 */
const mountAreas: readonly Area[] = ['External Secrets', 'Databases'];

/** Returns one check for each Vault and one for each cluster. */
export function fleetChecks(
  configuration: Configuration,
  fleet: FleetConnections,
  awaitingValues: AwaitingValues,
): readonly DoctorCheck[] {
  const layout = layoutOf(configuration);
  const context = { configuration, layout, fleet, awaitingValues };
  return [
    ...allVaults(configuration).map((section) => vaultCheck(context, section)),
    ...namesOf(layout).map((name) => clusterCheck(context, name)),
  ];
}

/**
 * Returns the cluster names to iterate over. If there is only one cluster, it has no name, and the result is
 * `[undefined]`.
 */
function namesOf({ clusters }: Pick<FleetLayout, 'clusters'>): readonly (ClusterName | undefined)[] {
  return clusters.length === 0 ? [undefined] : clusters;
}

/**
 * Returns the functions with which a cluster's doctor checks look up Vault's nodes and database roles, and the name
 * of the bot's own Vault role.
 */
export function vaultLookups(
  { auth }: VaultSection,
  adapter: VaultAdapter | undefined,
): Parameters<KubernetesAdapter['inspectors']>[0] {
  return {
    replicas: async (call) => adapter?.vault.replicas(call) ?? [],
    staticRole: async (role, call) => adapter?.vault.staticRole(role, call),
    dynamicRole: async (role, call) => adapter?.vault.dynamicRole(role, call),
    ...('kubernetes' in auth ? { role: auth.kubernetes.role } : {}),
  };
}

function vaultCheck(context: Context, section: VaultSection): DoctorCheck {
  const { configuration, layout, fleet } = context;
  const inspect = async (call: Call): Promise<readonly Finding[]> => {
    try {
      await fleet.assertUniqueVault(section.name, call.signal);
    } catch (error) {
      if (!isKnownError(error, 'config-invalid')) throw error;
      return [findingsFor('Vault').fromError('error', error)];
    }
    const checks = layout.mounts
      .filter(({ vault }) => vault === section.name)
      .map((mount) => fleet.vaultOf(mount).inspector((limited) => readsOf(context, mount, limited)));
    return withoutRepeats(await runChecks(checks, call, checksTimeoutMs));
  };
  const vault = configuration.vaults.length > 0 ? section.name : undefined;
  return {
    area: 'Vault',
    inspect: async (call) =>
      (await inspect(call)).map((each) => ({ ...findingForVault(each, vault), vault })),
  };
}

/** Collects the Vault paths and database roles that are read by any of the clusters that use this mount. */
async function readsOf(context: Context, mount: FleetMount, call: Call): Promise<VaultReads> {
  const all = await Promise.all(
    namesOf(mount).map(async (name) =>
      context.fleet.clusterOf(name, mount).objects.vaultReads(await awaitingIn(context, name, call), call),
    ),
  );
  return mergeVaultReads(all);
}

/**
 * Returns one cluster's ExternalSecrets that are waiting for their first value, as `namespace/name`. A stored name
 * without a cluster prefix belongs to the bot's own cluster.
 */
async function awaitingIn(
  { awaitingValues, layout }: Context,
  cluster: ClusterName | undefined,
  call: Call,
): Promise<ReadonlySet<string>> {
  const names = [...(await awaitingValues(call))];
  return new Set(names.filter((name) => (clusterOf(name) ?? layout.home) === cluster).map(withoutCluster));
}

function clusterCheck(context: Context, name: ClusterName | undefined): DoctorCheck {
  const inspect = async (call: Call): Promise<readonly Finding[]> => {
    const problem = await findAccessProblem(context, name, call);
    if (problem !== undefined) return [problem];
    return withoutRepeats(await runChecks(checksIn(context, name), call, checksTimeoutMs));
  };
  return {
    area: 'Kubernetes',
    inspect: async (call) => (await inspect(call)).map((finding) => findingInCluster(finding, name)),
  };
}

function adapterOf(
  { configuration, layout, fleet }: Omit<Context, 'awaitingValues'>,
  name: ClusterName | undefined,
): KubernetesAdapter {
  return fleet.clusterOf(name, mountsOfVaults(configuration, layout, name)[0]?.mount ?? layout.main);
}

/** Reports a cluster that can't be used with one finding, instead of one for each check that would fail. */
async function findAccessProblem(
  context: Context,
  name: ClusterName | undefined,
  call: Call,
): Promise<Finding | undefined> {
  const adapter = adapterOf(context, name);
  try {
    await within(call, pingTimeoutMs, 'connecting to the API server', async (limited) => {
      await adapter.ping(limited);
      // Wait for the caches, because only while filling them does the bot notice that a cluster is configured twice
      // or has too many objects. If the caches are slow, run the checks anyway.
      const caches = [adapter, context.fleet.home].map(({ objects }) => objects.waitForCaches(limited));
      await Promise.allSettled(caches);
    });
    await adapter.ping(call);
    return undefined;
  } catch (error) {
    call.signal.throwIfAborted();
    if (!isKnownError(error)) throw error;
    const problem = error.code === 'deadline-passed' ? 'the API server isn’t responding' : error.problem;
    const isRemote = name !== context.layout.home;
    const fix =
      isRemote && error.code !== 'cache-not-ready'
        ? `Check the entry for ${name} in \`clusters\`, its token, and the network path to the cluster. See “Troubleshooting” in docs/clusters.md.`
        : error.next;
    return findingsFor('Kubernetes').error(problem, 'nothing else was checked in this cluster', fix);
  }
}

function checksIn(context: Context, name: ClusterName | undefined): readonly DoctorCheck[] {
  const { configuration, layout, fleet } = context;
  const all = mountsOfVaults(configuration, layout, name);
  const used = all.filter(({ mount }) => name === undefined || mount.clusters.includes(name));
  const unlistedMounts = all.filter((each) => !used.includes(each)).map(({ identity }) => identity);
  const vaults = allVaults(configuration);
  const unlisted = vaults
    .filter((section) => !used.some(({ mount }) => mount.vault === section.name))
    .map((section) => ({ name: section.name, identity: identityOf(section, section.mount) }));
  const perMount = used.flatMap(({ mount }, at) => {
    const section = vaults.find((each) => each.name === mount.vault) ?? configuration.vault;
    const checks = fleet.clusterOf(name, mount).inspectors({
      ...vaultLookups(section, fleet.vaultOf(mount)),
      awaitingValues: (call) => awaitingIn(context, name, call),
      fleet: {
        used: used.map(({ identity }) => identity),
        unlisted,
        unlistedMounts,
        isSharedRemotely: name !== layout.home && clustersOfVault(layout, mount.vault).length > 1,
      },
    });
    const vault = shownVaultName(layout, mount.vault);
    return checks
      .filter(({ area }) => at === 0 || mountAreas.includes(area))
      .map((check) => ({
        ...check,
        inspect: async (call: Call) =>
          (await check.inspect(call)).map((each) => findingForVault(each, vault)),
      }));
  });
  return [...perMount, unmanagedSecretsCheck(used.map(({ mount }) => fleet.clusterOf(name, mount)))];
}

/**
 * Removes duplicate findings. They arise because the checks run once for each mount, and some of their findings are
 * the same for every mount.
 */
function withoutRepeats(findings: readonly Finding[]): readonly Finding[] {
  const keyOf = ({ area, state, what, evidence }: Finding): string =>
    // Ignore the evidence of a passed check, because it may differ between two runs, as a measured clock offset does.
    JSON.stringify([area, state, what, state === 'ok' ? '' : evidence]);
  return uniqueBy(findings, keyOf);
}

/** The namespaces of all clusters. Undefined if those of any cluster can't be read. */
export async function namespacesOfFleet(
  configuration: Configuration,
  fleet: FleetConnections,
  call: Call,
): Promise<readonly string[] | undefined> {
  const layout = layoutOf(configuration);
  const lists = await Promise.all(
    namesOf(layout).map((name) =>
      within(call, 2 * pingTimeoutMs, 'listing namespaces', (limited) =>
        adapterOf({ configuration, layout, fleet }, name).objects.namespaces(limited),
      ).catch(() => undefined),
    ),
  );
  return lists.includes(undefined) ? undefined : lists.flatMap((each) => each ?? []);
}
