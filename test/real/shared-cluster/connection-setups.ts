/** The ways in which a laptop reaches the API server or Vault. Only the proxies know the names under `.invalid`. */

import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import {
  type GatewayOptions,
  listenForTest,
  startGateway,
  startSocksProxy,
} from '../../support/local-network.ts';
import { makeCertificate } from '../../unit/adapters/clients/vault/make-certificate.ts';

/** What differs from a direct connection. The first five become variables or kubeconfig fields. */
export interface Settings {
  readonly url?: string;
  readonly ca?: string;
  readonly serverName?: string;
  readonly proxyUrl?: string;
  readonly skipsVerification?: true;
  readonly user?: object;
  readonly env?: Readonly<Record<string, string>>;
  /** Variables that name a file, with its content. */
  readonly files?: Readonly<Record<string, string>>;
}

/** A server that can receive a token. A stranger has the real server's address outside the tunnel. */
export type Place = 'ingress' | 'tunnel' | 'redirector' | 'stranger';

interface RealServer {
  readonly url: string;
  readonly ca?: string | undefined;
  /** Returns a listener that notes the tokens that arrive at this place. */
  readonly watch: (place: Place) => (request: IncomingMessage) => void;
}

export interface Setup {
  readonly name: string;
  /** Default: it is tried for both servers. */
  readonly only?: 'kubectl' | 'vault';
  readonly start: (server: RealServer) => Promise<Settings>;
  /** Default: both the judge and Chatelaine connect. */
  readonly connects?: 'neither' | 'judge' | 'chatelaine';
  readonly says?: RegExp;
  /** Where Chatelaine sends the token, if the judge sends it nowhere. By default, both send it to the same places. */
  readonly sendsTo?: Place;
}

/** No output may contain it. */
export const password = 'hunter2';

/** Chatelaine resolves this name to loopback. */
export const strangerHost = 'shared.invalid';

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
  async ({ url, ca, watch }) => ({
    url: `https://127.0.0.1:${await startGateway(url, { tls, ca, onRequest: watch('ingress'), ...options })}`,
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
  forwarding: async (port: number) =>
    `http://127.0.0.1:${await startGateway(`http://127.0.0.1:${port}`, { refusesTunnels: true })}`,
  invalid: async (): Promise<string> => (await proxies.broken()).replace('socks5', 'sock5'),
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
  async ({ url, ca, watch }) => {
    const proxyUrl = await proxies[kind](
      await startGateway(url, { tls, ca, onRequest: watch('tunnel'), ...options }),
    );
    const named = where === 'proxy-url' ? { proxyUrl } : { env: { ...settings.env, [where]: proxyUrl } };
    return { url: `https://${host}:8443`, ca: root.cert, ...settings, ...named };
  };

const redirect =
  (status: number): Setup['start'] =>
  async ({ url, watch }) => {
    const server = createServer((request, response) =>
      response.writeHead(status, { location: url + request.url }).end(),
    );
    return { url: `http://127.0.0.1:${await listenForTest(server.on('request', watch('redirector')))}` };
  };

/** A tunnel whose address leads to a stranger without it. */
const pastStranger =
  (kind: keyof typeof proxies, where: string, security: 'http' | 'unverified' | 'verified'): Setup['start'] =>
  async (server) => {
    const isPlain = security === 'http';
    const stranger = (isPlain ? createServer() : createTlsServer(makeCertificate(strangerHost)))
      .on('request', server.watch('stranger'))
      .on('request', (_request, response) => response.writeHead(403).end());
    const url = `${isPlain ? 'http' : 'https'}://${strangerHost}:${await listenForTest(stranger)}`;
    const trust =
      security === 'unverified' ? ({ ca: '', skipsVerification: true } as const) : { serverName: host };
    return tunnel(kind, where, { url, ...trust }, isPlain ? { tls: undefined } : {})(server);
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
    says: /behind a proxy.*HTTPS_PROXY/s,
  },
  { name: 'a stranger, and verified TLS', start: pastStranger('socks', 'HTTPS_PROXY', 'verified') },
  { name: 'a stranger, and unverified TLS', start: pastStranger('socks', 'HTTPS_PROXY', 'unverified') },
  {
    name: 'a stranger, unverified TLS and a broken tunnel',
    start: pastStranger('broken', 'HTTPS_PROXY', 'unverified'),
    connects: 'neither',
    says: /behind a proxy.*HTTPS_PROXY/s,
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
  { name: 'a stranger, and HTTP', only: 'vault', start: pastStranger('socks', 'VAULT_PROXY_ADDR', 'http') },
  {
    name: 'a stranger, and a proxy without tunnels',
    only: 'vault',
    start: pastStranger('forwarding', 'HTTP_PROXY', 'http'),
  },
  {
    name: 'a stranger, HTTP and a broken tunnel',
    only: 'vault',
    start: pastStranger('broken', 'VAULT_PROXY_ADDR', 'http'),
    connects: 'neither',
    says: /behind a proxy.*VAULT_PROXY_ADDR/s,
  },
  {
    name: 'a stranger, HTTP and a mistyped proxy',
    only: 'vault',
    start: pastStranger('invalid', 'VAULT_PROXY_ADDR', 'http'),
    connects: 'neither',
    says: /URL isn’t valid.*VAULT_PROXY_ADDR/s,
  },
  {
    name: 'a leftover proxy, and verified TLS',
    only: 'vault',
    start: async (server) => ingress({ env: { VAULT_PROXY_ADDR: await proxies.broken() } })(server),
    connects: 'neither',
    says: /behind a proxy.*VAULT_PROXY_ADDR/s,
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
    connects: 'neither',
    says: /VAULT_HEADERS must be a JSON object/,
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
  },
];
