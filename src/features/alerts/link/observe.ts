/** Observes External Secrets and the stores of each mount. */

import type { Call } from '../../../core/async/call.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import type { SecretSync, Store } from '../../../core/ports/secret-sync.ts';
import {
  brokenPartOf,
  type SyncHealth,
  type SyncOutage,
  type SyncProblem,
} from '../../../core/ports/sync-health.ts';

export interface SyncSources {
  readonly id: string;
  readonly vaultName: string;
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'syncHealth' | 'testWebhook' | 'storeCause' | 'stores'>;
}

export interface ObservedSync {
  /** The mount's ID. */
  readonly id: string;
  readonly vault: string;
  readonly caches: ReturnType<Cluster['health']>;
  /** One entry for each cluster whose caches are current. */
  readonly health: readonly SyncHealth[];
  readonly stores: readonly Store[];
}

const webhookAgeMs = 60_000;

/** The slow tests come first, so that no mount's reading ages while another's webhook hangs. */
export async function observeSync(
  mounts: readonly SyncSources[],
  call: Call,
): Promise<readonly ObservedSync[]> {
  await Promise.all(mounts.map(({ secretSync }) => secretSync.testWebhook(webhookAgeMs, call)));
  return Promise.all(mounts.map((mount) => observeMount(mount, call)));
}

async function observeMount(
  { id, vaultName, cluster, secretSync }: SyncSources,
  call: Call,
): Promise<ObservedSync> {
  const [caches, found] = [cluster.health(), secretSync.syncHealth()];
  const stores = found.length === 0 ? [] : secretSync.stores('any-mount');
  const withCause = async (outage: SyncOutage): Promise<SyncOutage> => {
    const { problem } = outage;
    if (problem.code !== 'store-not-ready') return outage;
    const cause = await secretSync.storeCause({ ...problem.store, cluster: problem.cluster }, call);
    return cause === undefined ? outage : { ...outage, problem: { ...problem, cause } };
  };
  const health = found.map(async ({ outages, ...rest }) => {
    // Hundreds of stores can fail together, so ask only about those that an alert would describe.
    const described = [...Map.groupBy(outages, ({ problem }) => incidentPartOf(problem)).values()].map(
      largestOutage,
    );
    return {
      ...rest,
      outages: await Promise.all(
        outages.map(async (each) => (described.includes(each) ? withCause(each) : each)),
      ),
    };
  });
  return { id, vault: vaultName, caches, stores, health: await Promise.all(health) };
}

/** The SecretStores of many namespaces fail together, so those that log in the same way share an incident. */
export function incidentPartOf(problem: SyncProblem): string {
  return problem.code === 'store-not-ready' && problem.store.kind === 'SecretStore'
    ? `${problem.cluster ?? ''} SecretStores ${problem.login.method}`
    : brokenPartOf(problem);
}

/** An alert describes the outage with the most ExternalSecrets. `outages` isn't empty. */
export function largestOutage(outages: readonly SyncOutage[]): SyncOutage {
  return outages.reduce((largest, each) => (each.secrets.length > largest.secrets.length ? each : largest));
}
