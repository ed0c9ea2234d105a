/** Finds Flux variables in the texts of settings. */

import { isRecord } from '../../../repository/yaml.ts';

/** Matches `${NAME}`, and forms with an operator such as `${NAME:=default}`. `$${NAME}` is an escape. */
export const variable = /(?<!\$)\$\{([A-Za-z_]\w{0,99})([^\w{}][^{}]{0,200})?\}/g;

/** Returns each variable as `${NAME}`. */
export function variablesIn(value: unknown, ignoredFields?: ReadonlySet<string>): readonly string[] {
  const text = JSON.stringify(value ?? null, (key, each: unknown) =>
    ignoredFields?.has(key) ? undefined : each,
  );
  return [...new Set([...text.matchAll(variable)].map(([, name]) => `\${${name}}`))];
}

export function hasVariables(value: unknown): boolean {
  return variablesIn(value).length > 0;
}

/** Finds a use such as `${NAME:=default}`. New settings repeat that spelling, because the variable may be unset. */
export function defaultOf(
  name: string,
  written: unknown,
): { readonly spelling: string; readonly value: string } | undefined {
  for (const [spelling, each, operator = ''] of JSON.stringify(written).matchAll(variable)) {
    const value = /^:?[=-](.*)/.exec(operator)?.[1];
    if (`\${${each}}` === name && value !== undefined) return { spelling, value };
  }
  return undefined;
}

/** Changes every string, and every key that isn't a field's name. `fields` leads to the text, without list indexes. */
export function mapText<Value>(
  value: Value,
  change: (text: string, fields: readonly string[]) => unknown,
  fields: readonly string[] = [],
): Value {
  if (typeof value === 'string') return change(value, fields) as Value;
  if (Array.isArray(value)) return value.map((each) => mapText(each, change, fields)) as Value;
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).map(([name, each]) => [
    /^[a-z]\w*$/.test(name) ? name : change(name, fields),
    mapText(each, change, [...fields, name]),
  ]);
  return Object.fromEntries(entries) as Value;
}
