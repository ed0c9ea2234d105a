import { expect, test } from 'vitest';
import { namesCopiedIn } from '../../../../src/adapters/external-secrets/template/renames.ts';
import { copyBackCommand } from '../../../../src/changes/lost/copy-back.ts';
import { lossOf } from '../../../../src/changes/lost/find.ts';
import { recoveryLines } from '../../../../src/changes/lost/wording.ts';
import { renderShellCommand } from '../../../../src/core/cards/shell-command.ts';
import { exemptPermit } from '../../../../src/core/permit.ts';
import { externalSecret, reads } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const vault = new FakeVault(Date.now);
const token = reads('media/app#token');
const template = (text: string) => ({ copiedInTemplate: namesCopiedIn({ API: text }) });

async function commandFor(more: object, view = {}) {
  const reader = externalSecret('media/app', ['media/app#token'], { syncedResourceVersion: '1-a', ...more });
  const command = await copyBackCommand(
    { vault, view },
    lossOf(reader, token.path, undefined),
    0,
    exemptPermit('repair'),
  );
  return command && renderShellCommand(command, 'hashicorp');
}

test.each([
  ['another name', { isPlain: true, reads: [{ ...token, secretKey: 'API' }] }],
  ['a field in a template', template('{{ .token }}')],
  ['an index in a template', template('{{ index . "token" }}')],
])('finds the value under %s', async (_what, more) => {
  expect(await commandFor(more)).toContain('kv/media/app token=API --after 0 --from-secret app');
});

test.each([
  ['is part of a longer text', template('https://{{ .token }}@example.org')],
  ['is hashed', template('{{ .token | bcrypt }}')],
  ['is decoded', { isPlain: true, reads: [{ ...token, decoding: 'Base64' }] }],
  ['has shell syntax in its name', { isPlain: true, reads: [{ ...token, secretKey: "a'b" }] }],
  ['is mixed with those of another path', { isPlain: true, reads: ['media/app', 'media/db'].map(reads) }],
])('gives no command if the value %s', async (_what, more) => {
  expect(await commandFor(more)).toBeUndefined();
});

test('names the cluster', async () => {
  expect(await commandFor({ isPlain: true }, { focus: 'staging' })).toMatch(
    / --repair --fingerprint \w{18} --context staging$/,
  );
});

test('gives no partial copy of a path that another ExternalSecret reads whole', async () => {
  const synced = { syncedResourceVersion: '1-a', isPlain: true };
  const [one, whole] = ['media/app#token', 'media/app'].map((read) =>
    externalSecret('media/app', [read], synced),
  );
  const linesWith = (...readers) =>
    recoveryLines(
      lossOf(one, token.path, undefined),
      { vault, view: {}, records: recordsIn(new FakeLeases()), secretSync: { readersOf: () => readers } },
      undefined,
    );
  expect(JSON.stringify(await linesWith(one))).toContain('--repair');
  expect(await linesWith(one, whole)).toEqual([expect.stringContaining('in one write')]);
});
