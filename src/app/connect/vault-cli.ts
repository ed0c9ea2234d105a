/** Reads the settings of the user's Vault or OpenBao CLI, as that CLI does. */

import { spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import type { Network } from '../../adapters/clients/pool.ts';
import { proxyFromVariables } from '../../adapters/clients/proxy-variables.ts';
import type { TlsSettings } from '../../adapters/clients/tls.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { decodeText } from '../../core/formats/yaml.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { describeReadError } from '../../setup/config/checked-file.ts';
import { url } from '../../setup/config/schema/fields.ts';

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

/** Threat: the Vault CLI's agent belongs to another server than the one in BAO_ADDR, and would learn its token. */
export function readAgentAddress(env: Environment): string | undefined {
  return env['BAO_ADDR'] ? env['BAO_AGENT_ADDR'] || undefined : readOwnSetting(env, 'AGENT_ADDR');
}

export function withoutAgent(env: Environment): Environment {
  return { ...env, VAULT_AGENT_ADDR: undefined, BAO_AGENT_ADDR: undefined };
}

/** Returns undefined unless `given` is a valid URL or a Unix socket, which has neither TLS nor a proxy. */
export function readOwnRoute(env: Environment, given: string): (Network & { address: string }) | undefined {
  const socketPath = /^unix:\/\/(.+)$/.exec(given)?.[1];
  if (socketPath) return { address: 'http://localhost', socketPath, headers: readOwnHeaders(env) };
  const address = trimEndSlashes(given);
  return url.safeParse(given).success ? { address, ...readOwnNetwork(env, address) } : undefined;
}

/** Throws config-invalid if the CA certificates can't be read. Any other invalid setting is left out. */
export function readOwnNetwork(env: Environment, address: string): Network {
  const tls = readOwnTls(env);
  const options = { override: findProxyVariable(env), skipsVerification: tls.skipsVerification };
  return { tls, proxy: proxyFromVariables(address, env, options), headers: readOwnHeaders(env) };
}

export function findProxyVariable(env: Environment): string | undefined {
  return findVariable(env, 'PROXY_ADDR') ?? findVariable(env, 'HTTP_PROXY');
}

/** Like the Vault CLI, this refuses Vault's own headers, which could select another namespace or token. */
const OwnHeaders = z.record(
  z.string().regex(/^(?!x-vault-)[\w!#$%&'*+.^`|~-]+$/i),
  z.string().regex(/^[\t\x20-\x7e]*$/),
);

/** The HTTP client sets or refuses these. */
const transportHeader = /^(?:host|connection|content-length|transfer-encoding|keep-alive|upgrade|expect)$/;

/** Returns undefined if `VAULT_HEADERS` is unset or invalid. */
export function readOwnHeaders(env: Environment): Network['headers'] {
  const { VAULT_HEADERS: text, VAULT_ADDR: address } = env;
  // Threat: the headers log in to the gateway of another server than the one in BAO_ADDR.
  if (!text || (address && trimEndSlashes(address) !== trimEndSlashes(readOwnAddress(env) ?? '')))
    return undefined;
  try {
    const headers = Object.entries(OwnHeaders.parse(JSON.parse(text)))
      .map(([name, value]) => [name.toLowerCase(), value] as const)
      .filter(([name]) => !transportHeader.test(name));
    return () => Object.fromEntries(headers);
  } catch {
    return undefined;
  }
}

/** Returns undefined unless the variables name an unexpired certificate and its key. */
export function readClientCertificate(env: Environment): TlsSettings['client'] {
  const [cert = '', key = ''] = ['CLIENT_CERT', 'CLIENT_KEY'].map((each) =>
    readIfPossible(readOwnSetting(env, each)),
  );
  try {
    const parsed = new X509Certificate(cert);
    const isValid = parsed.checkPrivateKey(createPrivateKey(key)) && parsed.validToDate > new Date();
    return isValid ? () => ({ cert, key }) : undefined;
  } catch {
    return undefined;
  }
}

/** Throws config-invalid if the CA certificates can't be read. */
export function readOwnTls(env: Environment): TlsSettings {
  return {
    ca:
      readCertificates(env, 'CACERT', (file) => readFileSync(file, 'utf8')) ??
      readOwnSetting(env, 'CACERT_BYTES') ??
      readCertificates(env, 'CAPATH', readDirectory),
    client: readClientCertificate(env),
    serverName: readOwnSetting(env, 'TLS_SERVER_NAME'),
    skipsVerification: /^(?:1|t|true)$/i.test(readOwnSetting(env, 'SKIP_VERIFY') ?? ''),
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

/** Returns the token from the variable, else from the token helper, else from a file. */
export function readOwnToken(env: Environment): string | undefined {
  const home = env['HOME'] ?? homedir();
  const token =
    readOwnSetting(env, 'TOKEN') ?? askTokenHelper(env, home) ?? readIfPossible(findTokenFile(env));
  return token?.trim() || undefined;
}

/**
 * Threat: ~/.vault-token belongs to another server than the one in BAO_ADDR. So a token path replaces that file, as in
 * `bao`. Without BAO_ADDR, the user may be using `vault`, which only reads ~/.vault-token.
 */
export function findTokenFile(env: Environment): string | undefined {
  const named = env['BAO_ADDR'] && (env['BAO_TOKEN_PATH'] ?? env['VAULT_TOKEN_PATH']);
  const files = named ? [named] : [join(env['HOME'] ?? homedir(), '.vault-token'), env['BAO_TOKEN_PATH']];
  return files.find((file) => readIfPossible(file)?.trim());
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
  // The CLI discards input between its questions, but the helper may ask one of its own.
  const isTaken = process.stdin.isRaw;
  if (isTaken) process.stdin.setRawMode(false);
  const { status, stdout } = spawnSync(resolve(helper), ['get'], {
    env,
    encoding: 'utf8',
    timeout: helperTimeoutMs,
    // The helper prints its prompts, and the reason for a failure, on standard error.
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (isTaken) process.stdin.setRawMode(true);
  return (status === 0 && stdout.trim()) || undefined;
}

function readIfPossible(file: string | undefined): string | undefined {
  try {
    // PowerShell writes UTF-16.
    return file && decodeText(readFileSync(file));
  } catch {
    return undefined;
  }
}
