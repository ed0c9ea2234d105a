/** Keeps the bot from breaking decryption, and from encrypting a value for a key that has leaked. */

import type { Call } from '../../core/async/call.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { ageKeyRunbook, recipientId } from '../../core/formats/sops/summary.ts';
import { formatObjectName, type PlainObjectName } from '../../core/names/names.ts';
import type { Deployments } from '../../core/ports/deployer.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { LeakedObjects } from '../../keys/leaks/leaked-objects.ts';

/** Flux takes every key of its decryption Secret with this ending as an age identity. */
export function isAgeKeyName(key: string): boolean {
  return key.endsWith('.agekey');
}

interface Values {
  readonly secrets: readonly PlainObjectName[];
  readonly keys: readonly string[];
}

/** Whether one of the Secrets or keys is Flux's age key. */
export function isAgeKey(deployments: Deployments, { secrets, keys }: Values): boolean {
  const used = deployments.decryptionSecrets().map(({ secret }) => formatObjectName(secret));
  return keys.some(isAgeKeyName) || secrets.some((each) => used.includes(formatObjectName(each)));
}

/** Throws manifest-refused. */
export function assertNotAgeKey(deployments: Deployments, name: string, values: Values): void {
  if (isAgeKey(deployments, values)) throw ageKeyError(name);
}

export function ageKeyError(name: string): ChatelaineError {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: `changing ${name}`,
    problem: `${name} holds an age key, and Flux can’t decrypt any SOPS file if only that key changes`,
    next: `Follow ${ageKeyRunbook}, which re-encrypts the files in a safe order.`,
  });
}

export interface LeakedAgeKeys {
  readonly recipients: readonly string[];
  /** Set if the Git host was down when a key was reported, so that it may be any recipient's. */
  readonly hasUnknown: boolean;
}

/** Throws if a record can't be read, because it may be that of an age key. */
export async function readLeakedAgeKeys(records: RecordStore, call: Call): Promise<LeakedAgeKeys> {
  const { leaks, problem } = await new LeakedObjects(records).list(call);
  if (problem !== undefined)
    throw errorBeforeChange({
      code: 'record-rejected',
      activity: 'checking whether an age key has leaked',
      problem,
      next: 'Ask an admin to check the record with the doctor.',
    });
  const byKey = Map.groupBy(
    leaks.filter(({ kind }) => kind === 'age-key'),
    ({ target }) => target,
  );
  const reported = [...byKey.values()].map((same) => same.flatMap(({ role }) => role ?? []));
  return { recipients: reported.flat(), hasUnknown: reported.some(({ length }) => length === 0) };
}

/**
 * Says why a new value mustn't be encrypted for these recipients, as a clause. Undefined if it may. Unknown recipients
 * may include any leaked one.
 */
export function findLeakedRecipient(
  leaked: LeakedAgeKeys,
  recipients: readonly string[] | undefined,
): string | undefined {
  if (recipients === undefined)
    return leaked.hasUnknown || leaked.recipients.length > 0
      ? 'an age key has leaked, and the file’s recipients can’t be read'
      : undefined;
  const found = recipients.map(recipientId).find((each) => leaked.recipients.includes(each));
  if (found !== undefined) return `it is encrypted for ${found}, whose age key has leaked`;
  return leaked.hasUnknown && recipients.length > 0
    ? 'an age key has leaked, and its report has no recipient yet. Report it again, with its recipient as a second scope'
    : undefined;
}

/** Throws manifest-refused if anyone with a leaked key could read a new value in this file. */
export function assertNotLeaked(
  leaked: LeakedAgeKeys,
  path: string,
  recipients: readonly string[] | undefined,
): void {
  const why = findLeakedRecipient(leaked, recipients);
  if (why === undefined) return;
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: `encrypting a value in ${path}`,
    problem: `a new value wouldn’t be safe in ${path}, because ${why}`,
    next: `Replace the age key first: follow ${ageKeyRunbook}.`,
  });
}
