/** Says what the rotations after a leak have achieved: which servers refuse a leaked value, and which versions are gone. */

import { adviseOnDeletion, describeUnproven } from '../../../changes/delivery/cards/kept-versions.ts';
import type { UnprovenVersions } from '../../../changes/delivery/state.ts';
import { count, listInProse, listKeys, plural, quoteIfWord } from '../../../core/text.ts';
import { type ItemRotation, isRoleItem, shownPathOfItem } from '../batch/state.ts';
import type { BatchReason } from '../kinds/batch-reasons.ts';

const maxNamed = 3;

/** These reasons are summed up here. The steps under Details have their full text. */
export const evidenceCodes: readonly BatchReason['code'][] = ['logins', 'leak-refused', 'versions-unproven'];

type Refusal = Extract<BatchReason, { code: 'leak-refused' }>;

function refusalsOf({ state, reasons = [] }: ItemRotation): readonly Refusal[] {
  return state === 'rotated' ? reasons.filter((each) => each.code === 'leak-refused') : [];
}

function describeRefusal({ by, key }: Refusal): string {
  return `${by} now refuses the leaked ${quoteIfWord(key)}`;
}

interface Evidence {
  /** Set if one server's answer is the whole result. */
  readonly title?: string;
  readonly lines: readonly string[];
}

/** `isFinished` means that nothing but the deletion of old versions is left. */
export function leakEvidence(items: readonly ItemRotation[], isFinished: boolean): Evidence {
  const done = items.filter(({ state }) => state === 'rotated');
  const refusals = done.flatMap(refusalsOf);
  const [refusal] = refusals;
  const [item] = items;
  const isOneKey =
    items.length === 1 && item !== undefined && !isRoleItem(item) && item.properties.length === 1;
  if (isFinished && isOneKey && refusal !== undefined && refusals.length === 1)
    return {
      title: describeRefusal(refusal),
      lines: [`It accepts the new one in ${item.target}.`, ...versionLines(items, isFinished, refusal.by)],
    };
  const more = refusals.length - maxNamed;
  return {
    lines: [
      ...refusals.slice(0, maxNamed).map((each) => `${describeRefusal(each)}.`),
      ...(more > 0 ? [`Logins were also refused with ${count(more, 'other leaked value')}.`] : []),
      ...passwordLines(done.filter(isRoleItem)),
      ...versionLines(items, isFinished),
    ],
  };
}

/** Only Vault reports the change. No login has tried the old password. */
function passwordLines(roles: readonly ItemRotation[]): readonly string[] {
  const passwords = plural(roles.length, 'password', 'passwords');
  return roles.length === 0
    ? []
    : [`Vault has changed the leaked database ${passwords} for ${listTargets(roles)}.`];
}

function versionLines(items: readonly ItemRotation[], isFinished: boolean, app?: string): readonly string[] {
  const done = items.filter((each) => each.state === 'rotated' && !isRoleItem(each));
  const kept = done.filter(({ hasUnprovenVersions }) => hasUnprovenVersions);
  if (done.length === 0) return [];
  if (kept.length === 0)
    return [`The old versions of ${listPaths(done)} were deleted, but a Vault admin can recover them.`];
  const statement = `Older versions of ${listPaths(kept)} are still in Vault.`;
  const unproven = greatestLoss(kept);
  // The to-do list only asks for the deletion once the leaks are closed.
  if (!isFinished || unproven === undefined) return [statement];
  return [
    items.length === 1
      ? adviseOnPath(unproven, replacedKeys(kept), app)
      : `${statement} ${adviseOnPaths(unproven, kept.length)}`,
  ];
}

function greatestLoss(kept: readonly ItemRotation[]): UnprovenVersions | undefined {
  const all = kept
    .flatMap(({ reasons = [] }) => reasons)
    .flatMap((each) => (each.code === 'versions-unproven' ? each.unproven : []));
  return all.find(({ code }) => code === 'protects-data') ?? all[0];
}

/** A longer list of versions may have been cut short. */
const amounts = [
  'One older version is',
  'Two older versions are',
  'Three older versions are',
  'Four older versions are',
];

function replacedKeys(items: readonly ItemRotation[]): readonly string[] {
  return items.flatMap((each) => (isRoleItem(each) ? [] : each.properties));
}

/** If only another key of the path is untested, that says nothing about the leak, and is left to Details. */
function adviseOnPath(
  unproven: UnprovenVersions,
  replaced: readonly string[],
  app: string | undefined,
): string {
  const statement =
    unproven.code === 'protects-data' || unproven.keys.some((key) => replaced.includes(key))
      ? describeUnproven(unproven)
      : `${amounts[unproven.versions.length - 1] ?? 'Older versions are'} still in Vault.`;
  return `${statement} ${adviseOnDeletion(unproven, app)}`;
}

function adviseOnPaths({ code, keys }: UnprovenVersions, apps: number): string {
  return code === 'protects-data'
    ? `Backups and stored data may need the old ${listKeys(keys)}, so check that before you delete them.`
    : `Delete them once you have seen the ${plural(apps, 'app', 'apps')} work.`;
}

function listTargets(items: readonly ItemRotation[]): string {
  return listSome(
    items.map(({ target }) => target),
    'other secret',
  );
}

function listPaths(items: readonly ItemRotation[]): string {
  return listSome(items.map(shownPathOfItem), 'other path');
}

function listSome(all: readonly string[], noun: string): string {
  const names = [...new Set(all)];
  const more = names.length - maxNamed;
  return listInProse([...names.slice(0, maxNamed), ...(more > 0 ? [count(more, noun)] : [])]);
}
