/**
 * Reports on signed records for read-only commands. A terminal without a signing key can't check these records, and
 * says so.
 */

import type { Text } from '../../core/cards/card.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import { freezeLines } from '../../workflows/freeze/status-lines.ts';
import { type FreezeViewer, maySeeFreeze } from '../../workflows/freeze/visible-freezes.ts';
import type { CommandContext } from './command.ts';

const recordNames = {
  freezes: 'freezes',
  writes: 'interrupted changes',
  proposals: 'pull requests',
  'role-policies': 'rotation policies of database roles',
} as const;

export type SignedSource = keyof typeof recordNames;

/** One line that names what was not checked, or none if `sources` is empty. */
export function uncheckedLines(sources: readonly SignedSource[]): readonly string[] {
  if (sources.length === 0) return [];
  const names = new Intl.ListFormat('en').format(sources.map((source) => recordNames[source]));
  return [
    `Couldn’t check ${names}, because no signing key is configured for the terminal (signing.terminalKeys).`,
  ];
}

export interface FreezeReport {
  readonly lines: readonly Text[];
  /** Undefined if the freezes could not be read or verified. */
  readonly freezes: ResultFacts['freezes'];
}

export async function reportFreezes(
  context: FreezeViewer & Pick<CommandContext, 'freezes' | 'clock' | 'noSigningKey'>,
): Promise<FreezeReport> {
  const { freezes, clock, noSigningKey } = context;
  if (noSigningKey !== undefined) return { lines: uncheckedLines(['freezes']), freezes: undefined };
  const lines = await freezeLines(freezes, context, clock.now());
  const { known } = freezes;
  if (known === undefined || known.unreadable === true) return { lines, freezes: undefined };
  const visible = known.freezes.filter(maySeeFreeze(context));
  return { lines, freezes: visible.map(({ scope, since, by }) => ({ scope, since, actor: by.id })) };
}
