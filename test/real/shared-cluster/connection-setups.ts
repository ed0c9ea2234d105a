/** The ways in which a laptop reaches the API server or Vault. Only the proxies know the names under `.invalid`. */

import { createServer } from 'node:http';
import {
  type GatewayOptions,
  listenForTest,
  startGateway,
  startSocksProxy,
} from '../../support/local-network.ts';
import { makeCertificate } from '../../unit/adapters/clients/vault/make-certificate.ts';

/** What differs from a direct connection. The first three become variables or kubeconfig fields. */
export interface Settings {
  readonly url?: string;
  readonly ca?: string;
  readonly serverName?: string;
  readonly proxyUrl?: string;
  readonly user?: object;
  readonly env?: Readonly<Record<string, string>>;
  /** Variables that name a file, with its content. */
  readonly files?: Readonly<Record<string, string>>;
}

interface RealServer {
  readonly url: string;
  readonly ca?: string;
}

export interface Setup {
  readonly name: string;
  /** Default: it is tried for both servers. */
  readonly only?: 'kubectl' | 'vault';
  readonly start: (server: RealServer) => Promise<Settings>;
  /** Default: both the judge and Chatelaine connect. */
  readonly connects?: 'neither' | 'judge' | 'chatelaine';
  readonly says?: RegExp;
}

/** No output may contain it. */
export const password = 'hunter2';

const host = 'home.invalid';
const root = makeCertificate('root', { isAuthority: true });
const issuing = makeCertificate('issuing', { isAuthority: true, issuer: { name: 'root', ...root } });
const leaf = makeCertificate('127.0.0.1', { otherNames: [host], issuer: { name: 'issuing', ...issuing } });
const client = makeCertificate('me', { issuer: { name: 'root', ...root } });
const foreign = makeCertificate('foreign', { isAuthority: true });
const tls = { cert: leaf.cert + issuing.cert, key: leaf.key };
const mutual = { tls: { ...tls, ca: root.cert, requestCert: true } };
const clientFiles = { VAULT_CLIENT_CERT: client.cert, VAULT_CLIENT_KEY: client.key };
const VAULT_HEADERS = JSON.stringify({ 'X-Gate': password });

const ingress =
  (settings: Settings, options?: GatewayOptions): Setup['start'] =>
  async ({ url, ca }) => ({
    url: `https://127.0.0.1:${await startGateway(url, { tls, ca, ...options })}`,
    ca: root.cert,
    ...settings,
  });

const proxyTls = makeCertificate('localhost');

const proxies = {
  socks: async (port: number) => (await startSocksProxy(port)).url,
  login: async (port: number) =>
    (await startSocksProxy(port, password)).url.replace('://', `h://me:${password}@`),
  http: async (port: number) => `http://127.0.0.1:${await startGateway(`http://127.0.0.1:${port}`)}`,
  https: async (port: number) =>
    `https://localhost:${await startGateway(`http://127.0.0.1:${port}`, { tls: proxyTls })}`,
  broken: async () =>
    `socks5://127.0.0.1:${await listenForTest(createServer().on('connection', (socket) => socket.destroy()))}`,
};

/** `where` is a variable or `proxy-url`. */
const tunnel =
  (
    kind: keyof typeof proxies,
    where: string,
    settings: Settings = {},
    options?: GatewayOptions,
  ): Setup['start'] =>
  async ({ url, ca }) => {
    const proxyUrl = await proxies[kind](await startGateway(url, { tls, ca, ...options }));
    const named = where === 'proxy-url' ? { proxyUrl } : { env: { ...settings.env, [where]: proxyUrl } };
    return { url: `https://${host}:8443`, ca: root.cert, ...settings, ...named };
  };

const redirect =
  (status: number): Setup['start'] =>
  async ({ url }) => {
    const server = createServer((request, response) =>
      response.writeHead(status, { location: url + request.url }).end(),
    );
    return { url: `http://127.0.0.1:${await listenForTest(server)}` };
  };

const plain = [{ url: `http://${host}:8200` }, { tls: undefined }] as const;

const everything: Setup['start'] = tunnel(
  'login',
  'HTTPS_PROXY',
  { ca: issuing.cert, env: { VAULT_HEADERS }, files: clientFiles },
  { ...mutual, password },
);

