import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { restoreWithOwnLogin } from '../../../../src/app/connect/own-login.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { startConnectProxy } from '../../../support/connect-proxy.ts';
import { listenForTest } from '../../../support/local-network.ts';

async function startVault() {
  const tokens: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    tokens.push(headers['x-vault-token']);
    response.writeHead(403).end();
  });
  return { tokens, url: `http://127.0.0.1:${await listenForTest(server)}` };
}

test.each([
  ['the configured address', 0],
  ['another URL of that Vault', 1],
])('if the Vault CLI uses %s, an undo connects the same way', async (_what, used) => {
  const servers = [await startVault(), await startVault()];
  const proxy = await startConnectProxy();
  const vault = { address: servers[0].url, knownAs: [servers[1].url], auth: { kubernetes: {} } };
  const environment = { env: {}, readFile: () => '', terminal: true };
  const loaded = readConfiguration(JSON.stringify({ vault, grants: [] }), 'chatelaine.yaml', environment);
  const env = { VAULT_ADDR: servers[used].url, VAULT_TOKEN: 'own-token', VAULT_PROXY_ADDR: proxy.url };
  const request = { path: 'web', version: 1, current: 2 };
  await restoreWithOwnLogin(loaded, env)({ mount: 'kv' }, request, new AbortController());
  expect(proxy.traffic()).toContain('own-token');
  expect(servers[used].tokens).toContain('own-token');
  expect(servers[1 - used].tokens).toEqual([]);
});
