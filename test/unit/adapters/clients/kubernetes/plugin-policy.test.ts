import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { openConnection } from '../../../../../src/adapters/clients/kubernetes/connection.ts';
import { loadKubeConfig } from '../../../../../src/adapters/clients/kubernetes/kubeconfig.ts';
import { systemClock } from '../../../../../src/core/clock.ts';

const directory = mkdtempSync(join(tmpdir(), 'chatelaine-kuberc-'));

afterAll(() => rmSync(directory, { recursive: true }));

/** Each directory has a plugin named `login`, whose token is the directory's name. */
const [trusted, other] = ['trusted', 'other'].map((name) => {
  mkdirSync(join(directory, name));
  const script = `#!/bin/sh\necho '{"status":{"token":"${name}"}}'\n`;
  writeFileSync(join(directory, name, 'login'), script, { mode: 0o755 });
  return join(directory, name);
});

const preference = (fields: object) =>
  JSON.stringify({ apiVersion: 'kubectl.config.k8s.io/v1beta1', kind: 'Preference', ...fields });
const denyAll = preference({ credentialPluginPolicy: 'DenyAll' });
const allow = (...entries: readonly object[]) =>
  preference({ credentialPluginPolicy: 'Allowlist', credentialPluginAllowlist: entries });
const byName = { exec: { command: 'login' } };
const byPath = { exec: { command: join(trusted, 'login') } };

/** Returns the Authorization header. */
async function logIn(kuberc: string | undefined, user: object, env: object = {}) {
  const HOME = mkdtempSync(join(directory, 'home-'));
  mkdirSync(join(HOME, '.kube'));
  if (kuberc !== undefined) writeFileSync(join(HOME, '.kube', 'kuberc'), kuberc);
  const file = join(HOME, '.kube', 'config');
  const kubeconfig = {
    'current-context': 'own',
    clusters: [{ name: 'own', cluster: { server: 'https://127.0.0.1:1' } }],
    contexts: [{ name: 'own', context: { cluster: 'own', user: 'own' } }],
    users: [{ name: 'own', user }],
  };
  writeFileSync(file, JSON.stringify(kubeconfig));
  const config = loadKubeConfig({ how: 'kubeconfig', file, env: () => ({ HOME, PATH: trusted, ...env }) });
  return (await openConnection(config, systemClock, 'test').authorise()).headers['Authorization'];
}

test.each([
  ['there is no kuberc', undefined, byPath, {}],
  ['the kuberc is empty', '', byPath, {}],
  ['it has no policy', preference({ aliases: [] }), byPath, {}],
  ['it allows all', preference({ credentialPluginPolicy: 'AllowAll' }), byPath, {}],
  ['it lists the name', allow({ command: 'login' }), byName, {}],
  ['it lists the name as kubectl 1.35 does', allow({ name: 'login' }), byName, {}],
  ['it lists the name of the path', allow({ command: 'login' }), byPath, {}],
  ['it lists the path of the name', allow(byPath.exec), byName, {}],
  ['KUBERC is off', denyAll, byPath, { KUBERC: 'off' }],
  ['KUBECTL_KUBERC is false', denyAll, byPath, { KUBECTL_KUBERC: 'false' }],
  ['the user has a token, and so needs no plugin', denyAll, { ...byName, token: 'trusted' }, {}],
])('logs in if %s', async (_what, kuberc, user, env) => {
  expect(await logIn(kuberc, user, env)).toBe('Bearer trusted');
});

test('the kubeconfig’s own PATH doesn’t replace an allowed plugin', async () => {
  const user = { exec: { command: 'login', env: [{ name: 'PATH', value: other }] } };
  expect(await logIn(allow({ command: 'login' }), user)).toBe('Bearer trusted');
});

const provider = (config: object) => ({ 'auth-provider': { name: 'gcp', config } });

test.each([
  ['the policy denies all', denyAll, byPath],
  ['a later document denies all', `kind: Other\n---\n${denyAll}`, byPath],
  ['the plugin isn’t listed', allow({ command: 'another' }), byName],
  [
    'the plugin only has a listed name',
    allow({ command: 'login' }),
    { exec: { command: join(other, 'login') } },
  ],
  ['an auth-provider names a command', denyAll, provider({ 'cmd-path': byPath.exec.command })],
  ['an auth-provider names a plugin', denyAll, provider(byPath)],
])('refuses if %s', async (_what, kuberc, user) => {
  await expect(logIn(kuberc, user)).rejects.toThrow('doesn’t allow');
});

test.each([
  ['the YAML is invalid', '{', {}],
  ['the policy is misspelt', preference({ credentialPluginPolicy: 'Denyall' }), {}],
  ['the list is empty', allow(), {}],
  ['the list has no policy', preference({ credentialPluginAllowlist: [{ command: 'login' }] }), {}],
  ['KUBERC names no file', undefined, { KUBERC: join(directory, 'missing') }],
])('starts no plugin if %s', async (_what, kuberc, env) => {
  await expect(logIn(kuberc, byPath, env)).rejects.toThrow('which credential plugins');
});
