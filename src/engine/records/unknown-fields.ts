/**
 * Preserves the fields that a newer release has added to stored data, although the schemas are strict.
 *
 * Only unknown field names are tolerated. An unknown enum value or union variant still fails the schema.
 */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { fromStored } from './stored-names.ts';

type Schema = z.core.$ZodType;

type Fields = Readonly<Record<string, unknown>>;

/** Parses stored data under its stored names, ignoring the fields that the schema doesn't declare. */
export function safeParseStored<T>(schema: z.ZodType<T>, stored: unknown): z.ZodSafeParseResult<T> {
  const content = fromStored(schema, stored);
  const exact = schema.safeParse(content);
  return exact.success ? exact : schema.safeParse(withoutUnknown([schema], content));
}

/** Like `safeParseStored`, but throws a ZodError. */
export function parseStored<T>(schema: z.ZodType<T>, stored: unknown): T {
  const result = safeParseStored(schema, stored);
  if (!result.success) throw result.error;
  return result.data;
}

export function hasUnknownFields(schema: Schema, stored: unknown): boolean {
  const content = fromStored(schema, stored);
  return withoutUnknown([schema], content) !== content;
}

/**
 * Returns `next` with the unknown fields of `stored`, or `next` itself if there are none. A field stays with
 * the object that it describes, so it is dropped when that object is removed or replaced by a different one.
 */
export function keepUnknownFields<T>(schema: z.ZodType<T>, stored: unknown, next: T): T {
  if (!hasUnknownFields(schema, stored)) return next;
  // The JSON round trip removes undefined fields, which stored data never has.
  const plain: unknown = JSON.parse(JSON.stringify(next));
  const before = fromStored(schema, stored);
  const isObject = isFields(before) && isFields(plain);
  return (isObject ? mergeFields([schema], before, plain) : merge([schema], before, plain)) as T;
}

/**
 * Removes the fields that the schemas don't declare, and returns the same object if there are none. In a union
 * without a discriminator, a field is kept if any option declares it. Removing it could make the value match a
 * different option.
 */
function withoutUnknown(schemas: readonly Schema[], value: unknown): unknown {
  if (schemas.length === 0) return value;
  if (Array.isArray(value)) {
    const elementSchemas = schemasOfElements(schemas);
    const elements = value.map((each) => withoutUnknown(elementSchemas, each));
    return elements.every((each, index) => each === value[index]) ? value : elements;
  }
  if (!isFields(value)) return value;
  const options = optionsFor(schemas, value);
  const known = Object.entries(value)
    .filter(([key]) => !isUnknown(options, key))
    .map(([key, field]) => [key, withoutUnknown(schemasOfField(options, key), field)] as const);
  const isUnchanged =
    known.length === Object.keys(value).length && known.every(([key, field]) => field === value[key]);
  return isUnchanged ? value : Object.fromEntries(known);
}

function merge(schemas: readonly Schema[], stored: unknown, next: unknown): unknown {
  if (withoutUnknown(schemas, stored) === stored) return next;
  if (Array.isArray(stored) && Array.isArray(next))
    return mergeElements(schemasOfElements(schemas), stored, next);
  if (!isFields(stored) || !isFields(next)) return next;
  const isSameObject =
    identifyingFields.every(
      (key) => !(key in stored && key in next) || isSameScalar(stored[key], next[key]),
    ) && variantOf(schemas, stored) === variantOf(schemas, next);
  return isSameObject ? mergeFields(schemas, stored, next) : next;
}

function mergeFields(schemas: readonly Schema[], stored: Fields, next: Fields): Fields {
  const options = optionsFor(schemas, stored);
  return Object.fromEntries([
    ...Object.entries(stored).filter(([key]) => isUnknown(options, key)),
    ...Object.entries(next).map(([key, field]) => [
      key,
      merge(schemasOfField(options, key), stored[key], field),
    ]),
  ]);
}

