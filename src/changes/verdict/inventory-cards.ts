/** Describes on a card which objects were checked for a value, and which of them are not verified. */

import { sentence, withFullStop } from '../../core/cards/card.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { clauseOf, withSubject } from '../../core/reasons/phrase.ts';
import { describeReason, phraseOf } from '../../core/reasons/reason.ts';
import { count, listInProse, nameOrCount, plural } from '../../core/text.ts';
import { type Holder, type Inventory, isVisible, type Visibility } from './inventory.ts';
import { verdictOf } from './verdict.ts';

/** Returns a line that says how many objects use the value in namespaces that the viewer may not see. It names none. */
export function hiddenHolderLines(inventory: Inventory, canSee: Visibility): readonly string[] {
  const hidden = inventory.filter((each) => each.state !== 'unaffected' && !isVisible(each, canSee));
  if (hidden.length === 0) return [];
  const open = verdictOf(hidden).open.length;
  const users = describeHidden(hidden.length);
  const unverified = plural(hidden.length, 'that resource', `${open} of them`);
  return [
    open === 0
      ? users
      : `${users} Chatelaine couldn’t verify ${unverified}, so ask an admin to check the secret’s status.`,
  ];
}

export function describeHidden(hidden: number): string {
  return `This value is also used by ${count(hidden, 'resource')} in ${plural(hidden, 'a namespace', 'namespaces')} that you don’t have access to.`;
}

/** The most reasons that a card lists outside its details. */
const maxReasons = 3;

/** Returns one line for each distinct reason, with the names of the objects that it applies to. */
export function reasonsOf(holders: readonly NamedReason[]): readonly string[] {
  const groups = [...Map.groupBy(holders, ({ reason }) => reason && describeReason(reason)).values()];
  const rest = groups.slice(maxReasons).flat();
  return [
    ...groups.slice(0, maxReasons).map((group) => {
      const all = { name: nameHolders(group), reason: group[0]?.reason };
      return group.length === 1 ? describeHolder(all) : labelHolder(all);
    }),
    ...(rest.length === 0 ? [] : [`And ${rest.length} more.`]),
  ];
}

type NamedReason = Pick<Holder, 'name' | 'reason'>;

/** Returns a sentence about one object, with its name inside the sentence if the reason allows that. */
export function describeHolder(holder: NamedReason): string {
  const phrase = holder.reason && phraseOf(holder.reason);
  if (typeof phrase === 'object' && 'named' in phrase) return sentence(phrase.named(holder.name));
  const isSubject = typeof phrase === 'object' && 'it' in phrase;
  return isSubject ? withFullStop(`${holder.name} ${phrase.it}`) : labelHolder(holder);
}

/** Puts an object's name in front of the reason for its state, unless the reason already names it. */
export function labelHolder({ name, reason }: NamedReason): string {
  if (reason === undefined) return `Couldn’t verify ${name}.`;
  const phrase = phraseOf(reason);
  const text = sentence(clauseOf(phrase));
  return typeof phrase === 'object' && 'complete' in phrase ? text : `${name}: ${text}`;
}

export function nameHolders(holders: readonly NamedReason[], noun = 'object'): string {
  return nameOrCount(
    holders.map(({ name }) => name),
    noun,
  );
}

const checkedTypes = [
  ['external-secret', 'ExternalSecret'],
  ['database-user', 'database user'],
  ['workload', 'workload'],
  ['login', 'login'],
] as const;

/**
 * Returns a line that says what was checked. Cards include it because something outside the clusters may use the
 * value too, and the bot can't detect that.
 */
export function scopeLine(inventory: Inventory): string {
  const checked = checkedTypes.flatMap(([type, noun]) => {
    const { length } = inventory.filter((each) => each.type === type);
    return length === 0 ? [] : [count(length, noun)];
  });
  const found = checked.length === 0 ? '' : `: ${checked.join(', ')}`;
  const namesCluster = inventory.some(
    ({ namespace = '' }) => locate(noFocus, { namespace }).cluster !== undefined,
  );
  return `Only ${namesCluster ? 'the configured clusters were' : 'this cluster was'} checked${found}.`;
}

/** Explains a success in which the workloads weren't seen running with the value. Returns no lines otherwise. */
export function unconfirmedLines(inventory: Inventory): readonly string[] {
  const throughFlux = inventory.some(({ type, state }) => type === 'other' && state === 'verified')
    ? ['Chatelaine can’t see which running workloads get the value through Flux.']
    : [];
  if (
    verdictOf(inventory).verifiedWorkloads === 0 &&
    inventory.some(({ state }) => state === 'no-restart-needed')
  )
    return [
      'The workloads don’t need a restart, so Chatelaine can’t confirm when they get the new value. Mounted files will update within a few minutes, and new pods will get the value when they start.',
      ...throughFlux,
    ];
  return throughFlux;
}

/** Names every visible Secret that no workload uses, with what is known about its users. */
export function unusedSecretLines(inventory: Inventory, canSee: Visibility = () => true): readonly string[] {
  const unused = inventory.filter((each) => each.state === 'no-workload' && isVisible(each, canSee));
  const groups = Map.groupBy(unused, ({ reason }) => reason && describeReason(reason));
  return [...groups.values()].flatMap((group) => {
    const reason = group[0]?.reason;
    const subject = { names: listInProse(group.map(({ name }) => name)), amount: group.length };
    const together = reason && withSubject(phraseOf(reason), subject);
    return together === undefined ? group.map(describeHolder) : withFullStop(together);
  });
}

/** Ends a title, for the keys that may contain an old value. */
export function describeCopies(copies: Inventory): string {
  const keys = copies.flatMap(({ reason }) => (reason?.code === 'may-contain-credential' ? reason.key : []));
  return `, but ${nameOrCount(keys, 'key')} may contain an old value`;
}
