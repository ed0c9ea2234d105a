/** The CLI without a configuration file, as a separate process, against the mocks. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';
import { startConnectProxy } from '../../support/connect-proxy.ts';
import { makeCertificate } from '../adapters/clients/vault/make-certificate.ts';

let world: World;
let bundle: Bundle;
let home: string;
const received: Received[] = [];

beforeAll(async () => {
  [world, bundle, home] = await Promise.all([
    startWorld({ record: (request) => void received.push(request) }),
    buildBundle(),
    mkdtemp(join(tmpdir(), 'chatelaine-home-')),
  ]);
  await mkdir(join(home, '.kube'));
  await writeFile(join(home, '.kube/config'), world.kubernetes.kubeconfig(world.kubernetes.adminToken));
});

afterAll(() => Promise.all([world.close(), bundle.remove(), rm(home, { recursive: true })]));

/** The environment has nothing of the developer's, and its home directory has the mock's kubeconfig. */
function run(line: string, variables: Readonly<Record<string, string | undefined>> = {}) {
  const login = { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken };
  const env = { ...bundle.env, HOME: home, ...login, ...variables };
  const before = received.length;
  return new Promise<{ code: number; text: string; requests: readonly Received[] }>((resolve) => {
    execFile(
      process.execPath,
      [bundle.program, ...line.split(' ')],
      { cwd: home, env },
      (error, out, err) => {
        if (process.env['SHOW_CHAT']) console.log(`$ ${line}\n${out}${err}`);
        resolve({ code: Number(error?.code ?? 0), text: out + err, requests: received.slice(before) });
      },
    );
  });
}

test.each([
  ['secret list', /media\/jellyfin +~?\d+d/],
  ['secret list --unread', /No ExternalSecret reads|Found no unread path/],
  ['secret status media/jellyfin', /every app has the newest version/],
  ['secret uses media/jellyfin', /home\/homarr/],
  ['secret history media/jellyfin', /v7/],
  ['secret classify', /^\S+ \d+ keys: \d+ can be .*SONARR_API_KEY.*chatelaine init/s],
  ['secret get media/jellyfin', /kv get -mount=kv media\/jellyfin/],
  ['secret todo', /open|attention|to do/i],
  ['vault status', /ClusterSecretStore|Vault is/],
  [
    'secret rotate media/jellyfin api-key --dry-run',
    /assumes an installed bot.*with --own-login\..*Restart +Deployment media\/jellyfin/s,
  ],
  ['secret rotate media/* --dry-run', /media\/jellyfin/],
  ['secret leaked media --dry-run', /media\/jellyfin/],
])('%s answers with nothing but harmless reads', async (line, expected) => {
  const { code, text, requests } = await run(line);
  expect(text).toMatch(expected);
  expect(text).toContain(`Used the context playground and the Vault at ${world.vault.url}, assuming`);
  expect(text).toContain('Freezes, grants and the bot’s other records weren’t checked');
  expect(code).toBe(0);
  expect(
    requests.filter(({ method, url }) => method !== 'GET' || /\/(data|secrets|leases)([/?]|$)/.test(url)),
  ).toEqual([]);
});

test('classify lists the keys in JSON without Vault too', async () => {
  const { result } = JSON.parse((await run('secret classify media --json', { VAULT_ADDR: undefined })).text);
  expect(result.classification).toContainEqual(
    expect.objectContaining({ id: 'kv/sonarr/SONARR_API_KEY', class: 'check' }),
  );
  expect(result.unchecked).toContain('vault');
});

test('classify saves no answer', async () => {
  const { code, text, requests } = await run('secret classify media --set kv/media/jellyfin/api-key=shared');
  expect(text).toContain('requires an installed bot');
  expect([code, requests]).toEqual([1, []]);
});

test('JSON doesn’t claim that nothing is frozen', async () => {
  const { result } = JSON.parse((await run('secret list --json')).text);
  expect(result.unchecked).toEqual(['freezes', 'grants']);
  expect(result).not.toHaveProperty('freezes');
});

test('without an address, it says what is missing, and sends the token nowhere', async () => {
  const list = await run('secret list', { VAULT_ADDR: undefined });
  expect(list.text).toMatch(/columns are missing. Set VAULT_ADDR.*media\/jellyfin +\?/s);
  const plan = await run('secret rotate media/* --dry-run', { VAULT_ADDR: undefined });
  expect(plan.text).toMatch(/This plan is incomplete.*couldn’t plan any change/s);
  expect(plan.code).toBe(3);
  expect(JSON.stringify([list.requests, plan.requests])).not.toContain(world.vault.rootToken);
});

