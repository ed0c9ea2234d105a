/** Runs `worker.js issuer`. The Job's parameters only select an action and one of the configured entries. */

import { z } from 'zod';
import { Transport } from '../../adapters/clients/http.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError } from '../../core/errors.ts';
import { WorkerError } from '../error.ts';
import type { AppIssuer, IssuerContext, PasswordIssuer } from '../issuers/issuer.ts';
import { loadIssuer } from '../issuers/load.ts';
import { type EntrySettings, IssuerSettings } from '../issuers/settings.ts';
import { findPlaintextRisk } from '../plaintext.ts';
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
import { patchCustomMetadata, readVersion } from '../versions.ts';
import { applyPassword, checkApply } from './apply.ts';
import { enableKey } from './enable.ts';
import { checkIssue, issueKey } from './issue.ts';
import { checkReplace, replaceValue } from './replace.ts';
import { revokeKeys } from './revoke.ts';
import type { IssuerTask, TaskParameters } from './task.ts';

type Actions<Task> = Readonly<Record<string, (task: Task) => Promise<void>>>;

const keyActions: Actions<IssuerTask> = {
  check: checkIssue,
  issue: issueKey,
  enable: enableKey,
  disable: revokeKeys,
  delete: revokeKeys,
  prune: revokeKeys,
};

const passwordActions: Actions<IssuerTask<PasswordIssuer>> = { check: checkApply, apply: applyPassword };

const appActions: Actions<IssuerTask<AppIssuer>> = { check: checkReplace, replace: replaceValue };

const Parameters = z.object({
  ISSUER_ACTION: z.enum(Object.keys({ ...keyActions, ...passwordActions, ...appActions })),
  ISSUER_VAULT: z.string(),
  ISSUER_MOUNT: z.string(),
  ISSUER_PATH: z.string(),
  ISSUER_KEY: z.string(),
  ISSUER_CURRENT: VersionParameter,
  ISSUER_VERSION: VersionParameter.or(z.literal('0').transform(() => undefined)),
  ISSUER_CONFIRMED: z.enum(['true', 'false']),
});

type Job = Pick<IssuerContext, 'settings' | 'clock' | 'signal'> & { readonly worker: WorkerSettings };

/** A Job without parameters, which the CronJob starts on its schedule, checks every entry. */
export async function runIssuerAction(
  worker: WorkerSettings,
  env: WorkerEnvironment,
  signal: AbortSignal,
  clock: Clock,
): Promise<WorkerResult> {
  const settings = parseSettings(IssuerSettings, env['ISSUER_SETTINGS']);
  if (settings === undefined) return { failure: 'invalid-settings' };
  const job = { worker, settings, signal, clock };
  if (Object.keys(Parameters.shape).every((name) => !env[name])) return checkEntries(job);
  const given = Parameters.safeParse(env).data;
  if (given === undefined) return { failure: 'invalid-request' };
  const entry = settings.entries.find(
    ({ vault, mount, path, secretKey }) =>
      vault === given.ISSUER_VAULT &&
      mount === given.ISSUER_MOUNT &&
      path === given.ISSUER_PATH &&
      secretKey === given.ISSUER_KEY,
  );
  if (entry === undefined) return { failure: 'invalid-request' };
  const { ISSUER_ACTION: action, ISSUER_CURRENT: current, ISSUER_VERSION: version } = given;
  return runOnEntry(job, entry, { action, current, version, isConfirmed: given.ISSUER_CONFIRMED === 'true' });
}

async function checkEntries(job: Job): Promise<WorkerResult> {
  for (const entry of job.settings.entries) {
    const result = await runOnEntry(job, entry, { action: 'check' });
    if (result.failure !== undefined) return result;
  }
  return { subject: `Checking the entries of ${job.settings.name}` };
}

async function runOnEntry(
  { worker, ...job }: Job,
  entry: EntrySettings,
  parameters: TaskParameters,
): Promise<WorkerResult> {
  const subject = `The action "${parameters.action}" for ${entry.secretKey} in ${entry.mount}/${entry.path}`;
  const server = worker.vaults.find(({ name }) => name === entry.vault);
  if (server === undefined) return { subject, failure: 'invalid-request' };
  const risk = await findPlaintextRisk(job.settings, job.clock);
  if (risk !== undefined) return { subject, failure: `issuer-${risk}` };
  const transport = new Transport(job.settings.caCertificates, workerProxyFor(worker, 'issuers'));
  const failure = await withVaultSession(
    { ...accessTo(server, worker), clock: job.clock },
    job.signal,
    async (vault) => {
      const context = { ...job, entry, transport, metadata: metadataOf(vault, entry, parameters) };
      await dispatch(context, { ...parameters, vault }).catch((error: unknown) => {
        // The Vault client's errors are known ones.
        throw error instanceof WorkerError || isKnownError(error)
          ? error
          : new WorkerError('issuer-unexpected');
      });
      return undefined;
    },
  );
  await transport.close();
  return { subject, failure };
}

function metadataOf(
  vault: LoggedIn,
  entry: EntrySettings,
  { version }: TaskParameters,
): IssuerContext['metadata'] {
  return {
    // Every version comes with the path's metadata, and the newest may have been deleted.
    read: async () =>
      ((await readVersion(vault, entry)) ?? (await readVersion(vault, entry, version)))?.custom ?? {},
    patch: (changes) => patchCustomMetadata(vault, entry, changes),
  };
}

async function dispatch(
  context: IssuerContext,
  request: TaskParameters & { readonly vault: LoggedIn },
): Promise<void> {
  const issuer = (await loadIssuer(context.settings.type)).openIssuer(context);
  const task = { ...context, ...request };
  let running: Promise<void> | undefined;
  if ('setPassword' in issuer) running = passwordActions[task.action]?.({ ...task, issuer });
  else if ('prepare' in issuer) running = appActions[task.action]?.({ ...task, issuer });
  else running = keyActions[task.action]?.({ ...task, issuer });
  if (running === undefined) throw new WorkerError('invalid-request');
  await running;
}
