/** Names the connection variables that the CLI doesn't follow. It never shows a value, which may be a secret. */

import { amendError, isKnownError } from '../../core/errors.ts';
import {
  areHeadersForAnotherServer,
  type Environment,
  findClientCertificate,
  findEmptyTokenPath,
} from './vault-cli.ts';

interface Rule {
  readonly names: RegExp;
  /** Default: the CLI never follows these variables. */
  readonly isFollowed?: (env: Environment, name: string) => unknown;
  readonly why: string;
  /** Set for variables that are common, and harmless while the connection works. */
  readonly onlyAfterFailure?: true;
}

const onlyVaultCli = 'which only the Vault CLI supports';

const rules: readonly Rule[] = [
  { names: /^(?:BAO|VAULT)_MFA$/, why: onlyVaultCli },
  { names: /^(?:BAO|VAULT)_(?:CLIENT_TIMEOUT|MAX_RETRIES)$/, why: onlyVaultCli, onlyAfterFailure: true },
  {
    names: /^ALL_PROXY$/i,
    why: 'which the Kubernetes and Vault CLIs ignore too. Set HTTPS_PROXY instead',
    onlyAfterFailure: true,
  },
  {
    names: /^(?:BAO|VAULT)_CLIENT_(?:CERT|KEY)$/,
    isFollowed: (env) => !findClientCertificate(env)?.isExpired,
    why: 'because the client certificate has expired',
  },
  {
    names: /^VAULT_HEADERS$/,
    isFollowed: (env) => !areHeadersForAnotherServer(env),
    why: 'which is only sent to VAULT_ADDR',
  },
  {
    names: /^(?:BAO|VAULT)_TOKEN_PATH$/,
    isFollowed: (env, name) => findEmptyTokenPath(env) !== name,
    why: 'which must name a file with a token. It replaces ~/.vault-token',
  },
];

export function describeIgnoredVariables(env: Environment, hasFailed: boolean): readonly string[] {
  return rules.flatMap(({ names, isFollowed, why, onlyAfterFailure }) => {
    const ignored = Object.keys(env).filter(
      (name) => names.test(name) && env[name] && !isFollowed?.(env, name),
    );
    return ignored.length === 0 || (onlyAfterFailure && !hasFailed)
      ? []
      : `Ignored ${ignored.join(' and ')}, ${why}.`;
  });
}

/** Adds the ignored variables to the error of a failed connection. Returns any other error as it is. */
export function withIgnoredVariables(error: unknown, env: Environment): unknown {
  if (!isKnownError(error, 'kubernetes-unreachable', 'vault-unreachable')) return error;
  const relevant = Object.entries(env).filter(
    ([name]) => error.code === 'vault-unreachable' || !/^(?:BAO|VAULT)_/.test(name),
  );
  const ignored = describeIgnoredVariables(Object.fromEntries(relevant), true);
  return amendError(error, { state: [error.state, ...ignored].join(' ') });
}
