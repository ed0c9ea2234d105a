/** Gives a waiting copy a new line once the manifest of one of its ExternalSecrets is corrected. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { locate } from '../../../core/names/locate.ts';
import { formatObjectName, KeyName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { copyCommand } from './command.ts';
import { mapSources } from './sources.ts';
import type { MoveInState } from './state.ts';

type Context = StepContext<MoveInState>;

/** Each line has its own ID, so that the receipt of a superseded one counts as another request's. */
export function lineId(id: string, renewals = 0): string {
  return renewals === 0 ? id : `${id}-r${renewals}`;
}

/** Returns a check for each poll, which makes no request while no spec changes. */
export function watchSpecs(context: Context): () => Promise<void> {
  // A spec may have changed while no bot pod was watching.
  let known = context.isResumed ? '' : editsOf(readersOf(context));
  return async () => {
    const { from, entry, hasOrphan } = context.state;
    const readers = readersOf(context);
    const edits = editsOf(readers);
    if (edits === known || from !== undefined || entry?.seen.length) return;
    try {
      if (hasOrphan === false && readers.some(({ isOrphan }) => isOrphan))
        await context.save({ hasOrphan: true });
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

/** An edit that doesn't change the line leaves it valid. */
async function renew(context: Context, all: readonly SyncedSecret[]): Promise<void> {
  const { sources = [], paths, command, renewals = 0 } = context.state;
  const found = sources.flatMap(({ member, name }) =>
    all.filter((each) => formatObjectName(each) === member).map((reader) => ({ reader, name })),
  );
  const [first] = found;
  if (first === undefined || found.length !== sources.length) return;
  // If Vault already had some of the values, a person has to compare them.
  if (command === undefined && paths.some(({ before }) => before > 0)) return;
  const { readers, mappings } = await mapSources(context, found, paths);
  if (mappings === undefined) return context.save({ command: undefined, renewals: renewals + 1 });
  const places = [...mappings.values()].flatMap((each) => [...each.values()]);
  const renewed = paths.map((each) => ({
    ...each,
    keys: places.flatMap(({ path, key }) => (path === each.path && key ? KeyName.parse(key) : [])),
  }));
  const { namespace } = locate(context.view, first.reader);
  const permit = await context.passGate();
  const copy = { paths: renewed, namespace, mappings, readers };
  const line = (number: number): Promise<string | undefined> =>
    copyCommand(context, { ...copy, request: lineId(context.id, number) }, permit);
  if ((await line(renewals)) === command) return;
  await context.save({ paths: renewed, command: await line(renewals + 1), renewals: renewals + 1 });
}
