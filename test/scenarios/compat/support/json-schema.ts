/* Finds the changes between two versions of a JSON Schema that would break existing documents. */
import { isDeepStrictEqual } from 'node:util';
import { Ajv, type ValidateFunction } from 'ajv';

export interface JsonSchema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly oneOf?: readonly JsonSchema[];
  readonly allOf?: readonly JsonSchema[];
  readonly required?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly [keyword: string]: unknown;
}

const lowerLimits = ['minimum', 'exclusiveMinimum', 'minLength', 'minItems'];
const upperLimits = ['maximum', 'exclusiveMaximum', 'maxLength', 'maxItems'];

/** Returns one line for each key, choice, type, default or range that `after` no longer has. Additions are fine. */
export function breakingChanges(
  before: JsonSchema,
  after: JsonSchema,
  isReplaced = (_path: string) => false,
): readonly string[] {
  const expand = (root: JsonSchema, schema: JsonSchema): readonly JsonSchema[] => {
    if (schema.$ref !== undefined) return expand(root, resolve(root, schema.$ref));
    const { anyOf, oneOf, ...shared } = schema;
    const variants = anyOf ?? oneOf;
    const required = (each: JsonSchema): string[] => [...(shared.required ?? []), ...(each.required ?? [])];
    return (
      variants?.flatMap((each) => expand(root, { ...shared, ...each, required: required(each) })) ?? [schema]
    );
  };
  // Each old variant must fit one of the new variants. If none fits, the closest one is reported.
  const compare = (was: JsonSchema, is: JsonSchema, path: string): readonly string[] => {
    const variants = expand(after, is);
    const byCode = new Map(variants.map((each) => [each.properties?.['code']?.const, each]));
    return expand(before, was).flatMap((old) => {
      // There are hundreds of reasons, so the one with the same code is tried first.
      const code = old.properties?.['code']?.const;
      const namesake = code === undefined ? undefined : byCode.get(code);
      if (namesake !== undefined && compareVariants(old, namesake, path).length === 0) return [];
      const results = variants.map((each) => compareVariants(old, each, path));
      return results.toSorted((a, b) => a.length - b.length)[0] ?? [];
    });
  };
  const compareVariants = (was: JsonSchema, is: JsonSchema, path: string): readonly string[] => [
    ...narrowedRules(was, is).map((rule) => `${path || '.'}: ${rule}`),
    ...Object.entries(was.properties ?? {}).flatMap(([key, old]) => {
      const now = is.properties?.[key];
      if (now !== undefined) return compare(old, now, `${path}.${key}`);
      return isReplaced(`${path}.${key}`) ? [] : `${path}.${key}: removed`;
    }),
    ...(was.items && is.items ? compare(was.items, is.items, `${path}[]`) : []),
    ...(typeof was.additionalProperties === 'object' && typeof is.additionalProperties === 'object'
      ? compare(was.additionalProperties, is.additionalProperties, `${path}.*`)
      : []),
  ];
  return compare(before, after, '');
}

function resolve(root: JsonSchema, reference: string): JsonSchema {
  const keys = reference.split('/').slice(1);
  return keys.reduce((schema, key) => schema[key] as JsonSchema, root);
}

function narrowedRules(was: JsonSchema, is: JsonSchema): readonly string[] {
  const types = is.type === undefined ? undefined : [is.type].flat();
  const acceptsType = (type: string): boolean =>
    types === undefined || types.includes(type) || (type === 'integer' && types.includes('number'));
  const choices = choicesOf(is);
  const limit = (schema: JsonSchema, name: string, absent: number): number => Number(schema[name] ?? absent);
  return [
    ...[was.type ?? []].flat().flatMap((type) => (acceptsType(type) ? [] : `no longer of type ${type}`)),
    ...(choicesOf(was) ?? ['any value']).flatMap((choice) =>
      choices === undefined || choices.includes(choice) ? [] : `no longer accepts ${JSON.stringify(choice)}`,
    ),
    ...(is.required ?? []).flatMap((key) => (was.required?.includes(key) ? [] : `${key} is now required`)),
    ...lowerLimits.flatMap((name) =>
      limit(is, name, -Infinity) > limit(was, name, -Infinity) ? `higher ${name}` : [],
    ),
    ...upperLimits.flatMap((name) =>
      limit(is, name, Infinity) < limit(was, name, Infinity) ? `lower ${name}` : [],
    ),
    ...('default' in was && !keepsDefault(was.default, is.default) ? ['different default'] : []),
  ];
}

function choicesOf(schema: JsonSchema): readonly unknown[] | undefined {
  return 'const' in schema ? [schema.const] : schema.enum;
}

/** The default of a whole section may gain keys. An absent list means the same as an empty one. */
function keepsDefault(was: unknown, is: unknown): boolean {
  if (is === undefined) return isDeepStrictEqual(was, []);
  if (!isObject(was) || !isObject(is)) return isDeepStrictEqual(was, is);
  return Object.entries(was).every(([key, value]) => keepsDefault(value, is[key]));
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns a schema that also accepts unknown fields, as a release does when it reads stored data. */
export function withUnknownFields(schema: JsonSchema): JsonSchema {
  const isClosed = (key: string, value: unknown): boolean =>
    key === 'additionalProperties' && value === false;
  return JSON.parse(JSON.stringify(schema, (key, value) => (isClosed(key, value) ? undefined : value)));
}

const ajv = new Ajv({
  strict: false,
  validateFormats: false,
  allErrors: true,
  unicodeRegExp: false,
  inlineRefs: false,
});

const validators = new WeakMap<JsonSchema, ValidateFunction>();

/** Defines each object schema once. A state's schema repeats its parts so often that compiling it would take a minute. */
function withSharedParts(schema: JsonSchema): JsonSchema {
  const indexes = new Map<string, number>();
  const parts: unknown[] = [];
  const root = JSON.parse(JSON.stringify(schema), (key, value) => {
    if (key === '' || value?.type !== 'object') return value;
    const text = JSON.stringify(value);
    if (!indexes.has(text)) indexes.set(text, parts.push(value) - 1);
    return { $ref: `#/sharedParts/${indexes.get(text)}` };
  });
  return { ...root, sharedParts: parts };
}

/** Returns one line for each rule of the schema that the value breaks. */
export function violations(schema: JsonSchema, value: unknown): readonly string[] {
  const validate = validators.get(schema) ?? ajv.compile(withSharedParts(schema));
  validators.set(schema, validate);
  if (validate(value)) return [];
  return (validate.errors ?? []).map(
    ({ instancePath, keyword, params }) => `${instancePath}: ${keyword} ${JSON.stringify(params)}`,
  );
}
