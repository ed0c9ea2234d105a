/** Stores a user's answer to whether a workload rereads the file in which it mounts the path's values. */

import { type Focus, locate, qualifiedNamespace } from '../../core/names/locate.ts';
import type { ObjectName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, readList, type StoredEntries, splitEntry } from './lists.ts';

/** Has one `KIND/NAMESPACE/NAME=yes` or `=no` item for each answer. */
const list = { key: 'chatelaine-rereads', maxParts: 8 };

type Mounter = ObjectName & { readonly kind: string };

function nameOf(view: Focus, workload: Mounter): string {
  return `${workload.kind}/${qualifiedNamespace(locate(view, workload))}/${workload.name}`;
}

/** Returns undefined if the answer is missing or invalid. */
export function readMountAnswer(
  { custom }: StoredEntries,
  view: Focus,
  workload: Mounter,
): boolean | undefined {
  const text = readEntries(custom, list.key).get(nameOf(view, workload));
  return text === 'yes' || text === 'no' ? text === 'yes' : undefined;
}

/** Throws limit-reached. */
export function mountAnswersPatch(
  { custom }: StoredEntries,
  view: Focus,
  workloads: readonly Mounter[],
  rereads: boolean,
): MetadataPatch {
  const names = new Set(workloads.map((each) => nameOf(view, each)));
  const kept = readList(custom, list.key).filter((item) => !names.has(splitEntry(item)[0]));
  const added = [...names].map((name) => `${name}=${rereads ? 'yes' : 'no'}`);
  return boundedListPatch(custom, list, [...kept, ...added]);
}
