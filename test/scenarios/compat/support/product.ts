/* The only file of these tests that imports the product. When source files move, change it and nothing else. */

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { commands } from '../../../../commands/index.ts';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import { operationKinds } from '../../../../src/app/assemble.ts';
import { orphanedSecrets } from '../../../../src/changes/orphans/record.ts';
import { PendingValues } from '../../../../src/changes/write/pending-values.ts';
import type { Lease } from '../../../../src/core/ports/leases.ts';
import { journals } from '../../../../src/engine/journal/entry.ts';
import { type RecordKind, RecordStore } from '../../../../src/engine/records/records.ts';
import { fromStored, storedNamesOf } from '../../../../src/engine/records/stored-names.ts';
import { parseStored } from '../../../../src/engine/records/unknown-fields.ts';
import { memberRecord } from '../../../../src/features/alerts/members/incidents.ts';
import { referenceRecord } from '../../../../src/features/alerts/reference/incidents.ts';
import { newInstallations } from '../../../../src/features/first-values/new-installation.ts';
import { openResults } from '../../../../src/features/overview/open-results.ts';
import { lastReaders } from '../../../../src/features/unread-paths/last-readers.ts';
import { fieldsOf } from '../../../../src/interfaces/dispatcher/arguments/fields.ts';
import { parseCommand } from '../../../../src/interfaces/dispatcher/arguments/parse.ts';
import { unrecordedWrites } from '../../../../src/keys/catalog/unrecorded-writes.ts';
import { leakMemory } from '../../../../src/keys/leaks/leak-memory.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { restartRecord } from '../../../../src/workflows/health/restarts.ts';
import { dataConfirmation } from '../../../../src/workflows/lost-data/open-losses.ts';
import { unapprovedMerges } from '../../../../src/workflows/proposals/unapproved-merges.ts';
import { monthlyThread } from '../../../../src/workflows/rotation/schedule/monthly-thread.ts';
import { scheduleProblems } from '../../../../src/workflows/rotation/schedule/reported.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { recordsIn } from '../../../support/records.ts';
import type { JsonSchema } from './json-schema.ts';
import type { CommandSample, SigningKeys } from './releases.ts';
import { withoutUnusedFields } from './replaced-fields.ts';

export { version } from '../../../../src/version.ts';

/** Throws if the bot would refuse to start with this configuration. */
export function loadConfiguration(text: string, env: Readonly<Record<string, string>>): void {
  readConfiguration(text, 'chatelaine.yaml', { env, readFile: (path) => readFileSync(path, 'utf8') });
}

export interface CommandArgument {
  readonly key: string;
  readonly flag: string;
  readonly isSwitch: boolean;
  readonly isRequired: boolean;
  readonly choices: readonly string[];
  /** The argument applies only if each of these other arguments has one of these values. */
  readonly onlyWith: Readonly<Record<string, readonly string[]>>;
}

export interface CommandSyntax {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly positional: readonly string[];
  /** Flags that also work without dashes. */
  readonly keywords: readonly string[];
  readonly args: readonly CommandArgument[];
}

export function listCommands(): readonly CommandSyntax[] {
  return commands.map((command) => ({
    name: command.name,
    aliases: command.aliases ?? [],
    positional: command.positional,
    keywords: command.keywordFlags ?? [],
    args: fieldsOf(command).map(({ key, flag, kind, required, choices, onlyWith }) => ({
      key,
      flag,
      isSwitch: kind === 'flag',
      isRequired: required,
      choices,
      onlyWith,
    })),
  }));
}

/** Returns the command that a line runs, or undefined if the line is refused or incomplete. */
export function parseLine(line: string): CommandSample | undefined {
  const find = (): never => {
    throw new Error('there are no secrets');
  };
  const secretsFor = () => ({ find, identify: find, all: () => [], consumersOf: () => [] });
  const actor = { id: 'terminal', name: 'terminal', surface: 'terminal' } as const;
  const parsed = parseCommand({ commands, secretsFor }, line.split(' '), actor);
  if (parsed.kind !== 'ready') return undefined;
  return { command: parsed.command.name, permission: parsed.command.permission, args: parsed.rawArgs };
}

export interface OperationFormat {
  readonly steps: readonly string[];
  readonly schema: JsonSchema;
  /** Throws if the state is invalid. */
  parse(state: unknown): unknown;
  /** Converts a stored state to the current form, without parsing it. */
  upgrade(raw: unknown): object;
}

export function listOperations(): ReadonlyMap<string, OperationFormat> {
  operations ??= describeOperations();
  return operations;
}

let operations: ReadonlyMap<string, OperationFormat> | undefined;

function describeOperations(): ReadonlyMap<string, OperationFormat> {
  const { kinds: all } = operationKinds({
    pendingValues: new PendingValues(),
    random: randomBytes,
    gitops: undefined,
  });
  return new Map(
    all.map(({ kind, steps, state }) => [
      kind,
      {
        steps: steps.map(({ name }) => name),
        schema: toJsonSchema(state),
        parse: (raw) => parseStored(state, raw),
        upgrade: (raw) => withoutUnusedFields(fromStored(state, raw)),
      },
    ]),
  );
}

