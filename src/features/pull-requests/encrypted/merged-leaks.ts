/** Brings the records of leaks up to date with a merged encrypted file. Every function is safe to repeat. */

import type { Call } from '../../../core/async/call.ts';
import { keysOf, notEncrypted, type SopsFile } from '../../../core/formats/sops/summary.ts';
import { qualifiedNamespace } from '../../../core/names/locate.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { type LeakedObject, LeakedObjects } from '../../../keys/leaks/leaked-objects.ts';
import { keysToName } from '../../../workflows/bootstrap/leak-wording.ts';
import { reportedAmong, wasReportedDamaged } from '../../../workflows/bootstrap/leaks.ts';
import { exposes, isLeakOfFile } from '../../../workflows/bootstrap/past-leaks.ts';
import { type ApplyState, namespaceToCheck } from '../../../workflows/proposals/proposal.ts';
import { type FileAt, isWhole, newlyPlainKeys } from './compare.ts';
import type { MergedFile, ReplaceState } from './state.ts';

interface Versions {
  readonly before: FileAt;
  readonly file: FileAt;
}

type Recorder<State> = Pick<StepContext<State>, 'state' | 'records' | 'actor' | 'clock' | 'view'>;

export async function recordPlainValues(
  {
    state: { object, progress },
    records,
    actor,
    clock,
    view,
  }: Recorder<Pick<ApplyState, 'object' | 'progress'>>,
  versions: Versions,
  call: Call,
): Promise<void> {
  const plain = plainKeys(versions, progress.properties).slice(0, 100);
  if (plain.length === 0) return;
  const { target } = progress;
  const keys = keysToName(plain);
  await new LeakedObjects(records).add(
    {
      kind: target.endsWith(object.path) ? 'encrypted-file' : 'sops-file',
      target,
      namespace: qualifiedNamespace({ cluster: view.focus, namespace: namespaceToCheck(object) }),
      file: object.path,
      keys: keys.length === plain.length ? keys : undefined,
      plain,
      reportedAt: new Date(clock.now()).toISOString(),
      scopes: [target],
      by: actor,
    },
    call,
  );
}

function plainKeys({ before, file }: Versions, requested: readonly string[]): readonly string[] {
  if (isWhole(file)) return newlyPlainKeys(before, file);
  return file?.problem === notEncrypted
    ? [...new Set([...(isWhole(before) ? keysOf(before) : []), ...requested])]
    : [];
}

/** Returns what the result has to say about the leaks that are still open. */
export async function updateOpenLeaks(
  { state, records }: Recorder<ReplaceState>,
  merged: MergedFile,
  versions: Versions,
  call: Call,
): Promise<Pick<MergedFile, 'openLeak' | 'hasOpenKeyLeak' | 'restoresLeak'>> {
  const { object, progress, encrypted } = state;
  const store = new LeakedObjects(records);
  const { leaks } = await store.list(call);
  const subject = { target: progress.target, path: object.path, recipients: encrypted?.recipients ?? [] };
  const open = leaks.filter((each) => exposes(each, subject));
  const own = open.filter((each) => isLeakOfFile(each, subject));
  const isUndo = encrypted?.undoes !== undefined;
  for (const { isAbout, amend } of changesOf(state, merged, versions, own))
    for (const leak of open.filter(isAbout)) await store.amend(leak, call, amend);
  return {
    openLeak: own[0]?.target,
    hasOpenKeyLeak: open.length > own.length || undefined,
    restoresLeak: (isUndo && open.length > 0) || undefined,
  };
}

function changesOf(
  state: ReplaceState,
  merged: MergedFile,
  { before, file }: Versions,
  own: readonly LeakedObject[],
): readonly LeakChange[] {
  if (!isWhole(before) || !isWhole(file) || merged.ending !== undefined) return [];
  return state.encrypted?.undoes === undefined
    ? [noteRepaired(own, before), noteReplaced(state, merged, before, file)]
    : [noteRestored(own, file)];
}

interface LeakChange {
  readonly isAbout: (leak: LeakedObject) => boolean;
  readonly amend: (leak: LeakedObject) => LeakedObject;
}

/** The restored values may be the ones that were reported meanwhile. */
function noteRestored(own: readonly LeakedObject[], { values }: SopsFile): LeakChange {
  return { isAbout: (leak) => own.includes(leak), amend: (leak) => withCiphertexts(leak, values) };
}

/** If the report couldn't read the file, the leaked values are those that the replacement has found. */
function noteRepaired(own: readonly LeakedObject[], { values }: SopsFile): LeakChange {
  return {
    isAbout: (leak) => own.includes(leak) && wasReportedDamaged(leak),
    amend: (leak) => ({ ...withCiphertexts(leak, reportedAmong(values, leak.keys)), wasDamaged: undefined }),
  };
}

function withCiphertexts(leak: LeakedObject, values: SopsFile['values']): LeakedObject {
  const added = values.map(({ digest }) => digest);
  return { ...leak, ciphertexts: [...new Set([...(leak.ciphertexts ?? []), ...added])] };
}

function noteReplaced(
  state: ReplaceState,
  { isExposed }: MergedFile,
  before: SopsFile,
  file: SopsFile,
): LeakChange {
  const { path } = state.object;
  const displaced = before.values
    .filter(
      ({ key, digest }) => isRequested(state, key) && file.values.every((each) => each.digest !== digest),
    )
    .map(({ key, digest }) => ({ file: path, key, before: digest }));
  return {
    isAbout: ({ opens = [] }) => isExposed !== true && opens.includes(path),
    amend: (leak) => withReplaced(leak, displaced),
  };
}

/** A new data key changes the other ciphertexts too. */
function isRequested({ progress }: ReplaceState, key: string): boolean {
  return progress.properties.includes(key);
}

/** A record has to fit into a Lease. A value that drops out counts as not replaced. */
const maxReplaced = 500;

function withReplaced(leak: LeakedObject, added: NonNullable<LeakedObject['replaced']>): LeakedObject {
  const { replaced = [] } = leak;
  const fresh = added.filter(({ before }) => replaced.every((each) => each.before !== before));
  return { ...leak, replaced: [...replaced, ...fresh].slice(-maxReplaced) };
}
