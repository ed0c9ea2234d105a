/** Compares the CLI with kubectl and the Vault CLI in each connection setup: whether it connects, and where its token goes. */

import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildBundle } from '../../support/bundle.ts';
import { sample } from '../../support/sample.ts';
import { externalSecret } from '../kubernetes-world.ts';
import { programPath } from '../servers/locate.ts';
import { until } from '../servers/until.ts';
import { vaultCall } from '../support.ts';
import { useSharedCluster } from './cluster.ts';
import { type Place, password, type Settings, setups, strangerHost } from './connection-setups.ts';

const cluster = useSharedCluster(async ({ adminApi, vault }) => {
  await vaultCall(vault.address, vault.rootToken)('POST', 'kv/data/laptop', {
    options: { cas: 0 },
    data: { token: 'first' },
  });
  await adminApi.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'media' },
  });
  const path = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
  await adminApi.need('POST', path, {
    ...externalSecret('laptop'),
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: 'laptop' } }],
    },
  });
  await until(async () => Boolean((await adminApi.need('GET', `${path}/laptop`)).status?.refreshTime), {
    what: 'the first sync',
  });
});

/** Leads a direct connection to the stranger, and keeps the CLI from asking a real DNS server. */
const resolver = `const dns = require('node:dns'), { lookup } = dns;
dns.lookup = (name, ...rest) => name === '${strangerHost}'
  ? lookup('127.0.0.1', ...rest)
  : name.endsWith('.invalid')
  ? process.nextTick(rest.at(-1), Object.assign(new Error(), { code: 'ENOTFOUND' }))
  : lookup(name, ...rest);`;

function kubeconfig({
  url = cluster().url,
  ca = cluster().ca,
  serverName,
  proxyUrl,
  skipsVerification,
  user,
}: Settings): string {
  const server = {
    server: url,
    'certificate-authority-data': btoa(ca),
    'tls-server-name': serverName,
    'proxy-url': proxyUrl,
    'insecure-skip-tls-verify': skipsVerification,
  };
  return JSON.stringify({
    'current-context': 'home',
    contexts: [{ name: 'home', context: { cluster: 'home', user: 'me' } }],
    clusters: [{ name: 'home', cluster: server }],
    users: [{ name: 'me', user: { token: cluster().admin.getCurrentUser()?.token, ...user } }],
  });
}

/** Returns a function that runs a program with these settings, in an empty home directory. */
function laptop({ kubectl = {}, vault = {} }: { readonly kubectl?: Settings; readonly vault?: Settings }) {
  const home = mkdtempSync(join(cluster().folder, 'home-'));
  const write = (name: string, content: string): string => {
    writeFileSync(join(home, name), content);
    return join(home, name);
  };
  const files = { KUBECONFIG: kubeconfig(kubectl), VAULT_CACERT: vault.ca, ...kubectl.files, ...vault.files };
  const env = {
    HOME: home,
    PATH: process.env['PATH'],
    NODE_OPTIONS: `--require ${write('resolver.cjs', resolver)}`,
    VAULT_ADDR: vault.url ?? cluster().vault.address,
    VAULT_TOKEN: cluster().vault.rootToken,
    VAULT_TLS_SERVER_NAME: vault.serverName,
    VAULT_SKIP_VERIFY: vault.skipsVerification && 'true',
    VAULT_MAX_RETRIES: '0',
    ...Object.fromEntries(
      Object.entries(files).map(([name, content]) => [name, content && write(name, content)]),
    ),
    ...kubectl.env,
    ...vault.env,
  };
  return (program: string, ...args: readonly string[]) =>
    new Promise<{ works: boolean; text: string }>((resolve) => {
      execFile(program, args, { cwd: home, env }, (error, out, err) =>
        resolve({ works: error === null, text: out + err }),
      );
    });
}

/** Both need a valid token. kubectl retries a GET ten times if the connection is reset, but not a POST. */
const judges = { kubectl: ['auth', 'whoami'], vault: ['read', 'kv/metadata/laptop'] };

const rows = setups.flatMap((setup) =>
  (setup.only ? [setup.only] : (['kubectl', 'vault'] as const)).map(
    (judge) => [judge, setup.name, setup] as const,
  ),
);

const picked =
  /^kubectl (?:SOCKS$|proxy-url with tls|ALL_PROXY|a stranger, and unv)|^vault (?:everything|missing VAULT_HEADERS|ALL_PROXY|a stranger, (?:and HTTP|HTTP and a broken))/;

/** `take` returns the places that have received a token since its last call. */
function watchTokens() {
  const places = new Set<Place>();
  return {
    watch:
      (place: Place) =>
      ({ headers }: IncomingMessage) => {
        if (headers['x-vault-token'] || headers.authorization) places.add(place);
      },
    take() {
      const taken = [...places].sort();
      places.clear();
      return taken;
    },
  };
}

describe('a laptop connects', () => {
  it.each(sample(rows, ([judge, name]) => picked.test(`${judge} ${name}`)))(
    'like %s with %s',
    async (judge, _name, { start, connects = 'both', says = /v1/, sendsTo }) => {
      const { watch, take } = watchTokens();
      const { url, ca } = judge === 'vault' ? { url: cluster().vault.address, ca: undefined } : cluster();
      const run = laptop({ [judge]: await start({ url, ca, watch }) });
      const { program } = await buildBundle();
      const theirs = await run(await programPath(judge), ...judges[judge]);
      const theirPlaces = take();
      const ours = await run(process.execPath, program, 'secret', 'history', 'media/laptop');
      if (process.env['SHOW_CHAT']) console.log(ours.text);
      expect(take()).toEqual(sendsTo ? [sendsTo] : theirPlaces);
      expect(theirs.works, theirs.text).toBe(['both', 'judge'].includes(connects));
      expect(ours.works, ours.text).toBe(['both', 'chatelaine'].includes(connects));
      expect(ours.text).toMatch(says);
      expect(ours.text).not.toContain(password);
    },
  );
});
