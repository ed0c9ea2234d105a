import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import { makeCertificate } from './make-certificate.ts';
import { call, jellyfin } from './names.ts';
import { faultOf, openWorld, type World } from './world.ts';

const { cert, key } = makeCertificate('localhost');
let folder: string;
let caFile: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-tls-'));
  caFile = join(folder, 'ca.crt');
  await writeFile(caFile, cert);
});
afterAll(() => rm(folder, { recursive: true }));

/** Puts TLS in front of the mock, as a real Vault would serve it. */
let front: Server | undefined;
let port: number;
let address: string;
let handshakes = 0;
let world: World | undefined;
beforeEach(async () => {
  handshakes = 0;
  const server = createServer({ cert, key }, (request, response) => {
    void forward(request).then(({ status, text }) => response.writeHead(status).end(text));
  });
  front = server;
  server.on('secureConnection', () => {
    handshakes += 1;
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  ({ port } = server.address() as AddressInfo);
  address = `https://localhost:${port}`;
});
afterEach(async () => {
  await world?.close();
  front?.closeAllConnections();
  front?.close();
});

async function forward(
  request: IncomingMessage,
): Promise<{ readonly status: number; readonly text: string }> {
  const { method = 'GET', url = '', headers } = request;
  const body = await text(request);
  const answer = await fetch(`${world?.standIn.url ?? ''}${url}`, {
    method,
    headers: { 'x-vault-token': String(headers['x-vault-token'] ?? '') },
    ...(body === '' ? {} : { body }),
  });
  return { status: answer.status, text: await answer.text() };
}

test('trusts the configured CA, and reuses connections', async () => {
  world = await openWorld({ vault: { address, caFile } });
  for (let calls = 0; calls < 30; calls += 1) await world.adapter.vault.metadata(jellyfin, call());
  expect(handshakes).toBeLessThanOrEqual(8);
});

test('refuses a certificate from an unknown authority', async () => {
  world = await openWorld({ vault: { address, replicas: [] } });
  const fault = await faultOf(world.adapter.vault.metadata(jellyfin, call()), 'vault-unreachable');
  expect(fault.problem).toMatch(
    /^Vault presented an untrusted certificate \([A-Z_]+\), so the request wasn’t sent$/,
  );
  expect(world.received).toEqual([]);
});

test('refuses a certificate for another name', async () => {
  world = await openWorld({ vault: { address: `https://127.0.0.1:${port}`, caFile, replicas: [] } });
  const fault = await faultOf(world.adapter.vault.metadata(jellyfin, call()), 'vault-unreachable');
  expect(fault.problem).toContain('an untrusted certificate');
  expect(world.received).toEqual([]);
});

test('reports which CA file can’t be read', async () => {
  world = undefined;
  await expect(openWorld({ vault: { address, caFile: '/nowhere/ca.crt' } })).rejects.toMatchObject({
    code: 'config-invalid',
    problem: '/nowhere/ca.crt can’t be read',
  });
});

test('reports the names of a certificate that doesn’t cover the address', async () => {
  const others = Array.from({ length: 50 }, (_, index) => `node-${index}.test`);
  const invalid = ['<!channel>', 'a, DNS:forged.test, b', 'a`b', 'a'.repeat(254)];
  const served = makeCertificate('*.vault.test', { otherNames: [...invalid, '192.0.2.1', ...others] });
  front?.setSecureContext(served);
  await writeFile(`${caFile}.other`, served.cert);
  world = await openWorld({ vault: { address, caFile: `${caFile}.other`, replicas: [] } });
  const certificateNames = ['*.vault.test', '192.0.2.1', ...others.slice(0, 38)];
  expect(await world.adapter.vault.replicas(call())).toMatchObject([{ certificateNames }]);
  expect(await world.adapter.vault.fault(call())).toMatchObject({ certificateNames });
});

test.for([
  ['Client sent an HTTP request to an HTTPS server.', true],
  ['Bad Request', undefined],
] as const)('“%s” means that Vault requires TLS: %s', async ([body, needsTls]) => {
  const server = await startHttpStandIn('vault', () => ({ status: 400, body }));
  onTestFinished(() => server.close());
  world = await openWorld({ vault: { address: server.url, replicas: [] } });
  expect((await world.adapter.vault.replicas(call()))[0]?.needsTls).toBe(needsTls);
  expect((await world.adapter.vault.fault(call()))?.needsTls).toBe(needsTls);
});