export interface RecordFormat {
  readonly schema: JsonSchema;
  /** Verifies the signature and parses the record. Throws if either fails. */
  decode(lease: KubeObject, keys: SigningKeys): unknown;
  /** Converts a stored record to the current form, without parsing it. */
  upgrade(raw: unknown): unknown;
  /** Returns the Lease with another record, signed by the bot. */
  encode(lease: KubeObject, record: unknown, keys: SigningKeys): KubeObject;
}

/**
 * Collects the kinds of records that bots in this process open, by name, until `stop` is called. Most kinds are
 * private to their feature, so they can't be imported.
 */
export function collectRecordFormats(): { formats: ReadonlyMap<string, RecordFormat>; stop(): void } {
  const formats = new Map([[journals.name, formatOf(journals)], ...unsampledFormats()]);
  const original = RecordStore.prototype.of;
  RecordStore.prototype.of = function (this: RecordStore, kind: RecordKind<unknown>) {
    if (!formats.has(kind.name)) formats.set(kind.name, formatOf(kind));
    return original.call(this, kind);
  } as typeof original;
  return {
    formats,
    stop() {
      RecordStore.prototype.of = original;
    },
  };
}

/** The records that only a scheduled rotation, a seal, a restart, a data loss, a stuck pod, a new Raft member, a pruned ExternalSecret, an unapproved merge, an unfinished result or a leak in Vault writes. A release has their schemas, but no sample. */
export function unsampledFormats(): ReadonlyMap<string, RecordFormat> {
  return new Map([
    [dataConfirmation.name, formatOf(dataConfirmation)],
    [leakMemory.name, formatOf(leakMemory)],
    [lastReaders.name, formatOf(lastReaders)],
    [memberRecord.name, formatOf(memberRecord)],
    [openResults.name, formatOf(openResults)],
    [orphanedSecrets.name, formatOf(orphanedSecrets)],
    [newInstallations.name, formatOf(newInstallations)],
    [monthlyThread.name, formatOf(monthlyThread)],
    [referenceRecord.name, formatOf(referenceRecord)],
    [restartRecord.name, formatOf(restartRecord)],
    [scheduleProblems.name, formatOf(scheduleProblems)],
    [unapprovedMerges.name, formatOf(unapprovedMerges)],
    [unrecordedWrites.name, formatOf(unrecordedWrites)],
  ]);
}

function formatOf<T>(kind: RecordKind<T>): RecordFormat {
  return {
    schema: toJsonSchema(kind.schema),
    decode: (lease, keys) => storeWith(keys).decode(kind, toLease(lease)),
    upgrade: (raw) => fromStored(kind.schema, raw),
    encode(lease, record, keys) {
      const { annotations } = storeWith(keys).encode(kind, toLease(lease), record as T);
      return { ...lease, metadata: { ...lease.metadata, annotations } };
    },
  };
}

function storeWith({ SIGNING_KEYS, TERMINAL_KEYS, AGENT_KEYS }: SigningKeys): RecordStore {
  const keys = { bot: [SIGNING_KEYS], terminal: [TERMINAL_KEYS], agent: [AGENT_KEYS] };
  return recordsIn(new FakeLeases(), { keys });
}

function toLease({ metadata, spec = {} }: KubeObject): Lease {
  return {
    name: metadata.name,
    labels: metadata.labels ?? {},
    annotations: metadata.annotations ?? {},
    uid: metadata.uid,
    createdAt: metadata.creationTimestamp,
    resourceVersion: metadata.resourceVersion,
    owner: spec['holderIdentity'] as string,
    durationSeconds: spec['leaseDurationSeconds'] as number,
    renewTime: spec['renewTime'] as string,
    transitions: spec['leaseTransitions'] as number,
  };
}

function toJsonSchema(schema: z.ZodType): JsonSchema {
  return z.toJSONSchema(schema, {
    io: 'input',
    target: 'draft-7',
    unrepresentable: 'any',
    override: useStoredNames,
  }) as JsonSchema;
}

function useStoredNames({
  zodSchema,
  jsonSchema,
}: {
  zodSchema: z.core.$ZodType;
  jsonSchema: z.core.JSONSchema.BaseSchema;
}): void {
  const { values } = storedNamesOf(zodSchema);
  if (values !== undefined) jsonSchema.enum = jsonSchema.enum?.map((each) => values[String(each)] ?? each);
  if (!(zodSchema instanceof z.ZodObject)) return;
  const nameOf = (key: string): string => {
    const { field = key, onlyWith } = storedNamesOf(zodSchema.shape[key]);
    return onlyWith === undefined ? field : key;
  };
  const fields = Object.entries(jsonSchema.properties ?? {});
  jsonSchema.properties = Object.fromEntries(fields.map(([key, field]) => [nameOf(key), field]));
  jsonSchema.required &&= jsonSchema.required.map(nameOf);
}
