/** Installs the worker in the mock cluster, as the chart would for a configuration. */

import { join } from 'node:path';
import { allChecks } from '../../../src/setup/config/checks.ts';
import { locateIssuerEntry, pathInMount } from '../../../src/setup/config/issuers.ts';
import { Configuration } from '../../../src/setup/config/schema/schema.ts';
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
  const issuers = objectsAt(configuration, 'worker', 'issuers');
  const parsed = Configuration.parse(configuration);
  const entriesOf = (index: number): readonly object[] =>
    (parsed.worker?.issuers?.[index]?.entries ?? []).map((entry) => ({
      ...entry,
      ...locateIssuerEntry(parsed, entry),
      path: pathInMount(parsed, entry),
    }));
  const checks = allChecks(parsed).map((check) => {
    const vault = vaults.find(({ name }) => name === check.vault) ?? vaults[0];
    return { ...check, vault: vault?.name, mount: check.mount ?? vault?.mounts[0] };
  });
  const names = [
    ...issuers.map((each) => textAt(each, 'name')),
    ...(checks.length > 0 ? ['login.checks'] : []),
  ];
  const manifests = [
    ...readManifests(join(manifestsDirectory, 'worker.yaml')),
    ...issuers.flatMap((each, index) => issuerManifests(each, entriesOf(index))),
    ...(checks.length > 0 ? checkManifests(checks) : []),
  ];
  for (const manifest of manifests) {
    const installed = kubernetes.put(
      withSettings(manifest, { vaults, proxy: valueAt(configuration, 'proxy') }, names),
    );
    if (installed.kind !== 'CronJob') continue;
    const { name, namespace, uid } = installed.metadata;
    // The first scheduled run, which tests the worker's login.
    const run = `${name}-29000000`;
    if (kubernetes.object('Job', namespace, run) !== undefined) continue;
    const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true }];
    const metadata = {
      ...(valueAt(installed, 'spec', 'jobTemplate', 'metadata') as object),
      name: run,
      namespace,
      ownerReferences,
    };
    kubernetes.put({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata,
      spec: valueAt(installed, 'spec', 'jobTemplate', 'spec'),
    });
  }
}

/** Adapts the example, which the chart rendered for an issuer named garage. */
function issuerManifests(issuer: object, entries: readonly object[]): readonly Manifest[] {
  const example = JSON.stringify(readManifests(join(manifestsDirectory, 'issuer.yaml')));
  return JSON.parse(example.replaceAll('garage', textAt(issuer, 'name') ?? ''), (_key, value: unknown) => {
    if (textAt(value, 'name') === 'ISSUER_SETTINGS')
      return { name: 'ISSUER_SETTINGS', value: JSON.stringify({ ...issuer, entries }) };
    if (textAt(value, 'name') === 'admin' && valueAt(value, 'secret') !== undefined)
      return {
        name: 'admin',
        secret: { secretName: textAt(issuer, 'secretName') ?? 'none', optional: true },
      };
    return value;
  }) as readonly Manifest[];
}

function checkManifests(checks: readonly object[]): readonly Manifest[] {
  const metadata = { name: 'login-checks', namespace: 'chatelaine-worker' };
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'checks.json': JSON.stringify(checks) } },
    ...readManifests(join(manifestsDirectory, 'login-checks.yaml')),
  ];
}

/** `labels` are the issuer labels that have a policy of their own. */
function withSettings(manifest: Manifest, changes: object, labels: readonly unknown[]): Manifest {
  return JSON.parse(JSON.stringify(manifest), (_key, value: unknown) => {
    if (textAt(value, 'key') === 'chatelaine.dev/issuer' && textAt(value, 'operator') === 'NotIn')
      return { ...(value as object), values: labels };
    if (textAt(value, 'name') !== 'WORKER_SETTINGS') return value;
    const settings = JSON.parse(textAt(value, 'value') ?? '') as object;
    return { name: 'WORKER_SETTINGS', value: JSON.stringify({ ...settings, ...changes }) };
  }) as Manifest;
}
