/** `chatelaine write` on the mock servers. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startWorld, type World } from '../../../../playground/world.ts';
import { readWriteArguments } from '../../../../src/app/write/arguments.ts';
import { fingerprintOf, type LineFacts } from '../../../../src/changes/entry/fingerprint.ts';
import { readReceipt, receiptCovers } from '../../../../src/keys/metadata/receipts.ts';
import { runWriteLine, type WriteShell } from '../../../support/run-write.ts';

let world: World;
/** While it is set, Vault refuses the requests that match. */
let denied: RegExp | undefined;
let serial = 0;

beforeAll(async () => {
  world = await startWorld({
    gate(_moment, { method, url, headers }) {
      if (denied?.test(`${method} ${url}`)) headers['x-vault-token'] = 'without-permission';
    },
  });
});
afterAll(() => world.close());

async function get(path: string) {
  const response = await fetch(`${world.vault.url}/v1/${path}`, {
    headers: { 'x-vault-token': world.vault.rootToken },
  });
  return response.json();
}

async function metadataOf(path: string) {
  const { data } = await get(`kv/metadata/${path}`);
  const versions = Object.entries(data?.versions ?? {}).map(([version, each]) => ({
    version: Number(version),
    createdTime: each.created_time,
  }));
  return { custom: data?.custom_metadata ?? {}, versions };
}

/** Adds the request and the fingerprint, as the bot would. */
async function printed(text: string, seen: Partial<LineFacts> = {}): Promise<string> {
  const { line } = readWriteArguments(text.split(' '));
  const paths = [...line.writes.map(({ path }) => path), line.source?.path].filter(Boolean);
  const stored = new Map(await Promise.all(paths.map(async (path) => [path, await metadataOf(path)])));
  const fingerprint = fingerprintOf(line, {
    clusterId: (await get('sys/seal-status')).cluster_id,
    namespace: '',
    createdTime: (path, version) =>
      stored.get(path).versions.find((each) => each.version === version)?.createdTime,
    uid: (name) => world.kubernetes.object('ExternalSecret', 'media', name)?.metadata.uid,
    ...seen,
  });
  return `${text} --request 1e5d55c6-${fingerprint}`;
}

async function run(line: string, { deny, ...shell }: Partial<WriteShell> & { deny?: RegExp } = {}) {
  const { vault, kubernetes } = world;
  denied = deny;
  const result = await runWriteLine(line, {
    kubeconfig: kubernetes.kubeconfig(kubernetes.adminToken),
    ...shell,
    env: { VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken, ...shell.env },
  }).finally(() => (denied = undefined));
  expect(result.text).not.toMatch(/s3cret|czNjcmV0/);
  return result;
}

/** Returns a new path, with these values as version 1. */
function newPath(data?: object): string {
  const path = `written/p${++serial}`;
  if (data) world.vault.write(path, data, 'test');
  return path;
}

const valuesAt = (path: string) => world.vault.read(path)?.data;
const refused = (words: string) => ({ code: 1, text: expect.stringContaining(words) });

