/**
 * The protocol between the bot and the Job for login checks. An exit code can't carry many results, so the worker writes
 * them to its termination message: for each check, its ID and one letter.
 */

import { hash } from 'node:crypto';
import type { ResourceName } from '../names/names.ts';
import type { LoginCheck, LoginStatus } from './login-checks.ts';

/** The name of the CronJob that is the template for all checks, and of its ServiceAccount. */
export const checksCronJob = 'login-checks' as ResourceName;

/** The value of the Job's issuer label, and the end of its Vault role's name. An issuer's name can't have a dot. */
export const checksLabel = 'login.checks';

/** Kubernetes cuts a termination message off at 4096 bytes. */
export const maxChecks = 400;

/** Covers the server and the user, so that a result can't be taken for that of another version of the configuration. */
export function checkId({ path, key, idKey, type, url, user }: Omit<LoginCheck, 'isExternal'>): string {
  return hash('sha256', JSON.stringify([path, key, idKey, type, url, user]), 'base64url').slice(0, 8);
}

const letters: Readonly<Record<LoginStatus, string>> = {
  accepted: 'A',
  refused: 'R',
  unreachable: 'U',
  tls: 'T',
  unexpected: 'X',
  'accepts-anything': 'Y',
  inconsistent: 'I',
  'not-allowed': 'K',
  locked: 'L',
  'near-lockout': 'M',
  'no-value': 'V',
  'vault-denied': 'D',
  'not-run': 'N',
};

const answers = new Map(Object.entries(letters).map(([answer, letter]) => [letter, answer as LoginStatus]));

/** Takes the place of an ID, for the answer to the older version. */
export const oldVersionId = 'previous';

export type LoginReport = ReadonlyMap<string, LoginStatus>;

export function writeReport(report: LoginReport): string {
  return `1:${[...report].map(([id, answer]) => id + letters[answer]).join('')}.`;
}

/** Returns undefined unless the whole text is a report. */
export function readReport(text: string): LoginReport | undefined {
  const body = /^1:((?:[\w-]{8}[A-Z])*)\.$/.exec(text)?.[1];
  if (body === undefined) return undefined;
  return new Map(
    (body.match(/.{9}/g) ?? []).map((each) => [each.slice(0, 8), answers.get(each.slice(8)) ?? 'unexpected']),
  );
}
