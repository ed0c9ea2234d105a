/**
 * Reads secret values from the submitted form.
 *
 * Values enter the bot here: the form's bytes become `SecretValue`s, which the web code never opens again. No message
 * about a value quotes any part of it.
 */

import { parseFutureExpiry } from '../../core/expiry-date.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretValues } from '../../core/ports/vault.ts';
import { SecretValue } from '../../core/secret-value.ts';
import { decodeIfText } from '../../core/utf8.ts';
import { findValueProblem, notTextProblem } from '../../keys/values/entered.ts';

/**
 * The form parts for each value: a single-line field, a multi-line field, a file, the choice about a final line
 * break, and the expiry date.
 */
const partsPerField = 5;

/**
 * Parses a submitted form without validating its values. Returns undefined if the body isn't a multipart form, or has
 * too many parts for this number of fields. Never throws, because a parser error could quote the body.
 */
export async function readForm(
  body: Buffer,
  contentType: string,
  fields: number,
): Promise<FormData | undefined> {
  try {
    const boundary = /^multipart\/form-data;\s*boundary="?([\w'()+,./:=?-]{1,70})"?\s*$/i.exec(
      contentType,
    )?.[1];
    if (boundary === undefined || hasMoreParts(body, `--${boundary}`, fields * partsPerField))
      return undefined;
    const bytes = new Uint8Array(body);
    return await new Response(bytes, { headers: { 'content-type': contentType } }).formData();
  } catch {
    return undefined;
  }
}

/**
 * Whether a multipart body has more than `maxParts` parts. It counts the delimiters, except the final one, which
 * doesn't start a part.
 * Threat: a megabyte of empty parts would keep the parser busy for seconds.
 */
function hasMoreParts(body: Buffer, delimiter: string, maxParts: number): boolean {
  let at = body.indexOf(delimiter);
  for (let parts = 0; at >= 0; parts += 1) {
    if (parts > maxParts) return true;
    at = body.indexOf(delimiter, at + delimiter.length);
  }
  return false;
}

/** Either all the requested values, or the problem with each invalid one. */
export type EnteredValues =
  | { readonly state: 'good'; readonly values: SecretValues }
  | { readonly state: 'wrong'; readonly problems: ReadonlyMap<KeyName, string> };

/** Reads the values of these fields, exactly as they were entered. */
export async function readValues(data: FormData, fields: readonly KeyName[]): Promise<EnteredValues> {
  const values = new Map<KeyName, SecretValue>();
  const problems = new Map<KeyName, string>();
  for (const [index, name] of fields.entries()) {
    const input = await readField(data, index);
    const problem = 'problem' in input ? input.problem : findValueProblem(input.text, looksLike);
    if (problem !== undefined || 'problem' in input) problems.set(name, problem ?? '');
    else values.set(name, new SecretValue(input.text));
  }
  return problems.size === 0 ? { state: 'good', values } : { state: 'wrong', problems };
}

interface EnteredDates {
  readonly expiries: ReadonlyMap<KeyName, string | undefined>;
  readonly problems: ReadonlyMap<KeyName, string>;
}

/** A key without a date field is missing from the result. An empty field means that the value never expires. */
export function readExpiries(data: FormData, fields: readonly KeyName[], now: number): EnteredDates {
  const expiries = new Map<KeyName, string | undefined>();
  const problems = new Map<KeyName, string>();
  for (const [index, name] of fields.entries()) {
    if (!data.has(`expires-${index}`)) continue;
    const expiry = parseFutureExpiry(toText(data.get(`expires-${index}`)).slice(0, 100) || 'never', now);
    if ('date' in expiry) expiries.set(name, expiry.date);
    else problems.set(name, 'needs an expiry date in the future, or none');
  }
  return { expiries, problems };
}

type FieldResult = { readonly text: string } | { readonly problem: string };

/** Reads one value, which the user must enter in exactly one way: as a single line, as multiple lines or as a file. */
async function readField(data: FormData, index: number): Promise<FieldResult> {
  const line = toText(data.get(`line-${index}`));
  // Browsers convert a textarea's line breaks from LF to CRLF when they submit it. Convert them back.
  const lines = toText(data.get(`lines-${index}`)).replaceAll('\r\n', '\n');
  const file = data.get(`file-${index}`);
  const upload = file instanceof File && (file.name !== '' || file.size > 0) ? file : undefined;
  const inputs = [line !== '', lines !== '', upload !== undefined].filter(Boolean).length;
  if (inputs === 0) return { problem: 'is empty' };
  if (inputs > 1) return { problem: 'was entered in more than one field. Use only one' };
  if (line !== '') return { text: line };
  const text = upload === undefined ? lines : decodeIfText(new Uint8Array(await upload.arrayBuffer()));
  if (text === undefined) return { problem: notTextProblem };
  if (text === '') return { problem: 'was uploaded as an empty file' };
  return applyLineBreakChoice(text, toText(data.get(`end-${index}`)));
}

function toText(entry: ReturnType<FormData['get']>): string {
  return typeof entry === 'string' ? entry : '';
}

/**
 * Keeps or removes a value's final line break, as the user chose, and reports a problem if the user made no choice.
 * The bot asks because editors end files with a line break that is rarely part of the value.
 */
function applyLineBreakChoice(text: string, end: string): FieldResult {
  if (!text.endsWith('\n') || end === 'keep') return { text };
  if (end === 'remove') return { text: text.replace(/\r?\n$/, '') };
  return { problem: 'ends with a line break. Choose below whether to keep it, and enter the value again' };
}

function looksLike(what: string, remedy: string): string {
  return `looks like ${what}, which Chatelaine never accepts. It was not stored, logged or sent to Slack, but your browser did send it to this server. If anyone could have intercepted that connection, ${remedy}`;
}
