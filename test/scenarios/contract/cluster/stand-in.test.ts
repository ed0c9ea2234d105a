import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { startWorld } from '../../../../playground/world.ts';
import { openApi } from '../../../real/servers/api.ts';
import { vaultCall } from '../../../real/support.ts';
import { fillAndConnect } from './fill.ts';
import { runClusterContract } from './run-contract.ts';

const opened = new AsyncDisposableStack();
afterAll(() => opened.disposeAsync());

runClusterContract('the adapter on the mock cluster', async (contents) => {
  const close = (each) => each.close();
  const world = opened.adopt(
    await startWorld({ timing: { reconcileMs: 10, spreadMs: 5, rolloutMs: 40 } }),
    close,
  );
  const { url, adminToken, botToken } = world.kubernetes;
  const folder = opened.adopt(await mkdtemp(join(tmpdir(), 'chatelaine-')), (each) =>
    rm(each, { recursive: true }),
  );
  const tokenFile = join(folder, 'token');
  await writeFile(tokenFile, botToken);
  const api = opened.adopt(openApi({ url, ca: '', token: adminToken }), close);
  const vault = vaultCall(world.vault.url, world.vault.rootToken);
  const access = { how: 'server', server: url, tokenFile } as const;
  return opened.adopt(await fillAndConnect({ api, vault, access }, contents), close);
});
