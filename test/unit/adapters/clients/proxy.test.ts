import { expect, onTestFinished, test } from 'vitest';
import { Transport } from '../../../../src/adapters/clients/http.ts';
import { proxyFromVariables } from '../../../../src/adapters/clients/proxy-variables.ts';
import { startBotWorld } from '../../../support/bot-world.ts';
import { startConnectProxy } from '../../../support/connect-proxy.ts';

test.each([
  [undefined, false],
  [['slack', 'git', 'vault'], true],
])('with proxy.for %j, Slack and Git use the proxy, and Vault does: %s', async (use, isVaultProxied) => {
  const proxy = await startConnectProxy();
  const world = await startBotWorld({ configuration: { proxy: { url: proxy.url, for: use } } });
  onTestFinished(() => world.close());
  await world.say('/vault doctor');
  for (const part of [/upgrade: websocket/i, /apps\.connections\.open/, /users\.info/, /\/repos\//])
    expect(proxy.traffic()).toMatch(part);
  expect(/x-vault-request/i.test(proxy.traffic())).toBe(isVaultProxied);
  expect(proxy.traffic()).not.toContain('/apis/');
});

test.each([
  [407, 'requires valid credentials'],
  [403, 'refused or failed'],
  ['hang up', 'didn’t respond'],
] as const)('if the proxy answers %s, the error names it, and the write wasn’t sent', async (answer, why) => {
  const proxy = await startConnectProxy(answer);
  const transport = new Transport(undefined, { url: proxy.url, credentials: () => 'bot:pass' });
  onTestFinished(() => transport.close());
  const request = {
    method: 'POST',
    url: proxy.url,
    headers: {},
    body: '{}',
    signal: new AbortController().signal,
  };
  await expect(transport.send(request)).rejects.toMatchObject({
    isSent: false,
    why: expect.stringContaining(why),
  });
  expect(proxy.logins).toEqual([`Basic ${btoa('bot:pass')}`]);
});

test.each([
  ['https://api.example.org', '', true],
  ['https://api.example.org', 'other.test, example.org', false],
  ['https://api.example.org', 'other.test example.org', true],
  ['https://api.example.org', 'ample.org', true],
  ['https://api.example.org:6443', 'api.example.org:443', true],
  ['https://api.example.org', '*', false],
  ['https://192.0.2.1:6443', 'bad/range,192.0.2.0/24', false],
  ['https://127.0.0.1:6443', '', false],
  ['https://[::1]:6443', '', false],
])('%s with NO_PROXY=%s uses HTTPS_PROXY: %s', (address, NO_PROXY, isProxied) => {
  const proxy = proxyFromVariables(address, { https_proxy: 'me:p%40ss@proxy.test:3128', NO_PROXY });
  expect(proxy && [proxy.url, proxy.credentials?.()]).toEqual(
    isProxied ? ['http://proxy.test:3128', 'me:p@ss'] : undefined,
  );
});

test.each([
  ['https://vault.test', { HTTPS_PROXY: 'socks5://a.test' }, undefined, 'socks5://a.test'],
  ['https://vault.security.svc', { HTTPS_PROXY: 'http://a.test' }, undefined, 'http://a.test'],
  ['https://vault.test', { HTTPS_PROXY: 'ftp://a.test' }, undefined, ''],
  ['https://vault.test', { HTTPS_PROXY: 'socks5://a.test' }, 'ftp://b.test', ''],
  ['https://vault.test', { NO_PROXY: '*' }, 'http://a.test', 'http://a.test'],
  ['https://vault.test', { HTTPS_PROXY: 'http://b.test' }, 'http://a.test', 'http://a.test'],
])('for %s with %j and the override %s, the only route is %j', (address, env, override, url) => {
  expect(proxyFromVariables(address, { ...env, OWN: override }, override && 'OWN')).toMatchObject({
    url,
    coversServices: true,
  });
});

test.each([
  [{ http_proxy: 'sock5://a.test' }, 'http_proxy'],
  [{ HTTP_PROXY: 'sock5://a.test', NO_PROXY: 'vault.test' }, undefined],
  [{ HTTP_PROXY: ' ' }, undefined],
  [{ HTTPS_PROXY: 'http://a.test' }, undefined],
])('for plain HTTP with %j, the only route is that of %s', (env, variable) => {
  expect(proxyFromVariables('http://vault.test', env)?.variable).toBe(variable);
});
