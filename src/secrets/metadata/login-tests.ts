/** Stores the last login test of each key. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { LoginAnswer, type LoginCheck } from '../../ports/login-checks.ts';
import type { MetadataPatch } from '../../ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, readList, splitEntry } from './lists.ts';
import { areChangesOnRecord, findRotatedAfter } from './restores.ts';
import type { Versioned } from './values/records.ts';

/** Each entry has the form `token=v8|accepted|refused|2027-03-01T09:30:00Z|1f3a9c`. */
const list = { key: 'chatelaine-login-tests', maxParts: 6 };

const LoginTest = z.object({
  version: z.coerce.number().int().positive(),
  answer: LoginAnswer,
  /** The answer to the value that this one replaced, if that was tested. */
  old: LoginAnswer.optional().catch(undefined),
  at: z.iso.datetime(),
});

export type LoginTest = z.infer<typeof LoginTest>;

/** Returns undefined if the key may have another value by now, or the check has been changed. */
export function readLoginTest(metadata: Versioned, check: LoginCheck): LoginTest | undefined {
  const [version = '', answer, old, at, digest] =
    readEntries(metadata.custom, list.key).get(check.key)?.split('|') ?? [];
  const test = LoginTest.safeParse({ version: version.slice(1), answer, old, at }).data;
  if (test === undefined || digest !== digestOf(check)) return undefined;
  const isSameValue =
    areChangesOnRecord(metadata, test.version) &&
    findRotatedAfter(metadata, test.version, [check.key]).length === 0;
  return isSameValue ? test : undefined;
}

/** Changes nothing if a later version has been tested. Throws limit-reached. */
export function loginTestPatch(metadata: Versioned, check: LoginCheck, test: LoginTest): MetadataPatch {
  const known = readLoginTest(metadata, check);
  if (known !== undefined && known.version > test.version) return {};
  const { version, answer, old = known?.old, at } = test;
  const others = readList(metadata.custom, list.key).filter((item) => splitEntry(item)[0] !== check.key);
  const fields = [`v${version}`, answer, old ?? '', `${at.slice(0, 19)}Z`, digestOf(check)];
  return boundedListPatch(metadata.custom, list, [...others, `${check.key}=${fields.join('|')}`]);
}

function digestOf({ type, url, user, idKey }: LoginCheck): string {
  return createHash('sha256')
    .update(JSON.stringify([type, url, user, idKey]))
    .digest('hex')
    .slice(0, 6);
}
