/** Validates a new object against the cluster's CRD schema. */

import type { ErrorObject, ValidateFunction } from 'ajv';
import type { FetchSchema } from '../../../core/ports/cluster.ts';
import { planRefused } from '../../../repository/errors.ts';
import { isRecord, type PlainMap, valueAt } from '../../../repository/yaml.ts';

/**
 * Validates an object as the API server would, except that an unknown field is an error (the server silently drops
 * it). CEL rules are left to the server. Returns the object with the schema's defaults added after its own fields.
 * Throws manifest-refused if the object is invalid or the cluster lacks the CRD.
 */
export async function checkAgainstCluster(manifest: PlainMap, schemaOf: FetchSchema): Promise<PlainMap> {
  const kind = manifest['kind'] === 'Certificate' ? 'Certificate' : 'ExternalSecret';
  const schema = await schemaOf(kind);
  if (schema === undefined)
    throw schemaMismatch(kind, [`the cluster has no ${kind} CRD with this API version`]);
  const whole = withDefaults(schema, manifest) as PlainMap;
  const violations = await findViolations(schema, whole);
  if (violations.length > 0) throw schemaMismatch(kind, violations);
  return whole;
}

function schemaMismatch(kind: string, violations: readonly string[]): Error {
  return planRefused({
    code: 'manifest-refused',
    activity: `validating the new ${kind} against the cluster’s CRD`,
    problem: `the generated ${kind} failed validation: ${violations.join('; ')}`,
    next: 'Check that the operator is installed, and that Chatelaine supports the installed version.',
  });
}

/** Applies defaults as the API server does: only within objects that exist, including objects created by a default. */
function withDefaults(schema: unknown, value: unknown): unknown {
  if (!isRecord(schema)) return value;
  if (Array.isArray(value)) return value.map((each) => withDefaults(schema['items'], each));
  if (!isRecord(value)) return value;
  const fields = isRecord(schema['properties']) ? schema['properties'] : {};
  const defaults = Object.entries(fields)
    .map(([name, field]) => [name, structuredClone(valueAt(field, 'default'))] as const)
    .filter(([name, fallback]) => !Object.hasOwn(value, name) && fallback !== undefined);
  const all = { ...value, ...Object.fromEntries(defaults) };
  return Object.fromEntries(
    Object.entries(all).map(([name, each]) => [
      name,
      withDefaults(Object.hasOwn(fields, name) ? fields[name] : schema['additionalProperties'], each),
    ]),
  );
}

async function findViolations(schema: PlainMap, manifest: PlainMap): Promise<readonly string[]> {
  const validate = validators.get(schema) ?? (await compile(schema));
  validators.set(schema, validate);
  validate(manifest);
  return [...new Set((validate.errors ?? []).map(describeViolation))].slice(0, 5);
}

/** Compiled validators, cached for the lifetime of their schema. Compiling takes longer than all the rest of a plan. */
const validators = new WeakMap<PlainMap, ValidateFunction>();

/** Loads Ajv lazily, because most commands never need it. */
async function compile(schema: PlainMap): Promise<ValidateFunction> {
  const { Ajv } = await import('ajv');
  const ajv = new Ajv({
    strict: false,
    allErrors: true,
    validateFormats: false,
    unicodeRegExp: false,
    // The API server has already validated the schema, and validating it again would take longer than all the rest.
    meta: false,
    validateSchema: false,
  });
  return ajv.compile(strictSchema(schema) as object);
}

/**
 * Makes a schema reject unknown fields, so that typos are caught. Schemas that list no fields, or that preserve
 * unknown fields, stay open.
 */
function strictSchema(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(strictSchema);
  if (!isRecord(schema)) return schema;
  const inner = Object.fromEntries(
    Object.entries(schema).map(([key, value]) => [key, strictKeyword(key, value)]),
  );
  const isOpen = !isRecord(schema['properties']) || schema['x-kubernetes-preserve-unknown-fields'] === true;
  return isOpen || 'additionalProperties' in schema ? inner : { ...inner, additionalProperties: false };
}

function strictKeyword(key: string, value: unknown): unknown {
  if (key === 'properties' && isRecord(value)) {
    return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, strictSchema(each)]));
  }
  // Leave other keywords unchanged: `allOf` and similar only narrow the enclosing schema, and defaults and enums are
  // data.
  return key === 'items' || key === 'additionalProperties' ? strictSchema(value) : value;
}

function describeViolation({ instancePath, keyword, params, message }: ErrorObject): string {
  const where =
    instancePath
      .slice(1)
      .replace(/\/(\d+)/g, '[$1]')
      .replaceAll('/', '.') || 'the object';
  if (keyword === 'additionalProperties')
    return `${where} has an unknown field, ${String(params['additionalProperty'])}`;
  return `${where} ${message ?? 'is invalid'}`;
}
