/** Parses the objects that fill a cache, of which a cluster may have a few, or ten thousand. */

import type { z } from 'zod';

/**
 * Zod normally compiles a parser for each nested schema when it is first used. That makes a large cache fill faster,
 * but costs more than it saves for this many objects, and would slow down every start.
 */
const usesBeforeCompiling = 100;

const uses = new WeakMap<z.ZodType, number>();

/** Like `schema.parse(object)`. */
export function parseManifest<Value>(schema: z.ZodType<Value>, object: unknown): Value {
  const count = (uses.get(schema) ?? 0) + 1;
  uses.set(schema, count);
  return schema.parse(object, count > usesBeforeCompiling ? undefined : { jitless: true });
}
