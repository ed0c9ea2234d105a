/*
 * Uses each record that an installation with several clusters stores differently. Freezing a release stores what this
 * leaves behind. Only add to it: the samples of earlier releases depend on these names.
 */
import type { ClustersWorld, FleetShape } from '../../../../playground/clusters/world.ts';
import { backupsIssuer } from '../../../../playground/issuers/backups.ts';
import { startGarageStandIn } from '../../../../playground/issuers/garage.ts';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import { clustersOf } from '../../../support/fleet-world.ts';
import { ada, Installation, robin } from './installation.ts';
import { hasRecord, journalOf, roleOf } from './leases.ts';
import { locksByOperation, recordLeases } from './observations.ts';
import { listOperations } from './product.ts';
import type { ClustersSample, SigningKeys } from './releases.ts';
import { mergeAndApply, requestLink, runOrThrow } from './scenario.ts';

export const frozenShapes: readonly FleetShape[] = ['shared-vault', 'vault-per-cluster'];

/** Runs the scenario on the current code, and returns what it stored. */
export async function sampleClusters(keys: SigningKeys, shape: FleetShape): Promise<ClustersSample> {
  const garage = await startGarageStandIn();
  const installation = await Installation.openClusters(keys, shape, [
    backupsIssuer(garage, { initialId: undefined }),
  ]);
  try {
    const versions = recordLeases(installation);
    await installation.startBot();
    const run = (line: string): Promise<void> => runOrThrow(installation, line, ada);
    // A link doesn't write over a later version, and the sample is restored into a Vault that has only the first.
    const link = await requestLink(installation, 'staging:media/preview api-key');
    await run('/secret rotate media/jellyfin api-key --kind hex --length 40');
    await run('/secret rotate staging:media/preview api-key');
    await run('/secret sync staging:media/jellyfin');
    await run('/secret sync media/jellyfin');
    await runOrThrow(installation, '/secret new staging:media/ombi token', robin);
    await runOrThrow(installation, '/secret new production:media/jellyseerr token', robin);
    await runOrThrow(installation, '/secret new staging:media/wizarr token', robin);
    await mergeAndApply(installation, 3);
    await run('/secret freeze staging:media/radarr --reason staging-is-moving');
    const records = installation.leases().filter((lease) => hasRecord(lease) && roleOf(lease) !== 'journal');
    await rollBack(installation);
    await run('/secret rotate storage/backups');
    await run('/secret revoke storage/backups --confirm');
    const locks = locksByOperation(versions);
    const used = [...listOperations()].filter(([kind]) => kind in locks);
    return {
      frozenAt: new Date().toISOString(),
      journals: firstOfEachStep(versions),
      leases: Object.fromEntries(records.map((lease) => [lease.metadata.name, lease])),
      link,
      locks,
      operations: Object.fromEntries(used.map(([kind, { steps, schema }]) => [kind, { steps, schema }])),
    };
  } finally {
    await installation.close();
    await garage.close();
  }
}

/** Runs an undo through the worker, and a rotation that is rolled back automatically. */
async function rollBack(installation: Installation<ClustersWorld>): Promise<void> {
  await runOrThrow(installation, '/secret undo staging:media/preview --confirm', ada);
  clustersOf(installation.world).staging.kubernetes.setBehavior('media/preview', { crashes: 'on new value' });
  await runOrThrow(installation, '/secret rotate staging:media/preview api-key', ada);
}

/** Names the samples by the number of their operation, and by its kind, phase and step: `1 rotate working 0`. */
function firstOfEachStep(versions: readonly KubeObject[]): ClustersSample['journals'] {
  const journals = versions.filter((lease) => roleOf(lease) === 'journal');
  const operations = [...new Set(journals.map(({ metadata }) => metadata.name))];
  const samples: Record<string, KubeObject> = {};
  for (const lease of journals) {
    const { kind, phase, step } = journalOf(lease);
    samples[`${operations.indexOf(lease.metadata.name) + 1} ${kind} ${phase} ${step}`] ??= lease;
  }
  return samples;
}
