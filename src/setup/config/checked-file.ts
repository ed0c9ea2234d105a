/** Reads a hand-written YAML file against a schema, and describes each error with its line, key and cause. */

import { type Document, isMap, isNode, isScalar, isSeq } from 'yaml';
import type { z } from 'zod';
import {
  describeYamlProblem,
  isEmptyDocument,
  loneCarriageReturn,
  parseYaml,
  type YamlProblem,
} from '../../core/formats/yaml.ts';
import { isNotUtf8, notUtf8Cause } from '../../core/utf8.ts';
import { formatKey, type Problem, validate } from './problems/schema.ts';

export type CheckedFile<Value> =
  | { readonly errors: readonly string[] }
  | {
      readonly value: Value;
      /** Describes an error that is found later, such as `line 4: alerts.channel is …`. */
      readonly describe: (problem: Problem) => string;
      /** Returns the line of a key, or else of its nearest parent in the file. Undefined if the file has neither. */
      readonly lineOf: (key: Problem['key']) => number | undefined;
    };

/**
 * Parses YAML text and validates it against the schema. Ignores empty documents, and reads an empty file as an empty
 * map. No error quotes a value.
 */
export function checkFile<Value>(text: string, schema: z.ZodType<Value>): CheckedFile<Value> {
  const { documents, lineAt } = parseYaml(text);
  const [document, second] = documents.filter(({ tree }) => !isEmptyDocument(tree));
  const problem = findInvisibleProblem(text, lineAt) ?? document?.problem;
  if (problem !== undefined) return { errors: [describeYamlProblem(problem)] };
  if (second !== undefined) {
    const line = lineAt(second.tree.range[0]);
    return {
      errors: [
        `line ${line}: the file must contain only one YAML document. Remove the --- separator on this line`,
      ],
    };
  }
  const lineOf = (key: Problem['key']): number | undefined => {
    const offset = locate(document?.tree, key);
    return offset && lineAt(offset.start);
  };
  const describe = ({ key, problem: wrong, isEmpty }: Problem): string => {
    const place = locate(document?.tree, key);
    const line = place === undefined ? '' : `line ${lineAt(place.start)}: `;
    const why =
      place !== undefined && isFollowedByComment(text, place.end)
        ? ', because YAML treats # as the start of a comment'
        : '';
    return `${line}${formatKey(key)} ${isEmpty ? `is empty${why}. It ` : ''}${wrong}`;
  };
  const result = validate(schema, document?.value ?? {});
  if (!('problems' in result)) return { ...result, describe, lineOf };
  return { errors: document === undefined ? [describeEmpty(text)] : result.problems.map(describe) };
}

function describeEmpty(text: string): string {
  return text.includes('#') ? 'the file has only comments' : 'the file is empty';
}

/** Finds mistakes that an editor doesn't show. They often parse, and would then cause misleading errors. */
function findInvisibleProblem(text: string, lineAt: (offset: number) => number): YamlProblem | undefined {
  if (text.includes('\0')) return { line: 1, cause: 'the file isn’t UTF-8. Save it as UTF-8' };
  const [pattern, cause] = invisibleMistakes.find(([each]) => each.test(text)) ?? [];
  return pattern && cause ? { line: lineAt(text.search(pattern)), cause } : undefined;
}

const invisibleMistakes = [
  // After a comment, it makes the following lines part of that comment.
  loneCarriageReturn,
  [/^ *\u00a0[ \u00a0]*[^\s#]/m, 'the line is indented with a non-breaking space. Use ordinary spaces'],
] as const;

interface Place {
  readonly start: number;
  readonly end: number;
}

/** Returns where a key or list item is written, or else its nearest parent that is. */
function locate(document: Document.Parsed | undefined, key: Problem['key']): Place | undefined {
  let node: unknown = document?.contents;
  let place: Place | undefined;
  for (const step of key) {
    const found = childOf(node, step);
    if (!isNode(found?.label) || !found.label.range) break;
    place = { start: found.label.range[0], end: found.label.range[1] };
    node = found.value;
  }
  return place;
}

function childOf(node: unknown, step: PropertyKey): { label: unknown; value: unknown } | undefined {
  if (isSeq(node)) return { label: node.items[Number(step)], value: node.items[Number(step)] };
  if (!isMap(node)) return undefined;
  // Index each map's keys once. A large map can have an error for every key, so searching it for each error would
  // take quadratic time.
  const pairs =
    indexes.get(node) ?? new Map(node.items.map(({ key, value }) => [keyText(key), { label: key, value }]));
  indexes.set(node, pairs);
  return pairs.get(String(step));
}

const indexes = new WeakMap<object, ReadonlyMap<string, { label: unknown; value: unknown }>>();

function keyText(key: unknown): string {
  return isScalar(key) ? String(key.value) : '';
}

function isFollowedByComment(text: string, offset: number): boolean {
  return /^:?[ \t]*#/.test(text.slice(offset, offset + 80));
}

/** Says why a file can't be read, such as `file not found`. It doesn't use the error's message, which has the path. */
export function describeReadError(error: unknown): string {
  if (isNotUtf8(error)) return notUtf8Cause;
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'file not found',
    ENOTDIR: 'file not found',
    EACCES: 'permission denied',
    EISDIR: 'it is a directory',
  };
  return reasons[error instanceof Error && 'code' in error ? String(error.code) : ''] ?? 'unknown I/O error';
}
