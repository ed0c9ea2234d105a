/** Tells the user of `secret status` that a restart may destroy the only copy of a value. */

import { nameUsersOf } from '../../../src/changes/delivery/pods/last-copies.ts';
import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Section } from '../../../src/core/cards/sections.ts';
import { formatFullName, isNameOf } from '../../../src/core/names/locate.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { nameOrCount } from '../../../src/core/text.ts';
import type { Consumer } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { checkLastCopies } from '../../../src/interfaces/dispatcher/plan/last-copies.ts';

/** Leaves out the copies of other secrets' values, which their own status shows. */
export async function readLastCopies(
  context: CommandContext,
  readers: readonly SyncedSecret[],
): Promise<readonly Consumer[]> {
  const copies = await checkLastCopies(context, () => nameUsersOf(context, readers));
  const names = new Set(readers.map((each) => formatFullName(context.view, each)));
  return (copies ?? []).filter(({ reader }) => names.has(formatObjectName(reader)));
}

function hasOwnCopy(target: string, copies: readonly Consumer[]): boolean {
  return copies.some(({ reader }) => isNameOf(target, formatObjectName(reader)));
}

export function lastCopiesTitle(target: string, copies: readonly Consumer[]): string {
  return `${target}: ${hasOwnCopy(target, copies) ? 'running' : 'another app’s'} pods may have the only copy of a value`;
}

export function lastCopiesSection(target: string, copies: readonly Consumer[]): Section {
  if (copies.length === 0) return {};
  const names = [...new Set(copies.map(({ workload }) => formatWorkload(workload)))];
  return {
    lines: [
      `${hasOwnCopy(target, copies) ? 'Its Secret' : 'A Secret that shares its values'} synced after Vault lost data, so ${nameOrCount(names, 'workload')} may still run with a newer value. Recover it with docs/runbooks/restore.md#secrets-that-have-already-synced.`,
      ['Once Vault has the right values, run ', botCommand('secret sync', { target, restart: true })],
    ],
  };
}
