import { randomBytes } from 'node:crypto';
import { request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { KeyName } from '../../../../src/core/names/names.ts';
import { createRequestStore, type RequestStore } from '../../../../src/interfaces/web/one-time-links.ts';
import { type ServedPage, servePage } from '../../../../src/interfaces/web/page.ts';
import type { EnteredValues, ValueOutcome, ValueRequest } from '../../../../src/keys/values/request.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const publicUrl = 'https://secrets.example.org';
const canary = 'CANARY-typed-55f0a1';
const call = { signal: new AbortController().signal, requestId: 'test' };
const asked: ValueRequest = {
  kind: 'test',
  subject: {
    what: 'a<b> of media/jellyfin',
    where: 'kv/media/jellyfin',
    fields: [{ label: 'Read by', value: 'media/jellyfin & home/homarr' }],
    warnings: ['A database has it too.'],
  },
  fields: [KeyName.parse('api-key'), KeyName.parse('tls.key')],
  actor: { id: 'U0ADMIN', name: 'robin', surface: 'slack' },
  replyTo: { surface: 'slack' },
  requestId: '7f3a9c01',
  state: {},
};

let leases: FakeLeases;
let now: number;
let store: RequestStore;
let page: ServedPage;
let entered: EnteredValues[];
let answer: () => Promise<ValueOutcome>;

beforeEach(async () => {
  leases = new FakeLeases();
  now = Date.parse('2026-11-25T12:00:00Z');
  entered = [];
  answer = async () => ({ state: 'written', title: 'written as v9', lines: ['The card tells the rest.'] });
  store = storeOver(leases);
  page = await servePage({ port: 0, publicUrl, store, handlers, clock, log: silentLog });
});

afterEach(() => page.close());

const clock = { ...systemClock, now: () => now };
const handlers = new Map([
  [
    'test',
    (values: EnteredValues) => {
      entered.push(values);
      return answer();
    },
  ],
]);

function storeOver(over: FakeLeases): RequestStore {
  return createRequestStore({ records: recordsIn(over, { clock }), clock, randomBytes, publicUrl });
}

async function link(): Promise<string> {
  const { url } = await store.ask(asked, call);
  return url.slice(publicUrl.length);
}

function at(path: string, port = page.port): string {
  return `http://127.0.0.1:${port}${path}`;
}

function form(fields: Readonly<Record<string, string | File>>): FormData {
  const data = new FormData();
  for (const [name, value] of Object.entries(fields)) {
    if (typeof value === 'string') data.set(name, value);
    else data.set(name, value, value.name);
  }
  return data;
}

const both = { 'line-0': canary, 'line-1': `${canary}-2` };

function send(
  path: string,
  fields: Readonly<Record<string, string | File>>,
  headers: Readonly<Record<string, string>> = { 'sec-fetch-site': 'same-origin' },
): Promise<Response> {
  return fetch(at(path), { method: 'POST', body: form(fields), headers });
}

function opened(index = 0): Record<string, string> {
  return Object.fromEntries([...(entered[index]?.values ?? [])].map(([name, value]) => [name, value.open()]));
}

describe('opening the page', () => {
  test('shows what will be written, escaped and with its code, without consuming the link', async () => {
    const { url, check } = await store.ask(asked, call);
    const path = url.slice(publicUrl.length);
    for (let times = 0; times < 3; times += 1) {
      const response = await fetch(at(path));
      expect(response.status).toBe(200);
      const text = await response.text();
      expect(text).toContain('a&lt;b&gt; of media/jellyfin');
      expect(text).toContain(check);
      expect(text).toContain('A database has it too.');
    }
    expect((await fetch(at(path), { method: 'HEAD' })).status).toBe(200);
    expect((await store.find(path.split('/').at(-1) ?? '', call))?.state).toBe('open');
  });

  test('loads and stores nothing, and sends no referrer', async () => {
    const { headers } = await fetch(at(await link()));
    const policy = headers.get('content-security-policy') ?? '';
    for (const part of [
      "default-src 'none'",
      "form-action 'self'",
      "frame-ancestors 'none'",
      "base-uri 'none'",
    ]) {
      expect(policy).toContain(part);
    }
    expect(policy).not.toContain('unsafe');
    expect(headers.get('referrer-policy')).toBe('no-referrer');
    expect(headers.get('cache-control')).toBe('no-store');
    expect(headers.get('strict-transport-security')).toContain('max-age');
    expect(headers.get('set-cookie')).toBeNull();
  });

  test('explains wrong, truncated and expired links', async () => {
    const path = await link();
    expect((await fetch(at(`${path.slice(0, -1)}_`))).status).toBe(404);
    expect((await fetch(at(path.slice(0, -3)))).status).toBe(404);
    now += 10 * 60_000;
    const over = await fetch(at(path));
    expect(over.status).toBe(410);
    expect(await over.text()).toContain('This link has expired');
    expect((await send(path, both)).status).toBe(410);
    expect(entered).toEqual([]);
  });

  test('doesn’t serve health, and stores the token nowhere', async () => {
    const path = await link();
    expect((await fetch(at('/healthz'))).status).toBe(404);
    expect(JSON.stringify([...leases.stored.values()])).not.toContain(path.split('/').at(-1));
  });

  test('rate-limits invalid links, but never a valid one', async () => {
    const path = await link();
    await fetch(at(path));
    const wrong = await Promise.all(
      Array.from(
        { length: 40 },
        async () => (await fetch(at(`/value/${randomBytes(32).toString('base64url')}`))).status,
      ),
    );
    expect(wrong.filter((status) => status === 429).length).toBeGreaterThan(10);
    expect((await fetch(at(path))).status).toBe(200);
  });
});

describe('submitting the form', () => {
  test('passes on the exact values, once', async () => {
    const path = await link();
    const response = await send(path, { 'line-0': '  spaces kept ', 'line-1': 'zwölf €' });
    expect(response.status).toBe(200);
    expect(await response.text()).toContain('written as v9');
    expect(opened()).toEqual({ 'api-key': '  spaces kept ', 'tls.key': 'zwölf €' });
    const again = await send(path, both);
    expect(again.status).toBe(410);
    expect(await again.text()).not.toContain(canary);
    expect((await fetch(at(path))).status).toBe(410);
    expect(entered).toHaveLength(1);
  });

  test('accepts only one of many simultaneous submissions to several pods', async () => {
    const other = await servePage({
      port: 0,
      publicUrl,
      store: storeOver(leases),
      handlers,
      clock,
      log: silentLog,
    });
    const path = await link();
    const ports = [page.port, other.port, page.port, other.port, page.port, other.port];
    const statuses = await Promise.all(
      ports.map(async (port) => {
        const response = await fetch(at(path, port), { method: 'POST', body: form(both) });
        return response.status;
      }),
    );
    expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 410, 410, 410, 410, 410]);
    expect(entered).toHaveLength(1);
    await other.close();
  });

  test('says that another version created the link, and keeps it valid', async () => {
    const { url } = await store.ask({ ...asked, kind: 'newer' }, call);
    const path = url.slice(publicUrl.length);
    const response = await send(path, both);
    expect(response.status).toBe(503);
    expect(await response.text()).toContain('This link was created by a different version of Chatelaine');
    expect((await fetch(at(path))).status).toBe(200);
  });

  test('reads several lines with LF, and a file with its exact bytes', async () => {
    const path = await link();
    const bytes = '\uFEFFa\r\nb\r\n';
    await send(path, {
      'lines-0': 'one\r\ntwo\r\n',
      'end-0': 'remove',
      'file-1': new File([bytes], 'key.pem'),
      'end-1': 'keep',
    });
    expect(opened()).toEqual({ 'api-key': 'one\ntwo', 'tls.key': bytes });
  });

  test('asks about a trailing line break, and stores nothing meanwhile', async () => {
    const path = await link();
    const response = await send(path, { 'lines-0': `${canary}\n`, 'line-1': canary });
    const text = await response.text();
    expect(response.status).toBe(422);
    expect(text).toContain('api-key ends with a line break');
    expect(text).not.toContain(canary);
    expect(entered).toEqual([]);
    expect((await send(path, both)).status).toBe(200);
  });

  test.each([
    ['nothing', { 'line-0': '', 'line-1': canary }, 'api-key is empty'],
    ['two ways', { ...both, 'lines-0': canary }, 'more than one field'],
    [
      'a file of bytes',
      { 'file-0': new File([new Uint8Array([255, 254])], 'a'), 'line-1': canary },
      'not a UTF-8 text file',
    ],
    ['too much', { 'line-0': 'x'.repeat(300_000), 'line-1': canary }, 'longer than 256 KiB'],
    [
      'an unseal share',
      { 'line-0': 'Cm9cYJQMlvKZ2o0xVvH6uTq8EbD4sWnR1gLhXyPzAtQk', 'line-1': canary },
      'looks like an unseal key',
    ],
    [
      'an age identity',
      { 'line-0': `AGE-SECRET-KEY-1${'Q'.repeat(58)}`, 'line-1': canary },
      'age private key',
    ],
  ])('refuses %s with a reason, without consuming the link', async (_, fields, words) => {
    const path = await link();
    const response = await send(path, fields);
    const text = await response.text();
    expect(response.status).toBe(422);
    expect(text).toContain(words);
    expect(text).not.toContain(canary);
    expect((await fetch(at(path))).status).toBe(200);
    expect(entered).toEqual([]);
  });

  test('accepts another system’s token, however random it looks', async () => {
    const path = await link();
    const token = 'github_pat_11aB3dE5gH7jK9mN1pQ3sT5vX7zA9cE1gH3jK5mN7pQ9sT1vX3zA5';
    expect((await send(path, { 'line-0': token, 'line-1': randomBytes(32).toString('base64') })).status).toBe(
      200,
    );
  });

  test('accepts the form only from its own page', async () => {
    const path = await link();
    expect((await send(path, both, { 'sec-fetch-site': 'cross-site' })).status).toBe(403);
    expect((await send(path, both, { origin: 'https://evil.example' })).status).toBe(403);
    expect(entered).toEqual([]);
    expect((await send(path, both, { origin: 'null' })).status).toBe(200);
  });

  test('says that a refused value was not written and that the link is used up', async () => {
    answer = () => Promise.reject(fault('vault-denied', 'Vault denied it'));
    const path = await link();
    const response = await send(path, both);
    const text = await response.text();
    expect(response.status).toBe(409);
    expect(text).toContain('Not written: Vault denied it');
    expect(text).toContain('This link no longer works.');
    expect((await send(path, both)).status).toBe(410);
  });

  test.each(['vault-unreachable', 'vault-sealed', 'frozen'])(
    'takes the values again after %s, but only once',
    async (code) => {
      const written = answer;
      answer = () => Promise.reject(fault(code, 'refused since 2026-11-25T11:30:12Z'));
      const path = await link();
      const text = await (await send(path, both)).text();
      expect(text).toMatch(/Not written: refused since 2026-11-25 11:30 UTC.*This link still works.*<form/s);
      expect(text).not.toContain(canary);
      answer = written;
      expect((await send(path, both)).status).toBe(200);
      expect(entered[1].request.requestId).not.toBe(entered[0].request.requestId);
      expect((await send(path, both)).status).toBe(410);
    },
  );

  test('doesn’t revive a link that expired during the attempt', async () => {
    answer = () => {
      now += 10 * 60_000;
      return Promise.reject(fault('vault-sealed'));
    };
    expect(await (await send(await link(), both)).text()).toContain('This link no longer works.');
  });

  test('shows commands for the vault CLI if the server is HashiCorp Vault', async () => {
    await page.close();
    const vaultProduct = () => 'hashicorp' as const;
    page = await servePage({ port: 0, publicUrl, store, handlers, clock, log: silentLog, vaultProduct });
    answer = async () => ({ state: 'refused', title: 'Not written', lines: ['Run `bao kv undelete kv/a`.'] });
    const response = await send(await link(), both);
    expect(await response.text()).toContain('vault kv undelete kv/a');
  });

  test('hides internal errors from the page', async () => {
    answer = () => Promise.reject(new Error(`body was ${canary}`));
    const text = await (await send(await link(), both)).text();
    expect(text).toContain('Can’t tell whether the value was written');
    expect(text).not.toContain(canary);
  });

  test('limits how much it reads', async () => {
    const path = await link();
    const large = await new Promise<number | undefined>((resolve) => {
      const request = httpRequest(at(path), {
        method: 'POST',
        headers: { 'content-type': 'multipart/form-data; boundary=x', 'content-length': 50_000_000 },
      });
      request.on('response', (response) => resolve(response.statusCode));
      request.on('error', () => undefined);
      request.write('x');
    });
    expect(large).toBe(413);
    expect((await fetch(at(path), { method: 'POST', body: 'a=x' })).status).toBe(400);
    expect((await fetch(at(path))).status).toBe(200);
  });

  test('doesn’t read the body without a valid link', async () => {
    const status = await new Promise<number | undefined>((resolve) => {
      const request = httpRequest(at(`/value/${randomBytes(32).toString('base64url')}`), {
        method: 'POST',
        headers: { 'content-type': 'multipart/form-data; boundary=x', 'content-length': 1_000_000 },
      });
      request.on('response', (response) => resolve(response.statusCode));
      request.on('error', () => undefined);
      // Send nothing more, so that a server that waits for the body would never respond.
      request.write('--x');
    });
    expect([404, 429]).toContain(status);
  });

  test('limits pending submissions per link, and serves other links meanwhile', async () => {
    const path = await link();
    const headers = { 'content-type': 'multipart/form-data; boundary=x', 'content-length': 1_000 };
    const stalled = Array.from({ length: 5 }, () => httpRequest(at(path), { method: 'POST', headers }));
    const status = await new Promise<number | undefined>((resolve) => {
      for (const request of stalled) {
        request.on('response', (response) => resolve(response.statusCode));
        request.on('error', () => undefined).write('--x');
      }
    });
    expect(status).toBe(503);
    expect((await send(await link(), both)).status).toBe(200);
    for (const request of stalled) request.destroy();
  });

  test('refuses a form with more parts than the page has, and keeps the link valid', async () => {
    const path = await link();
    const data = form(both);
    for (let part = 0; part < 5_000; part += 1) data.append('x', '');
    const before = process.cpuUsage();
    expect((await fetch(at(path), { method: 'POST', body: data })).status).toBe(400);
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(2_000);
    expect((await fetch(at(path))).status).toBe(200);
  });

  test('closes the connection if it isn’t HTTP', async () => {
    const said = await new Promise<string>((resolve) => {
      const socket = connect(page.port, '127.0.0.1', () => socket.write(`${canary}\r\n\r\n`));
      let text = '';
      socket.on('data', (chunk) => {
        text += chunk.toString();
      });
      socket.on('close', () => resolve(text));
    });
    expect(said).toBe('');
  });
});

