/** Writes the keys of `secret list` as CSV (RFC 4180). */

import { exportedKeys } from '../../core/result/keys.ts';
import type { ResultEntry } from '../../core/result/schema.ts';
import { sanitise } from '../../core/sanitize.ts';

type Key = ResultEntry<'keys'>;

export function keysAsCsv(keys: readonly Key[]): string {
  const columns = exportedKeys.unwrap().element.keyof().options;
  return [columns, ...keys.map((key) => columns.map((column) => key[column]))]
    .map((row) => `${row.map(cellOf).join(',')}\r\n`)
    .join('');
}

/**
 * Threat: someone names a Vault path like a formula, and the auditor's spreadsheet runs it. Some locales split cells at
 * semicolons, so the text after one is protected too.
 */
function cellOf(value: Key[keyof Key]): string {
  const text = sanitise([value ?? []].flat().join(', ')).replace(/(?<=^|;)(?=[\s"]*[=+@-])/g, "'");
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