describe('entered values', () => {
  test('are written with their receipt, and the line works once', async () => {
    const path = newPath({ A: 'old', other: 'stays', smtp: { user: 'stays' } });
    const line = await printed(`kv/${path} A smtp/password --generate B=hex:64 --after 1`);
    expect(await run(line, { types: ['s3cret-a', 's3cret-b'] })).toEqual({
      code: 0,
      text: expect.stringContaining('message has ended'),
    });
    expect(valuesAt(path)).toEqual({
      A: 's3cret-a',
      B: expect.stringMatching(/^[0-9a-f]{64}$/),
      other: 'stays',
      smtp: { user: 'stays', password: 's3cret-b' },
    });
    expect(readReceipt(await metadataOf(path), 2)).toEqual({
      request: '1e5d55c6',
      keys: ['A', 'smtp.password', 'B'],
      unnamed: 0,
    });
    expect(await run(line, { types: [] })).toEqual(refused('but the newest is 2'));
  });

  test('lose the blank line after a file’s only line', async () => {
    const path = newPath();
    await run(`${await printed(`kv/${path} A --after 0`)} --from-file A=-`, { piped: 's3cret\n\n' });
    expect(valuesAt(path)).toEqual({ A: 's3cret' });
  });

  test('don’t overwrite a version that appears at the prompt', async () => {
    const path = newPath({ A: 'old' });
    const typeLate = () => `s3cret${world.vault.write(path, { A: 'theirs' }, 'test')}`;
    expect(await run(await printed(`kv/${path} A --after 1`), { types: [typeLate] })).toEqual(
      refused('has changed'),
    );
    expect(valuesAt(path)).toEqual({ A: 'theirs' });
  });

  test.each([
    ['a paste of several lines', { types: ['s3cret-a', 's3cret\rs3cret'] }, 'several lines'],
    ['an empty value', { types: ['s3cret-a', ''] }, 'is empty'],
    ['no to a stray space', { types: ['s3cret-a', 's3cret ', 'n'] }, 'white space'],
    ['Ctrl-C', { types: ['s3cret-a'] }, 'You stopped'],
    ['too many piped lines', { piped: 's3cret\ns3cret\ns3cret\n' }, 'more lines'],
    ['too few piped lines', { piped: 's3cret\n' }, 'fewer lines'],
    ['piped bytes that aren’t text', { piped: Buffer.from('a\n\xff\n', 'latin1') }, 'UTF-8'],
  ])('aren’t written to any path after %s', async (_what, shell, words) => {
    const [first, second] = [newPath(), newPath()];
    const line = await printed(`kv/${first} A --after 0 --and kv/${second} B --after 0`);
    expect(await run(line, shell)).toEqual(refused(words));
    expect([valuesAt(first), valuesAt(second)]).toEqual([undefined, undefined]);
  });

  test('can be piped in without a kubeconfig, also if the pipe stays open', async () => {
    const [first, second] = [newPath(), newPath()];
    const line = await printed(`kv/${first} A --after 0 --and kv/${second} A --after 0`);
    const ageKey = `AGE-SECRET-KEY-1${'Q'.repeat(58)}`;
    const { code } = await run(line, {
      piped: `s3cret\r\n${ageKey}\n`,
      keepsPipeOpen: true,
      kubeconfig: undefined,
    });
    expect(code).toBe(0);
    expect([valuesAt(first), valuesAt(second)]).toEqual([{ A: 's3cret' }, { A: ageKey }]);
  });

  test.each([
    ['one line from Windows', '\ufeffs3cret\r\n', 's3cret'],
    ['several lines', 's3cret\nsecond\n', 's3cret\nsecond\n'],
  ])(
    'come whole from a file with %s, after a question that --yes doesn’t answer',
    async (_what, key, value) => {
      const path = newPath();
      const line = `${await printed(`kv/${path} PRIVATE_KEY --after 0`)} --yes`;
      expect(await run(line, { files: { key }, types: ['key', 'n'] })).toEqual(
        refused('Read PRIVATE_KEY from /'),
      );
      expect(await run(line, { types: ['s3cret'] })).toEqual(refused('no such file'));
      expect((await run(`${line} --from-file PRIVATE_KEY=key`, { files: { key }, types: ['y'] })).code).toBe(
        0,
      );
      expect(valuesAt(path)).toEqual({ PRIVATE_KEY: value });
    },
  );

  test('need a question if the line only generates, and never replace a value that way', async () => {
    const path = newPath({ A: 'old' });
    expect(await run(await printed(`kv/${path} --generate B=hex:64 --after 1`), { types: ['n'] })).toEqual(
      refused('Continue?'),
    );
    expect(await run(await printed(`kv/${path} --generate A=hex:64 --after 1`))).toEqual(
      refused('may only add it'),
    );
    expect(valuesAt(path)).toEqual({ A: 'old' });
  });

  test.each(['smtp/password', 'smtp', 'A/x'])(
    'aren’t generated over a nested key, or under a value: %s',
    async (key) => {
      const path = newPath({ A: 'old', smtp: { password: 'old' } });
      const line = await printed(`kv/${path} --generate ${key}=hex:64 --after 1`);
      expect(await run(line)).toEqual(refused('may only add it'));
      expect(await run(line, { deny: /subkeys/ })).toEqual(refused('may only add it'));
    },
  );

  test('are written with a token that may update, but not patch', async () => {
    const path = newPath({ A: 'old', other: 'stays' });
    expect(
      (await run(await printed(`kv/${path} A --after 1`), { piped: 's3cret\n', deny: /PATCH.*\/data/ })).code,
    ).toBe(0);
    expect(valuesAt(path)).toEqual({ A: 's3cret', other: 'stays' });
  });

  test('can come from a file for one of two keys of the same name', async () => {
    const [first, second] = [newPath(), newPath()];
    const line = `${await printed(`kv/${first} A --after 0 --and kv/${second} A --after 0`)} --from-file kv/${second}/A=key`;
    expect((await run(line, { piped: 'piped\n', files: { key: 'file' } })).code).toBe(0);
    expect([valuesAt(first), valuesAt(second)]).toEqual([{ A: 'piped' }, { A: 'file' }]);
  });

  test('are written without a receipt if the token can’t leave one', async () => {
    const line = await printed(`kv/${newPath()} A --after 0`);
    expect(await run(line, { piped: 's3cret\n', deny: /PATCH.*metadata/ })).toEqual({
      code: 0,
      text: expect.stringContaining('Confirm the version in Chatelaine’s message'),
    });
  });

  test('are reported if a later path fails', async () => {
    const [first, second] = [newPath(), newPath()];
    const line = await printed(`kv/${first} A --after 0 --and kv/${second} B --after 0`);
    const result = await run(line, { piped: 'a\nb\n', deny: new RegExp(`POST.*${second}`) });
    expect(result).toEqual(refused(`to kv/${first}, as version 1. Nothing was written to kv/${second}.`));
    expect(result.text).toContain('Vault refused your token');
  });
});

