/* Stores each repeated part of a sample once. A JSON Schema repeats its lists of codes thousands of times. */
import { isObject } from './json-schema.ts';

/** A reference to a shorter part would save too little. */
const minimumLength = 100;

/** Moves repeated objects and arrays into `$parts`, and leaves `{ "$part": INDEX }` in their places. */
export function packSample(sample: object): object {
  const counts = new Map<string, number>();
  const count = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    const text = JSON.stringify(value);
    counts.set(text, (counts.get(text) ?? 0) + 1);
    if (counts.get(text) === 1) mapChildren(value, count);
  };
  count(sample);

  const $parts: unknown[] = [];
  const indexes = new Map<string, number>();
  const pack = (value: unknown): unknown => {
    const text = JSON.stringify(value);
    if ((counts.get(text) ?? 0) < 2 || text.length < minimumLength) return mapChildren(value, pack);
    if (!indexes.has(text)) indexes.set(text, $parts.push(mapChildren(value, pack)) - 1);
    return { $part: indexes.get(text) };
  };
  return { ...(pack(sample) as object), $parts };
}

/** Reverses `packSample`. A plain sample is returned as it is. */
export function expandSample(stored: unknown): unknown {
  if (!isObject(stored) || !Array.isArray(stored.$parts)) return stored;
  const { $parts, ...sample } = stored;
  const expand = (value: unknown): unknown =>
    mapChildren(isObject(value) && '$part' in value ? $parts[value.$part] : value, expand);
  return expand(sample);
}

function mapChildren(value: unknown, map: (child: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(map);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, map(child)]));
}