test.each([
  ['media/jellyfin', 'VAULT_ADDR isn’t set', () => ({ VAULT_ADDR: undefined })],
  ['media/jellyfin api-key', 'you aren’t logged in', () => ({ VAULT_TOKEN: undefined })],
  [
    'media/jellyfin',
    'your Vault token doesn’t have',
    () => ({ VAULT_TOKEN: world.vault.tokenFor(['default']) }),
  ],
])('secret uses %s still answers if %s', async (target, reason, variables) => {
  const { code, text } = await run(`secret uses ${target}`, variables());
  expect(text).toMatch(/is used by Deployment home\/homarr and Deployment media\/jellyfin/);
  expect(text).toContain(`Couldn’t read the key names: ${reason}`);
  expect(code).toBe(0);
});

test('the help in JSON lists more than the everyday commands', async () => {
  const labels = async (line: string) => (await run(line)).text.match(/"\/(?:secret thaw|vault doctor)"/g);
  expect(await labels('--help --json')).toHaveLength(2);
  expect(await labels('secret help --json')).toHaveLength(1);
});

test.each([
  ['no token', () => undefined, 'you aren’t logged in to Vault'],
  ['an expired token', () => 'expired-token', 'your Vault token is invalid or has expired'],
  [
    'a token without permissions',
    () => world.vault.tokenFor(['default']),
    'your Vault token doesn’t have read',
  ],
])('with %s, the list says what it couldn’t read', async (_, token, reason) => {
  const { text } = await run('secret list', { VAULT_TOKEN: token() });
  expect(text).toContain(reason);
  expect(text).toMatch(/media\/jellyfin +\?/);
});

test('with an expired token, a bulk dry run doesn’t claim that there is nothing to change', async () => {
  const { code, text } = await run('secret rotate media/* --dry-run', { VAULT_TOKEN: 'expired-token' });
  expect(text).toMatch(/^▲.*couldn’t plan any change.*invalid or has expired/s);
  expect(code).toBe(3);
});

test('says which settings of the Vault CLI it ignored, and that it didn’t verify the certificate', async () => {
  const { text } = await run('secret list', { VAULT_MFA: 'totp:123456', VAULT_SKIP_VERIFY: '1' });
  expect(text).toContain('Ignored VAULT_MFA');
  expect(text).toContain('certificate wasn’t verified');
});

