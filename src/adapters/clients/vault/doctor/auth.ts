/** Doctor checks for the bot's Vault login. */

import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { shell } from '../../../../core/cards/shell-command.ts';
import { type ChatelaineError, isKnownError } from '../../../../core/errors.ts';
import { type Finding, findingsFor } from '../../../../core/ports/doctor.ts';
import { type IssuedToken, logIn, type VaultAuth } from '../auth.ts';
import type { VaultConnection } from '../request.ts';

const findings = findingsFor('Vault');

export interface AuthInspection {
  readonly findings: readonly Finding[];
  readonly issued?: IssuedToken;
}

/**
 * Tests a fresh login, as the bot would do after a restart. Checking the current token isn't enough, because it stays
 * valid even if the Vault role no longer works.
 */
export async function inspectAuth(
  connection: VaultConnection,
  auth: VaultAuth,
  signal: AbortSignal,
): Promise<AuthInspection> {
  try {
    const issued = await logIn(connection, auth, signal);
    return {
      issued,
      findings: [loggedIn(auth, issued), ...checkPolicies(issued), ...checkLifetime(auth, issued)],
    };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    // Sealed or unreachable nodes are also reported by another check.
    if (error.code !== 'vault-login') return { findings: [findings.fromError('error', error)] };
    return { findings: [await refusedAuth(error, auth, connection.clock.now())] };
  }
}

function loggedIn(auth: VaultAuth, { policies }: IssuedToken): Finding {
  const how =
    auth.kind === 'kubernetes' ? `auth/${auth.mount}, role ${auth.role}` : `the token in ${auth.file}`;
  return findings.ok('the bot can log in', `${how}: policies ${policies.join(', ') || 'none'}`);
}

function checkPolicies({ policies }: IssuedToken): readonly Finding[] {
  const evidence = `the token's policies: ${policies.join(', ') || 'none'}`;
  const role = shell`bao write auth/kubernetes/role/chatelaine token_policies=chatelaine token_no_default_policy=true`;
  const fix = [role, ', with the other parameters from manifests/vault/setup.sh'];
  if (policies.includes('root')) {
    return [
      findings.error(
        'the bot uses a root token, which has full access and can read every secret',
        evidence,
        fix,
      ),
    ];
  }
  const others = policies.filter((name) => name !== 'default');
  const problems = [
    policies.includes('default') &&
      'the token has the “default” policy, which grants more than the bot needs',
    others.length > 1 && 'the token has several policies, so it gets the permissions of all of them',
  ];
  return problems.filter((what) => what !== false).map((what) => findings.warning(what, evidence, fix));
}

function checkLifetime(auth: VaultAuth, { ttl }: IssuedToken): readonly Finding[] {
  if (auth.kind === 'kubernetes' && ttl > 0) return [];
  const evidence =
    ttl === 0
      ? 'the token never expires'
      : `the token is stored in ${auth.kind === 'kubernetes' ? auth.tokenFile : auth.file}`;
  return [
    findings.warning('the bot doesn’t use short-lived tokens', evidence, [
      'Use ',
      { code: 'vault.auth.kubernetes' },
      ' with the role from manifests/vault/setup.sh',
    ]),
  ];
}

async function refusedAuth(
  { problem, next }: ChatelaineError,
  auth: VaultAuth,
  now: number,
): Promise<Finding> {
  const claims = auth.kind === 'kubernetes' ? await readClaims(auth.tokenFile) : undefined;
  if (claims === undefined)
    return findings.error(`the bot can't log in: ${problem}`, 'Vault refused the login', next);
  const { aud, sub, exp } = claims;
  const ended = exp !== undefined && exp * 1000 < now ? ', and it has expired' : '';
  const evidence = `the token has the subject ${sub || 'none'} and the audience ${aud.join(', ') || 'none'}${ended}`;
  return findings.error(`the bot can't log in: ${problem}`, evidence, next);
}

/**
 * The ServiceAccount token claims that determine whether a login succeeds. They aren't secret. The signature is
 * ignored.
 */
const Claims = z.object({
  aud: z.union([z.string().transform((one) => [one]), z.array(z.string())]).catch([]),
  sub: z.string().catch(''),
  exp: z.number().optional().catch(undefined),
});

async function readClaims(file: string): Promise<z.infer<typeof Claims> | undefined> {
  try {
    const payload = (await readFile(file, 'utf8')).split('.')[1] ?? '';
    return Claims.safeParse(JSON.parse(Buffer.from(payload, 'base64url').toString('utf8'))).data;
  } catch {
    return undefined;
  }
}
