/** What the CLI without a configuration file chooses, and what it never sends. */

import { expect, test } from 'vitest';
import type { HttpResponse } from '../../../src/adapters/clients/http.ts';
import { readOnlySend } from '../../../src/adapters/clients/kubernetes/read-only.ts';
import { readOnlyRequests } from '../../../src/adapters/clients/vault/own-token.ts';
import { withAssumptions } from '../../../src/app/read-only/answers.ts';
import { discover, needsReads } from '../../../src/app/read-only/discover.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { StoreRead, VaultStore } from '../../../src/core/ports/survey.ts';
import { openProgress } from '../../../src/interfaces/terminal/progress.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const isSent = (sending: Promise<unknown>): Promise<boolean> =>
  sending.then(
    () => true,
    () => false,
  );

test.each([
  ['GET', 'kv/metadata/media/app', true],
  ['GET', 'kv/subkeys/data/app?depth=1', true],
  ['GET', 'database/static-roles/app', true],
  ['GET', 'kv/data/media/app', false],
  ['GET', 'kv/data/static-roles/app', false],
  ['GET', 'other/data/roles/app', false],
  ['GET', 'database/static-creds/app', false],
  ['PATCH', 'kv/metadata/media/app', false],
] as const)('Vault: %s %s is sent: %s', async (method, path, expected) => {
  const send = readOnlyRequests(async () => ({ status: 200 }) as HttpResponse, ['kv']);
  const info = { activity: 'testing', path, capability: 'read', writes: false } as const;
  expect(await isSent(send(info, { method, path }, call))).toBe(expected);
});

test.each([
  ['GET', '/api/v1/namespaces/secrets/pods', true],
  ['GET', '/api/v1/namespaces/media/secrets/app', false],
  ['GET', '/api/v1/secrets', false],
  ['PATCH', '/apis/apps/v1/namespaces/media/deployments/app', false],
] as const)('Kubernetes: %s %s is sent: %s', async (method, path, expected) => {
  const request = { method, path, verb: 'get', where: 'version', activity: 'testing' } as const;
  expect(await isSent(readOnlySend(async () => ({}))(request, call))).toBe(expected);
});

test.each([
  ['PATCH', 'kv/data/media/app', true, true],
  ['PATCH', 'kv/data/media/app', false, false],
  ['GET', 'kv/data/media/app', true, false],
  ['POST', 'kv/metadata/media/app', true, false],
  ['POST', 'database/rotate-role/app', true, false],
] as const)(
  'Vault with --own-login: %s %s, with a confirmed plan: %s, is sent: %s',
  async (method, path, isOpen, expected) => {
    const send = readOnlyRequests(
      async () => ({ status: 200 }) as HttpResponse,
      ['kv'],
      () => isOpen,
    );
    const info = { activity: 'testing', path, capability: 'patch', writes: true } as const;
    expect(await isSent(send(info, { method, path }, call))).toBe(expected);
  },
);

test.each([
  ['PATCH', 'Deployment', true, true],
  ['PATCH', 'Deployment', false, false],
  ['PATCH', 'Certificate', true, false],
  ['POST', 'Lease', true, false],
] as const)(
  'Kubernetes with --own-login: %s %s, with a confirmed plan: %s, is sent: %s',
  async (method, kind, isOpen, expected) => {
    const request = { method, path: '/apis', verb: 'patch', where: { kind }, activity: 'testing' } as const;
    expect(
      await isSent(
        readOnlySend(
          async () => ({}),
          () => isOpen,
        )(request, call),
      ),
    ).toBe(expected);
  },
);

function store(server: string, mount: string, paths: number): VaultStore {
  const reads = Array.from({ length: paths }, (_, at) => ({ path: `${mount}${at}` }) as StoreRead);
  return {
    kind: 'ClusterSecretStore',
    name: mount,
    server,
    vaultNamespace: '',
    mount,
    version: 'v2',
    reads,
  };
}

const [big, small] = ['https://big.example.org', 'https://small.example.org'];
const stores = [store(small, 'kv', 3), store(big, 'apps', 2), store(big, 'infra', 2)];

test.each([
  [small, { address: small, mount: 'kv', otherMounts: [] }, big],
  ['https://other.example.org', { knownAs: [big], mount: 'apps', otherMounts: ['infra'] }, small],
])('with several Vaults and the address %s, it picks one and names the other', (address, vault, other) => {
  expect(needsReads(stores)).toBe(true);
  const found = discover(stores, { address, namespace: undefined }, 'home');
  expect(found.loaded.configuration.vault).toMatchObject({ ...vault, address });
  const assumed = { ...found, context: 'home', address, hasToken: true, describeConnection: () => [] };
  const { card } = withAssumptions({ card: { state: 'info', title: 'Secrets' } }, assumed);
  expect(card?.lines?.at(-1)).toContain(`The secrets from ${other} weren’t checked`);
});

test.each([
  ['a person', { isBrief: true }, ['secret sync home/wiki --own-login']],
  ['a script', {}, []],
  ['the owner of a bot', { isBrief: true, botNamespace: () => 'chatelaine' }, []],
])('the changes that the read-only mode suggests to %s', (_who, more, expected) => {
  const found = discover([store(big, 'kv', 1)], { address: big, namespace: undefined }, 'home');
  const assumed = { ...found, botNamespace: () => undefined, describeConnection: () => [], ...more };
  const actions = ['secret sync', 'secret remove'].map((name) => ({
    label: name,
    command: botCommand(name, { target: 'home/wiki' }),
  }));
  const { card } = withAssumptions({ card: { state: 'info', title: 'Secrets', actions } }, assumed);
  expect(card.actions.map(({ command }) => command.line)).toEqual(expected);
});

test('a cluster without a KV v2 store is an error', () => {
  const old = { ...store(big, 'kv', 1), version: 'v1' } as const;
  expect(() => discover([old], { address: big, namespace: undefined }, 'home')).toThrow(
    /has no External Secrets store.*doesn’t support KV v1/,
  );
});

test('progress is printed once to a pipe, and only for many paths', () => {
  const written: string[] = [];
  const { onRead, clear } = openProgress((text) => void written.push(text), false);
  onRead(1, 20);
  for (const done of [1, 100]) onRead(done, 1_000);
  clear();
  expect(written).toEqual(['Reading 1000 Vault paths…\n']);
});

test.each([
  [true, ['Reading the cluster…', '\r\u001b[K']],
  [false, []],
])(
  'only a terminal gets a line while the caches fill, and it is erased (%s)',
  async (isTerminal, expected) => {
    const written: string[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    const done = openProgress((text) => void written.push(text), isTerminal).whileLoading(promise);
    expect(written).toEqual(expected.slice(0, 1));
    resolve();
    await done;
    expect(written).toEqual(expected);
  },
);