/**
 * Copies unknown fields from the elements of a stored list to the matching elements of its new version. An unchanged
 * element is matched by its content, and a changed one by its identifying fields, if those are unambiguous. Positions
 * aren't used, because elements get added, removed and reordered.
 */
function mergeElements(
  schemas: readonly Schema[],
  stored: readonly unknown[],
  next: readonly unknown[],
): readonly unknown[] {
  const storedById = Map.groupBy(stored, identityOf);
  const merged = [...next];
  for (const [id, indexes] of Map.groupBy(next.keys(), (index) => identityOf(next[index]))) {
    const unpaired = storedById.get(id) ?? [];
    const changed: number[] = [];
    for (const index of indexes) {
      const at = unpaired.findIndex((each) => isDeepStrictEqual(withoutUnknown(schemas, each), next[index]));
      if (at === -1) changed.push(index);
      else merged[index] = unpaired.splice(at, 1)[0];
    }
    const [only] = changed;
    if (id !== undefined && only !== undefined && changed.length === 1 && unpaired.length === 1)
      merged[only] = merge(schemas, unpaired[0], next[only]);
  }
  return merged;
}

/** The fields that identify what a stored object describes. */
const identifyingFields = [
  'id',
  'key',
  'kind',
  'name',
  'namespace',
  'number',
  'path',
  'person',
  'scope',
  'target',
] as const;

function identityOf(value: unknown): string | undefined {
  if (!isFields(value)) return undefined;
  const present = identifyingFields.filter((key) => isScalar(value[key]));
  return present.length === 0 ? undefined : JSON.stringify(present.map((key) => [key, value[key]]));
}

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'number';
}

function isSameScalar(one: unknown, other: unknown): boolean {
  return !isScalar(one) || one === other;
}

/** Returns the union option that the value belongs to. */
function variantOf(schemas: readonly Schema[], value: Fields): Schema | undefined {
  const options = optionsFor(schemas, value);
  if (options.length === 1) return options[0];
  const known = withoutUnknown(schemas, value);
  return options.find((option) => z.safeParse(option, known).success);
}

/** Unwraps optionals, defaults and unions. For a discriminated union, only the value's own variant is returned. */
function optionsFor(schemas: readonly Schema[], value?: Fields): readonly Schema[] {
  return schemas.flatMap((schema): readonly Schema[] => {
    if (schema instanceof z.ZodDiscriminatedUnion && value !== undefined) {
      const key = schema.def.discriminator;
      const tag = value[key] as z.core.util.Primitive;
      return optionsFor(
        schema.options.filter((option) => option._zod.propValues?.[key]?.has(tag)),
        value,
      );
    }
    if (schema instanceof z.ZodUnion) return optionsFor(schema.options, value);
    if (schema instanceof z.ZodPipe) return optionsFor([schema.in], value);
    // `unwrap` would build the schema again at every call.
    if (schema instanceof z.ZodLazy) return optionsFor([schema._zod.innerType], value);
    const { innerType } = schema._zod.def as { readonly innerType?: Schema };
    return innerType === undefined ? [schema] : optionsFor([innerType], value);
  });
}

function isUnknown(options: readonly Schema[], key: string): boolean {
  return options.some((option) => option instanceof z.ZodObject) && schemasOfField(options, key).length === 0;
}

function schemasOfField(options: readonly Schema[], key: string): readonly Schema[] {
  return options.flatMap((option): readonly Schema[] => {
    if (option instanceof z.ZodRecord) return [option.valueType];
    if (!(option instanceof z.ZodObject)) return [];
    const { shape, catchall } = option.def;
    if (Object.hasOwn(shape, key)) return [shape[key]];
    return catchall === undefined || catchall instanceof z.ZodNever ? [] : [catchall];
  });
}

function schemasOfElements(schemas: readonly Schema[]): readonly Schema[] {
  return optionsFor(schemas).flatMap((option) => (option instanceof z.ZodArray ? [option.element] : []));
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
