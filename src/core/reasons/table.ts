/** Derives the type, the schema and the renderer of a set of reasons from a table with one row for each code. */

import { z } from 'zod';
import type { Phrase } from './phrase.ts';

interface Row<Shape extends z.ZodRawShape> {
  readonly parameters: Shape;
  readonly phrase: (reason: never) => Phrase;
}

/** A row is the reason's phrase, or the result of `withParameters`. */
type Rows = Readonly<Record<string, Phrase | Row<z.ZodRawShape>>>;

export function withParameters<Shape extends z.ZodRawShape>(
  parameters: Shape,
  phrase: (reason: z.infer<z.ZodObject<Shape>>) => Phrase,
): Row<Shape> {
  return { parameters, phrase };
}

export type ReasonIn<Table extends Rows> = {
  [Code in keyof Table]: Table[Code] extends Row<infer Shape>
    ? { code: Code } & z.infer<z.ZodObject<Shape>>
    : { code: Code };
}[keyof Table];

/**
 * Ignores a parameter that the row doesn't have. The schema is built when it first parses a reason, because hundreds of
 * options would slow down every start.
 */
export function schemaOfReasons<Table extends Rows>(table: Table): z.ZodType<ReasonIn<Table>> {
  return z.lazy(() => {
    const options = Object.entries(table).map(([code, row]) =>
      z.object({ code: z.literal(code), ...(hasParameters(row) && row.parameters) }),
    );
    return z.discriminatedUnion('code', options as never);
  });
}

export function phraseIn<Table extends Rows>(table: Table, reason: ReasonIn<Table>): Phrase {
  const row = table[reason.code] as Rows[string];
  return hasParameters(row) ? row.phrase(reason as never) : row;
}

function hasParameters(row: Rows[string]): row is Row<z.ZodRawShape> {
  return typeof row === 'object' && 'parameters' in row;
}