describe('the fingerprint', () => {
  test.each([
    ['another Vault', { clusterId: 'staging' }, 'match the Vault, namespace'],
    ['another namespace', { namespace: 'team-b' }, 'match the Vault, namespace'],
    [
      'another namespace of a Vault without an ID',
      { namespace: 'team-b', clusterId: undefined },
      'match the paths or versions',
    ],
    [
      'an earlier version of that number',
      { createdTime: () => '2020-01-01T00:00:00Z' },
      'match the paths or versions',
    ],
  ])('refuses a line for %s before it asks', async (_what, seen, words) => {
    const line = await printed(`kv/${newPath({ A: 'old' })} A --after 1`, seen);
    expect(await run(line, { types: [] })).toEqual(refused(words));
  });

  test('asks a person, and warns a script, if the versions can’t be read', async () => {
    const path = newPath({ A: 'old' });
    const [line, deny] = [await printed(`kv/${path} A --after 1`), /GET.*metadata/];
    expect(await run(line, { deny, types: ['n'] })).toEqual(refused('Continue?'));
    expect(await run(line, { deny, piped: 's3cret\n' })).toEqual({
      code: 0,
      text: expect.stringContaining('Can’t check'),
    });
  });
});

describe('a copy from a path', () => {
  test('says who reads the destination, and asks even with --yes', async () => {
    const from = newPath({ extra: 's3cret' });
    const version = world.vault.versions('media/jellyfin')[0].version;
    const line = `${await printed(`kv/media/jellyfin --after ${version} --from kv/${from} --from-version 1`)} --yes`;
    const { code, text } = await run(line, { types: ['n'] });
    expect(code).toBe(1);
    expect(text).toContain(`Reads version 1 of kv/${from}.`);
    expect(text).toMatch(/Writes every key to kv\/media\/jellyfin.*ExternalSecrets in .*media.* read kv/s);
    expect((await run(line, { types: ['n'], kubeconfig: undefined })).text).toContain(
      'Can’t tell which namespaces',
    );
  });

  test('isn’t confirmed by an answer that was pasted with the line', async () => {
    const [from, to] = [newPath({ A: 's3cret' }), newPath()];
    const line = await printed(`kv/${to} --after 0 --from kv/${from} --from-version 1`);
    expect(await run(line, { piped: 'y\r', types: ['n'] })).toEqual(refused('You stopped'));
  });

  test('keeps nested values, and needs --yes in a script', async () => {
    const data = { A: 's3cret', nested: { port: 5 } };
    const [from, to] = [newPath(data), newPath()];
    const line = await printed(`kv/${to} --after 0 --from kv/${from} --from-version 1`);
    expect(await run(line)).toEqual(refused('add --yes'));
    expect((await run(`${line} --yes`)).code).toBe(0);
    expect(valuesAt(to)).toEqual(data);
  });

  test.each([
    ['would replace a value', 'A', undefined, 'may only add it'],
    ['would replace a value, if only the values can be read', 'A', /subkeys/, 'may only add it'],
    [
      'can’t see which keys exist',
      'B',
      /GET.*\/(subkeys|data\/[^?]*$)/,
      'can’t check that no value is replaced',
    ],
    ['names a key that the source lacks', 'C', undefined, 'has no key'],
  ])('stops if it %s', async (_what, key, deny, words) => {
    const [from, to] = [newPath({ A: 's3cret', B: 's3cret' }), newPath({ A: 'kept' })];
    const line = await printed(`kv/${to} ${key} --after 1 --from kv/${from} --from-version 1`);
    expect(await run(`${line} --yes`, { deny })).toEqual(refused(words));
    expect(valuesAt(to)).toEqual({ A: 'kept' });
  });
});

