/** Does for a simulated issuer what an admin would do in Vault and in the cluster. */

import { Namespace } from '../../src/core/names/names.ts';
import { checkVaultSettings, issuerVaultSettings } from '../../src/features/init/vault/required-settings.ts';
import { vaultTargetOf } from '../../src/features/init/vault/target.ts';
import { Configuration } from '../../src/setup/config/schema/schema.ts';
import type { JsonObject, Manifest } from '../kubernetes/api/kube-object.ts';
import type { KubernetesStandIn } from '../kubernetes/stand-in.ts';
import type { VaultStandIn } from '../vault/stand-in.ts';
import { waitFor } from '../wait-for.ts';

type Values = Readonly<Record<string, string>>;

export interface SimulatedIssuer {
  /** Its item in `worker.issuers`. */
  readonly settings: JsonObject & { readonly secretName?: string };
  /** The contents of its admin Secret. */
  readonly admin: Values;
  /** The first version of each path. A path is `NAMESPACE/APP`, and gets an ExternalSecret and a Deployment. */
  readonly secrets: Readonly<Record<string, Values>>;
}

export async function prepareIssuers(
  { kubernetes, vault }: { readonly kubernetes: KubernetesStandIn; readonly vault: VaultStandIn },
  issuers: readonly SimulatedIssuer[],
  configuration: object,
): Promise<void> {
  await createRoles(vault, configuration);
  const namespace = 'chatelaine-worker';
  addNamespace(kubernetes, namespace);
  for (const { settings, admin } of issuers) {
    if (settings.secretName === undefined) continue;
    const data = Object.fromEntries(Object.entries(admin).map(([key, value]) => [key, btoa(value)]));
    kubernetes.put({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: settings.secretName, namespace },
      data,
    });
  }
  for (const [path, data] of issuers.flatMap(({ secrets }) => Object.entries(secrets))) {
    vault.write(path, data, 'admin');
    await addApp(kubernetes, path);
  }
}

/** Applies the policies and roles of `chatelaine init vault`. */
async function createRoles({ url, rootToken }: VaultStandIn, configuration: object): Promise<void> {
  const target = vaultTargetOf(Configuration.parse(configuration), Namespace.parse('chatelaine'));
  for (const { path, body } of [...issuerVaultSettings(target), ...checkVaultSettings(target)]) {
    const headers = { 'x-vault-token': rootToken };
    const answer = await fetch(`${url}/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${path}: ${answer.status}`);
  }
}

function addNamespace(kubernetes: KubernetesStandIn, name: string): void {
  if (kubernetes.object('Namespace', undefined, name) === undefined)
    kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
}

async function addApp(kubernetes: KubernetesStandIn, path: string): Promise<void> {
  const [namespace = '', name = ''] = path.split('/');
  addNamespace(kubernetes, namespace);
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: path } }],
    },
  });
  await waitFor(() => kubernetes.object('Secret', namespace, name) !== undefined, `${path} to sync`, 20_000);
  kubernetes.put(deploymentOf(namespace, name));
  const isReady = (): boolean =>
    kubernetes.object('Deployment', namespace, name)?.status?.['readyReplicas'] === 1;
  await waitFor(isReady, `${path} to start`, 20_000);
}

function deploymentOf(namespace: string, name: string): Manifest {
  const labels = { app: name };
  const container = {
    name: 'app',
    image: `registry.example.org/${name}:1`,
    envFrom: [{ secretRef: { name } }],
    readinessProbe: { httpGet: { path: '/', port: 8080 } },
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  };
}
