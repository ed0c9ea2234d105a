/** Validates a new object against the cluster's CRD schema. */

import type { ErrorObject, ValidateFunction } from 'ajv';
import type { ObjectName } from '../../core/names.ts';
import type { FetchSchema } from '../../ports/cluster.ts';
import type { TextFile } from './kustomization.ts';
import { type ManifestName, planRefused } from './manifests.ts';
import { isRecord, type PlainMap, plainDocuments } from './yaml.ts';

/**
 * Validates an object as the API server would, except that an unknown field is an error (the server silently drops
 * it). CEL rules are left to the server. Returns the object with the schema's defaults added after its own fields.
 * Throws manifest-refused if the object is invalid or the cluster lacks the CRD.
 */
export async function checkAgainstCluster(manifest: PlainMap, schemaOf: FetchSchema): Promise<PlainMap> {
  const kind = manifest['kind'] === 'Certificate' ? 'Certificate' : 'ExternalSecret';
  const schema = await schemaOf(kind);
  if (schema === undefined) throw schemaMismatch(kind, [`the cluster has no kind ${kind} of this version`]);
  const whole = withDefaults(schema, manifest) as PlainMap;
  const faults = await findFaults(schema, whole);
  if (faults.length > 0) throw schemaMismatch(kind, faults);
  return whole;
}

function schemaMismatch(kind: string, faults: readonly string[]): Error {
  return planRefused({
    code: 'manifest-refused',
    doing: `checking the new ${kind} against the cluster’s own schema`,
    wrong: faults.join('; '),
    next: 'This version of Chatelaine may not know the operator’s version in the cluster.',
  });
}

/** Applies defaults as the API server does: only within objects that exist, including objects created by a default. */
function withDefaults(schema: unknown, value: unknown): unknown {
  if (!isRecord(schema)) return value;
  if (Array.isArray(value)) return value.map((each) => withDefaults(schema['items'], each));
  if (!isRecord(value)) return value;
  const fields = isRecord(schema['properties']) ? schema['properties'] : {};
  const missing = Object.entries(fields).filter(
    ([name, field]) => !Object.hasOwn(value, name) && isRecord(field) && field['default'] !== undefined,
  );
  const all = { ...value, ...Object.fromEntries(missing.map(([name, field]) => [name, defaultOf(field)])) };
  return Object.fromEntries(
    Object.entries(all).map(([name, each]) => [
      name,
      withDefaults(Object.hasOwn(fields, name) ? fields[name] : schema['additionalProperties'], each),
    ]),
  );
}

function defaultOf(field: unknown): unknown {
  return isRecord(field) ? structuredClone(field['default']) : undefined;
}

async function findFaults(schema: PlainMap, manifest: PlainMap): Promise<readonly string[]> {
  const validate = validators.get(schema) ?? (await compile(schema));
  validators.set(schema, validate);
  validate(manifest);
  return [...new Set((validate.errors ?? []).map(describeFault))].slice(0, 5);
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
  return ajv.compile(withoutUnknownFields(schema) as object);
}

/**
 * Makes a schema reject unknown fields, so that typos are caught. Schemas that list no fields, or that preserve
 * unknown fields, stay open.
 */
function withoutUnknownFields(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(withoutUnknownFields);
  if (!isRecord(schema)) return schema;
  const inner = Object.fromEntries(
    Object.entries(schema).map(([key, value]) => [key, closeKeyword(key, value)]),
  );
  const isOpen = !isRecord(schema['properties']) || schema['x-kubernetes-preserve-unknown-fields'] === true;
  return isOpen || 'additionalProperties' in schema ? inner : { ...inner, additionalProperties: false };
}

function closeKeyword(key: string, value: unknown): unknown {
  if (key === 'properties' && isRecord(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, withoutUnknownFields(each)]),
    );
  }
  // Leave other keywords unchanged: `allOf` and similar only narrow the enclosing schema, and defaults and enums are
  // data.
  return key === 'items' || key === 'additionalProperties' ? withoutUnknownFields(value) : value;
}

