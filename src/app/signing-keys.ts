/** Reads the keys with which this process signs and verifies records. */

import { randomUUID } from 'node:crypto';
import type { Clock } from '../core/clock.ts';
import { ChatelaineError } from '../core/errors.ts';
import { refuseWriteInDryRun } from '../core/plan.ts';
import type { Leases } from '../core/ports/leases.ts';
import { memoryLeases } from '../engine/records/memory-leases.ts';
import { RecordStore } from '../engine/records/records.ts';
import { type Signer, type SigningKeys, signers } from '../engine/records/signature.ts';
import type { LoadedConfiguration } from '../setup/config/load.ts';
import type { SecretSource } from '../setup/config/schema/fields.ts';
import type { StartOptions } from './connect/adapters.ts';

/** Keys must be long enough not to be guessed. `openssl rand -hex 32` gives 64 characters. */
const minKeyLength = 32;

interface PreparedRecords {
  /** Set if a terminal has no key. */
  readonly noSigningKey?: ChatelaineError;
  readonly openRecords: (cluster: { readonly leases: Leases; readonly clock: Clock }) => RecordStore;
}

/** Reads the keys before any connection is opened, because that can throw config-invalid. */
export function prepareRecords({ loaded, log, own }: StartOptions, signer: Signer): PreparedRecords {
  if (own?.mayWrite !== undefined) {
    // No other process sees these records, so any key will do.
    const keys = { bot: [], terminal: [randomUUID()], agent: [] };
    return { openRecords: ({ clock }) => new RecordStore({ leases: memoryLeases(), clock, log, keys }) };
  }
  if (own !== undefined) return { openRecords: ({ clock }) => emptyRecordStore({ clock, log }) };
  const noSigningKey = findMissingTerminalKey(loaded, signer);
  if (noSigningKey !== undefined)
    return { noSigningKey, openRecords: ({ clock }) => keylessRecordStore(noSigningKey, { clock, log }) };
  const keys = readSigningKeys(loaded, signer);
  return { openRecords: ({ leases, clock }) => new RecordStore({ leases, clock, log, keys }) };
}

/**
 * Reads the keys that sign records in Leases. `reader` is the kind of this process: bot, terminal or agent, from most
 * to least trusted. A process reads its own keys and those of less trusted kinds, never those of a more trusted kind.
 * Throws config-invalid if a key is missing or too short.
 */
export function readSigningKeys({ configuration, secret }: LoadedConfiguration, reader: Signer): SigningKeys {
  const { signing } = configuration;
  const read = (signer: Signer): readonly string[] => {
    const name = keyNames[signer];
    const source: SecretSource | undefined = signing[name];
    const isMoreTrusted = signers.indexOf(signer) < signers.indexOf(reader);
    if (isMoreTrusted || (source === undefined && signer !== reader)) return [];
    const lines = source === undefined ? [] : readLines(secret(source));
    if (lines.length > 0 && lines.every(({ length }) => length >= minKeyLength)) return lines;
    throw new ChatelaineError({
      code: 'config-invalid',
      activity: 'reading the signing keys',
      problem:
        source === undefined
          ? `signing.${name} is not configured`
          : `signing.${name} has no keys, or one of its keys is too short`,
      state: 'Chatelaine did not start.',
      next: 'Generate a key with `openssl rand -hex 32`. If you have several keys, put each on its own line. See docs/upgrading.md#signing-keys.',
    });
  };
  const keys = { bot: read('bot'), terminal: read('terminal'), agent: read('agent') };
  assertNotShared(keys, 'terminal', 'bot');
  assertNotShared(keys, 'agent', 'bot');
  assertNotShared(keys, 'agent', 'terminal');
  return keys;
}

/**
 * Returns the error that refuses writes if a terminal has no signing key: none is configured, or its file or variable
 * is missing or empty. Returns undefined if it has a key, even an invalid one. Also returns undefined for the bot and
 * for agents, which don't start without a key.
 */
export function findMissingTerminalKey(
  { configuration, secret }: LoadedConfiguration,
  signer: Signer,
): ChatelaineError | undefined {
  if (signer !== 'terminal') return undefined;
  const source = configuration.signing.terminalKeys;
  if (source !== undefined && readLines(secret(source)).length > 0) return undefined;
  return new ChatelaineError({
    code: 'config-invalid',
    activity: 'reading signing.terminalKeys',
    problem: 'no signing key is configured for the CLI',
    state: 'Without a key, you can only run read-only commands. Nothing was changed.',
    next: 'Set `signing.terminalKeys` to the same key in both your local configuration and the bot’s configuration. You can generate a key with `openssl rand -hex 32`.',
  });
}

/**
 * Creates the record store for a process without signing keys. Every access throws `refusal`. An ordinary store
 * without keys would fail to verify each record and return empty lists, which would look as if no records existed.
 */
export function keylessRecordStore(
  refusal: ChatelaineError,
  options: Pick<StartOptions, 'clock' | 'log'>,
): RecordStore {
  const refuse = (): Promise<never> => Promise.reject(refusal);
  const leases: Leases = { create: refuse, replace: refuse, get: refuse, list: refuse, remove: refuse };
  return new RecordStore({ ...options, leases, keys: { bot: [], terminal: [], agent: [] } });
}

/** Creates the record store for the CLI without a configuration file. It has no records, and refuses to save any. */
function emptyRecordStore(options: Pick<StartOptions, 'clock' | 'log'>): RecordStore {
  const leases: Leases = {
    get: async () => undefined,
    list: async () => [],
    create: refuseWriteInDryRun,
    replace: refuseWriteInDryRun,
    remove: refuseWriteInDryRun,
  };
  return new RecordStore({ ...options, leases, keys: { bot: [], terminal: [], agent: [] } });
}

/** The configuration key under `signing` for each signer. */
const keyNames = { bot: 'keys', terminal: 'terminalKeys', agent: 'agentKeys' } as const;

function assertNotShared(keys: SigningKeys, one: Signer, moreTrusted: Signer): void {
  if (!keys[one].some((key) => keys[moreTrusted].includes(key))) return;
  const name = moreTrusted === 'bot' ? 'any user' : 'the terminal user';
  throw new ChatelaineError({
    code: 'config-invalid',
    activity: 'reading the signing keys',
    problem: `a key in signing.${keyNames[one]} is also in signing.${keyNames[moreTrusted]}, so anyone with that key could impersonate ${name}`,
    state: 'Chatelaine did not start.',
    next: 'Generate a separate key with `openssl rand -hex 32`.',
  });
}

/** Returns no lines if the source can't be read. */
function readLines(read: () => string): readonly string[] {
  try {
    return read().split(/\s+/).filter(Boolean);
  } catch {
    return [];
  }
}