export const setups: readonly Setup[] = [
  { name: 'a root CA', start: ingress({}) },
  { name: 'an intermediate CA', start: ingress({ ca: issuing.cert }) },
  { name: 'a pinned certificate', start: ingress({ ca: leaf.cert }) },
  { name: 'a CA of the system', start: ingress({ ca: '', files: { SSL_CERT_FILE: root.cert } }) },
  { name: 'a foreign CA', start: ingress({ ca: foreign.cert }), connects: 'neither', says: /untrusted/ },
  {
    name: 'a wrong name',
    start: ingress({ ca: leaf.cert, serverName: 'other.invalid' }),
    connects: 'neither',
    says: /ALTNAME/,
  },
  { name: 'an HTTP proxy', start: tunnel('http', 'HTTPS_PROXY') },
  {
    name: 'an HTTPS proxy',
    start: tunnel('https', 'HTTPS_PROXY', {
      ca: root.cert + proxyTls.cert,
      files: { SSL_CERT_FILE: proxyTls.cert },
    }),
  },
  { name: 'SOCKS', start: tunnel('socks', 'HTTPS_PROXY') },
  { name: 'SOCKS with a password', start: tunnel('login', 'https_proxy') },
  {
    name: 'a broken tunnel',
    start: tunnel('broken', 'HTTPS_PROXY'),
    connects: 'neither',
    says: /behind a proxy/,
  },
  {
    name: 'ALL_PROXY',
    start: async (server) =>
      tunnel('socks', 'ALL_PROXY', { url: (await proxies.broken()).replace('socks5', 'https') })(server),
    connects: 'neither',
    says: /Ignored ALL_PROXY/,
  },
  { name: 'an HTTP proxy-url', only: 'kubectl', start: tunnel('http', 'proxy-url') },
  {
    name: 'proxy-url with the default port',
    only: 'kubectl',
    start: tunnel('socks', 'proxy-url', { url: `https://${host}` }),
  },
  {
    name: 'proxy-url with tls-server-name',
    only: 'kubectl',
    start: tunnel('socks', 'proxy-url', {
      url: 'https://node.invalid:6443',
      serverName: host,
      ca: issuing.cert,
    }),
  },
  {
    name: 'a client certificate',
    only: 'kubectl',
    start: ingress(
      { user: { 'client-certificate-data': btoa(client.cert), 'client-key-data': btoa(client.key) } },
      mutual,
    ),
  },
  {
    name: 'a failing plugin next to a token',
    only: 'kubectl',
    start: async () => ({
      user: { exec: { apiVersion: 'client.authentication.k8s.io/v1beta1', command: 'false' } },
    }),
  },
  { name: 'SOCKS in HTTP_PROXY', only: 'vault', start: tunnel('socks', 'HTTP_PROXY', ...plain) },
  { name: 'HTTP_PROXY', only: 'vault', start: tunnel('http', 'HTTP_PROXY', ...plain) },
  { name: 'VAULT_PROXY_ADDR', only: 'vault', start: tunnel('socks', 'VAULT_PROXY_ADDR') },
  { name: 'VAULT_HTTP_PROXY', only: 'vault', start: tunnel('http', 'VAULT_HTTP_PROXY') },
  {
    name: 'a leftover proxy',
    only: 'vault',
    start: async () => ({ env: { VAULT_PROXY_ADDR: await proxies.broken() } }),
    connects: 'chatelaine',
  },
  { name: 'VAULT_HEADERS', only: 'vault', start: ingress({ env: { VAULT_HEADERS } }, { password }) },
  {
    name: 'missing VAULT_HEADERS',
    only: 'vault',
    start: ingress({}, { password }),
    connects: 'neither',
    says: /gateway.*VAULT_HEADERS/s,
  },
  {
    name: 'invalid VAULT_HEADERS',
    only: 'vault',
    start: ingress({ env: { VAULT_HEADERS: password } }),
    connects: 'chatelaine',
    says: /Ignored VAULT_HEADERS/,
  },
  { name: 'a client certificate', only: 'vault', start: ingress({ files: clientFiles }, mutual) },
  {
    name: 'a missing client certificate',
    only: 'vault',
    start: ingress({}, mutual),
    connects: 'neither',
    says: /VAULT_CLIENT_CERT/,
  },
  { name: 'everything at once', only: 'vault', start: everything },
  {
    name: 'an ingress that redirects',
    only: 'vault',
    start: redirect(301),
    connects: 'judge',
    says: /redirect \(HTTP 301/,
  },
  {
    name: 'a standby that redirects',
    only: 'vault',
    start: redirect(307),
    connects: 'judge',
    says: /redirect \(HTTP 307/,
  },
  {
    name: 'VAULT_AGENT_ADDR',
    only: 'vault',
    start: async ({ url }) => ({
      url: (await proxies.broken()).replace('socks5', 'http'),
      env: { VAULT_AGENT_ADDR: url },
    }),
    connects: 'judge',
    says: /Ignored VAULT_AGENT_ADDR/,
  },
];
