/** Composable rules for validating JSON, with Slack's error messages. */

import { isFields } from './shapes.ts';

/** A problem in a payload, with its location as a JSON pointer. */
export interface Problem {
  readonly message: string;
  readonly pointer: string;
}

/** Checks a value and appends its problems to `problems`. */
export type Rule = (value: unknown, pointer: string, problems: Problem[]) => void;

/** Formats a problem as Slack does. */
export function formatProblem(problem: Problem): string {
  return `${problem.message} [json-pointer:${problem.pointer}]`;
}

/** Accepts any value. Checking it is left to the app's own tests. */
export const anything: Rule = () => {};

export const boolean: Rule = (value, pointer, problems) => {
  if (typeof value !== 'boolean') problems.push({ message: 'must provide a boolean', pointer });
};

export const number: Rule = (value, pointer, problems) => {
  if (typeof value !== 'number') problems.push({ message: 'must provide a number', pointer });
};

/**
 * A string with a length from `min` to `max`. It is unclear whether Slack counts UTF-16 code units or characters, so
 * this counts code units, which is stricter for the maximum.
 */
export function string(max: number, min = 0): Rule {
  return (value, pointer, problems) => {
    if (typeof value !== 'string') problems.push({ message: 'must provide a string', pointer });
    else if (value.length > max)
      problems.push({ message: `must be less than ${max + 1} characters`, pointer });
    else if (value.length < min)
      problems.push({ message: `must be more than ${min - 1} characters`, pointer });
  };
}

export function oneOf(...values: readonly string[]): Rule {
  return (value, pointer, problems) => {
    if (!values.includes(String(value))) problems.push({ message: 'must be a valid enum value', pointer });
  };
}

/** An array of `min` to `max` items that all follow a rule. */
export function list(of: Rule, max: number, min = 1): Rule {
  return (value, pointer, problems) => {
    if (!Array.isArray(value)) {
      problems.push({ message: 'must provide an array', pointer });
      return;
    }
    if (value.length > max) problems.push({ message: `no more than ${max} items allowed`, pointer });
    if (value.length < min) problems.push({ message: `must provide at least ${min} items`, pointer });
    for (const [index, each] of value.entries()) of(each, `${pointer}/${index}`, problems);
  };
}

/** An object with these fields and no others. Those that end in `?` are optional. */
export function object(fields: Readonly<Record<string, Rule>>): Rule {
  const rules = new Map(Object.entries(fields).map(([key, rule]) => [key.replace(/\?$/, ''), rule]));
  const needed = Object.keys(fields).filter((key) => !key.endsWith('?'));
  return (value, pointer, problems) => {
    if (!isFields(value)) {
      problems.push({ message: 'must provide an object', pointer });
      return;
    }
    for (const key of needed) {
      if (value[key] === undefined) problems.push({ message: `missing required field: ${key}`, pointer });
    }
    for (const [key, each] of Object.entries(value)) {
      const rule = rules.get(key);
      if (rule === undefined) problems.push({ message: `invalid additional property: ${key}`, pointer });
      else rule(each, `${pointer}/${key}`, problems);
    }
  };
}

/** Chooses a rule by the value's `type`. */
export function byType(rules: Readonly<Record<string, Rule>>): Rule {
  return (value, pointer, problems) => {
    const type = isFields(value) ? value['type'] : undefined;
    const rule = typeof type === 'string' ? rules[type] : undefined;
    if (rule !== undefined) rule(value, pointer, problems);
    else if (type === undefined) problems.push({ message: 'missing required field: type', pointer });
    else
      problems.push({
        message: `unsupported type: ${typeof type === 'string' ? type : typeof type}`,
        pointer: `${pointer}/type`,
      });
  };
}
