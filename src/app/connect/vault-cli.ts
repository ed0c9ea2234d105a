/** Reads the settings of the user's Vault or OpenBao CLI, as that CLI does. */

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { TlsSettings } from '../../adapters/clients/tls.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { describeReadError } from '../../setup/config/checked-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the name of the variable that holds a setting. `BAO_` comes before `VAULT_`, and an empty one is unset. */
function findVariable(env: Environment, setting: string): string | undefined {
  return [`BAO_${setting}`, `VAULT_${setting}`].find((name) => env[name]);
}

export function readOwnSetting(env: Environment, setting: string): string | undefined {
  const variable = findVariable(env, setting);
  return variable && env[variable];
}

export function readOwnAddress(env: Environment): string | undefined {
  return readOwnSetting(env, 'ADDR');
}

/** The variables that are set and change how the Vault CLI connects, but have no effect here. */
export function findIgnoredVariables(env: Environment): readonly string[] {
  return ['CLIENT_CERT', 'AGENT_ADDR', 'PROXY_ADDR', 'HTTP_PROXY'].flatMap(
    (setting) => findVariable(env, setting) ?? [],
  );
}

export function skipsOwnVerification(env: Environment): boolean {
  return /^(?:1|t|true)$/i.test(readOwnSetting(env, 'SKIP_VERIFY') ?? '');
}

/** Throws config-invalid if the CA certificates can't be read. */
export function readOwnTls(env: Environment): TlsSettings {
  return {
    ca:
      readCertificates(env, 'CACERT', (file) => readFileSync(file, 'utf8')) ??
      readOwnSetting(env, 'CACERT_BYTES') ??
      readCertificates(env, 'CAPATH', readDirectory),
    serverName: readOwnSetting(env, 'TLS_SERVER_NAME'),
    skipsVerification: skipsOwnVerification(env),
  };
}

function readCertificates(
  env: Environment,
  setting: 'CACERT' | 'CAPATH',
  read: (path: string) => string,
): string | undefined {
  const variable = findVariable(env, setting);
  try {
    return variable && read(env[variable] ?? '');
  } catch (error) {
    throw new ChatelaineError({
      code: 'config-invalid',
      activity: 'reading the CA certificate of Vault',
      problem: `can’t read the ${setting === 'CACERT' ? 'file' : 'directory'} in ${variable}: ${describeReadError(error)}`,
      state: 'Nothing was changed in Vault.',
      next: `Correct or unset ${variable}.`,
    });
  }
}

function readDirectory(directory: string): string {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => join(directory, name))
    .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile())
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
}

/** Returns the token from the variable, else from the token helper, else from `~/.vault-token`. */
export function readOwnToken(env: Environment): string | undefined {
  const home = env['HOME'] ?? homedir();
  const token =
    readOwnSetting(env, 'TOKEN') ?? askTokenHelper(env, home) ?? readIfPossible(join(home, '.vault-token'));
  return token?.trim() || undefined;
}

/** A helper may wait for the user to unlock a keychain. */
const helperTimeoutMs = 60_000;

function askTokenHelper(env: Environment, home: string): string | undefined {
  // Threat: the Vault CLI's helper holds the token of another server than the one in BAO_ADDR.
  const usual = (env['BAO_ADDR'] ? ['.bao'] : ['.vault', '.bao']).map((name) => join(home, name));
  const named = readOwnSetting(env, 'CONFIG_PATH');
  const helper = (named === undefined ? usual : [named])
    .map((file) => /^[\s{]*"?token_helper"?\s*[=:]\s*"([^"]+)"/m.exec(readIfPossible(file) ?? '')?.[1])
    .find(Boolean);
  if (helper === undefined) return undefined;
  const { status, stdout } = spawnSync(resolve(helper), ['get'], {
    env,
    encoding: 'utf8',
    timeout: helperTimeoutMs,
    // The helper prints its prompts, and the reason for a failure, on standard error.
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return (status === 0 && stdout.trim()) || undefined;
}

function readIfPossible(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
