/** Simulates how KV v2 stores a change to custom_metadata. */

import { expect } from 'vitest';

/** KV v2 treats a PATCH of custom_metadata as a JSON merge patch (RFC 7396). */
export function merge(
  custom: Readonly<Record<string, string>>,
  change: Readonly<Record<string, string | null>>,
) {
  const merged: Record<string, string> = { ...custom };
  for (const [key, value] of Object.entries(change)) {
    if (value === null) delete merged[key];
    else merged[key] = value;
  }
  return merged;
}

export function expectKept(custom: Readonly<Record<string, string>>): void {
  for (const value of Object.values(custom)) {
    expect(Buffer.byteLength(value)).toBeLessThanOrEqual(512);
    expect(value).not.toBe('');
  }
}
