import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startWorld } from '../../../playground/world.ts';
import { connectVault } from '../../../src/adapters/clients/vault/connect.ts';
import { silentLog } from '../../../src/core/log.ts';
import { VaultMount } from '../../../src/core/names/names.ts';
import { comparePredictions, recordedRun, summarizeSecrets } from '../../real/differential/compare.ts';
import { runRounds } from '../../real/differential/run-rounds.ts';
import { openApi } from '../../real/servers/api.ts';
import { vaultCall } from '../../real/support.ts';

test('the mock operator builds the same Secrets as the real one, and the bot predicts their changes', async () => {
  const world = await startWorld({ timing: { reconcileMs: 2, spreadMs: 0, backoffMs: 5_000 } });
  const { kubernetes, vault } = world;
  const api = openApi({ url: kubernetes.url, ca: '', token: kubernetes.adminToken });
  const tokenFile = join(await mkdtemp(join(tmpdir(), 'differential-')), 'token');
  await writeFile(tokenFile, vault.rootToken);
  const bot = connectVault({
    address: vault.url,
    mount: VaultMount.parse('kv'),
    auth: { kind: 'token-file', file: tokenFile },
    log: silentLog,
  });
  onTestFinished(async () => {
    await Promise.all([bot.close(), api.close(), rm(dirname(tokenFile), { recursive: true })]);
    await world.close();
  });

  const servers = { api, vault: vaultCall(vault.url, vault.rootToken), outline: bot.vault, store: 'vault' };
  const cases = await runRounds(servers, recordedRun.seed, recordedRun.count);

  const recorded = await readFile(recordedRun.file, 'utf8');
  expect(summarizeSecrets(cases)).toEqual(recorded.trimEnd().split('\n'));
  expect(comparePredictions(cases)).toMatchObject({ falseSuccesses: [], needlessRestarts: [] });
}, 180_000);
