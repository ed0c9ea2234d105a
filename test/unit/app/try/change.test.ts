import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { todo } from '../../../../commands/secret/todo.ts';
import { startWorld } from '../../../../playground/world.ts';
import { runChange } from '../../../../src/app/try/change.ts';
import { readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';

test('a change uses the trial’s token, although the person has logged in to another Vault', async () => {
  const tokens = new Set<unknown>();
  const world = await startWorld({
    gate: (_moment, { headers }) => void tokens.add(headers['x-vault-token']),
  });
  const { vault, kubernetes } = world;
  const home = mkdtempSync(join(tmpdir(), 'chatelaine-try-'));
  onTestFinished(() => world.close().then(() => rmSync(home, { recursive: true })));
  kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
  writeFileSync(join(home, 'kubeconfig'), kubernetes.kubeconfig(kubernetes.adminToken));
  writeFileSync(join(home, '.vault-token'), 'token-of-another-vault');
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const { signal } = new AbortController();
  const context = {
    options: readCommandLine(['--kubeconfig', join(home, 'kubeconfig')], {}).options,
    env: { HOME: home, VAULT_ADDR: vault.url },
    server: kubernetes.url,
    token: vault.rootToken,
    messages: { post: vi.fn() },
    stopped: signal,
    ending: signal,
    recheck: async () => undefined,
  };
  await runChange(context, { command: todo, rawArgs: { namespace: 'media' }, actor: { name: 'Ada' } });
  expect(tokens).not.toContain('token-of-another-vault');
  expect(tokens).toContain(vault.rootToken);
}, 60_000);
