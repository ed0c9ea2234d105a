/** Relates the items of one path: which one has to be done first, and which only repeat another in a message. */

import type { Dismissal } from '../../keys/metadata/dismissals.ts';
import { type LocatedFinding, withStep } from './item.ts';
import type { WorkKind } from './kinds.ts';

type Related = LocatedFinding & { readonly kind: WorkKind; readonly dismissal?: Dismissal | undefined };

/** While such an item is open, no sync of its path can succeed. */
function isBlocker({ kind, doubt }: Related): boolean {
  return kind === 'password-not-set' || kind === 'login-refused' || (doubt ?? 'untested') !== 'untested';
}

function isOpenLeak({ kind, dismissal }: Related): boolean {
  return kind === 'leaked' && dismissal === undefined;
}

/** Whether the next step of another item of the path also does this one's work. */
export function isPartOfAnother(item: Related, items: readonly Related[]): boolean {
  // The command that closes a leak or verifies a delivery also deletes the leaked versions.
  if (item.kind === 'leaked-versions')
    return items.some((each) => isOpenLeak(each) || (each.kind === 'undelivered' && !each.dismissal));
  // A blocker stays listed if it is about another value, and would fail the leak's sync.
  const includes = (leak: Related): boolean =>
    leak.key === item.key && (leak.version === item.version || leak.next !== 'sync' || !isBlocker(item));
  return item.kind === 'undelivered' && items.filter(isOpenLeak).some(includes);
}

/** A leak's sync comes after the path's other leaks: their new values save it, and an unrevoked one could fail it. */
export function isPostponed(item: Related, items: readonly Related[]): boolean {
  if (!isOpenLeak(item) || item.next !== 'sync' || isBlocker(item)) return false;
  return items.some((each) => isOpenLeak(each) && ['rotate', 'set', 'revoke'].includes(each.next));
}

export function waitsFor(item: Related, blocker: Related): boolean {
  if (item === blocker) return false;
  if (item.next === 'sync' || blocker.kind === 'password-not-set') return true;
  return item.key === blocker.key && (blocker.doubt === 'still-accepted' || blocker.next === 'rotate');
}

/** Whether a leak has to be handled before an older value of the same key, because it would fail that value's test. */
function comesBefore(leak: Related, older: Related): boolean {
  const { next, doubt, isUncertain } = leak;
  if (!isOpenLeak(leak) || leak.key !== older.key) return false;
  if (next === 'revoke') return doubt === undefined && older.doubt === 'still-accepted';
  return isUncertain ? next !== 'sync' : next === 'rotate' && older.doubt === 'untestable';
}

/** Returns the item that has to be done before the others of its path, if any. */
export function findBlocker<Item extends Related>(items: readonly Item[]): Item | undefined {
  const open = items.filter((each) => each.dismissal === undefined && isBlocker(each));
  // A sync tests the value from before the unconfirmed writes first.
  const first =
    open.find(({ kind, doubt }) => kind === 'undelivered' && doubt === 'still-accepted') ?? open[0];
  return (
    open.find(({ kind }) => kind === 'password-not-set') ??
    open.find(({ kind, doubt }) => kind === 'login-refused' || doubt === 'replacement-refused') ??
    items.find((each) => first !== undefined && comesBefore(each, first)) ??
    first
  );
}

/** The value that replaces a leaked one also ends these. */
const agingKinds: readonly WorkKind[] = ['expired', 'expiring', 'overdue'];

function valueOf({ path, key }: Related): string {
  return `${path} ${key}`;
}

/** Leaves out the items that have the same cause as another one. JSON, metrics and `dismiss` have them all. */
export function distinctProblems<Item extends Related>(items: readonly Item[]): readonly Item[] {
  const blockers = Map.groupBy(items.filter(isBlocker), ({ path }) => path);
  const leaked = new Set(items.filter((each) => each.kind === 'leaked' && !each.isReplaced).map(valueOf));
  const undone = new Set(
    items.filter((each) => each.kind === 'rotation-undone' && !each.dismissal).map(valueOf),
  );
  const allOverdue = items.filter((each) => each.kind === 'overdue' && !each.dismissal);
  const dueAsWhole = new Set(allOverdue.filter(({ key }) => !key).map(({ path }) => path));
  const overdue = Map.groupBy(
    allOverdue.filter(({ key, path }) => key && dueAsWhole.has(path)),
    ({ path }) => path,
  );
  // The policy of a whole secret can ask for a key that also has its own.
  const isDueTwice = (item: Related): boolean =>
    item.kind === 'overdue' &&
    !item.key &&
    !item.dismissal &&
    (overdue.get(item.path) ?? []).some((each) => withStep(item).dueKeys?.includes(each.key ?? '') ?? true);
  // A sync only verifies such a path after the leak's own step.
  const held = new Set(items.filter((each) => isOpenLeak(each) && each.hold).map(({ path }) => path));
  const isCovered = (item: Related): boolean =>
    (item.kind === 'undelivered' && item.next === 'sync' && !item.needsUndo && held.has(item.path)) ||
    isDueTwice(item) ||
    (agingKinds.includes(item.kind) && !item.dismissal && leaked.has(valueOf(item))) ||
    (item.kind === 'overdue' && undone.has(valueOf(item)));
  if (blockers.size + leaked.size + undone.size + overdue.size + held.size === 0) return items;
  return items.filter((item) => {
    const { kind, key, path, dismissal, isBeingChecked } = item;
    if (isCovered(item)) return false;
    const causes = dismissal === undefined && !isBeingChecked ? (blockers.get(path) ?? []) : [];
    if (kind === 'undelivered') return key !== undefined || causes.length === 0;
    const isPartOfLeak = causes.some((each) => each.key === key && each.doubt === 'replacement-refused');
    return kind !== 'login-refused' || !isPartOfLeak;
  });
}