test('the page for a file in Git says that values are encrypted, and doesn’t mention Vault', async () => {
  const { url } = await store.ask({ ...asked, subject: { ...asked.subject, into: 'git' } }, call);
  const text = await (await fetch(at(url.slice(publicUrl.length)))).text();
  expect(text).toContain('encrypted for the cluster');
  expect(text).toContain('<button type="submit">Encrypt and open pull request</button>');
  expect(text).not.toContain('Vault');
  expect(await (await fetch(at(await link()))).text()).toContain(
    '<button type="submit">Write to Vault</button>',
  );
});

test('asks for each expiry date, and keeps the link valid if one is in the past', async () => {
  const { url } = await store.ask({ ...asked, subject: { ...asked.subject, expires: '2027-03-01' } }, call);
  const path = url.slice(publicUrl.length);
  expect(await (await fetch(at(path))).text()).toMatch(
    /name="expires-1" type="date"[^>]* value="2027-03-01"/,
  );
  expect((await send(path, { ...both, 'expires-0': '2026-11-25' })).status).toBe(422);
  expect((await send(path, { ...both, 'expires-0': '2027-04-01', 'expires-1': '' })).status).toBe(200);
  expect([...(entered[0]?.expiries ?? [])]).toEqual([
    ['api-key', '2027-04-01'],
    ['tls.key', undefined],
  ]);
});
