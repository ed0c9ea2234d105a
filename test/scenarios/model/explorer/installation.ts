/** Turns a world into the bot's configuration, and into the settings and files of the worker's pods. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allChecks, loginChecksIn } from '../../../../src/setup/config/checks.ts';
import { issuerEntriesIn } from '../../../../src/setup/config/issuers.ts';
import { Configuration } from '../../../../src/setup/config/schema/schema.ts';
import { user } from './servers.ts';
import { type Key, path, type World } from './worlds.ts';

export const vaultHost = 'vault.invalid';
export const firstKeyId = 'GKfirst';

export const hostOf = ({ name }: Key) => `${name.toLowerCase().replaceAll('_', '-')}.invalid`;

const location = { vault: 'main', mount: 'kv' };

const files = mkdtempSync(join(tmpdir(), 'chatelaine-explorer-'));
process.once('exit', () => rmSync(files, { recursive: true }));

export type Installation = ReturnType<typeof install>;

export function install(world: World, limits: { readonly rotationsPerDay?: number } = {}) {
  const issuers = world.keys.filter(({ issuer }) => issuer !== undefined).map(issuerOf);
  const checks = world.keys.filter(({ check }) => check !== undefined).map(checkOf);
  return { world, limits, ...installWorker(checks, issuers) };
}

export function installWorker(
  checks: readonly object[],
  issuers: readonly ReturnType<typeof issuerOf>[] = [],
) {
  const directory = mkdtempSync(join(files, 'worker-'));
  const file = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const vault = { name: location.vault, address: `http://${vaultHost}`, auth: { kubernetes: {} } };
  const configuration = Configuration.parse({ vault, worker: { checks, issuers } });
  const vaults = [
    { name: location.vault, address: `http://${vaultHost}`, login: 'kubernetes', mounts: ['kv'] },
  ];
  const located = <T extends object>(all: readonly T[]) => all.map((each) => ({ ...each, ...location }));
  const [issuer] = issuers;
  return {
    target: {
      name: location.vault,
      issuerEntries: issuerEntriesIn(configuration, location),
      loginChecks: loginChecksIn(configuration, location),
    },
    env: {
      WORKER_SETTINGS: JSON.stringify({
        role: 'worker',
        tokenFile: file('token', 'a-token-for-everything'),
        vaults,
      }),
      LOGIN_CHECKS_FILE: file('checks.json', JSON.stringify(located(allChecks(configuration)))),
      ISSUER_SETTINGS: JSON.stringify(
        issuer && { ...issuer, entries: located(issuer.entries), credentialDirectory: directory },
      ),
    },
  };
}

function checkOf(key: Key) {
  const { name, check: type, idKey } = key;
  const account = type === 'github' ? {} : { user };
  return {
    path,
    key: name,
    type,
    url: `http://${hostOf(key)}${key.isCorrected ? '/login' : ''}`,
    ...account,
    ...(idKey && { external: true }),
  };
}

function issuerOf(key: Key) {
  const { name: secretKey, issuer: type, idKey } = key;
  return {
    name: 'issuer',
    type,
    url: `http://${hostOf(key)}`,
    ...(type !== 'grafana' && { secretName: 'admin' }),
    entries: [{ path, secretKey, identity: user, ...(idKey && { idKey, initialId: firstKeyId }) }],
  };
}
