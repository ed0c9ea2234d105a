/** Validates a command's arguments. */

import { z } from 'zod';
import type { Command } from '../command.ts';
import { argumentName, type FormField, fieldsOf } from './fields.ts';
import type { RawArguments, RawValue } from './raw.ts';

/** How to name a field: by its flag in a typed command, by its label in a form. */
export type FieldNaming = (field: FormField) => string;

/** Problems by field; `missing` has the required fields that weren't given. */
export interface CheckedArguments {
  readonly args?: unknown;
  readonly problems: Readonly<Record<string, string>>;
  readonly missing: readonly string[];
}

/** Checks arguments against the command's schema, and whether each is applicable. */
export function checkArguments(
  command: Command,
  rawArgs: RawArguments,
  naming?: FieldNaming,
): CheckedArguments {
  const result = command.args.safeParse(rawArgs);
  const problems: Record<string, string> = {};
  const missing: string[] = [];
  for (const issue of result.error?.issues ?? []) {
    const key = String(issue.path[0] ?? '');
    if (rawArgs[key] === undefined) missing.push(key);
    else problems[key] ??= describeIssue(command, key, issue);
  }
  const applicability = checkApplicability(command, rawArgs, naming);
  missing.push(...applicability.missing);
  const all = { ...applicability.problems, ...problems };
  const isValid = missing.length === 0 && Object.keys(all).length === 0;
  return { ...(result.success && isValid ? { args: result.data } : {}), problems: all, missing };
}

function describeIssue(command: Command, key: string, issue: z.core.$ZodIssue): string {
  const field = fieldsOf(command).find((each) => each.key === key);
  if (field === undefined) return 'is not an argument of this command';
  if (issue.code === 'custom') return issue.message;
  if (field.kind === 'choice') return `must be one of ${field.choices.join(', ')}`;
  if (field.kind === 'number') return `must be a whole number${rangeOf(field)}`;
  return field.kind === 'flag' ? 'must be yes or no' : describeSize(field, issue);
}

function rangeOf({ min, max }: FormField): string {
  if (min !== undefined && max !== undefined) return ` from ${min} to ${max}`;
  return max === undefined ? '' : ` up to ${max}`;
}

function describeSize({ isList }: FormField, issue: z.core.$ZodIssue): string {
  const isTooBig = issue.code === 'too_big';
  // An issue with one entry of a list has the entry's index in its path.
  if (isList && issue.path.length === 1)
    return isTooBig ? `can have at most ${issue.maximum} entries` : 'must have at least one entry';
  const problem = isTooBig ? `is longer than ${issue.maximum} characters` : 'is empty';
  return isList ? `has an entry that ${problem}` : problem;
}

/** Finds arguments that don't apply, and missing ones that the others require. */
function checkApplicability(
  command: Command,
  rawArgs: RawArguments,
  naming: FieldNaming = argumentName,
): Pick<CheckedArguments, 'problems' | 'missing'> {
  const fields = fieldsOf(command);
  const problems: Record<string, string> = {};
  const missing: string[] = [];
  for (const field of fields) {
    const applicability = applicabilityOf(field, rawArgs, fields);
    const isGiven = rawArgs[field.key] !== undefined;
    if (isGiven && applicability.kind === 'not-applicable')
      problems[field.key] =
        `can’t be used when ${naming(applicability.because)} is ${String(applicability.is)}`;
    else if (!isGiven && field.requiredIfApplicable && applicability.kind === 'fits') missing.push(field.key);
  }
  return { problems, missing };
}

/**
 * `open` means that it isn't known yet whether the field applies. `because` is the field whose value excludes this
 * field.
 */
export type Applicability =
  | { readonly kind: 'fits' | 'open' }
  | { readonly kind: 'not-applicable'; readonly because: FormField; readonly is: RawValue };

/**
 * Decides whether a field applies, given the other arguments. A field doesn't apply if a field that it depends on
 * doesn't.
 */
export function applicabilityOf(
  field: FormField,
  rawArgs: RawArguments,
  fields: readonly FormField[],
): Applicability {
  let open = false;
  for (const [key, choices] of Object.entries(field.onlyWith)) {
    const because = fields.find((each) => each.key === key);
    if (because === undefined) continue;
    const parent = applicabilityOf(because, rawArgs, fields);
    if (parent.kind === 'not-applicable') return parent;
    const is = rawArgs[key] ?? because.defaultChoice;
    if (is !== undefined && !choices.includes(String(is))) return { kind: 'not-applicable', because, is };
    open ||= parent.kind === 'open' || is === undefined;
  }
  return { kind: open ? 'open' : 'fits' };
}
