/** Builds the JSON that `chatelaine write` sends to each path. It is the command's only file that opens a value. */

import { z } from 'zod';
import { keyPaths } from '../../adapters/clients/vault/read.ts';
import type { Encoding, LineWrite, SecretKey, SecretSource, WriteLine } from '../../changes/entry/line.ts';
import type { KeyPath, SecretValues, Tree } from '../../core/ports/vault.ts';
import { quote } from '../../core/sanitize.ts';
import { SecretValue } from '../../core/secret-value.ts';
import { decodeIfText } from '../../core/utf8.ts';
import { nestValues } from '../../keys/selection/nested.ts';
import { askAgain, refusal } from './errors.ts';

export interface Payload {
  readonly write: LineWrite;
  readonly keys: readonly string[];
  readonly data: SecretValue;
}

/** A Secret's values as the API server sends them, in base64. */
export type SecretData = ReadonlyMap<string, SecretValue>;

function payloadOf(write: LineWrite, values: ReadonlyMap<string, unknown>): Payload {
  return {
    write,
    keys: [...values.keys()],
    data: new SecretValue(JSON.stringify(Object.fromEntries(values))),
  };
}

export function enteredPayload(write: LineWrite, values: SecretValues): Payload {
  const openAll = (tree: Tree<SecretValue>): object =>
    Object.fromEntries(
      [...tree].map(([key, each]) => [key, each instanceof SecretValue ? each.open() : openAll(each)]),
    );
  const data = new SecretValue(JSON.stringify(openAll(nestValues(values, write.keys))));
  return { write, keys: [...values.keys()], data };
}

function entriesOf(version: SecretValue): ReadonlyMap<string, unknown> {
  return new Map(Object.entries(JSON.parse(version.open()) as object));
}

export function keysOf(version: SecretValue): readonly KeyPath[] {
  return keyPaths(JSON.parse(version.open()) as object);
}

/** Does what a patch of top-level keys would. */
export function withChanges(version: SecretValue, changes: SecretValue): SecretValue {
  return new SecretValue(JSON.stringify(Object.fromEntries([...entriesOf(version), ...entriesOf(changes)])));
}

/** Throws if the version lacks one of the keys. */
export function versionPayload(write: LineWrite, version: SecretValue): Payload {
  const all = entriesOf(version);
  const missing = write.keys.find(({ name }) => !all.has(name));
  if (missing !== undefined) throw refusal(`the source has no key ${quote(missing.name, 253)}`, askAgain);
  return payloadOf(
    write,
    write.keys.length === 0 ? all : new Map(write.keys.map(({ name }) => [name, all.get(name)])),
  );
}

interface Place {
  readonly write: LineWrite;
  readonly name: string;
  readonly encoding?: Encoding | undefined;
}

/**
 * Checks every key of every Secret before anything is written. A path for which the Secrets have no key gets an empty
 * payload. Throws if the next sync would drop or change a value. `templateText` is that of a key in the new Secret.
 */
export function secretPayloads(
  line: WriteLine,
  source: SecretSource,
  secrets: ReadonlyMap<string, SecretData>,
  templateText: (secret: string, key: string) => string | undefined,
): readonly Payload[] {
  if (line.isRepair) assertHasKeys(line, secrets);
  const values = new Map(line.writes.map((write) => [write, new Map<string, string>()]));
  const all = [...secrets].flatMap(([secret, data]) =>
    [...data].map(([key, value]) => ({ secret, key, value })),
  );
  for (const { secret, key, value } of all) {
    const mayStay = isConstant(templateText(secret, key), value);
    for (const { write, name, encoding } of placesOf(line, source, { secret, key, mayStay })) {
      const text = textOf(key, value, encoding);
      if ((values.get(write)?.get(name) ?? text) !== text)
        throw refusal(
          `two copies of ${quote(name, 253)} differ`,
          'Make them equal, or store them under two keys.',
        );
      values.get(write)?.set(name, text);
    }
  }
  return [...values].map(([write, each]) => payloadOf(write, each));
}

function isConstant(text: string | undefined, value: SecretValue): boolean {
  return (
    typeof text === 'string' && !text.includes('{{') && Buffer.from(text).toString('base64') === value.open()
  );
}

function assertHasKeys({ writes }: WriteLine, secrets: ReadonlyMap<string, SecretData>): void {
  const missing = writes
    .flatMap(({ keys }) => keys.flatMap(({ from }) => from ?? []))
    .find(({ secret, key }) => secrets.get(secret)?.has(key) !== true);
  if (missing !== undefined)
    throw refusal(
      `the Secret ${missing.secret} has no key ${quote(missing.key, 253)}`,
      'Look for another copy of the value.',
    );
}

function placesOf(
  { writes, isRepair }: WriteLine,
  { except = [] }: SecretSource,
  { secret, key, mayStay }: SecretKey & { readonly mayStay: boolean },
): readonly Place[] {
  const isThisKey = (each: SecretKey | undefined): boolean => each?.secret === secret && each.key === key;
  const named = writes.flatMap((write) =>
    write.keys.filter(({ from }) => isThisKey(from)).map(({ name, encoding }) => ({ write, name, encoding })),
  );
  if (named.length > 0) return named;
  if (except.some(isThisKey))
    throw refusal(
      `Vault already has a value for ${quote(key, 253)}, and a sync would replace the one in the Secret ${secret}`,
      'Compare the two, and copy the values by hand.',
    );
  const rest = writes.flatMap((write) =>
    (write.allOf ?? [])
      .filter((each) => each.secret === secret)
      .map(({ encoding }) => ({ write, name: key, encoding })),
  );
  if (rest.length > 0 || isRepair || mayStay) return rest;
  throw refusal(
    `a sync would drop ${quote(key, 253)} from the Secret ${secret}, or replace its value`,
    `Make the ExternalSecret read that key from a new place in Vault. ${askAgain}`,
  );
}

function textOf(key: string, value: SecretValue, encoding: Encoding | undefined): string {
  const bytes = Buffer.from(value.open(), 'base64');
  const base64 = bytes.toString('base64');
  // External Secrets expects padding in both encodings.
  if (encoding !== undefined)
    return encoding === 'base64' ? base64 : base64.replaceAll('+', '-').replaceAll('/', '_');
  const text = decodeIfText(bytes);
  if (text !== undefined) return text;
  throw refusal(
    `${quote(key, 253)} is binary, and Vault only stores text`,
    `Set \`decodingStrategy: Base64\` for that key in the ExternalSecret. ${askAgain} It will encode the key.`,
  );
}

export const SecretDataField = z
  .record(z.string(), z.string().nullable())
  .nullish()
  .transform(
    (data): SecretData =>
      new Map(Object.entries(data ?? {}).map(([key, text]) => [key, new SecretValue(text ?? '')])),
  );
