/** Gives a waiting copy a new line once the manifest of one of its ExternalSecrets is corrected. */

import { readPath } from '../../../changes/operations/version/plan.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { locate } from '../../../core/names/locate.ts';
import { formatObjectName, KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { findLeaves } from '../../../keys/selection/nested.ts';
import { copyCommand, mappingOf } from './command.ts';
import { secretOf } from './signs.ts';
import type { MoveInState } from './state.ts';

type Context = StepContext<MoveInState>;

/** Returns a check for each poll, which makes no request while no spec changes. */
export function watchSpecs(context: Context): () => Promise<void> {
  // A spec may have changed while no bot pod was watching.
  let known = context.takenOver > 0 ? '' : editsOf(readersOf(context));
  return async () => {
    const { from, entry } = context.state;
    const readers = readersOf(context);
    const edits = editsOf(readers);
    if (edits === known || from !== undefined || entry?.seen.length) return;
    try {
      await renew(context, readers);
      known = edits;
    } catch (error) {
      if (!isRecoverable(error, context.call)) throw error;
    }
  };
}

function readersOf({ state, secretSync }: Context): readonly SyncedSecret[] {
  const all = state.paths.flatMap(({ path }) => secretSync.readersOf(path));
  return [...new Set(all)].filter((each) => state.members.includes(formatObjectName(each)));
}

function editsOf(readers: readonly SyncedSecret[]): string {
  return readers.map(({ uid, editedAt }) => `${uid} ${editedAt}`).join();
}

/** Only a copy from the ExternalSecrets' own Secrets is renewed, because the state doesn't say who gets another's keys. */
async function renew(context: Context, all: readonly SyncedSecret[]): Promise<void> {
  const { secrets, paths, command } = context.state;
  const readers = all.filter((each) => secrets.includes(formatObjectName(secretOf(each))));
  const [first] = readers;
  if (first === undefined || readers.length !== secrets.length) return;
  // If Vault already had some of the values, a person has to compare them.
  if (command === undefined && paths.some(({ before }) => before > 0)) return;
  const stored = new Map<VaultPath, readonly KeyName[]>();
  for (const path of new Set(readers.flatMap(pathsOf)))
    stored.set(path, findLeaves((await readPath(context, path)).tree).names);
  const mappings = new Map(
    readers.flatMap((each) => {
      const mapping = mappingOf(each, (path) => stored.get(path) ?? []);
      return mapping === undefined ? [] : [[each.targetSecret, mapping] as const];
    }),
  );
  const places = [...mappings.values()].flatMap((each) => [...each.values()]);
  const isCovered = places.every(
    ({ path }) => path === undefined || paths.some((each) => each.path === path),
  );
  if (!isCovered || mappings.size < readers.length) return context.save({ command: undefined });
  const renewed = paths.map((each) => ({
    ...each,
    keys: places.flatMap(({ path, key }) => (path === each.path && key ? KeyName.parse(key) : [])),
  }));
  const { namespace } = locate(context.view, first);
  const copy = { paths: renewed, namespace, mappings, readers, request: context.id };
  await context.save({ paths: renewed, command: await copyCommand(context, copy, await context.passGate()) });
}
