/** Connects `chatelaine migrate` to the cluster and the Git host. */

import { randomUUID } from 'node:crypto';
import { openGit, openKubernetes, type StartOptions, serviceSourceOf } from '../../app/connect/adapters.ts';
import { readSigningKeys } from '../../app/signing-keys.ts';
import { ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { RecordStore } from '../../engine/records/records.ts';
import type { SigningKeys } from '../../engine/records/signature.ts';
import { type LoadedConfiguration, loadConfiguration } from '../../setup/config/load.ts';
import type { TerminalSession } from '../feature.ts';
import { createProposalServices } from '../pull-requests/exports.ts';
import { type MigrateOptions, migrate } from './migrate.ts';
import { assertBotKey, runInBotPod, wrongKey } from './signing-key.ts';

interface MigrateTerminal extends Pick<MigrateOptions, 'write' | 'isDryRun' | 'checks'> {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly signal: AbortSignal;
}

export async function migrateRecords(session: TerminalSession): Promise<number> {
  const { config, output, words, input, terminal, clock, log, version, recordChecks: checks } = session;
  if (output === 'json' || words.some((word) => word !== '--dry-run'))
    return session.usageError('migrate accepts only --config and --dry-run');
  const signal = session.abortOnStop(migrationInterrupted);
  const loaded = loadConfiguration(config, { terminal: true });
  return runMigrate(
    { loaded, clock, log, version },
    { input, write: terminal.write, signal, isDryRun: words.length > 0, checks },
  );
}

/**
 * Runs `chatelaine migrate` and returns the exit code. It checks no permissions, because it requires the bot's
 * signing key, and anyone with that key can already sign any record. Throws if the migration can't start; nothing has
 * changed then.
 */
export async function runMigrate(options: StartOptions, terminal: MigrateTerminal): Promise<number> {
  const { loaded, log } = options;
  const keys = readBotKeys(loaded);
  if (!terminal.isDryRun && terminal.input.isTTY !== true) throw notATerminal();
  const git = openGit(options);
  const kubernetes = await openKubernetes(options);
  try {
    const { leases, clock } = kubernetes;
    const storeOptions = { leases, clock, log, keys };
    const store = new RecordStore(storeOptions);
    const settings = createProposalServices(
      serviceSourceOf(options, { clusterOf: () => kubernetes, records: store }),
    );
    return await migrate(
      {
        ...terminal,
        store,
        clock,
        git: git && settings && { host: git.gitHost, settings },
        mount: loaded.configuration.vault.mount,
        assertKey: (call) => assertBotKey(storeOptions, call),
      },
      { signal: terminal.signal, requestId: randomUUID().slice(0, 8) },
    );
  } finally {
    await Promise.all([kubernetes.close(), git?.close()]);
  }
}

function readBotKeys(loaded: LoadedConfiguration): SigningKeys {
  try {
    return readSigningKeys(loaded, 'bot');
  } catch (error) {
    if (!isKnownError(error, 'config-invalid')) throw error;
    throw wrongKey(
      `the bot’s own key is required to sign old records, but it couldn’t be loaded (${error.problem})`,
      runInBotPod,
    );
  }
}

function migrationInterrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'migrating old records',
    problem: 'interrupted',
    state: 'No record was lost.',
    next: 'Run `chatelaine migrate` again to see what is left.',
  });
}

function notATerminal(): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'starting the migration',
    problem: 'standard input is not a terminal',
    next: 'Pass `-it` to kubectl, or use `--dry-run` to list the records.',
  });
}
