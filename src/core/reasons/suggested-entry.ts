/** A line for the chart values, with which the worker could manage a key. */

import { z } from 'zod';

export const SuggestedEntry = z.object({ list: z.enum(['issuers', 'checks']), yaml: z.string() });

export type SuggestedEntry = z.infer<typeof SuggestedEntry>;

/** The sentence that precedes the line. */
export function introduceEntry({ list }: SuggestedEntry, key: string): string {
  const goal = list === 'issuers' ? 'changed at its server' : 'tested with a login';
  return `To have ${key} ${goal}, add this to worker.${list} in the chart values, and correct the names that Chatelaine had to guess: `;
}
