/**
 * Records which request a version was written for, by `chatelaine write`. A receipt holds nothing that is derived from a
 * value. It guards against accidents only, because whoever can write the path's metadata can forge one.
 */

import type { MetadataPatch, SecretMetadata, WrittenVersion } from '../../core/ports/vault.ts';

export interface Receipt {
  readonly request: string;
  readonly keys: readonly string[];
  /** The number of further keys, whose names didn't fit. */
  readonly unnamed: number;
}

/**
 * Each version has its slot, so the CLI needn't read the metadata first, and two writers don't overwrite each other.
 * Older receipts are replaced, so they never take more of the 64 entries that Vault allows.
 */
const slots = 3;

/** Vault's limit for one entry. */
const maxBytes = 512;

function keyOf(version: number): string {
  return `chatelaine-receipt-${version % slots}`;
}

/** The time tells the version from one with the same number, before a restore or a deletion of the path. */
function stampOf({ version, createdTime }: WrittenVersion): string {
  return `v${version}|${Date.parse(createdTime)}`;
}

/** Such as `v4|1798761600000|1e5d55c6|2|SMTP_USER,SMTP_PASSWORD`. */
export function receiptPatch(
  written: WrittenVersion,
  request: string,
  keys: readonly string[],
): MetadataPatch {
  let text = `${stampOf(written)}|${request}|${keys.length}|`;
  for (const key of keys.filter((each) => /^[\w.-]+$/.test(each))) {
    const longer = text.endsWith('|') ? text + key : `${text},${key}`;
    if (longer.length <= maxBytes) text = longer;
  }
  return { [keyOf(written.version)]: text };
}

/** Returns undefined if the version has no receipt, or one that can't be read. */
export function readReceipt(
  { custom, versions }: Pick<SecretMetadata, 'custom' | 'versions'>,
  version: number,
): Receipt | undefined {
  const written = versions.find((each) => each.version === version);
  const [, stamp, request, total, names] =
    /^(v\d+\|\d+)\|([\w-]+)\|(\d{1,6})\|([\w.,-]*)$/.exec(custom[keyOf(version)] ?? '') ?? [];
  if (written === undefined || request === undefined || stamp !== stampOf(written)) return undefined;
  const keys = names ? names.split(',') : [];
  return { request, keys, unnamed: Number(total) - keys.length };
}

/** False if someone took a key out of the line before running it. */
export function receiptCovers({ keys, unnamed }: Receipt, wanted: readonly string[]): boolean {
  return wanted.filter((key) => !keys.includes(key)).length <= unnamed;
}
