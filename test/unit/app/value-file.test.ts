import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { readValueFile } from '../../../src/app/value-file.ts';
import { openShell } from '../../scenarios/bot/run-terminal.ts';
import { openHarness, shownText } from '../../support/harness.ts';
import { until } from '../../support/until.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const read = (input: string | Buffer, more = {}, file = '-') =>
  readValueFile(file, Object.assign(Readable.from([Buffer.from(input)]), more), call);

test.each([
  ['token\r\n', 'token', []],
  ['\ufefftoken\r\n', 'token', ['mark-dropped']],
  [' token \r\n', ' token ', ['white-space']],
  ['token\u00a0', 'token\u00a0', ['white-space']],
  ['\ufefftoken\n\n', 'token\n\n', ['mark-dropped', 'white-space']],
  ['token\u200b', 'token\u200b', ['invisible']],
  ['a\0\r\0\n\0', 'a\0\r\0\n\0', ['invisible']],
  ['one\ntwo\n', 'one\ntwo\n', []],
  ['\ufeffone\r\ntwo\r\n', '\ufeffone\r\ntwo\r\n', ['mark-kept']],
])('reads %j as %j', async (input, expected, expectedNotes) => {
  const { value, notes } = await read(input);
  expect(value.open()).toBe(expected);
  expect(notes).toEqual(expectedNotes);
});

test.each([
  ['is empty', () => read('\ufeff\n')],
  ['has only spaces', () => read('  \n')],
  ['not a UTF-8', () => read(Buffer.from([0xff]))],
  ['UTF-16', () => read(Buffer.from('\ufefftoken\r\n', 'utf16le'))],
  ['For binary data', () => read(Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]))],
  ['longer than', () => read('x'.repeat(300_000))],
  ['is a terminal', () => read('x', { isTTY: true })],
  ['ENOENT', () => read('', {}, 'no-such-file')],
])('refuses with “%s”', async (problem, attempt) => {
  await expect(attempt()).rejects.toMatchObject({ problem: expect.stringContaining(problem) });
});

test('the bot reads no file for a Slack user', async () => {
  expect(shownText(await openHarness().ask('secret set media/jellyfin --from-file token'))).toContain(
    'only works in the CLI',
  );
});

test('the CLI replaces an expiring token from standard input, and confirms its revocation', async () => {
  const shell = await openShell({});
  onTestFinished(() => shell.close());
  const run = (line: string, input?: string) => shell.run(line.split(' '), { input });
  await run('secret policy media/jellyfin api-key --location external');
  expect(
    await run('secret set media/jellyfin api-key --from-file - --expires 7d', '\ufefffrom-the-vendor\n'),
  ).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^(?=.*byte order mark).*Nothing has tested/s),
  });
  expect(shell.world.vault.read('media/jellyfin')?.data['api-key']).toBe('from-the-vendor');
  expect(await run('secret revoked media/jellyfin api-key')).toMatchObject({ code: 0 });
  const { code, out } = await run('secret todo media --exit-code --json');
  expect([code, JSON.parse(out).result.todo]).toMatchObject([3, [{ kind: 'expiring', key: 'api-key' }]]);
  expect(shell.printed.join()).not.toContain('from-the-vendor');
}, 180_000);

test('the CLI sets a TLS pair in one write, or not at all', async () => {
  const shell = await openShell({});
  const directory = await mkdtemp(join(tmpdir(), 'pair-'));
  onTestFinished(() => Promise.all([shell.close(), rm(directory, { recursive: true })]));
  const { vault, kubernetes } = shell.world;
  vault.write('media/tls', { 'tls.crt': 'old-certificate', 'tls.key': 'old-key' }, 'admin');
  const { apiVersion, kind, spec } = kubernetes.object('ExternalSecret', 'media', 'jellyfin');
  kubernetes.put({
    apiVersion,
    kind,
    metadata: { namespace: 'media', name: 'tls' },
    spec: {
      secretStoreRef: spec.secretStoreRef,
      dataFrom: [{ extract: { key: 'media/tls' } }],
      target: { template: { type: 'kubernetes.io/tls' } },
    },
  });
  await until('the first sync', () => kubernetes.object('Secret', 'media', 'tls'));
  const file = join(directory, 'a=b.pem');
  const set = () =>
    shell.run(
      `secret set media/tls tls.key tls.crt --from-file tls.crt=- --from-file tls.key=${file}`.split(' '),
      { input: 'new-certificate' },
    );
  expect((await set()).err).toContain('ENOENT');
  await writeFile(file, 'new-key');
  await set();
  expect(vault.read('media/tls')?.data).toEqual({ 'tls.crt': 'new-certificate', 'tls.key': 'new-key' });
  expect(vault.versions('media/tls')).toHaveLength(2);
}, 180_000);
