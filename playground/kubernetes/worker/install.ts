/** Installs the worker in the mock cluster, as the chart would for a configuration. */

import { join } from 'node:path';
import { manifestsDirectory } from '../../files.ts';
import { listAt, type Manifest, objectsAt, textAt, valueAt } from '../api/kube-object.ts';
import { type KubernetesStandIn, readManifests } from '../stand-in.ts';

/** Does nothing unless the configuration has a `worker` section. Safe to repeat with a changed configuration. */
export function installWorker(kubernetes: KubernetesStandIn, configuration: object): void {
  if (valueAt(configuration, 'worker') === undefined) return;
  const vaults = [valueAt(configuration, 'vault'), ...objectsAt(configuration, 'vaults')].map((vault) => ({
    name: textAt(vault, 'name') ?? 'vault',
    address: textAt(vault, 'address'),
    login: 'kubernetes',
    mounts: [textAt(vault, 'mount') ?? 'kv', ...listAt(vault, 'otherMounts')],
  }));
  for (const manifest of readManifests(join(manifestsDirectory, 'worker.yaml'))) {
    const installed = kubernetes.put(withVaults(manifest, vaults));
    if (installed.kind !== 'CronJob') continue;
    const { name, namespace, uid } = installed.metadata;
    // The first scheduled run, which tests the worker's login.
    const run = `${name}-29000000`;
    if (kubernetes.object('Job', namespace, run) !== undefined) continue;
    const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true }];
    const metadata = { name: run, namespace, labels: installed.metadata.labels, ownerReferences };
    kubernetes.put({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata,
      spec: valueAt(installed, 'spec', 'jobTemplate', 'spec'),
    });
  }
}

function withVaults(manifest: Manifest, vaults: readonly object[]): Manifest {
  return JSON.parse(JSON.stringify(manifest), (_key, value: unknown) => {
    if (textAt(value, 'name') !== 'WORKER_SETTINGS') return value;
    const settings = JSON.parse(textAt(value, 'value') ?? '') as object;
    return { name: 'WORKER_SETTINGS', value: JSON.stringify({ ...settings, vaults }) };
  }) as Manifest;
}
