/** Which commands follow the connection variables. It runs the bundle, in which an undo has its own connector. */

import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startWorld } from '../../../playground/world.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { buildBundle } from '../../support/bundle.ts';
import { startConnectProxy } from '../../support/connect-proxy.ts';
import { listenForTest, startGateway, startSocksProxy } from '../../support/local-network.ts';
import { makeCertificate } from '../../unit/adapters/clients/vault/make-certificate.ts';

const password = 'hunter2';
const VAULT_HEADERS = JSON.stringify({ 'X-Gate': password });

test('an undo with --own-login takes the tunnel, the client certificate and the headers', async () => {
  const [world, { program }] = await Promise.all([startWorld(), buildBundle()]);
  onTestFinished(() => world.close());
  const { kubernetes, vault } = world;
  kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
  const HOME = dirname(world.config);
  const write = (name: string, text: string) =>
    writeFile(join(HOME, name), text).then(() => join(HOME, name));
  const { cert, key } = makeCertificate('127.0.0.1');
  const gateway = await startGateway(vault.url, {
    tls: { cert, key, ca: cert, requestCert: true },
    password,
  });
  const env = {
    HOME,
    CHATELAINE_LOG: 'trace',
    KUBECONFIG: await write('own-kubeconfig', kubernetes.kubeconfig(kubernetes.adminToken)),
    VAULT_ADDR: `https://127.0.0.1:${await listenForTest(createServer((socket) => socket.destroy()))}`,
    VAULT_PROXY_ADDR: (await startSocksProxy(gateway)).url,
    VAULT_TOKEN: vault.rootToken,
    VAULT_CACERT_BYTES: cert,
    VAULT_CLIENT_CERT: await write('cert.pem', cert),
    VAULT_CLIENT_KEY: await write('key.pem', key),
    VAULT_HEADERS,
  };
  const store = kubernetes.objects('ClusterSecretStore')[0].spec.provider.vault.server;
  const line = `secret undo media/jellyfin --version 6 --confirm --own-login --yes --store-address ${store}`;
  const before = vault.read('media/jellyfin').version;
  let output = '';
  const child = execFile(process.execPath, [program, ...line.split(' ')], { cwd: dirname(program), env });
  onTestFinished(() => void child.kill('SIGKILL'));
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => void (output += text));
  await expect
    .poll(() => vault.read('media/jellyfin').version > before || child.exitCode !== null)
    .toBe(true);
  expect(vault.read('media/jellyfin').version, output).toBe(before + 1);
  expect(output).not.toContain(password);
});

test('the bot doesn’t send VAULT_HEADERS', async () => {
  vi.stubEnv('VAULT_HEADERS', VAULT_HEADERS);
  onTestFinished(() => void vi.unstubAllEnvs());
  const proxy = await startConnectProxy();
  const world = await startBotWorld({ configuration: { proxy: { url: proxy.url, for: ['vault'] } } });
  onTestFinished(() => world.close());
  await world.say('/vault status');
  expect(proxy.traffic()).toMatch(/x-vault-token/i);
  expect(proxy.traffic()).not.toContain(password);
});
