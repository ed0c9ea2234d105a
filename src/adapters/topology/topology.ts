/** Reads a cluster's topology with one list for each kind of object. It never reads a Secret. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { databaseKinds } from '../../core/ports/databases.ts';
import type { OwnTopology, Topology } from '../../core/ports/topology.ts';
import { describeSkippedPaths } from '../../core/reasons/unsupported-names.ts';
import { count } from '../../core/text.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import { readOnlySend } from '../clients/kubernetes/read-only.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { type ResourceKind, resources } from '../clients/kubernetes/resources.ts';
import { configMapsOf, readConfigMap, readPodOwner, toApp } from './apps.ts';
import { readHttpRoute, readIngress, readService } from './network.ts';
import { readDatabaseObject, readObjectStore } from './operators.ts';
import { openSecrets, readSecretSpec } from './secrets.ts';
import { indexStores, listSearches, readPushSecret, type VaultAccess } from './stores.ts';

const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout', 'CronJob'] as const;

/** Throws only if the ExternalSecrets can't be listed. Any other kind that can't be is named in `unseen`. */
export async function readTopology(send: Send, vault: VaultAccess, call: Call): Promise<Topology> {
  const unseen: string[] = [];
  const list = async <Item>(
    kind: ResourceKind,
    read: (object: unknown) => Item | undefined,
  ): Promise<readonly Item[]> => {
    try {
      return (await listIfInstalled(send, kind, read, call)) ?? [];
    } catch (error) {
      if (kind === 'ExternalSecret' || !isRecoverable(error, call)) throw error;
      const why = error.status === 403 ? 'this kubeconfig doesn’t have permission' : error.problem;
      unseen.push(`Couldn’t list ${resources[kind].plural}: ${why}.`);
      return [];
    }
  };
  const unsupported = new Set<string>();
  const locate = indexStores(vault.stores, (path) => unsupported.add(path));
  const [specs, workloads, services, ingresses, httpRoutes, pushed] = await Promise.all([
    list('ExternalSecret', readSecretSpec),
    Promise.all(workloadKinds.map((kind) => list(kind, readPodOwner))),
    list('Service', readService),
    list('Ingress', readIngress),
    list('HTTPRoute', readHttpRoute),
    list('PushSecret', (object) => readPushSecret(object, locate)),
  ]);
  const secrets = await openSecrets(specs, locate, vault);
  const owners = workloads.flat();
  const wanted = new Set(owners.flatMap(configMapsOf));
  const [configMaps, databases, objectStores] = await Promise.all([
    list('ConfigMap', (object) => readConfigMap(object, wanted)),
    Promise.all(databaseKinds.map((kind) => list(kind, (each) => readDatabaseObject(kind, each, secrets)))),
    list('ObjectStore', (object) => readObjectStore(object, secrets)),
  ]);
  const sources = { secrets, configMaps: new Map(configMaps) };
  const apps = owners.map((owner) => toApp(owner, sources));
  const isClusterPartial = unseen.length > 0;
  if (secrets.unlistedPaths > 0)
    unseen.push(
      `Keys may be missing, because Vault didn’t list those of ${count(secrets.unlistedPaths, 'path')} that External Secrets reads whole.`,
    );
  if (unsupported.size > 0) unseen.push(describeSkippedPaths([...unsupported].toSorted()));
  return {
    secrets: secrets.contents(),
    searches: listSearches(
      vault.stores,
      specs.map(({ summary }) => summary),
    ),
    apps: [...apps, ...databases.flat().flatMap((each) => each.apps), ...objectStores],
    services,
    routes: [...ingresses, ...httpRoutes].flat(),
    managed: [...pushed.flat(), ...databases.flat().flatMap((each) => each.managed)],
    unseen: unseen.toSorted(),
    isClusterPartial,
  };
}

export function ownTopology(send: Send, vault: Omit<VaultAccess, 'listKeys'>, folder?: string): OwnTopology {
  return { folder, read: (listKeys, call) => readTopology(readOnlySend(send), { ...vault, listKeys }, call) };
}
