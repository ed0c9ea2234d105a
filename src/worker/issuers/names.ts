/** Names the keys that the worker creates. A name is the record of who issued a key, and the bot can't change it. */

import { hash, randomBytes } from 'node:crypto';
import type { ListedKey } from './issuer.ts';
import type { EntrySettings } from './settings.ts';

interface Origin {
  /** See `vaultTagOf`. */
  readonly vaultTag: string;
  /** The Vault version that the key was created for. */
  readonly version: number;
  readonly createdAt: number;
}

export function entryTag({ vault, mount, path, secretKey }: EntrySettings): string {
  return digest(JSON.stringify([vault, mount, path, secretKey]));
}

/** For example, `backups-chatelaine-v4-5f0c2a9e71b3d648-tk9x2c-e01a`. The random end makes it unique. */
export function issuedName(entry: EntrySettings, { vaultTag, version, createdAt }: Origin): string {
  const time = Math.ceil(createdAt / 1000).toString(36);
  return `${entry.identity}-chatelaine-v${version}-${entryTag(entry)}${vaultTag}-${time}-${randomBytes(2).toString('hex')}`;
}

/** Returns undefined unless the worker issued the key for this entry. */
export function issuedOrigin(entry: EntrySettings, { name }: ListedKey): Origin | undefined {
  const [, identity, version, tag, vaultTag = '', time = ''] =
    /^(.+)-chatelaine-v(\d+)-(\w{8})(\w{8})-(\w+)-\w{4}$/.exec(name) ?? [];
  if (identity !== entry.identity || tag !== entryTag(entry)) return undefined;
  return { vaultTag, version: Number(version), createdAt: Number.parseInt(time, 36) * 1000 };
}

/**
 * Derives a tag, which each later key inherits, from the version that holds a hand-made key. Two installations may
 * share an issuer, chart values and that key, but not this timestamp, so they don't revoke each other's keys.
 */
export function vaultTagOf({ createdTime }: { readonly createdTime: string }): string {
  return digest(createdTime);
}

export function belongsToEntry(entry: EntrySettings, key: ListedKey): boolean {
  return key.name === entry.identity || key.id === entry.initialId || issuedOrigin(entry, key) !== undefined;
}

function digest(text: string): string {
  return hash('sha256', text).slice(0, 8);
}
