/** DNS is simulated, and the only servers are on loopback. */

import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { startHttpStandIn } from '../../../playground/http-stand-in.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { findPlaintextRisk } from '../../../src/worker/plaintext.ts';
import { crashAfter, openKeyEntry } from '../../scenarios/contract/issuers/key-contract.ts';
import { useGarageMock, useVaultMock } from '../../scenarios/contract/issuers/mocks.ts';
import { prove } from '../../scenarios/contract/logins/check.ts';

const names = new Map<string, readonly string[]>();

async function lookup(host: string) {
  const addresses = names.get(host) ?? (isIP(host) ? [host] : undefined);
  if (addresses === undefined) throw new Error('ENOTFOUND');
  return addresses.map((address) => ({ address, family: isIP(address) }));
}

const publicAddress = '203.0.113.7';
const vault = useVaultMock();
const garage = useGarageMock();

beforeEach(() => {
  names.clear();
  names.set('nas.lan', ['192.168.1.20', 'fd00::20']);
  names.set('sonarr.media', [publicAddress]);
  names.set('both.example.org', ['10.0.0.1', '2001:db8::1']);
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  syncBuiltinESMExports();
  return () => {
    spy.mockRestore();
    syncBuiltinESMExports();
  };
});

test.each([
  ['http://nas.lan:8989', undefined, undefined],
  ['http://sonarr.media.svc:8989', undefined, undefined],
  ['http://sonarr.media.svc.cluster.local', undefined, undefined],
  ['http://10.43.0.9', undefined, undefined],
  ['http://172.31.0.9', undefined, undefined],
  ['http://100.100.0.9', undefined, undefined],
  ['redis://[::1]:6379', undefined, undefined],
  ['https://sonarr.media', undefined, undefined],
  ['rediss://sonarr.media', undefined, undefined],
  ['postgresql://sonarr.media', undefined, undefined],
  ['postgresql://nas.lan', 'disable', undefined],
  ['http://sonarr.media:8989', undefined, 'tls'],
  ['HTTP://sonarr.media', undefined, 'tls'],
  ['http://both.example.org', undefined, 'tls'],
  ['http://172.32.0.9', undefined, 'tls'],
  ['http://[2001:db8::1]', undefined, 'tls'],
  ['redis://sonarr.media', undefined, 'tls'],
  ['mariadb://sonarr.media', 'disable', 'tls'],
  ['http://sonarr.svc.example.org', undefined, 'unreachable'],
])('%s with the TLS mode %s has the risk %s', async (url, tls, risk) => {
  expect(await findPlaintextRisk({ url, options: { tls } }, systemClock)).toBe(risk);
});

test('a login check sends no value to a public address without TLS', async () => {
  const requests: string[] = [];
  const server = await startHttpStandIn('app', ({ url }) => ({
    status: requests.push(url) === 1 ? 200 : 401,
  }));
  onTestFinished(() => server.close());
  names.set('127.0.0.1', [publicAddress]);
  expect(await prove(vault(), { type: 'http', url: server.url }, 'old', 'new')).toBe('tls');
  expect(requests).toEqual([]);
});

test('an issuer with a public address and no TLS gets no request, and nothing is written', async () => {
  const { run } = await openKeyEntry(garage());
  const sent: string[] = [];
  names.set('127.0.0.1', [publicAddress]);
  expect(await run('issue', { intercept: crashAfter(({ url }) => sent.push(url) > 0) })).toBe('issuer-tls');
  expect(sent).toEqual([]);
});

test('nor does the second address, at which Garage’s keys are tested', async () => {
  const { run } = await openKeyEntry(garage());
  const requests: string[] = [];
  const s3 = await startHttpStandIn('s3', ({ url }) => ({ status: requests.push(url) && 403 }));
  onTestFinished(() => s3.close());
  names.set('localhost', [publicAddress]);
  const options = { s3Url: s3.url.replace('127.0.0.1', 'localhost') };
  expect(await run('issue', { issuer: { options } })).toBe('issuer-tls');
  expect(requests).toEqual([]);
});
