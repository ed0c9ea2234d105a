/** The lines that the bot prints, run by `chatelaine write`. */

import { randomBytes } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import { commandHelp, writeCommand } from '../../../../src/changes/entry/command.ts';
import { parseShellCommand, renderShellCommand } from '../../../../src/core/cards/shell-command.ts';
import { exemptPermit } from '../../../../src/core/permit.ts';
import { copyCommand, mappingOf } from '../../../../src/features/first-values/move-in/command.ts';
import { readReceipt } from '../../../../src/keys/metadata/receipts.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';
import { openHarness, shownText } from '../../../support/harness.ts';
import { lineIn, runOnFakes } from '../../../support/run-line.ts';

test('the line of `set` leaves a receipt for the operation that waits', async () => {
  const harness = openHarness();
  onTestFinished(() => harness.operations.close());
  const asked = harness.ask('secret set media/jellyfin api-key');
  await expect.poll(() => harness.messages[0]?.at(-1)?.state).toBe('working');
  const text = shownText(harness.messages[0].at(-1));
  expect(text).toContain('the Chatelaine CLI');
  expect(await runOnFakes(harness, text, { piped: 'mine\n' })).toMatchObject({ code: 0 });
  const { requestId, state } = await asked;
  expect(state).toBe('success');
  expect(readReceipt(await harness.vault.metadata('media/jellyfin'), 8)?.request).toBe(requestId);
}, 20_000);

test('a version that the bot can’t read only leaves that part unchecked', async () => {
  const vault = new FakeVault(Date.now);
  vault.put('app', { smtp: { user: 'me', password: 'old' } });
  vault.fails.set('metadata', fault('vault-denied'));
  const writes = [{ path: 'app', after: 7, keys: [{ name: 'smtp.password', isNested: true }] }];
  const line = renderShellCommand(await writeCommand({ vault }, { writes }, exemptPermit('repair')));
  const { text } = await runOnFakes({ vault }, line, { piped: 'new\n' });
  expect(text).toContain('Can’t check that the versions are');
  expect(vault.store.read('app').data).toEqual({ smtp: { user: 'me', password: 'new' } });
});

test.each([
  ['chatelaine write kv/a A --after 0 --request 1', ''],
  ['chatelaine write kv/a --after 0 --from-secret a --request 1', ' --context staging'],
  ['chatelaine write kv/a --after 0 --from-secret a --request 1 --context other', ''],
])('with several clusters, the stored line %s gains “%s”', (stored, added) => {
  expect(renderShellCommand({ ...parseShellCommand(stored), cluster: 'staging' })).toBe(stored + added);
});

test('an earlier release’s program isn’t said to need the CLI', () => {
  expect(commandHelp("bash -c 'jq -cn | bao kv patch'")).toBe('Paste it into Bash or Zsh. It requires jq.');
});

describe('a copy from Secrets', () => {
  const read = (property: string, more = {}) => ({ path: 'java/ledger', how: 'data', property, ...more });
  const extract = (path: string, more = {}) => ({ path, how: 'extract', ...more });

  async function open(reads: Record<string, readonly object[]>, paths = ['java/ledger']) {
    const vault = new FakeVault(Date.now);
    const readers = Object.entries(reads).map(([name, each]) =>
      externalSecret(`java/${name}`, [], { reads: each, isPlain: true }),
    );
    const keysAt = (path: string) => (path === 'shared' ? ['SMTP'] : []);
    const line = await copyCommand(
      { vault },
      {
        namespace: 'java',
        readers,
        mappings: new Map(readers.map((each) => [each.name, mappingOf(each, keysAt)])),
        paths: paths.map((path) => ({ path, before: 0 })),
        request: '1e5d55c6',
      },
      exemptPermit('repair'),
    );
    function run(secrets: object, more = {}) {
      const external = new Map(readers.map((each) => [`java/${each.name}`, { ...each, ...more }]));
      return runOnFakes({ vault, cluster: { external } }, lineIn(line), { secrets });
    }
    return { line, run, stored: (path = 'java/ledger') => vault.store.read(path)?.data };
  }

  const keystore = Buffer.concat([Buffer.from([0xff, 0xfe, 0xfb]), randomBytes(600)]);

  test.each([
    ['Base64', 'base64'],
    ['Auto', 'base64'],
    ['Base64URL', 'base64url'],
  ])('keeps a keystore that the ExternalSecret decodes with %s', async (decoding, encoding) => {
    const { run, stored } = await open({ ledger: [read('store.p12', { decoding }), read('PASSWORD')] });
    await run({ 'java/ledger': { 'store.p12': keystore, PASSWORD: 'old' } });
    expect(stored()).toEqual({ 'store.p12': keystore.toString(encoding), PASSWORD: 'old' });
  });

  test('encodes every key of a decoded extract', async () => {
    const { run, stored } = await open({ ledger: [extract('java/ledger', { decoding: 'Base64' })] });
    await run({ 'java/ledger': { A: 'a' } });
    expect(stored()).toEqual({ A: btoa('a') });
  });

  test('keeps the keys of several Secrets apart', async () => {
    const reads = { ledger: [extract('java/ledger')], db: [read('pw', { path: 'db', secretKey: 'PW' })] };
    const { run, stored } = await open(reads, ['java/ledger', 'db']);
    await run({ 'java/ledger': { A: 'a' }, 'java/db': { PW: 'b' } });
    expect([stored(), stored('db')]).toEqual([{ A: 'a' }, { pw: 'b' }]);
  });

  test('stops at a key that a sync takes from another path', async () => {
    const { run, stored } = await open({ ledger: [extract('java/ledger'), extract('shared')] });
    const { text } = await run({ 'java/ledger': { A: 'a', SMTP: 'own' } });
    expect([text.includes('Vault already has'), stored()]).toEqual([true, undefined]);
  });

  test('takes nothing from another cluster that has the same names', async () => {
    const { run, stored } = await open({ ledger: [read('A')] });
    const { text } = await run({ 'java/ledger': { A: 'staging' } }, { uid: 'in-staging' });
    expect([text.includes('isn’t the one that the line is for'), stored()]).toEqual([true, undefined]);
  });

  test('has no line if one of the paths would get no key', async () => {
    expect((await open({ ledger: [read('A')] }, ['java/ledger', 'other'])).line).toBeUndefined();
  });
});
