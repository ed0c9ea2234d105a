/** `chatelaine write` with an expired login, a narrow policy, an agent, or a cluster that it doesn't need. */

import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startWorld, type World } from '../../../../playground/world.ts';
import { readWriteArguments } from '../../../../src/app/write/arguments.ts';
import { fingerprintOf } from '../../../../src/changes/entry/fingerprint.ts';
import { runWriteLine, type WriteShell } from '../../../support/run-write.ts';

const folder = mkdtempSync(join(tmpdir(), 'agent-'));
const missingSocket = `unix://${folder}/missing`;
let world: World;
let serial = 0;

beforeAll(async () => {
  world = await startWorld();
});
afterAll(async () => {
  await world.close();
  rmSync(folder, { recursive: true });
});

function asRoot(path: string, init?: RequestInit): Promise<Response> {
  return fetch(`${world.vault.url}/v1/${path}`, {
    ...init,
    headers: { 'x-vault-token': world.vault.rootToken },
  });
}

/** Adds a token, as a Vault Agent does, and gives its own answer to the requests that match. */
async function startAgent(answers: readonly (readonly [RegExp, number, string?])[] = []): Promise<string> {
  const socket = join(folder, `${++serial}`);
  const server = createServer((from, to) => {
    const [, status, body = '{"errors":["permission denied"]}'] =
      answers.find(([url]) => url.test(`${from.method} ${from.url}`)) ?? [];
    const headers = { ...from.headers, 'x-vault-token': world.vault.rootToken };
    if (status) to.writeHead(status).end(body);
    else
      from.pipe(
        request(`${world.vault.url}${from.url}`, { method: from.method, headers }, (answer) =>
          answer.pipe(to.writeHead(answer.statusCode, answer.headers)),
        ),
      );
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  return `unix://${socket}`;
}

function newPath(data?: object): string {
  const path = `written/p${++serial}`;
  if (data) world.vault.write(path, data, 'test');
  return path;
}

async function run(text: string, shell: Partial<WriteShell>) {
  const fingerprint = fingerprintOf(readWriteArguments(text.split(' ')).line, {
    clusterId: (await (await asRoot('sys/seal-status')).json()).cluster_id,
    namespace: '',
    createdTime: () => '2020-01-01T00:00:00Z',
    uid: () => undefined,
  });
  const env = { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken, ...shell.env };
  return runWriteLine(`${text} --request 1e5d55c6-${fingerprint}`, { ...shell, env });
}

const enter = (env: WriteShell['env']) => run(`kv/${newPath()} A --after 0`, { env, piped: 's3cret\n' });
const ended = (code: number, words: string) => ({ code, text: expect.stringContaining(words) });

describe('the login', () => {
  test.each(['expired', undefined])(
    'is refused before any question if the token is %s',
    async (VAULT_TOKEN) => {
      const result = await run(`kv/${newPath({ A: 'old' })} A --after 1`, {
        env: { VAULT_TOKEN },
        types: [],
      });
      expect(result).toEqual(ended(1, 'Log in'));
      expect(result.text).not.toContain('> ');
    },
  );

  test.each([
    [
      'without the default policy',
      [
        [/metadata|lookup-self/, 403],
        [/ui\/mounts\/kv$/, 200, '{}'],
      ],
    ],
    ['behind a gateway that only allows data', [[/metadata|lookup-self|ui\/mounts/, 403, 'Forbidden']]],
  ] as const)('is accepted %s', async (_what, answers) => {
    expect(await enter({ VAULT_ADDR: await startAgent(answers) })).toEqual(ended(0, 'Wrote'));
  });
});

describe('an agent', () => {
  test('comes before VAULT_ADDR, and needs no token', async () => {
    const agent = await startAgent();
    expect(await enter({ VAULT_AGENT_ADDR: agent, VAULT_TOKEN: undefined })).toEqual(ended(0, agent));
  });

  test('needs no VAULT_ADDR', async () => {
    expect(await enter({ VAULT_AGENT_ADDR: world.vault.url, VAULT_ADDR: undefined })).toEqual(
      ended(0, 'Wrote'),
    );
  });

  test('isn’t replaced by VAULT_ADDR if it is gone', async () => {
    expect(await enter({ VAULT_AGENT_ADDR: missingSocket })).toEqual(ended(1, 'Nothing was'));
  });

  test('isn’t replaced by VAULT_ADDR if it belongs to another Vault', async () => {
    const status = { ...(await (await asRoot('sys/seal-status')).json()), cluster_id: 'another' };
    const agent = await startAgent([[/seal-status/, 200, JSON.stringify(status)]]);
    expect(await enter({ VAULT_AGENT_ADDR: agent })).toEqual(ended(1, 'doesn’t match the Vault'));
  });

  test('of the Vault CLI doesn’t get the token for BAO_ADDR', async () => {
    const env = { VAULT_AGENT_ADDR: await startAgent(), BAO_ADDR: world.vault.url };
    expect(await enter(env)).toEqual(ended(0, world.vault.url));
  });

  test('that can’t be reached leads to the way without the CLI', async () => {
    const result = await enter({ VAULT_AGENT_ADDR: missingSocket, VAULT_ADDR: undefined });
    expect(result).toEqual(ended(1, 'Vault’s own UI or CLI'));
    expect(result.text).not.toContain('Ignored');
  });
});

describe('the cluster', () => {
  test.each([
    ['A', ['s3cret ', 'n'], false],
    ['PRIVATE_KEY', [], false],
    ['PRIVATE_KEY', ['key', 'n'], true],
  ])('only has its login plugin started for a file: %s %j', async (key, types, isStarted) => {
    const mark = join(folder, `login${++serial}`);
    const exec = {
      apiVersion: 'client.authentication.k8s.io/v1',
      command: 'touch',
      args: [mark],
      interactiveMode: 'Never',
    };
    const kubeconfig = JSON.stringify({
      'current-context': 'own',
      clusters: [{ name: 'own', cluster: { server: world.kubernetes.url } }],
      contexts: [{ name: 'own', context: { cluster: 'own', user: 'own' } }],
      users: [{ name: 'own', user: { exec } }],
    });
    await run(`kv/${newPath()} ${key} --after 0`, { kubeconfig, types, files: { key: 's3cret' } });
    expect(existsSync(mark)).toBe(isStarted);
  });

  test.each([
    ['A --from-file A=key', ['n']],
    ['PRIVATE_KEY', ['key', 'n']],
  ])('says who reads the path before the question about a file: %s', async (keys, types) => {
    const kubeconfig = world.kubernetes.kubeconfig(world.kubernetes.adminToken);
    const { text } = await run(`kv/${newPath()} ${keys} --after 0 --yes`, {
      kubeconfig,
      types,
      files: { key: 's3cret' },
    });
    expect(text).toMatch(/no ExternalSecret reads kv\/written.*Read \w+ from .*You stopped/s);
  });
});

test.each([
  ['warns, and adds a key', 'B', /metadata|subkeys/, 0, 'Can’t check that the versions'],
  ['replaces nothing', 'A', /metadata|subkeys/, 1, 'may only add it'],
  ['repairs nothing', 'A --repair', /metadata/, 1, 'on the paths’ metadata'],
  ['needs the cluster ID', 'B', /metadata|seal-status/, 1, 'sys/seal-status'],
  ['needs the existing keys', 'B', /metadata|subkeys|GET.*data\/[^?]*$/, 1, 'subkeys or data'],
])('without the metadata, a script’s copy %s', async (_what, keys, denied, code, words) => {
  const [from, to] = [newPath({ A: 's3cret', B: 's3cret' }), newPath({ A: 'kept' })];
  const env = { VAULT_ADDR: await startAgent([[denied, 403]]) };
  const line = `kv/${to} ${keys} --after 1 --from kv/${from} --from-version 1 --yes`;
  expect(await run(line, { env })).toEqual(ended(code, words));
  expect(world.vault.read(to).data).toEqual({ A: 'kept', ...(code === 0 && { B: 's3cret' }) });
});

describe('a script', () => {
  const writeOnly = /^GET.*(?:metadata|subkeys|data)\//;

  /** The input never arrives, so a command that reads it would hang. */
  const withoutInput = { keepsPipeOpen: true };

  test.each([
    ['can’t identify the Vault', 'B', /metadata|seal-status/, 'can’t check that this is the Vault'],
    [
      'might generate over a value',
      'B --generate A=hex:64',
      writeOnly,
      'can’t check that no value is replaced',
    ],
  ])('stops before it reads its input if it %s', async (_what, keys, denied, words) => {
    const path = newPath({ A: 'kept' });
    const env = { VAULT_ADDR: await startAgent([[denied, 403]]) };
    expect(await run(`kv/${path} ${keys} --after 1 --yes`, { env, ...withoutInput })).toEqual(
      ended(1, words),
    );
    expect(world.vault.read(path).data).toEqual({ A: 'kept' });
  });

  test('stops before it reads its input if the line has no fingerprint', async () => {
    const env = { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken };
    expect(await runWriteLine(`kv/${newPath()} A --after 0`, { env, ...withoutInput })).toEqual(
      ended(1, 'fingerprint'),
    );
  });

  test.each([
    ['pipe a value in', { A: 'old' }, 'A --after 1'],
    ['generate a key at a new path', undefined, 'A --generate B=hex:64 --after 0'],
  ])('with a write-only token can %s', async (_what, data, words) => {
    const path = newPath(data);
    const env = { VAULT_ADDR: await startAgent([[writeOnly, 403]]) };
    expect(await run(`kv/${path} ${words}`, { env, piped: 's3cret\n' })).toEqual(ended(0, 'Wrote'));
    expect(world.vault.read(path).data.A).toBe('s3cret');
  });
});

test('a receipt is left where OpenBao requires metadata_cas', async () => {
  const path = newPath();
  await asRoot(`kv/metadata/${path}`, { method: 'POST', body: '{"metadata_cas_required":true}' });
  await run(`kv/${path} A --after 0`, { piped: 's3cret\n' });
  expect(JSON.stringify(world.vault.custom(path))).toContain('1e5d55c6');
});
