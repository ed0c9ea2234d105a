/** Puts the contract's contents into a cluster that has an API server, and connects the bot's adapter to it. */

import {
  connectKubernetes,
  type KubernetesAdapter,
  type KubernetesOptions,
} from '../../../../src/adapters/cluster/connect.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { SecretRead } from '../../../../src/core/ports/secret-sync.ts';
import type { Api } from '../../../real/servers/api.ts';
import { until } from '../../../real/servers/until.ts';
import type { VaultCall } from '../../../real/support.ts';
import { timeoutSignal } from '../../../support/fast-clock.ts';
import { type Contents, namespace } from './run-contract.ts';

export async function fillAndConnect(
  { api, vault, ...connection }: { api: Api; vault: VaultCall } & { access: KubernetesOptions['access'] },
  contents: Contents,
): Promise<KubernetesAdapter> {
  for (const [path, data] of Object.entries(contents.vault))
    await vault('POST', `kv/data/${path}`, { options: { cas: 0 }, data });
  await api.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  });
  const create = (apiVersion: string, kind: string, name: string, spec: object) =>
    api.need('POST', `/apis/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s`, {
      apiVersion,
      kind,
      metadata: { name },
      spec,
    });
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  for (const [name, read] of Object.entries(contents.externalSecrets))
    await create('external-secrets.io/v1', 'ExternalSecret', name, {
      secretStoreRef,
      refreshInterval: '1h',
      ...specOf(read),
    });
  const { spec } = await api.need('GET', '/apis/external-secrets.io/v1/clustersecretstores/vault');
  const adapter = await connectKubernetes({
    ...connection,
    namespace: 'chatelaine',
    version: 'test',
    vault: { addresses: [spec.provider.vault.server], mount: 'kv' },
    log: silentLog,
  });
  await adapter.ready(timeoutSignal(60_000));
  for (const [name, secret] of Object.entries(contents.deployments)) {
    const isSynced = async () =>
      adapter.secretSync.externalSecret({ namespace, name: secret })?.ready.status === 'True';
    await until(isSynced, { what: `${secret} to sync`, deadlineMs: 60_000 });
    const labels = { app: name };
    const containers = [{ name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: secret } }] }];
    await create('apps/v1', 'Deployment', name, {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    });
    const isReady = async () =>
      adapter.workloads
        .workloadsUsing(namespace, secret)
        .some((each) => each.name === name && each.ready === 1);
    await until(isReady, { what: `${name} to be ready`, deadlineMs: 60_000 });
  }
  return adapter;
}

function specOf({ how, path, property, secretKey, version }: SecretRead): object {
  if (how === 'find') return { dataFrom: [{ find: { path, name: { regexp: '.*' } } }] };
  if (how === 'extract') return { dataFrom: [{ extract: { key: path } }] };
  return { data: [{ secretKey, remoteRef: { key: path, property, version } }] };
}
