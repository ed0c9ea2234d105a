/** Parses the objects that fill a cache, of which a cluster may have a few, or ten thousand. */

import { z } from 'zod';

/** A compiled parser fills a large cache faster, but costs more than it saves for this many objects. */
const usesBeforeCompiling = 100;

const uses = new WeakMap<z.ZodType, number>();

const compiled = new WeakMap<z.ZodType, z.ZodType>();

/** Like `schema.parse(object)`. */
export function parseManifest<Value>(schema: z.ZodType<Value>, object: unknown): Value {
  const fast = compiled.get(schema);
  if (fast !== undefined) return fast.parse(object) as Value;
  const count = (uses.get(schema) ?? 0) + 1;
  uses.set(schema, count);
  if (count === usesBeforeCompiling) compiled.set(schema, z.compile(schema));
  return schema.parse(object, { jitless: true });
}
