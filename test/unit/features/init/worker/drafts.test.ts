import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { buildDrafts, withDrafts, withoutDrafts } from '../../../../../src/features/init/worker/drafts.ts';
import { answers, database, deploy, open } from './shop.ts';

function write(text: string, user: string): string {
  const plan = { changes: [], values: { path: 'values.yaml', keys: ['config'] }, deploySteps: [] };
  const drafts = [{ entry: 'check', reasons: [], values: { user, url: 'FILL_IN' } }];
  return withDrafts({ files: new Map([['values.yaml', text]]) }, plan, drafts).changes[0]?.text ?? text;
}

test.each([
  ['flow style', 'worker: { enabled: true }', 'web'],
  ['CRLF', 'config: {}\r\nworker:\r\n  enabled: true\r\n', 'web'],
  ['a block scalar', 'vaultCa: |\n  text\nworker:\n  enabled: true\n', 'web'],
  ['a line break in a name', 'worker: {}\n', 'web\nimage: other'],
])('with %s, a draft changes no value, and can be removed again', (_, text, user) => {
  const written = write(text, user);
  expect(written).toContain('url: FILL_IN');
  expect(parse(written)).toEqual(parse(text));
  expect(withoutDrafts(written)).toBe(text);
});

test('a name that Helm would run as a template isn’t written', () => {
  expect(write('worker: {}\n', '{{ .Values }}')).toBe('worker: {}\n');
});

test.each([
  ['a field that is filled in', 'user: FILL_IN', 'user: web'],
  ['a remark', /incomplete-check.*/, '$& Ask Ada.'],
])('a later run keeps %s', (_, from, to) => {
  const edited = write('worker: {}\n', 'FILL_IN').replace(from, to);
  expect(write(edited, 'FILL_IN')).toContain(/# - .*/.exec(edited)[0]);
});

async function openWithDrafts() {
  const opened = await open();
  const { world, laptop, release, env } = opened;
  const other = { ...database, DB_HOST: 'other.example.org', DB_NAME: 'till' };
  await deploy(world, 'till', 'till:1', 'DB_PASSWORD', other);
  const run = async () => {
    await laptop.answer({ ...answers, worker: true }, { env });
    return release();
  };
  return { ...opened, run, written: await run() };
}

test('a draft says why it needs a confirmation', async () => {
  expect((await openWithDrafts()).written).toMatch(/shop\/cart.*send any admin credential to this address/);
});

test('draft issuers for two servers have their own names, even after an edit', async () => {
  const { laptop, path, run, written } = await openWithDrafts();
  const secretsIn = (text) => new Set(text.match(/secretName: \S+(?=.*shop\/)/g));
  expect(secretsIn(written).size).toBe(2);
  await laptop.write(path, written.replace(/(entries:.*shop\/cart.*)FILL_IN/, '$1cart'));
  expect(secretsIn(await run()).size).toBe(2);
});

test.each([
  ['one server share a name', 'user', ['gitea', 'gitea']],
  ['unknown servers don’t share a name', 'url', ['gitea', 'gitea-2']],
])('draft issuers for %s', (_, field, names) => {
  const incomplete = ['web', 'cart'].map((user) => {
    const issuer = { type: 'gitea', url: 'http://git', user, confirm: [], missing: [{ field }] };
    return { entry: 'issuer', finding: { mount: 'kv', path: user, key: 'password', issuer } };
  });
  expect(buildDrafts(incomplete, { mount: 'kv' }, '').map(({ values }) => values.name)).toEqual(names);
});

test('declining an issuer’s draft keeps the check’s', async () => {
  const { laptop, path, run, written } = await openWithDrafts();
  await laptop.write(path, written.replace(/(entries:.*shop\/cart.*) # init.*/, '$1'));
  expect((await run()).match(/(?<=shop\/cart.*incomplete-)\w+/g)).toEqual(['check']);
});
