import http from 'node:http';
import { createServer } from 'node:https';
import { describe, expect, test } from 'vitest';
import { sendOnce } from '../../../../src/adapters/clients/http.ts';
import { type Network, openPool } from '../../../../src/adapters/clients/pool.ts';
import { proxyFromVariables, readProxySetting } from '../../../../src/adapters/clients/proxy-variables.ts';
import { startConnectProxy } from '../../../support/connect-proxy.ts';
import { listenForTest, startSocksProxy } from '../../../support/local-network.ts';
import { makeCertificate } from './vault/make-certificate.ts';

const root = makeCertificate('root', { isAuthority: true });
const issuing = makeCertificate('issuing', { isAuthority: true, issuer: { name: 'root', ...root } });
const issue = () =>
  makeCertificate('127.0.0.1', { otherNames: ['vault.invalid'], issuer: { name: 'issuing', ...issuing } });
const leaf = issue();
const chain = { cert: leaf.cert + issuing.cert, key: leaf.key };
const tls = { ca: root.cert };

async function serve(name: string) {
  const server = createServer(chain, (_request, response) => response.end(name));
  const port = await listenForTest(server);
  return { port, url: `https://127.0.0.1:${port}` };
}

/** Returns the name of the server that answered, or the error. */
function ask(url: string, network: Network): Promise<unknown> {
  const pool = openPool(network);
  return sendOnce(pool, {
    method: 'GET',
    url,
    headers: {},
    wantsText: true,
    signal: new AbortController().signal,
  })
    .then(({ body }) => body, String)
    .finally(() => void pool.destroy());
}

test.each([
  ['the intermediate CA', { ca: issuing.cert }, 'served'],
  ['the server’s certificate', { ca: leaf.cert }, 'served'],
  ['another certificate of that CA', { ca: issue().cert }, 'untrusted'],
  [
    'a foreign CA of the same name',
    { ca: makeCertificate('issuing', { isAuthority: true }).cert },
    'untrusted',
  ],
  ['the server’s certificate for another name', { ca: leaf.cert, serverName: 'other.invalid' }, 'ALTNAME'],
])('trusting %s', async (_what, trusted, expected) => {
  expect(await ask((await serve('served')).url, { tls: trusted })).toContain(expected);
});

test.each([
  ['vault.invalid', 'p%40:ss', 'served', [443]],
  ['other.invalid', 'p%40:ss', 'ALTNAME', [443]],
  ['vault.invalid', 'wrong', 'requires valid credentials', []],
])('SOCKS to %s with the password %s: %s', async (host, password, expected, ports) => {
  const socks = await startSocksProxy((await serve('served')).port, 'p@:ss');
  const proxy = readProxySetting(socks.url.replace('//', `//me:${password}@`));
  expect(await ask(`https://${host}`, { tls, proxy })).toContain(expected);
  expect(socks.asked).toEqual(ports);
});

test.each([
  ['works', async () => (await startSocksProxy((await serve('proxied')).port)).url, 'proxied'],
  ['hangs up', async () => (await startConnectProxy('hang up')).url, 'set in OWN'],
  ['is mistyped', async () => 'sock5://127.0.0.1', 'URL isn’t valid'],
])(
  'a server with a trusted certificate isn’t reached directly if the proxy %s',
  async (_what, start, expected) => {
    const { url } = await serve('direct');
    expect(await ask(url, { tls, proxy: proxyFromVariables(url, { OWN: await start() }, 'OWN') })).toContain(
      expected,
    );
  },
);

describe('plain HTTP through the HTTP proxy in a variable', () => {
  const askVia = (url: string, address: string) =>
    ask(`${address}/v1`, {
      proxy: proxyFromVariables(address, { OWN: url.replace('//', '//me:pass@') }, 'OWN'),
    });
  const echo = (status: number) =>
    http.createServer(({ url, headers }, response) =>
      response.writeHead(status).end(`${url} ${headers.host} ${headers['proxy-authorization']}`),
    );

  test('takes a tunnel, which keeps the proxy’s login from the server', async () => {
    const host = `127.0.0.1:${await listenForTest(echo(200))}`;
    expect(await askVia((await startConnectProxy()).url, `http://${host}`)).toBe(`/v1 ${host} undefined`);
  });

  test.each([
    [200, `http://vault.invalid:8200/v1 vault.invalid:8200 Basic ${btoa('me:pass')}`],
    [407, 'refused or failed to connect to it (set in OWN)'],
    [502, 'refused or failed to connect to it (set in OWN)'],
  ])('without tunnels, if the proxy answers a forwarded request with %s', async (status, expected) => {
    const proxy = echo(status).on('connect', (_request, client) => client.end('HTTP/1.1 403 No\r\n\r\n'));
    const url = `http://127.0.0.1:${await listenForTest(proxy)}`;
    expect(await askVia(url, 'http://vault.invalid:8200')).toContain(expected);
  });
});
