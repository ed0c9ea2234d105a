/** Describes an inventory on a card: what was checked, and what remains open. */

import { sentence } from '../core/card.ts';
import { clusterOf } from '../core/cluster-names.ts';
import { count, nameOrCount, plural } from '../core/text.ts';
import type { Holder, Inventory } from './inventory.ts';
import { verdictOf } from './verdict.ts';

/** Whether the person who reads a card may see the names of the objects in a namespace. */
export type Visibility = (namespace: string) => boolean;

export function isVisible({ namespace }: Pick<Holder, 'namespace'>, canSee: Visibility): boolean {
  return namespace === undefined || canSee(namespace);
}

/** Counts the holders that the viewer may not see, without naming them. */
export function hiddenHolderLines(inventory: Inventory, canSee: Visibility): readonly string[] {
  const hidden = inventory.filter((each) => each.state !== 'unaffected' && !isVisible(each, canSee));
  if (hidden.length === 0) return [];
  const open = verdictOf(hidden).open.length;
  const users = `${count(hidden.length, 'more object')} ${plural(hidden.length, 'uses', 'use')} it in namespaces that you can’t see.`;
  return [open === 0 ? users : `${users} Ask an admin to check them: ${open} couldn’t be verified.`];
}

/** The most reasons that a card lists outside its details. */
const maxReasons = 3;

/** Returns one line for each distinct reason, with the holders that it applies to. */
export function reasonsOf(holders: Inventory): readonly string[] {
  const groups = [...Map.groupBy(holders, ({ why = '' }) => why)];
  const rest = groups.slice(maxReasons).flatMap(([, group]) => group);
  return [
    ...groups.slice(0, maxReasons).map(([why, group]) => {
      const names = nameHolders(group);
      return why === '' ? `Couldn’t verify ${names}.` : labelReason(names, sentence(why));
    }),
    ...(rest.length === 0 ? [] : [`And ${rest.length} more.`]),
  ];
}

/** Puts a holder's name in front of its reason. The reason for a whole cluster already names that cluster. */
export function labelReason(name: string, why: string): string {
  return name.startsWith('cluster ') && why.includes(name) ? why : `${name}: ${why}`;
}

export function nameHolders(holders: Inventory): string {
  return nameOrCount(
    holders.map(({ name }) => name),
    'object',
  );
}

const checkedTypes = [
  ['external-secret', 'ExternalSecret'],
  ['database-user', 'database user'],
  ['workload', 'workload'],
] as const;

/** States the scope of a verdict, because the bot can't see a value's users outside the cluster. */
export function scopeLine(inventory: Inventory): string {
  const checked = checkedTypes.flatMap(([type, noun]) => {
    const { length } = inventory.filter((each) => each.type === type);
    return length === 0 ? [] : [count(length, noun)];
  });
  const found = checked.length === 0 ? '' : `: ${checked.join(', ')}`;
  const namesCluster = inventory.some(({ namespace = '' }) => clusterOf(namespace) !== undefined);
  return `Only ${namesCluster ? 'the configured clusters were' : 'this cluster was'} checked${found}.`;
}

/** Explains a success in which no running workload was verified. Returns no lines otherwise. */
export function noWorkloadLines(inventory: Inventory): readonly string[] {
  if (verdictOf(inventory).verifiedWorkloads > 0) return [];
  if (!inventory.some(({ type }) => type === 'external-secret')) return [];
  return inventory.some(({ state }) => state === 'no-restart-needed')
    ? [
        'No running workload was verified. Mounted files update within minutes, and new pods read the new value.',
      ]
    : ['Chatelaine found no running workload that uses this secret.'];
}
