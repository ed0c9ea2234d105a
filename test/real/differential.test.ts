import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connectVault } from '../../src/adapters/clients/vault/connect.ts';
import { silentLog } from '../../src/core/log.ts';
import { VaultMount } from '../../src/core/names/names.ts';
import { comparePredictions, recordedRun, summarizeSecrets } from './differential/compare.ts';
import { findIncompleteSecrets } from './differential/first-values.ts';
import { runRounds } from './differential/run-rounds.ts';
import { until } from './servers/until.ts';
import { useCluster, vaultCall, writeBotFiles } from './support.ts';

const seed = process.env['DIFFERENTIAL_SEED'] ?? recordedRun.seed;
const count = Number(process.env['DIFFERENTIAL_CASES'] ?? recordedRun.count);

const stores = '/apis/external-secrets.io/v1/clustersecretstores';

// This store has a fixed token, because a Kubernetes login for each sync would take most of the time.
const cluster = useCluster(async ({ adminApi, vault }) => {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  // A long run reads more often than the default quota of setup.sh allows.
  await asRoot('POST', 'sys/quotas/rate-limit/kv-data', { path: 'kv/data/*', rate: 1e7, interval: '1h' });
  const { body } = await asRoot('POST', 'auth/token/create', { policies: ['external-secrets'] });
  await adminApi.need('POST', '/api/v1/namespaces/default/secrets', {
    metadata: { name: 'vault-token' },
    stringData: { token: body.auth.client_token },
  });
  const auth = { tokenSecretRef: { namespace: 'default', name: 'vault-token', key: 'token' } };
  await adminApi.need('POST', stores, {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'token' },
    spec: { provider: { vault: { server: vault.address, path: 'kv', version: 'v2', auth } } },
  });
  await until(
    async () => (await adminApi.need('GET', `${stores}/token`)).status.conditions[0].status === 'True',
    {
      what: 'the store to be ready',
    },
  );
});

async function openServers() {
  const { adminApi: api, vault } = cluster();
  const { vaultToken: tokenFile } = await writeBotFiles(cluster());
  const bot = connectVault({
    address: vault.address,
    mount: VaultMount.parse('kv'),
    auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile },
    log: silentLog,
  });
  onTestFinished(() => bot.close());

  return {
    api,
    vault: vaultCall(vault.address, vault.rootToken),
    outline: bot.vault,
    store: 'token',
  };
}

test('predicts which Secret keys a write changes, for random ExternalSecrets', {
  timeout: 900_000 + count * 500,
}, async () => {
  const cases = await runRounds(await openServers(), seed, count);

  const { falseSuccesses, needlessRestarts, unverifiableOrdinary, counts } = comparePredictions(cases);
  const figures = {
    ...counts,
    unverifiableOrdinary: unverifiableOrdinary.length,
    falseSuccesses: falseSuccesses.length,
    needlessRestarts: needlessRestarts.length,
  };
  process.stdout.write(`Differential test, seed ${seed}: ${JSON.stringify(figures)}\n`);
  expect.soft(falseSuccesses).toEqual([]);
  expect.soft(needlessRestarts).toEqual([]);
  expect
    .soft(unverifiableOrdinary.length / counts.ordinary, unverifiableOrdinary.join('\n'))
    .toBeLessThan(0.05);
  expect.soft(counts.synced / counts.generated).toBeGreaterThan(0.9);

  if (seed !== recordedRun.seed || count !== recordedRun.count) return;
  const lines = summarizeSecrets(cases);
  if (process.env['DIFFERENTIAL_RECORD'] === '1') await writeFile(recordedRun.file, `${lines.join('\n')}\n`);
  const recorded = (await readFile(recordedRun.file, 'utf8')).split('\n');
  // A sync can also fail because of a race inside the operator, so failures aren't compared.
  expect(lines.filter((line) => !line.endsWith(' failed') && !recorded.includes(line))).toEqual([]);
});

// The random specs search the whole mount, so this test adds its paths after them.
test('once the offered keys are written, External Secrets makes a complete Secret', async () => {
  expect(await findIncompleteSecrets(await openServers())).toEqual([]);
});
