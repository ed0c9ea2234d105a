import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { buildBundle } from '../../support/bundle.ts';
import { externalSecret } from '../kubernetes-world.ts';
import { startCluster } from '../servers/cluster.ts';
import { startKubelet } from '../servers/kubelet.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';

const rbac = '/apis/rbac.authorization.k8s.io/v1';
const person = { namespace: 'media', name: 'person' };

async function addApp({ adminApi, vault }) {
  await vaultCall(vault.address, vault.rootToken)('POST', 'kv/data/jellyfin', {
    options: { cas: 0 },
    data: { 'api-key': 'old' },
  });
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  const secrets = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
  await adminApi.need('POST', secrets, externalSecret('jellyfin'));
  await until(async () => Boolean((await adminApi.need('GET', `${secrets}/jellyfin`)).status?.refreshTime), {
    what: 'the first sync',
  });
  const labels = { app: 'jellyfin' };
  const containers = [
    { name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'from-vault-jellyfin' } }] },
  ];
  await adminApi.need('POST', '/apis/apps/v1/namespaces/media/deployments', {
    metadata: { name: 'jellyfin' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
}

test('the manual’s role for an own login is enough to replace a value', async () => {
  // This mode stops in the shared cluster, which has a bot.
  const cluster = await startCluster({ chatelaine: false });
  onTestFinished(() => cluster.stop());
  const { adminApi, vault, folder } = cluster;
  await addApp(cluster);
  const stopKubelet = startKubelet(adminApi, ['media']);
  onTestFinished(() => stopKubelet());
  const role = parse(
    /## Permissions\n.*?```yaml\n(.*?)```/s.exec(readFileSync('docs/own-login.md', 'utf8'))[1],
  );
  await adminApi.need('POST', `${rbac}/clusterroles`, role);
  await adminApi.need('POST', '/api/v1/namespaces/media/serviceaccounts', { metadata: person });
  await adminApi.need('POST', `${rbac}/clusterrolebindings`, {
    metadata: role.metadata,
    roleRef: { kind: 'ClusterRole', name: role.metadata.name },
    subjects: [{ kind: 'ServiceAccount', ...person }],
  });
  const home = mkdtempSync(join(folder, 'home-'));
  writeFileSync(join(home, 'config'), (await cluster.kubeConfigOf(person)).exportConfig());
  writeFileSync(join(home, 'value'), 'a-new-throw-away-value');
  const env = {
    HOME: home,
    KUBECONFIG: join(home, 'config'),
    VAULT_ADDR: vault.address,
    VAULT_TOKEN: vault.rootToken,
  };
  const { program } = await buildBundle();
  const words = 'secret set media/jellyfin api-key --from-file value --own-login --yes'.split(' ');
  const { code, text } = await new Promise<{ code: unknown; text: string }>((resolve) => {
    execFile(process.execPath, [program, ...words], { cwd: home, env }, (error, out, err) =>
      resolve({ code: error ? error.code : 0, text: out + err }),
    );
  });
  expect(code, text).toBe(0);
});
