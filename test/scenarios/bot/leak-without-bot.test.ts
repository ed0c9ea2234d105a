/** A leak that is reported without the bot. Each command is a separate process, against the mocks. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startWorld } from '../../../playground/world.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';
import { runProgram } from './run-terminal.ts';

const app = 'media/jellyfin';
let bundle: Bundle;

beforeAll(async () => {
  bundle = await buildBundle();
});

afterAll(() => bundle.remove());

async function open({ hasBot = false } = {}) {
  const methods: string[] = [];
  const world = await startWorld({ record: ({ method }) => void methods.push(method) });
  const HOME = await mkdtemp(join(tmpdir(), 'chatelaine-leak-'));
  onTestFinished(async () => void (await Promise.all([world.close(), rm(HOME, { recursive: true })])));
  const { kubernetes, vault } = world;
  const account = kubernetes.object('ServiceAccount', 'chatelaine', 'chatelaine');
  if (!hasBot) kubernetes.remove('ServiceAccount', 'chatelaine', 'chatelaine');
  const own = { HOME, KUBECONFIG: join(HOME, 'config'), VAULT_ADDR: vault.url, VAULT_TOKEN: vault.rootToken };
  await writeFile(own.KUBECONFIG, kubernetes.kubeconfig(kubernetes.adminToken));
  const { server } = kubernetes.objects('ClusterSecretStore')[0].spec.provider.vault;
  async function run(line: string, env: Readonly<Record<string, string>> = own) {
    const { code, out, err } = await runProgram(bundle, line.split(' '), { env });
    return { code, text: out + err };
  }
  const change = (line: string) => run(`${line} --own-login --yes --store-address ${server}`);
  async function installBot(): Promise<void> {
    kubernetes.put(account);
    // The old tokens ended with the deleted ServiceAccount.
    const folder = dirname(world.config);
    await writeFile(join(folder, 'kubernetes-token'), kubernetes.issueToken('chatelaine', 'chatelaine'));
    await writeFile(
      join(folder, 'vault-token'),
      kubernetes.issueToken('chatelaine', 'chatelaine', ['vault']),
    );
  }
  return { world, methods, run, change, installBot };
}

test('a script without --own-login writes nothing, and exits with 1', async () => {
  const { run, methods } = await open();
  expect((await run(`secret leaked ${app} api-key --confirm`)).code).toBe(1);
  expect(methods.filter((each) => each !== 'GET')).toEqual([]);
});

test('--no-rollback is only explained if the leak wasn’t recorded', async () => {
  const { run, change } = await open();
  const advice = 'Until the leak is recorded';
  expect((await run(`secret leaked ${app} api-key --confirm`)).text).toContain(advice);
  expect((await change('secret leaked media/missing')).text).toContain(advice);
  expect((await change(`secret leaked ${app} api-key`)).text).not.toContain(advice);
});

test('the next step has --no-rollback, until a bot is installed and honours the record', async () => {
  const { world, run, change, installBot } = await open();
  await change(`secret leaked ${app} api-key`);
  for (const line of [`secret todo ${app} --own-login`, `secret status ${app} --own-login`])
    expect((await run(line)).text).toMatch(/secret rotate .* --no-rollback --own-login\n/);
  await installBot();
  const withBot = async (line: string) => (await run(`${line} --config ${world.config}`, world.env)).text;
  expect(await withBot(`secret todo ${app}`)).toMatch(/^(?!.*no-rollback).*has leaked.*secret rotate/s);
  world.vault.write(app, { ...world.vault.read(app).data, 'api-key': 'new' }, 'ada');
  expect(await withBot(`secret undo ${app} --version 7 --dry-run`)).toContain('reported as leaked');
});

test('the login that recorded a leak can withdraw it, and an earlier report stays', async () => {
  const { run, change } = await open();
  const todo = async () => (await run('secret todo media')).text;
  await change('secret leaked media/plex claim-token');
  await change(`secret leaked ${app} api-key`);
  const preview = await change('secret leaked media --withdraw');
  expect(preview.text).toMatch(/--withdraw --confirm.* --own-login/);
  expect(await todo()).toMatch(/api-key.*has leaked/);
  const { code, text } = await change('secret leaked media --withdraw --confirm');
  expect(text).toContain('withdrew the report');
  expect(text).not.toContain('revoke it there now');
  expect(code).toBe(0);
  const after = await todo();
  expect(after).not.toMatch(/api-key.*has leaked/);
  expect(after).toMatch(/claim-token.*has leaked/);
});

test('the leak of a deleted version is recorded, and stays listed after an undelete', async () => {
  const { world, run, change } = await open();
  const mark = (how: string) =>
    fetch(`${world.vault.url}/v1/kv/${how}/${app}`, {
      method: 'POST',
      headers: { 'x-vault-token': world.vault.rootToken },
      body: JSON.stringify({ versions: [7] }),
    });
  await mark('delete');
  expect((await change(`secret leaked ${app}`)).text).toContain('Recorded the leak');
  expect((await run(`secret status ${app}`)).text).toMatch(/reported as leaked.*kv undelete/s);
  await mark('undelete');
  expect((await run(`secret todo ${app}`)).text).toMatch(/api-key.*has leaked/);
});

test('the leak of a deleted path isn’t called recorded', async () => {
  const { world, change } = await open();
  const headers = { 'x-vault-token': world.vault.rootToken };
  await fetch(`${world.vault.url}/v1/kv/metadata/${app}`, { method: 'DELETE', headers });
  expect((await change(`secret leaked ${app}`)).text).toMatch(/isn’t fully recorded.*Only the bot/s);
});

test('a key without a workload keeps its leak after a rotation, until the own login confirms it', async () => {
  const { world, run, change } = await open();
  world.kubernetes.remove('Deployment', 'media', 'jellyfin');
  const todo = async () => (await run(`secret todo ${app}`)).text;
  await change(`secret leaked ${app} api-key`);
  // Without its workload, the key looks like a vendor's.
  const rotate = `secret rotate ${app} api-key --no-rollback`;
  const [plan] = /--plan \w{12}/.exec((await change(rotate)).text);
  const rotated = await change(`${rotate} ${plan}`);
  expect(rotated.code, rotated.text).toBe(3);
  expect(await todo()).toMatch(/has leaked.*--unused/s);
  expect((await change(`secret mark-revoked ${app} api-key --unused`)).code).toBe(0);
  expect(await todo()).not.toContain('has leaked');
});

test('after a vendor’s key is revoked, its set has --no-rollback', async () => {
  const { change } = await open();
  await change('secret leaked media/plex claim-token');
  const { text } = await change('secret revoked media/plex claim-token');
  expect(text).toContain('set media/plex claim-token --no-rollback --own-login --store-address');
});

test('the command for an installed bot doesn’t repeat a typed password', async () => {
  const { change } = await open({ hasBot: true });
  const { text } = await change(`secret leaked ${app} hunter2`);
  expect(text).toContain(`secret leaked ${app} KEY`);
  expect(text).not.toContain('hunter2');
});

test.each([
  ['nothing else', [], 'Recorded the leak'],
  ['a query', [{ find: { path: 'shop', name: { regexp: 'web' } } }], 'isn’t fully recorded'],
  ['an unsupported path', [{ extract: { key: 'shop/a b' } }], 'isn’t fully recorded'],
])('the title says whether all is recorded, if a secret reads a path and %s', async (_what, more, title) => {
  const { world, change } = await open();
  for (const path of ['shop/web', 'shop/a b']) world.vault.write(path, { TOKEN: 'old' }, 'ada');
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace: 'shop', name: 'web' },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: 'shop/web' } }, ...more],
    },
  });
  expect((await change('secret leaked shop')).text).toContain(title);
});

test('the result says why a key can’t be rotated', async () => {
  const { world, change } = await open();
  await fetch(`${world.vault.url}/v1/kv/metadata/${app}`, {
    method: 'PATCH',
    headers: { 'x-vault-token': world.vault.rootToken, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify({ custom_metadata: { 'managed-by': 'external-secrets' } }),
  });
  const { text } = await change(`secret leaked ${app} api-key`);
  expect(text).toContain('PushSecret');
  expect(text).not.toContain('see Details');
});
