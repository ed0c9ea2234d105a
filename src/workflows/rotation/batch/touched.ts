/** Names the paths and apps that a batch has changed, beside the secrets that its items are named after. */

import { isNamedAfter } from '../../../core/names/locate.ts';
import { shortenNames } from '../../../core/request-notes.ts';
import { count, listInProse } from '../../../core/text.ts';
import { type ItemRotation, isRoleItem, shownPathOfItem } from './state.ts';

export function touchedLines(items: readonly ItemRotation[]): readonly string[] {
  const paths = items
    .filter(
      (each) => !isRoleItem(each) && each.touched !== undefined && !isNamedAfter(each.target, each.path),
    )
    .map((each) => `${shownPathOfItem(each)} for ${each.target}`);
  const restarted = [...new Set(items.flatMap(({ touched }) => touched?.restarted ?? []))];
  const unnamed = items.reduce((sum, { touched }) => sum + (touched?.unnamed ?? 0), 0);
  const restarts = [...shortenNames(restarted), ...(unnamed > 0 ? [count(unnamed, 'other workload')] : [])];
  return [
    ...(paths.length === 0 ? [] : [`Wrote ${listInProse(shortenNames([...new Set(paths)]))}.`]),
    ...(restarts.length === 0 ? [] : [`Restarted ${listInProse(restarts)}.`]),
  ];
}
