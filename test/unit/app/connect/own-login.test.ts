import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { restoreWithOwnLogin } from '../../../../src/app/connect/own-login.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { startConnectProxy } from '../../../support/connect-proxy.ts';
import { listenForTest } from '../../../support/local-network.ts';

test.each([
  ['the configured address', undefined, true],
  ['another URL of that Vault, with TLS', 'https://vault.example.org', false],
])('if the Vault CLI uses %s, an undo connects the same way', async (_what, VAULT_ADDR, isProxied) => {
  const server = createServer((_request, response) => response.writeHead(403).end());
  const address = `http://127.0.0.1:${await listenForTest(server)}`;
  const proxy = await startConnectProxy();
  const vault = { address, knownAs: ['https://vault.example.org'], auth: { kubernetes: {} } };
  const environment = { env: {}, readFile: () => '', terminal: true };
  const loaded = readConfiguration(JSON.stringify({ vault, grants: [] }), 'chatelaine.yaml', environment);
  const env = { VAULT_ADDR: VAULT_ADDR ?? address, VAULT_TOKEN: 'own-token', VAULT_PROXY_ADDR: proxy.url };
  const request = { path: 'web', version: 1, current: 2 };
  const result = await restoreWithOwnLogin(loaded, env)({ mount: 'kv' }, request, new AbortController());
  expect(result.reason).toBe('vault-denied');
  expect(proxy.traffic().includes('own-token')).toBe(isProxied);
});
