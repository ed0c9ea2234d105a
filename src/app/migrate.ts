/** Connects `chatelaine migrate` to the cluster and the Git host. */

import { randomUUID } from 'node:crypto';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { RecordStore } from '../engine/records/records.ts';
import type { SigningKeys } from '../engine/records/signature.ts';
import type { LoadedConfiguration } from '../setup/config/load.ts';
import { migrate } from '../setup/migration/migrate.ts';
import { assertBotKey, runInBotPod, wrongKey } from '../setup/migration/signing-key.ts';
import { createProposalServices, openGit, openKubernetes, type StartOptions } from './connect/adapters.ts';
import { recordChecks } from './doctor/record-checks.ts';
import { readSigningKeys } from './signing-keys.ts';

export interface MigrateTerminal {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly write: (text: string) => void;
  readonly signal: AbortSignal;
  readonly isDryRun: boolean;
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
    const settings = createProposalServices(options, { git, clusterOf: () => kubernetes, records: store });
    return await migrate(
      {
        ...terminal,
        store,
        checks: recordChecks(undefined),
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

export function migrationInterrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'migrating old records',
    problem: 'interrupted',
    state: 'No record was lost.',
    next: 'Run `chatelaine migrate` again to see what is left.',
  });
}

function notATerminal(): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'starting the migration',
    problem: 'standard input is not a terminal',
    state: 'Nothing was changed.',
    next: 'Pass `-it` to kubectl, or use `--dry-run` to list the records.',
  });
}