describe('a copy from a Secret', () => {
  /** The ExternalSecret's store doesn't exist, so nothing changes the Secret. */
  function newApp(data: Record<string, string | Buffer>, secret: object = {}, target: object = {}) {
    const path = newPath();
    const metadata = { namespace: 'media', name: `app${serial}` };
    const encoded = Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString('base64')]);
    world.kubernetes.put({
      apiVersion: 'v1',
      kind: 'Secret',
      data: Object.fromEntries(encoded),
      ...secret,
      metadata: { ...metadata, ...secret.metadata },
    });
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata,
      spec: { secretStoreRef: { name: 'none' }, target, dataFrom: [{ extract: { key: path } }] },
    });
    return {
      path,
      name: metadata.name,
      source: `--from-secret ${metadata.name} --for media/${metadata.name}`,
    };
  }

  test('maps and encodes keys, in several paths', async () => {
    const { path, name, source } = newApp({
      A: 's3cret-a',
      DB: 's3cret-db',
      store: Buffer.from([0xff, 0xfe, 0]),
    });
    const db = newPath({ user: 'kept' });
    const line = await printed(
      `kv/${path} store:base64 --all-of ${name} --after 0 --and kv/${db} password=DB --after 1 ${source}`,
    );
    expect((await run(line, { types: ['y'] })).code).toBe(0);
    expect(valuesAt(path)).toEqual({ A: 's3cret-a', store: '//4A' });
    expect(valuesAt(db)).toEqual({ user: 'kept', password: 's3cret-db' });
  });

  test.each([
    ['a sync would drop a key', 'A --after 0', {}, 'A sync would drop'],
    ['Vault has another value for a key', '--after 0 --except B', {}, 'Vault already has a value'],
    ['two copies differ', 'A A=B --after 0', {}, 'Two copies'],
    ['a value is binary', '--after 0', { C: Buffer.from([0xff]) }, 'decodingStrategy: Base64'],
    ['a repair lacks a key', 'C --after 0 --repair', {}, 'has no key'],
  ])('writes nothing if %s', async (_what, keys, more, words) => {
    const { path, source } = newApp({ A: 's3cret-a', B: 's3cret-b', ...more });
    expect(await run(`${await printed(`kv/${path} ${keys} ${source}`)} --yes`)).toEqual(refused(words));
    expect(valuesAt(path)).toBeUndefined();
  });

  test.each([
    [
      'another cluster has an ExternalSecret of that name',
      () => 'production',
      'isn’t the one that the line is for',
    ],
    ['the bot didn’t know its UID', () => undefined, 'can’t check that this is the cluster'],
  ])('writes nothing if %s', async (_what, uid, words) => {
    const { path, source } = newApp({ A: 's3cret' });
    expect(await run(`${await printed(`kv/${path} --after 0 ${source}`, { uid })} --yes`)).toEqual(
      refused(words),
    );
    expect(valuesAt(path)).toBeUndefined();
  });

  test('is partial if the Secret has no key for one path', async () => {
    const { path, source } = newApp({ A: 's3cret' });
    const line = await printed(`kv/${newPath()} B --after 0 --and kv/${path} A --after 0 ${source}`);
    expect((await run(`${line} --yes`)).code).toBe(3);
    expect(valuesAt(path)).toEqual({ A: 's3cret' });
  });

  test('repairs a deleted version, and ignores the other keys', async () => {
    const { path, source } = newApp({ A: 's3cret', B: 'other' });
    world.vault.write(path, { A: 'old' }, 'test');
    await fetch(`${world.vault.url}/v1/kv/delete/${path}`, {
      method: 'POST',
      headers: { 'x-vault-token': world.vault.rootToken },
      body: '{"versions":[1]}',
    });
    expect((await run(`${await printed(`kv/${path} A --after 1 ${source} --repair`)} --yes`)).code).toBe(0);
    expect(valuesAt(path)).toEqual({ A: 's3cret' });
  });

  test.each([
    ['UTC', { A: 's3cret' }],
    ['CET', undefined],
  ])('leaves out the constant %s only if the Secret has the same value', async (TZ, expected) => {
    const { path, source } = newApp({ A: 's3cret', TZ: 'UTC' }, {}, { template: { data: { TZ } } });
    await run(`${await printed(`kv/${path} A --after 0 ${source}`)} --yes`);
    expect(valuesAt(path)).toEqual(expected);
  });

  test('advises another name if an ExternalSecret owns the Secret', async () => {
    const { name, uid } = world.kubernetes.object('ExternalSecret', 'media', 'jellyfin').metadata;
    const owner = {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      name,
      uid,
      controller: true,
    };
    const { path, source } = newApp({ A: 's3cret' }, { metadata: { ownerReferences: [owner] } });
    const line = await printed(`kv/${path} --after 0 ${source}`);
    expect(await run(line, { types: ['y'] })).toEqual(refused('another name'));
  });

  const ownedBy = () => {
    const { metadata } = world.kubernetes.put({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { namespace: 'media', name: 'owner' },
    });
    return {
      metadata: {
        ownerReferences: [
          { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: metadata.uid, controller: true },
        ],
      },
    };
  };

  test.each([
    [
      'type',
      () => ({ type: 'example.org/token' }),
      { template: { type: 'example.org/token' } },
      'template.type: example.org/token',
    ],
    ['owner', ownedBy, { creationPolicy: 'Orphan' }, 'creationPolicy: Orphan'],
  ])(
    'says what to change for a Secret’s %s, and only warns a script',
    async (_what, secret, remedy, words) => {
      const [wrong, right] = [newApp({ A: 's3cret' }, secret()), newApp({ A: 's3cret' }, secret(), remedy)];
      const lineOf = ({ path, source }) => printed(`kv/${path} --after 0 ${source}`);
      expect(await run(await lineOf(wrong), { types: ['y'] })).toEqual(refused(words));
      expect(await run(`${await lineOf(wrong)} --yes`)).toEqual({
        code: 0,
        text: expect.stringContaining(words),
      });
      expect((await run(await lineOf(right), { types: ['y'] })).code).toBe(0);
    },
  );
});

