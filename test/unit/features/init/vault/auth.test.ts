import { expect, test } from 'vitest';
import type { Namespace } from '../../../../../src/core/names/names.ts';
import type { Prompt } from '../../../../../src/features/init/interview/prompt.ts';
import { setUpVault } from '../../../../../src/features/init/vault/vault.ts';

const inCluster = 'http://vault.security.svc:8200';
const enabled = { 'sys/auth': { 'kubernetes/': { type: 'kubernetes' } } };

async function run(
  stored: Record<string, Record<string, unknown>>,
  address: string,
  isConfirmed = true,
  more = {},
) {
  const lines: string[] = [];
  const written: string[] = [];
  const prompt = { say: (...more: string[]) => lines.push(...more), confirm: async () => isConfirmed };
  const result = await setUpVault({
    prompt: prompt as unknown as Prompt,
    target: { mount: 'kv', login: 'kubernetes', namespace: 'chatelaine' as Namespace, address, ...more },
    settings: {
      read: async (path) => stored[path],
      write: async (path) => void written.push(path),
      product: async () => undefined,
    },
    call: { signal: new AbortController().signal, requestId: 'test' },
  });
  return {
    result,
    isDone: result !== 'unfinished',
    text: lines.join('\n'),
    written: written.filter((path) => path.includes('auth/')),
  };
}

test('enables and configures Kubernetes auth before it creates the role, but only after confirmation', async () => {
  const stored = { 'sys/auth': { 'approle/': { type: 'approle' } } };
  expect(await run(stored, inCluster, false)).toMatchObject({ isDone: false, written: [] });
  expect(await run(stored, inCluster)).toMatchObject({
    isDone: true,
    written: ['sys/auth/kubernetes', 'auth/kubernetes/config', 'auth/kubernetes/role/chatelaine'],
  });
});

test('leaves a configured auth method alone', async () => {
  const stored = { ...enabled, 'auth/kubernetes/config': { kubernetes_host: 'https://api.example.org' } };
  expect((await run(stored, inCluster)).written).toEqual(['auth/kubernetes/role/chatelaine']);
});

test.each(['https://vault.example.org', 'http://vault.lan:8200'])(
  'is incomplete until a Vault at %s has a reviewer token',
  async (address) => {
    const { isDone, text, written } = await run(enabled, address);
    expect({ isDone, written }).toEqual({ isDone: false, written: ['auth/kubernetes/role/chatelaine'] });
    expect(text).toContain('write auth/kubernetes/config kubernetes_host=API_SERVER_URL');
  },
);

test('refuses a path that another kind of auth method uses', async () => {
  await expect(run({ 'sys/auth': { 'kubernetes/': { type: 'jwt' } } }, inCluster)).rejects.toMatchObject({
    problem: expect.stringContaining('requires Kubernetes auth'),
  });
});

test.each([
  ['done', {}],
  ['unchecked', { keepsExisting: true }],
  ['unchecked', { unreadValues: ['vaultAudience'] }],
])('the result is %s for the target %j', async (expected, target) => {
  const stored = { ...enabled, 'sys/policies/acl/chatelaine': { policy: 'other rules' } };
  expect((await run(stored, inCluster, true, target)).result).toBe(expected);
});
