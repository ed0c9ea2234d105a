/**
 * Stores the page on which each key is renewed. Threat: anyone who can write metadata points the link at a phishing
 * page. Every message therefore shows the link's host, in ASCII.
 */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import type { Parsed } from '../../../core/typed-time.ts';
import { boundedListPatch } from '../bounded-lists.ts';
import { readEntries, readList, type StoredEntries, splitEntry } from '../lists.ts';

const list = { key: 'chatelaine-renew', maxParts: 4 };

export interface RenewalLink {
  readonly url: string;
  readonly host: string;
}

const maxLength = 250;

export function parseRenewalLink(text: string): Parsed<RenewalLink> {
  const parsed = URL.canParse(text) ? new URL(text) : undefined;
  // A longer host would be cut off on a button, which would hide its domain.
  if (parsed?.protocol !== 'https:' || !/^[a-z0-9.:-]{1,60}$/.test(parsed.host))
    return { problem: 'must be an https:// URL with a host name of at most 60 characters' };
  if (parsed.username !== '' || parsed.password !== '') return { problem: 'must not contain credentials' };
  const url = parsed.href.replace(/[,|`]/g, encodeURIComponent);
  return url.length > maxLength
    ? { problem: `is longer than ${maxLength} characters` }
    : { url, host: parsed.host };
}

/** Ignores a link that the bot wouldn't have accepted. */
export function readRenewalLink({ custom }: StoredEntries, key: string): RenewalLink | undefined {
  const link = parseRenewalLink(readEntries(custom, list.key).get(key) ?? '');
  return 'problem' in link ? undefined : link;
}

/** Sets a validated link, or removes the link if `url` is undefined or `none`. Throws limit-reached. */
export function renewalLinkPatch(
  { custom }: StoredEntries,
  keys: readonly KeyName[],
  url: string | undefined,
): MetadataPatch {
  const link = parseRenewalLink(url ?? '');
  const kept = readList(custom, list.key).filter((item) => !keys.some((key) => key === splitEntry(item)[0]));
  const added = 'problem' in link ? [] : keys.map((key) => `${key}=${link.url}`);
  return boundedListPatch(custom, list, [...kept, ...added]);
}