test('receipts take three entries at most, each within Vault’s limit', async () => {
  const keys = Array.from({ length: 40 }, (_, index) => `A_RATHER_LONG_NAME_${index}`);
  const path = newPath();
  for (const after of [0, 1, 2, 3, 4])
    await run(await printed(`kv/${path} ${keys.join(' ')} --after ${after}`), { piped: 'x\n'.repeat(40) });
  const metadata = await metadataOf(path);
  expect(Object.values(metadata.custom).map(({ length }) => length <= 512)).toEqual([true, true, true]);
  expect(receiptCovers(readReceipt(metadata, 5), keys)).toBe(true);
  expect(receiptCovers(readReceipt(metadata, 5), [...keys, 'ANOTHER'])).toBe(false);
  expect(readReceipt(metadata, 2)).toBeUndefined();
  const restored = [{ version: 5, createdTime: '2020-01-01T00:00:00Z' }];
  expect(readReceipt({ ...metadata, versions: restored }, 5)).toBeUndefined();
});

test('writes nothing if its caller refuses after the last question', async () => {
  const path = newPath();
  const line = await printed(`kv/${path} A --after 0`);
  const { code } = await run(line, { piped: 's3cret', mayWrite: async () => false });
  expect(code).toBe(1);
  expect(valuesAt(path)).toBeUndefined();
  expect((await run(line, { piped: 's3cret', mayWrite: async () => true })).code).toBe(0);
});
