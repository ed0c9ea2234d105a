/** Reads the to-do list for a command. */

import type { Secret } from '../permissions/visible-secrets.ts';
import { secretsAwaitingValues } from '../proposals/stored-proposals.ts';
import type { WorkItem } from '../rotation/todo/items.ts';
import { readWork, type WorkList, type WorkSource } from '../rotation/todo/read.ts';
import type { CommandContext } from './command.ts';

export function workSourceOf({ rotations, secretSync, gitops, clock }: CommandContext): WorkSource {
  return {
    metadataCache: rotations,
    secretSync,
    clock,
    awaitingValues: (call) => secretsAwaitingValues(gitops, call),
  };
}

/** Reads Vault again. The items carry the name that the user typed, so that their commands cover the same clusters. */
export async function readWorkOn(context: CommandContext, { target, name }: Secret): Promise<WorkList> {
  const { open, dismissed, catalog } = await readWork(workSourceOf(context), [target], context.call, {
    maxAgeMs: 0,
  });
  const named = (item: WorkItem): WorkItem => ({ ...item, target: name });
  return { open: open.map(named), dismissed: dismissed.map(named), catalog };
}
