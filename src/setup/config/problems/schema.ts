/** Turns a schema's validation errors into sentences that say what to write instead. */

import { z } from 'zod';
import { closestMatch } from '../../../core/closest-match.ts';
import { count } from '../../../core/text.ts';
import { dayMs } from '../../../core/time.ts';
import { parseTypedDuration } from '../../../core/typed-time.ts';

export interface Problem {
  readonly key: readonly PropertyKey[];
  /** Continues a sentence that starts with the key. It never quotes the value, which may be a misplaced secret. */
  readonly problem: string;
  /** The key is there, but has no value. */
  readonly isEmpty?: boolean;
}

export function problemIf(isWrong: boolean, key: Problem['key'], problem: string): readonly Problem[] {
  return isWrong ? [{ key, problem }] : [];
}

/** Checks each item of the list at `prefix`. */
export function within<Item, Found extends Problem>(
  prefix: readonly string[],
  items: readonly Item[],
  check: (item: Item) => readonly Found[],
): readonly Found[] {
  return items.flatMap((item, at) =>
    check(item).map((each) => ({ ...each, key: [...prefix, at, ...each.key] })),
  );
}

type Issue = z.core.$ZodIssue;

type RawIssue = z.core.$ZodRawIssue;

export function validate<Value>(
  schema: z.ZodType<Value>,
  input: unknown,
): { readonly value: Value } | { readonly problems: readonly Problem[] } {
  // The issues that Zod returns don't refer to their schema. So while Zod is still parsing, remember the valid keys
  // for each list of unknown keys, to suggest them later.
  const validKeys = new Map<readonly string[], readonly string[]>();
  const result = schema.safeParse(input, {
    reportInput: true,
    // A file is parsed once, so compiling the schema would only delay the start.
    jitless: true,
    error: (issue) => {
      if (issue.code === 'unrecognized_keys' && issue.inst instanceof z.ZodObject)
        validKeys.set(issue.keys, Object.keys(issue.inst.shape));
      return defaultMessage(issue);
    },
  });
  if (result.success) return { value: result.data };
  const problemsOf = (issue: Issue, parent: Problem['key']): readonly Problem[] => {
    const key = [...parent, ...issue.path];
    if (issue.code === 'unrecognized_keys')
      return issue.keys.map((name) => unknownKey([...key, name], validKeys.get(issue.keys) ?? []));
    const nested = issue.code === 'invalid_union' ? intendedAlternative(issue.errors) : undefined;
    return nested?.flatMap((each) => problemsOf(each, key)) ?? [describeIssue(issue, key)];
  };
  return { problems: result.error.issues.flatMap((issue) => problemsOf(issue, [])) };
}

/**
 * Takes the errors for each alternative of a failed union. If exactly one alternative has errors only inside its
 * fields, the user must have meant that one, and its errors are returned. Otherwise returns undefined.
 */
function intendedAlternative(alternatives: readonly (readonly Issue[])[]): readonly Issue[] | undefined {
  const matching = alternatives.filter((issues) => issues.every(({ path }) => path.length > 0));
  return matching.length === 1 ? matching[0] : undefined;
}

function unknownKey(key: Problem['key'], valid: readonly string[]): Problem {
  const simplify = (name: string): string => name.toLowerCase().replace(/[-_ ]/g, '');
  const simplified = valid.map(simplify);
  const likely = valid[simplified.indexOf(closestMatch(simplify(String(key.at(-1))), simplified) ?? '')];
  const hint = likely === undefined ? `Valid keys: ${valid.join(', ')}` : `Did you mean ${likely}?`;
  return { key, problem: `is not a known key. ${hint}` };
}

function describeIssue(issue: Issue, key: Problem['key']): Problem {
  const { code, input, message } = issue;
  if (code === 'invalid_key') return { key, problem: `is not a valid name. It ${issue.issues[0]?.message}` };
  if (code !== 'custom' && input === undefined) return { key, problem: 'is required' };
  if (code === 'invalid_type' && issue.expected === 'number' && typeof input === 'string')
    return { key, problem: `${message}${numberHint(String(key.at(-1)), input)}` };
  return { key, problem: message, isEmpty: input === null };
}

const unitsBySuffix = { Seconds: 1_000, Hours: 3_600_000, Days: dayMs };

/** Shows the number to write for `"30"`, or for a duration such as `5m` in a key that names its unit. */
function numberHint(name: string, text: string): string {
  if (/^\d+(?:\.\d+)?$/.test(text)) return '. Remove the quotes';
  const [unit, unitMs] = Object.entries(unitsBySuffix).find(([suffix]) => name.endsWith(suffix)) ?? [];
  if (unit === undefined || unitMs === undefined) return '';
  const duration = parseTypedDuration(text);
  return ` of ${unit.toLowerCase()}${'ms' in duration ? `, in this case ${duration.ms / unitMs}` : ''}`;
}

const typeNames: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list, such as [a, b]',
  object: 'a map of keys and values',
  record: 'a map of keys and values',
};

/** The message for a rule that has none of its own. */
function defaultMessage(issue: RawIssue): string {
  if (issue.code === 'invalid_value') return `must be one of ${issue.values.map(String).join(', ')}`;
  if (issue.code === 'too_small') return describeLimit(issue.origin, 'at least', Number(issue.minimum));
  if (issue.code === 'too_big') return describeLimit(issue.origin, 'at most', Number(issue.maximum));
  if (issue.code !== 'invalid_type') return 'is not valid';
  const needsQuotes = issue.expected === 'string' && ['number', 'boolean'].includes(typeof issue.input);
  return `must be ${typeNames[issue.expected] ?? issue.expected}${needsQuotes ? '. Put it in quotes' : ''}`;
}

function describeLimit(type: string, bound: string, limit: number): string {
  if (type === 'array') return `must have ${bound} ${count(limit, 'item')}`;
  return type === 'string' ? `must have ${bound} ${count(limit, 'character')}` : `must be ${bound} ${limit}`;
}

/** Formats a path such as `grants[0].to`. */
export function formatKey(path: Problem['key']): string {
  const parts = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${safeKey(String(part))}`));
  return parts.join('').replace(/^\./, '') || 'the file';
}

/** Shows a key only if it looks like words or a Slack user ID, and not like a secret in the wrong place. */
function safeKey(key: string): string {
  return /^(?:[A-Za-z]{1,24}(?:[-_ ][A-Za-z]{1,24}){0,3}|[UW][A-Z0-9]{2,11})$/.test(key) ? key : '<redacted>';
}
