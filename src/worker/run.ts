/** Runs one action of the worker, with the settings and parameters in its pod's environment. */

import { z } from 'zod';
import { timeoutSignal } from '../core/async/timer.ts';
import { type Clock, systemClock } from '../core/clock.ts';
import { VaultMount, VaultPath } from '../core/names/names.ts';
import { describeWorkerFailure } from '../core/ports/worker.ts';
import { workerExitCodes } from '../core/ports/worker-job.ts';
import { runIssuerAction } from './actions/run.ts';
import { restoreVersion } from './restore.ts';
import {
  accessTo,
  parseSettings,
  VersionParameter,
  type WorkerEnvironment,
  type WorkerResult,
  WorkerSettings,
} from './settings.ts';
import { withVaultSession } from './vault-session.ts';

export interface WorkerProcess {
  readonly args: readonly string[];
  readonly env: WorkerEnvironment;
  readonly print: (line: string) => void;
  /** Writes the pod's termination message. */
  readonly report?: (text: string) => void;
  readonly clock?: Clock;
}

type Action = (
  settings: WorkerSettings,
  env: WorkerEnvironment,
  signal: AbortSignal,
  clock: Clock,
) => Promise<WorkerResult>;

const actions: ReadonlyMap<string, Action> = new Map<string, Action>([
  ['restore', restoreOrCheck],
  ['issuer', runIssuerAction],
  ['login', async (...given) => (await import('./logins/run.ts')).runLoginAction(...given)],
]);

/** Well below the Job's deadline, so that a slow Vault is reported as such. */
const timeoutMs = 45_000;

/** Returns the exit code. The output has only fixed sentences and validated names, never text from a server. */
export async function runWorker({
  args,
  env,
  print,
  report,
  clock = systemClock,
}: WorkerProcess): Promise<number> {
  const action = actions.get(args.join(' '));
  const settings = parseSettings(WorkerSettings, env['WORKER_SETTINGS']);
  const result: WorkerResult =
    action === undefined || settings === undefined
      ? { failure: 'invalid-request' }
      : await action(settings, env, timeoutSignal(timeoutMs), clock);
  if (result.report !== undefined) report?.(result.report);
  const { subject = 'The worker', failure } = result;
  print(
    failure === undefined ? `${subject} succeeded.` : `${subject} failed: ${describeWorkerFailure(failure)}.`,
  );
  return failure === undefined ? 0 : workerExitCodes[failure];
}

const RestoreParameters = z.object({
  RESTORE_VAULT: z.string(),
  RESTORE_MOUNT: VaultMount,
  RESTORE_PATH: VaultPath,
  RESTORE_VERSION: VersionParameter,
  RESTORE_CURRENT: VersionParameter,
});

/** A Job without parameters, which the CronJob starts on its schedule, only checks that the worker can log in. */
async function restoreOrCheck(
  settings: WorkerSettings,
  env: WorkerEnvironment,
  signal: AbortSignal,
): Promise<WorkerResult> {
  if (Object.keys(RestoreParameters.shape).every((name) => !env[name])) return checkLogins(settings, signal);
  const given = RestoreParameters.safeParse(env).data;
  const vault = settings.vaults.find(({ name }) => name === given?.RESTORE_VAULT);
  if (given === undefined || !vault?.mounts.includes(given.RESTORE_MOUNT))
    return { failure: 'invalid-request' };
  const {
    RESTORE_MOUNT: mount,
    RESTORE_PATH: path,
    RESTORE_VERSION: version,
    RESTORE_CURRENT: current,
  } = given;
  const result = await restoreVersion(accessTo(vault, settings), { mount, path, version, current }, signal);
  const subject = `Restoring version ${version} of ${mount}/${path} as version ${current + 1}`;
  return result === 'restored' ? { subject } : { subject, failure: result };
}

async function checkLogins(settings: WorkerSettings, signal: AbortSignal): Promise<WorkerResult> {
  for (const vault of settings.vaults) {
    const failure = await withVaultSession(accessTo(vault, settings), signal, () =>
      Promise.resolve(undefined),
    );
    if (failure !== undefined) return { subject: `Logging in to Vault ${vault.name}`, failure };
  }
  return { subject: 'Logging in to Vault' };
}
