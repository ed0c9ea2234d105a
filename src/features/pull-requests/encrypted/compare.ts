/** Compares two versions of an encrypted file, as far as that is possible without decrypting them. */

import { formatWorkload } from '../../../changes/delivery/state.ts';
import type { Call } from '../../../core/async/call.ts';
import {
  type DamagedFile,
  keysOf,
  readSopsFile,
  type SopsFile,
  type ValuePlace,
} from '../../../core/formats/sops/summary.ts';
import { RepoPath } from '../../../core/names/git.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { GitHost } from '../../../core/ports/git-host.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { findLeakedRecipient, isAgeKey, readLeakedAgeKeys } from '../../../workflows/bootstrap/age-key.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { consumersOf } from './baselines.ts';
import { type FileRoute, findRoute } from './route.ts';
import type { MergedFile, ReplaceState } from './state.ts';

/** Undefined if the commit has no such file. */
export type FileAt = SopsFile | DamagedFile | undefined;

export function isWhole(file: FileAt): file is SopsFile {
  return file !== undefined && !('problem' in file);
}

export async function readFileAt(host: GitHost, path: string, at: CommitId, call: Call): Promise<FileAt> {
  const text = await host.readFile(RepoPath.parse(path), at, call);
  return text === undefined ? undefined : readSopsFile(text);
}

/** Undefined if they are unknown, because the file is missing or damaged. */
export function recipientsIn(file: FileAt): readonly string[] | undefined {
  return isWhole(file) ? file.recipients : undefined;
}

/**
 * The recipients of the file at any of these commits, or undefined if one can't be read. The earlier ones count too,
 * because `sops updatekeys` keeps the data key that they could read.
 */
export async function readRecipientsAt(
  host: GitHost,
  path: string,
  commits: readonly (CommitId | undefined)[],
  call: Call,
): Promise<readonly string[] | undefined> {
  const reads = [...new Set(commits)].flatMap((at) => (at ? readFileAt(host, path, at, call) : []));
  const files = await Promise.all(reads);
  return files.every(isWhole) ? files.flatMap(({ recipients }) => recipients) : undefined;
}

/** Says why an edited file may show a value that belongs in ciphertext. Undefined if it shows none. */
export function findExposure(before: FileAt, after: SopsFile | DamagedFile): string | undefined {
  if ('problem' in after) return after.problem;
  return newlyPlainKeys(before, after).length > 0 ? 'a value in the file is not encrypted' : undefined;
}

export function newlyPlainKeys(before: FileAt, after: SopsFile): readonly string[] {
  const { clear = [], values = [] } = isWhole(before) ? before : {};
  const has = (some: readonly ValuePlace[], { key, section }: ValuePlace): boolean =>
    some.some((each) => each.key === key && each.section === section);
  // In a file that had no plaintext at all, any new value belongs in ciphertext.
  const isSecret = (each: ValuePlace): boolean =>
    each.section !== undefined ||
    has(values, each) ||
    (values.length > 0 && clear.length === 0 && !each.key.includes('_unencrypted'));
  return [
    ...new Set(after.clear.filter((each) => isSecret(each) && !has(clear, each)).map(({ key }) => key)),
  ];
}

/** The keys whose ciphertext was changed, added or removed. */
export function changedKeys(before: SopsFile, after: SopsFile): readonly string[] {
  const onlyIn = (one: SopsFile, other: SopsFile): SopsFile['values'] =>
    one.values.filter(({ digest }) => other.values.every((each) => each.digest !== digest));
  return keysOf({ values: [...onlyIn(after, before), ...onlyIn(before, after)] });
}

const maxUsers = 20;

interface Merge {
  readonly merged: MergedFile;
  readonly unit?: FileRoute['unit'];
}

function endedBy(ending: MergedFile['ending']): Merge {
  return { merged: { ending, unchanged: [], secrets: [], users: [], shape: 'other' } };
}

export async function readMergedFile(
  context: StepContext<ReplaceState>,
  call: Call,
): Promise<Merge & { readonly before: FileAt; readonly file: FileAt }> {
  const { object, commit, encrypted } = context.state;
  const host = requireGitHost(context);
  const [before, proposed, file] = await Promise.all(
    [encrypted?.base, encrypted?.head, commit].map(
      async (at) => at && readFileAt(host, object.path, at, call),
    ),
  );
  if (!isWhole(file) || (before && findExposure(before, file)))
    return { ...endedBy('damaged'), before, file };
  const changed = keysChangedBy(proposed, before, file);
  const merge =
    changed?.length === 0 ? endedBy('unchanged') : await describeMerge(context, file, changed, call);
  return { ...merge, before, file };
}

/** Threat: the merged file has another commit's new ciphertext, which would count as this pull request's. */
function keysChangedBy(proposed: FileAt, before: FileAt, merged: SopsFile): readonly string[] | undefined {
  if (!isWhole(before)) return undefined;
  return isWhole(proposed) && changedKeys(before, proposed).length === 0 ? [] : changedKeys(before, merged);
}

/** `changed` is undefined if the earlier file is unknown. */
async function describeMerge(
  context: StepContext<ReplaceState>,
  file: SopsFile,
  changed: readonly string[] | undefined,
  call: Call,
): Promise<Merge> {
  const { object, commit, progress, encrypted } = context.state;
  const route = await findRoute(context, { path: object.path, commit, file, keys: changed ?? [] }, call);
  const { deployments, secrets, unit } = route;
  if (isAgeKey(deployments, { secrets: [object, ...secrets], keys: keysOf(file) })) return endedBy('age-key');
  const leaked = await readLeakedAgeKeys(context.records, call);
  const users = uniqueBy(
    consumersOf(context, secrets).map(({ workload }) => workload),
    formatWorkload,
  );
  const merged = {
    unchanged: progress.properties.filter(
      (key) => changed?.includes(key) === false || !keysOf(file).includes(key),
    ),
    isUncompared: changed === undefined,
    // `sops updatekeys` removes a recipient, but keeps the data key that it could read.
    isExposed:
      findLeakedRecipient(leaked, [...file.recipients, ...(encrypted?.recipients ?? [])]) !== undefined,
    secrets,
    shape: shapeOf(file, route),
    manual: route.manual ?? ((progress.sharedWith ?? []).length > 0 ? ('shared' as const) : undefined),
    source: route.source,
    users: users.slice(0, maxUsers).map(({ kind, namespace, name }) => ({ kind, namespace, name })),
  };
  return { merged, unit };
}

function shapeOf(file: SopsFile, { secrets }: FileRoute): MergedFile['shape'] {
  if (file.values.every(({ section }) => section === undefined)) return 'other';
  return file.secrets.some(({ namespace }) => namespace === undefined) || secrets.length > file.secrets.length
    ? 'without-namespace'
    : 'secret';
}
