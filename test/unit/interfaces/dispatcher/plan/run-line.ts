/** Runs a command line in a harness, and returns what the CLI would report. */

import type { Actor } from '../../../../../src/core/names/names.ts';
import { type Report, reportAnswer } from '../../../../../src/interfaces/terminal/result.ts';
import { admin, type Harness } from '../../../../support/harness.ts';

export async function runLine(harness: Harness, line: string, actor: Actor = admin): Promise<Report> {
  const parsed = harness.read(line, actor);
  if (parsed.kind !== 'ready') throw new Error(`${line}: ${JSON.stringify(parsed.card.title)}`);
  return reportAnswer(parsed.command, await harness.run(parsed, actor));
}

export function confirmationOf({ actions = [] }: Pick<Report, 'actions'>): string {
  return actions.find(({ confirms }) => confirms)?.command.line ?? 'no confirmation';
}

/** Everything that a command can change in a harness. */
export function changesIn({ vault, cluster, leases, certificates, messages }: Harness): unknown {
  const { marks, restarted, looked } = cluster;
  return structuredClone([
    vault.writes,
    vault.rotations,
    marks,
    restarted,
    looked,
    leases.stored,
    certificates.renewed,
    messages.length,
  ]);
}
