/** The reasons for an answer about a key, and their wording. */

import { z } from 'zod';
import { KeyName } from '../../core/names/names.ts';
import type { Acceptance, Statement } from '../metadata/answers.ts';

export interface KeyReason {
  readonly kind: keyof typeof sentences;
  /** The app or vendor that the value belongs to. */
  readonly app?: string | undefined;
}

/** Why a generated value may not work, although a command still generates one. Journals store this. */
export const KeyCaution = z.strictObject({
  key: KeyName,
  kind: z.enum([
    'data',
    'issued',
    'first-start',
    'file',
    'setting',
    'private-key',
    'password-hash',
    'broke-app',
    'superuser-label',
    'beside-hash',
    'pattern',
    'chart-password',
  ]),
  app: z.string().optional(),
});

export type KeyCaution = z.infer<typeof KeyCaution>;

/** Each is one sentence. */
const sentences = {
  data: (key, app) =>
    `${key} looks like a key that protects stored data, so a new value could make ${app ?? 'the app'}’s data unreadable.`,
  issued: (key, app) =>
    `${key} looks like a value from ${app ?? 'a vendor'}, which wouldn’t accept a generated one.`,
  'first-start': (key, app) =>
    `${app ?? 'The app'} reads ${key} only at its first start, so it may keep the old value and refuse the new one.`,
  'chart-password': (key) =>
    `A HelmRelease may pass ${key} to a database that reads it only at its first start, and would then refuse the new value.`,
  login: (key, app) =>
    `${key} looks like a login for ${app ?? 'another system'}, so a new value could lock the app out.`,
  file: (key) => `${key} looks like a file or a connection string, which a random value can’t replace.`,
  served: (key, app) => `${app ?? 'Its server'} reads ${key} at every start, so a restart is enough.`,
  own: (key, app) =>
    `${key} looks like a value that only ${app ?? 'its app'} uses, so a restart should be enough.`,
  setting: (key) => `${key} looks like a setting, so the app doesn’t expect a random value.`,
  'private-key': (key) => `${key} looks like a private key, which a random value can’t replace.`,
  'password-hash': (key) => `${key} looks like a password hash, so nobody could log in with a random value.`,
  'beside-hash': (key) =>
    `The same path seems to hold the hash of ${key}, which a random value wouldn’t match.`,
  pattern: (key, app) =>
    `${app ?? 'The app'} expects ${key} to have a fixed part, which a random value lacks.`,
  'broke-app': (key) => `The last rotation of ${key} broke its app, and another generated value may too.`,
  'superuser-label': (key) =>
    `PostgreSQL only gets a new ${key} if the superuser Secret has the label cnpg.io/reload. The ExternalSecret doesn’t set it, and Chatelaine can’t check the Secret.`,
  issuer: (key, app) => `The worker changes ${key} at ${app}.`,
  database: (key) => `${key} is a database’s password.`,
  recorded: (key) => `Someone has recorded where ${key} is stored.`,
  structure: (key) =>
    `An ExternalSecret depends on the format of ${key}, so a random value can’t replace it.`,
  'key-pair': (key) => `${key} is half of a key pair.`,
  unreadable: (key) => `Chatelaine doesn’t recognise what is recorded for ${key}.`,
  'maybe-own': (key) =>
    `${key} may be a random value that only your workloads have, but its name doesn’t rule out a key file or another system.`,
  unknown: (key) =>
    `Chatelaine can’t tell what ${key} is, and a new value could break the app if another system or stored data depends on the old one.`,
} satisfies Record<string, (key: string, app: string | undefined) => string>;

export function describeKeyReason({ key, kind, app }: KeyReason & { readonly key: string }): string {
  return sentences[kind](key, app);
}

const acceptedRisks: Readonly<Record<Acceptance['kind'], (app: string) => string>> = {
  issued: (app) => `it looks like a value from ${app || 'a vendor'}`,
  'first-start': (app) => `${app || 'its app'} may read it only at its first start`,
  file: () => 'it looks like a file or a connection string',
  'beside-hash': () => 'the same path seems to hold its hash',
  'chart-password': () => 'a database may read it only at its first start',
};

export function describeStatement(statement: Statement): string {
  return statement.says === 'accepts'
    ? `${statement.key} may get generated values, although ${acceptedRisks[statement.kind](statement.app)}.`
    : `${statement.key} had never changed up to v${statement.version}.`;
}
