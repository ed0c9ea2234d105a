/** The template functions that the mock operator supports, and Go's JSON encoding. */

import { hash } from 'node:crypto';
import { isObject } from '../api/kube-object.ts';

/** Like Go's `json.Marshal`, which sorts keys and escapes HTML. */
export function toGoJson(value: unknown): string {
  const sorted = (_key: string, each: unknown): unknown =>
    isObject(each) ? Object.fromEntries(Object.entries(each).toSorted(([a], [b]) => (a < b ? -1 : 1))) : each;
  return JSON.stringify(value, sorted).replace(/[<>&]/g, (each) => `\\u00${each.charCodeAt(0).toString(16)}`);
}

export function toText(value: unknown): string {
  if (value === undefined) return '<no value>';
  return typeof value === 'string' ? value : toGoJson(value);
}

/** Like `fromJson`, which returns nothing for invalid input. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function printf(format: string, ...args: string[]): string {
  return format.replace(/%(?:\.(\d+))?[sv]/g, (_verb, precision: string | undefined) =>
    (args.shift() ?? '').slice(0, precision === undefined ? undefined : Number(precision)),
  );
}

type TemplateFunction = (...args: unknown[]) => unknown;

const textFunctions: Readonly<Record<string, (...args: string[]) => unknown>> = {
  b64dec: (text) => Buffer.from(text, 'base64').toString(),
  b64enc: (text) => Buffer.from(text).toString('base64'),
  base: (text) => text.slice(text.lastIndexOf('/') + 1),
  eq: (one, ...others) => others.includes(one),
  fromJson: parseJson,
  len: (text) => Buffer.byteLength(text),
  lower: (text) => text.toLowerCase(),
  printf,
  quote: (text) => JSON.stringify(text),
  replace: (old, next, text = '') => text.split(old).join(next),
  sha256sum: (text) => hash('sha256', text),
  toString: (text: string) => text,
  trim: (text) => text.trim(),
  trunc: (length, text = '') => text.slice(0, Number(length)),
  upper: (text) => text.toUpperCase(),
  urlquery: (text) => new URLSearchParams({ q: text }).toString().slice('q='.length),
};

export const templateFunctions = new Map<string, TemplateFunction>([
  ...Object.entries(textFunctions).map(
    ([name, apply]) => [name, (...args: unknown[]) => apply(...args.map((each) => toText(each)))] as const,
  ),
  ['default', (fallback, value) => (value === undefined || value === '' ? fallback : value)],
  [
    'dict',
    (...args) => Object.fromEntries(args.flatMap((key, at) => (at % 2 === 0 ? [[key, args[at + 1]]] : []))),
  ],
  // As in Sprig, these three change their first argument.
  ['set', (object, key, value) => Object.assign(Object(object), { [toText(key)]: value })],
  ['merge', (object, other) => Object.assign(Object(object), { ...Object(other), ...Object(object) })],
  ['unset', (object, key) => Reflect.deleteProperty(Object(object), toText(key)) && object],
  ['index', (object, key) => (isObject(object) ? (object[toText(key)] ?? '') : '')],
  ['toJson', toGoJson],
]);
