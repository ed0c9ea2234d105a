/** Runs one action of the worker, with the settings and parameters in its pod's environment. */

import { z } from 'zod';
import { withoutVaultUiPath } from '../config/problems/pasted-values.ts';
import { VaultMount, VaultPath } from '../core/names/names.ts';
import { describeWorkerFailure } from '../ports/worker.ts';
import { type ReportedFailure, workerExitCodes } from '../ports/worker-job.ts';
import { type VaultAccess, withLogin } from './login.ts';
import { restoreVersion } from './restore.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface WorkerProcess {
  readonly args: readonly string[];
  readonly env: Environment;
  readonly print: (line: string) => void;
}

/** The settings come from the chart, and so from Git. The bot can only select one of these Vaults and mounts. */
const Settings = z.object({
  role: z.string().min(1),
  tokenFile: z.string().min(1),
  vaults: z
    .array(
      z.object({
        name: z.string(),
        // Like the bot, accept a URL that was copied from Vault's web UI.
        address: z.url({ protocol: /^https?$/ }).overwrite(withoutVaultUiPath),
        namespace: z.string().optional(),
        ca: z.string().optional(),
        login: z.string().min(1),
        mounts: z.array(z.string()),
      }),
    )
    .min(1),
});

type Settings = z.infer<typeof Settings>;

interface ActionResult {
  /** What was attempted, as the subject of a sentence. */
  readonly subject?: string;
  readonly failure?: ReportedFailure;
}

type Action = (settings: Settings, env: Environment, signal: AbortSignal) => Promise<ActionResult>;

const actions: ReadonlyMap<string, Action> = new Map([['restore', restoreOrCheck]]);

/** Well below the Job's deadline, so that a slow Vault is reported as such. */
const timeoutMs = 45_000;

/** Returns the exit code. The output has only fixed sentences and validated names, never text from Vault. */
export async function runWorker({ args, env, print }: WorkerProcess): Promise<number> {
  const action = actions.get(args.join(' '));
  const settings = parseSettings(env['WORKER_SETTINGS']);
  const result: ActionResult =
    action === undefined || settings === undefined
      ? { failure: 'invalid-request' }
      : await action(settings, env, AbortSignal.timeout(timeoutMs));
  const { subject = 'The worker', failure } = result;
  print(
    failure === undefined ? `${subject} succeeded.` : `${subject} failed: ${describeWorkerFailure(failure)}.`,
  );
  return failure === undefined ? 0 : workerExitCodes[failure];
}

function parseSettings(text = ''): Settings | undefined {
  try {
    return Settings.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

const VersionNumber = z
  .string()
  .regex(/^[1-9]\d{0,8}$/)
  .transform(Number);

const RestoreParameters = z.object({
  RESTORE_VAULT: z.string(),
  RESTORE_MOUNT: VaultMount,
  RESTORE_PATH: VaultPath,
  RESTORE_VERSION: VersionNumber,
  RESTORE_CURRENT: VersionNumber,
});

/** A Job without parameters, which the CronJob starts on its schedule, only checks that the worker can log in. */
async function restoreOrCheck(
  settings: Settings,
  env: Environment,
  signal: AbortSignal,
): Promise<ActionResult> {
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

async function checkLogins(settings: Settings, signal: AbortSignal): Promise<ActionResult> {
  for (const vault of settings.vaults) {
    const failure = await withLogin(accessTo(vault, settings), signal, () => Promise.resolve(undefined));
    if (failure !== undefined) return { subject: `Logging in to Vault ${vault.name}`, failure };
  }
  return { subject: 'Logging in to Vault' };
}

function accessTo(vault: Settings['vaults'][number], { role, tokenFile }: Settings): VaultAccess {
  const { address, namespace, ca, login } = vault;
  return { address, namespace, ca, auth: { kind: 'kubernetes', mount: login, role, tokenFile } };
}