function describeFault({ instancePath, keyword, params, message }: ErrorObject): string {
  const where =
    instancePath
      .slice(1)
      .replace(/\/(\d+)/g, '[$1]')
      .replaceAll('/', '.') || 'the object';
  if (keyword === 'additionalProperties')
    return `${where} has no field ${String(params['additionalProperty'])}`;
  return `${where} ${message ?? 'is wrong'}`;
}

/**
 * The final check before an encrypted file is proposed: it must contain exactly one Secret, with this name and every
 * value encrypted. Returns notes for the user. Throws manifest-refused, and the error never includes the file's text.
 */
export function checkEncrypted(
  { path, text }: TextFile,
  target: ObjectName,
  substituted: boolean,
): readonly string[] {
  const [secret, ...more] = plainDocuments(text) ?? [];
  const wrong = more.length > 0 ? 'it holds several documents' : encryptedSecretProblem(secret, target);
  if (wrong !== undefined) {
    throw planRefused({
      code: 'manifest-refused',
      doing: `looking at the encrypted ${path}`,
      wrong,
      next: 'Check `encrypted_regex` in .sops.yaml. If that is right, it is a bug of Chatelaine.',
    });
  }
  return substituted && isRecord(secret) && 'stringData' in secret
    ? ['Flux fills in variables here, in stringData too: a value that holds ${…} would be changed. Use data.']
    : [];
}

function encryptedSecretProblem(secret: unknown, { name }: ObjectName): string | undefined {
  if (!isRecord(secret) || secret['kind'] !== 'Secret') return 'it holds no Secret';
  if (!isRecord(secret['metadata']) || secret['metadata']['name'] !== name)
    return 'the Secret has another name';
  if (!isRecord(secret['sops']) || typeof secret['sops']['mac'] !== 'string')
    return 'it was not encrypted by SOPS';
  const values = ['data', 'stringData'].flatMap((each) =>
    Object.values(isRecord(secret[each]) ? secret[each] : {}),
  );
  if (values.length === 0) return 'the Secret holds nothing';
  return values.every(isEncryptedText) ? undefined : 'a value in it is not encrypted';
}

/**
 * Checks that a file contains this object with every value encrypted, and no unencrypted Secret besides. Returns the
 * problem, or undefined if there is none.
 */
export function encryptionProblem(text: string, { kind, target }: ManifestName): string | undefined {
  if (kind === 'File') return encryptedFileProblem(plainDocuments(text)?.[0]);
  const secrets = (plainDocuments(text) ?? []).filter((each) => isRecord(each) && each['kind'] === 'Secret');
  const nameOf = (each: unknown): unknown =>
    isRecord(each) && isRecord(each['metadata']) && each['metadata']['name'];
  if (!secrets.some((each) => nameOf(each) === target.name)) return `it holds no Secret ${target.name}`;
  return secrets
    .map((each) => encryptedSecretProblem(each, { ...target, name: nameOf(each) as ObjectName['name'] }))
    .find((problem) => problem !== undefined);
}

/** Checks that every value in a file is encrypted, except under keys ending in `_unencrypted`, which SOPS skips. */
function encryptedFileProblem(file: unknown): string | undefined {
  if (!isRecord(file) || !isRecord(file['sops']) || typeof file['sops']['mac'] !== 'string')
    return 'it was not encrypted by SOPS';
  const { sops: _, ...content } = file;
  return isEncrypted(content) ? undefined : 'a value in it is not encrypted';
}

function isEncrypted(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(isEncrypted);
  if (isRecord(value))
    return Object.entries(value).every(([key, each]) => key.endsWith('_unencrypted') || isEncrypted(each));
  return isEncryptedText(value);
}

function isEncryptedText(value: unknown): boolean {
  return (
    value === '' || value === null || (typeof value === 'string' && /^ENC\[AES256_GCM,.*\]$/s.test(value))
  );
}
