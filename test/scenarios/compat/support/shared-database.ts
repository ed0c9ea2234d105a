/* Sets up two clusters that read one database password, which the bot only rotates after a confirmation. */
import type { ClustersWorld } from '../../../../playground/clusters/world.ts';
import { clustersOf } from '../../../support/fleet-world.ts';
import { ada, Installation } from './installation.ts';
import type { SharedDatabaseSample, SigningKeys } from './releases.ts';
import { runOrThrow } from './scenario.ts';

const path = 'home/paperless';

const confirmation = `/secret policy ${path} db-password --location vault-only --shared-database`;

/** Starts the bot. Production has the database, and an app in staging reads its password too. */
export async function openSharedDatabase(keys: SigningKeys): Promise<Installation<ClustersWorld>> {
  const installation = await Installation.openClusters(keys, 'shared-vault');
  clustersOf(installation.world).staging.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'reports', namespace: 'media' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'db-password', remoteRef: { key: path, property: 'db-password' } }],
    },
  });
  await installation.startBot();
  return installation;
}

export async function replaceMetadata({ world: { vault } }: Installation, metadata: object): Promise<void> {
  await fetch(`${vault.url}/v1/kv/metadata/${path}`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ custom_metadata: metadata }),
  });
}

/** Confirms the shared database with the current code, and returns what it stored. */
export async function sampleSharedDatabase(
  keys: SigningKeys,
  command = confirmation,
): Promise<SharedDatabaseSample> {
  const installation = await openSharedDatabase(keys);
  try {
    await replaceMetadata(installation, {});
    await runOrThrow(installation, command, ada);
    return { path, command, custom: installation.world.vault.custom(path) };
  } finally {
    await installation.close();
  }
}