// Only on Linux does SSL_CERT_FILE stand in for the system's store.
test.runIf(process.platform === 'linux')('trusts a CA in the system’s store', async () => {
  const { cert, key } = makeCertificate('localhost');
  let requests = 0;
  const server = createServer({ cert, key }, (_request, response) => {
    requests += 1;
    response.writeHead(403).end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  await writeFile(join(home, 'system.pem'), cert);
  const VAULT_ADDR = `https://localhost:${server.address().port}`;
  expect((await run('secret list', { VAULT_ADDR })).text).toContain('For a private CA, set VAULT_CACERT');
  expect(requests).toBe(0);
  await run('secret list', { VAULT_ADDR, SSL_CERT_FILE: join(home, 'system.pem') });
  expect(requests).toBeGreaterThan(0);
});

test('names a permission that the user lacks', async () => {
  const { kubernetes } = world;
  await writeFile(join(home, 'limited'), kubernetes.kubeconfig(kubernetes.issueToken('media', 'default')));
  const { code, text } = await run('secret list --kubeconfig limited');
  expect(text).toMatch(/your Kubernetes user doesn’t have permission to list \w*secretstores/);
  expect(code).toBe(1);
});

test('logs in once with a credential plugin, and keeps the flags in suggested commands', async () => {
  const status = { token: world.kubernetes.adminToken, expirationTimestamp: '2999-01-01T00:00:00Z' };
  const apiVersion = 'client.authentication.k8s.io/v1';
  const script = `console.error('logging in'); console.log('${JSON.stringify({ apiVersion, status })}')`;
  const config = JSON.parse(world.kubernetes.kubeconfig());
  config.users[0].user = { exec: { apiVersion, command: process.execPath, args: ['-e', script] } };
  await writeFile(join(home, 'plugin'), JSON.stringify({ ...config, 'current-context': 'other' }));
  const { code, text } = await run('--kubeconfig plugin --context playground secret list');
  expect(text.match(/logging in/g)).toHaveLength(1);
  expect(text).toContain('chatelaine secret list --sort age --kubeconfig plugin --context playground');
  expect(code).toBe(0);
});

test.each([
  ['secret rotate media/jellyfin', {}, 1, /add --dry-run.*chatelaine init/],
  ['secret sync media/jellyfin', {}, 1, /add --own-login/],
  [
    'secret leaked media --yes',
    { CHATELAINE_OWN_LOGIN: '1', VAULT_ADDR: undefined },
    1,
    /Until the leak is recorded.*VAULT_ADDR isn’t set/s,
  ],
  [
    'secret sync media/jellyfin --yes --config a.yaml',
    { CHATELAINE_OWN_LOGIN: '1' },
    1,
    /a.yaml: file not found/,
  ],
  ['mcp', { CHATELAINE_OWN_LOGIN: '1' }, 1, /chatelaine.yaml: file not found/],
  ['secret sync media/jellyfin --yes', {}, 2, /unknown flag/],
  ['secret sync media/jellyfin --own-login --config a.yaml', {}, 2, /unknown flag/],
  ['secret sync media/jellyfin --own-login', { VAULT_ADDR: undefined }, 1, /VAULT_ADDR isn’t set/],
  ['secret new media/app --own-login --from-file KEY=gone', {}, 1, /^(?!.*gone).*file can’t be read/s],
  ['secret new media/app KEY --own-login', {}, 1, /pull request for new keys requires/],
  ['secret leaked media/plex hunter2', {}, 1, /^(?!.*hunter2).*revoke it.*add --own-login/s],
  ['secret leaked media --output json', {}, 1, /^(?!.*no-rollback).*"config-invalid"/s],
  ['secret leaked media --withdraw', {}, 1, /^(?!.*no-rollback).*add --own-login/s],
  ['secret leaked media --own-login --replaced', {}, 1, /^(?!.*no-rollback).*requires a running bot/s],
  ['secret set a/b key --own-login --no-rollback', { VAULT_ADDR: undefined }, 1, /VAULT_ADDR isn’t set/],
  ['secret rotate media/jellyfin --no-dry-run', {}, 1, /chatelaine init/],
  ['secret policy media/jellyfin --every 30d', {}, 1, /chatelaine init/],
  ['secret list --config chatelaine.yaml', {}, 1, /chatelaine.yaml: file not found/],
  ['secret list', { CHATELAINE_CONFIG: 'gone.yaml' }, 1, /gone.yaml: file not found/],
  ['secret list', { KUBECONFIG: 'gone' }, 1, /gone: file not found/],
  ['secret list --context nowhere', {}, 1, /for the requested context/],
  ['secret list --config a.yaml --context playground', {}, 2, /only work .* without a configuration file/],
  ['secret list', { VAULT_ADDR: 'vault:8200' }, 1, /must be an http/],
  ['vault status', { VAULT_ADDR: undefined }, 1, /VAULT_ADDR isn’t set/],
])('%s with %j is refused before any request', async (line, env, exitCode, message) => {
  const { code, text, requests } = await run(line, env);
  expect(text).toMatch(message);
  expect({ code, requests }).toEqual({ code: exitCode, requests: [] });
});

test('in a repository that installs the bot, a refusal says how to reach the bot', async () => {
  const clone = join(home, 'home-ops');
  await mkdir(join(clone, '.git'), { recursive: true });
  const values = '# Chatelaine runs in the namespace ops.\nconfig: {}\n';
  await writeFile(join(clone, 'chatelaine-values.yaml'), values);
  const { code, text } = await run('secret rotate media/jellyfin', { INIT_CWD: clone });
  expect(text).toContain('kubectl exec -n ops deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js');
  expect(text).not.toContain('chatelaine init');
  expect(code).toBe(1);
});

test('if the proxy for an http:// Vault fails, Vault gets no request, and the answer names the variable', async () => {
  const { text, requests } = await run('secret list', {
    VAULT_PROXY_ADDR: (await startConnectProxy('hang up')).url,
  });
  expect(text).toContain('only tried through the proxy in VAULT_PROXY_ADDR');
  expect(JSON.stringify(requests)).not.toContain(world.vault.rootToken);
});
