/* Adds the apps that the playground's homelab lacks, so that every kind of rotation has a target. */
import { type JsonObject, valueAt } from '../../../../playground/kubernetes/api/kube-object.ts';
import { addLoginsInTurn } from '../../../../playground/stand-in-scene.ts';
import type { World } from '../../../../playground/world.ts';
import { waitFor } from '../../../support/until.ts';

/** Adds home/wallabag (two logins), home/miniflux (a static role) and home/reports (a dynamic role). */
export async function addDatabaseApps(world: World): Promise<void> {
  const { vault, kubernetes } = world;
  await addLoginsInTurn(world);
  vault.database.create('miniflux', 'miniflux', 365 * 86_400);
  addExternalSecret(world, 'miniflux', {
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault-database' },
    data: [{ secretKey: 'password', remoteRef: { key: 'static-creds/miniflux', property: 'password' } }],
  });
  const generator = { apiVersion: 'generators.external-secrets.io/v1alpha1', kind: 'VaultDynamicSecret' };
  const store = kubernetes.object('ClusterSecretStore', undefined, 'vault');
  kubernetes.put({
    ...generator,
    metadata: { name: 'reports', namespace: 'home' },
    spec: {
      path: 'database/creds/reports',
      provider: valueAt(store, 'spec', 'provider', 'vault') as JsonObject,
    },
  });
  addExternalSecret(world, 'reports', {
    dataFrom: [{ sourceRef: { generatorRef: { ...generator, name: 'reports' } } }],
  });
  const hasPassword = (name: string): boolean =>
    kubernetes.secretValue('home', name, 'password') !== undefined;
  await waitFor(() => ['wallabag', 'miniflux', 'reports'].every(hasPassword), 'the new Secrets', 30_000);
}

export function addExternalSecret({ kubernetes }: World, name: string, spec: JsonObject): void {
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'home' },
    spec: { refreshInterval: '1h', ...spec },
  });
}
