/** Runs `worker.js login`. The Job's parameters only select configured checks, and versions of their keys. */

import { readFile } from 'node:fs/promises';
import pLimit from 'p-limit';
import { z } from 'zod';
import { Transport } from '../../adapters/clients/http.ts';
import type { Clock } from '../../core/clock.ts';
import { fallBackOn } from '../../core/errors.ts';
import { VaultMount } from '../../core/names/names.ts';
import type { LoginStatus } from '../../core/ports/login-checks.ts';
import { checkId, type LoginReport, oldVersionId, writeReport } from '../../core/ports/login-job.ts';
import { loginPresets } from '../../core/presets/presets.ts';
import { checkSchema } from '../../core/presets/settings.ts';
import { credentialIn, nestedValue } from '../issuers/credentials.ts';
import {
  accessTo,
  parseSettings,
  VersionParameter,
  type WorkerEnvironment,
  type WorkerResult,
  type WorkerSettings,
  workerProxyFor,
} from '../settings.ts';
import { type LoggedIn, withVaultSession } from '../vault-session.ts';
import { readVersion } from '../versions.ts';
import { Account, type Candidate, prove } from './account.ts';
import type { LoginTarget } from './target.ts';

const Check = checkSchema()
  .extend({ vault: z.string(), mount: VaultMount })
  .transform((given) => {
    const check = { ...given, url: given.url ?? loginPresets[given.type].url ?? '' };
    return { ...check, id: checkId(check) };
  });

type Check = z.infer<typeof Check>;

const Location = { LOGIN_VAULT: z.string(), LOGIN_MOUNT: z.string() };

const Parameters = z.discriminatedUnion('LOGIN_ACTION', [
  z.object({
    ...Location,
    LOGIN_ACTION: z.literal('test'),
    LOGIN_CHECK: z.string(),
    LOGIN_VERSION: VersionParameter,
    LOGIN_CONTROL: VersionParameter.or(z.enum(['made-up', 'none'])),
  }),
  z.object({ ...Location, LOGIN_ACTION: z.literal('test-all'), LOGIN_SKIP: z.string().default('') }),
]);

interface Job {
  readonly vault: LoggedIn;
  readonly targetOf: (check: Check) => LoginTarget;
}

const concurrency = 16;

export async function runLoginAction(
  worker: WorkerSettings,
  env: WorkerEnvironment,
  signal: AbortSignal,
  clock: Clock,
): Promise<WorkerResult> {
  const text = await readFile(env['LOGIN_CHECKS_FILE'] ?? '', 'utf8').catch(() => '');
  const all = parseSettings(z.array(Check), text);
  if (all === undefined) return { failure: 'invalid-settings' };
  if (!env['LOGIN_ACTION']) return checkAccess(worker, all, signal);
  const given = Parameters.safeParse(env).data;
  const server = worker.vaults.find(({ name }) => name === given?.LOGIN_VAULT);
  if (given === undefined || server === undefined) return { failure: 'invalid-request' };
  const checks = all.filter(({ vault, mount }) => vault === server.name && mount === given.LOGIN_MOUNT);
  const transports = new Map<string | undefined, Transport>();
  const targetOf = (check: Check): LoginTarget => {
    const ca = check.caCertificates || undefined;
    const transport = transports.get(ca) ?? new Transport(ca, workerProxyFor(worker, 'issuers'));
    transports.set(ca, transport);
    return { ...check, caCertificates: ca, transport, clock, signal };
  };
  const report = await withVaultSession({ ...accessTo(server, worker), clock }, signal, (vault) => {
    if (given.LOGIN_ACTION === 'test') return testOne({ vault, targetOf }, checks, given);
    const skipped = new Set(given.LOGIN_SKIP.match(/.{8}/g));
    return testAll(
      { vault, targetOf },
      checks.filter(({ id }) => !skipped.has(id)),
    );
  });
  await Promise.all([...transports.values()].map((each) => each.close()));
  const subject = 'Running the login checks';
  return typeof report === 'string' ? { subject, failure: report } : { subject, report: writeReport(report) };
}

async function testOne(
  { vault, targetOf }: Job,
  checks: readonly Check[],
  given: Extract<z.infer<typeof Parameters>, { LOGIN_ACTION: 'test' }>,
): Promise<LoginReport> {
  const { LOGIN_CHECK: id, LOGIN_VERSION: version, LOGIN_CONTROL: control } = given;
  const check = checks.find((each) => each.id === id);
  if (check === undefined) return new Map();
  const [value, other] = await Promise.all([
    readCandidate(vault, check, version),
    typeof control === 'number' ? readCandidate(vault, check, control) : control,
  ]);
  const { answer, old } = await prove(targetOf(check), value, other === 'none' ? undefined : other);
  return new Map([[id, answer], ...(old === undefined ? [] : [[oldVersionId, old] as const])]);
}

/** Every value is read first, so that a failure of Vault can't discard the answers of logins. */
async function testAll({ vault, targetOf }: Job, checks: readonly Check[]): Promise<LoginReport> {
  const limit = pLimit(concurrency);
  const read = await limit.map(checks, async (check) => ({
    check,
    value: await readCandidate(vault, check),
  }));
  const report = new Map<string, LoginStatus>();
  // Each login at a server that doesn't respond would use up time that the other servers need.
  const timeouts = new Map<string, number>();
  await limit.map(Map.groupBy(read, ({ check }) => accountOf(check)).values(), async (shared) => {
    const account = new Account();
    for (const { check, value } of shared) {
      const server = serverOf(check);
      const isDown = (timeouts.get(server) ?? 0) >= concurrency;
      const answer = await account.logIn(targetOf(check), isDown ? 'unreachable' : value);
      timeouts.set(server, answer === 'unreachable' ? (timeouts.get(server) ?? 0) + 1 : 0);
      report.set(check.id, answer);
    }
  });
  return report;
}

function serverOf({ url }: Check): string {
  return URL.parse(url)?.host ?? url;
}

/** A token without a user is an account of its own. */
function accountOf(check: Check): string {
  return check.user === undefined ? check.id : `${serverOf(check)} ${check.user.toLowerCase()}`;
}

async function readCandidate(vault: LoggedIn, check: Check, version?: number): Promise<Candidate> {
  const stored = await readVersion(vault, check, version).catch(fallBackOn(['vault-denied'], 'vault-denied'));
  if (stored === 'vault-denied') return stored;
  const keys = { idKey: check.idKey, secretKey: check.key };
  return (stored && credentialIn(stored.data, keys, nestedValue)) ?? 'no-value';
}

/** No path has this version, so asking for it tests the policy without reading a value. */
const absentVersion = 999_999_999;

/** A Job without parameters, which the CronJob starts on its schedule, logs in to no app. */
async function checkAccess(
  worker: WorkerSettings,
  all: readonly Check[],
  signal: AbortSignal,
): Promise<WorkerResult> {
  for (const server of worker.vaults) {
    const checks = all.filter(({ vault }) => vault === server.name);
    if (checks.length === 0) continue;
    const failure = await withVaultSession(accessTo(server, worker), signal, async (vault) => {
      await pLimit(concurrency).map(checks, (check) => readVersion(vault, check, absentVersion));
      return undefined;
    });
    if (failure !== undefined) return { subject: `Testing access to Vault ${server.name}`, failure };
  }
  return { subject: 'Testing access to Vault' };
}
