/** Stores the last login test of each key. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { type LoginCheck, LoginStatus } from '../../core/ports/login-checks.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, readList, type StoredEntries, splitEntry } from './lists.ts';

/** Each entry has the form `token=v8|accepted|refused|2027-03-01T09:30:00Z|1f3a9c|77b0e2|1`. The last two fields may be missing. */
const list = { key: 'chatelaine-login-tests', maxParts: 12 };

const LoginTest = z.object({
  version: z.coerce.number().int().positive(),
  answer: LoginStatus,
  /** The answer to the value that this one replaced, if that was tested. */
  old: LoginStatus.optional().catch(undefined),
  at: z.iso.datetime(),
});
export type LoginTest = z.infer<typeof LoginTest>;

export interface StoredLoginTest {
  readonly test: LoginTest;
  /** The refused logins that counted towards a lockout when the test ended. */
  readonly refusals: number;
  /** Set for an entry with five fields, whose test the key's evidence doesn't include. */
  readonly lacksEvidence: boolean;
}

/** Returns undefined if the check has been changed. The key may have another value by now. */
export function readLoginTest({ custom }: StoredEntries, check: LoginCheck): StoredLoginTest | undefined {
  const [version = '', answer, old, at, digest, settings, refusals] =
    readEntries(custom, list.key).get(check.key)?.split('|') ?? [];
  if (digest === undefined || digest !== targetDigestOf(check)) return undefined;
  const test = LoginTest.safeParse({ version: version.slice(1), answer, old, at }).data;
  if (test === undefined || (settings !== undefined && settings !== settingsDigestOf(check)))
    return undefined;
  return { test, refusals: Number(refusals) || 0, lacksEvidence: settings === undefined };
}

/** Throws limit-reached. */
export function loginTestPatch(
  { custom }: StoredEntries,
  check: LoginCheck,
  { version, answer, old, at }: LoginTest,
  refusals: number,
): MetadataPatch {
  const others = readList(custom, list.key).filter((item) => splitEntry(item)[0] !== check.key);
  const digests = [targetDigestOf(check), settingsDigestOf(check)];
  const fields = [`v${version}`, answer, old ?? '', `${at.slice(0, 19)}Z`, ...digests, refusals];
  return boundedListPatch(custom, list, [...others, `${check.key}=${fields.join('|')}`]);
}

/** An issuer's test of a key without a check is stored like a check's. */
export function checkOfIssuer({ path, secretKey, issuer }: IssuerEntry): LoginCheck {
  return { path, key: secretKey, type: 'issuer', url: issuer, isExternal: false };
}

function targetDigestOf({ type, url, user, idKey }: LoginCheck): string {
  return digestOf([type, url, user, idKey]);
}

/** Changes with any edit of the check. */
function settingsDigestOf(check: LoginCheck): string {
  return digestOf([targetDigestOf(check), check.details]);
}

function digestOf(fields: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(fields)).digest('hex').slice(0, 6);
}
