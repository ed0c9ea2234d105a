/** The answer of `secret status` if no ExternalSecret has the name, but a path that nothing reads matches it. */

import { otherHolderFacts } from '../../../changes/delivery/facts.ts';
import { isVisible } from '../../../changes/verdict/inventory.ts';
import { describeHidden, reasonsOf } from '../../../changes/verdict/inventory-cards.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, type CommandReply, plainText, type Text } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { listInProse, plural } from '../../../core/text.ts';
import { visibleNamespaces } from '../../../engine/permissions/permissions.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { type FormerSecrets, type FormerUser, findFormerSecrets, isStillDeployed } from './former-secrets.ts';
import { describeUnread, findUnreadInstead, type UnreadInMount, visibleReaders } from './list.ts';

/**
 * The command fails unless it was asked about a path, or the secret was removed and nothing needs it. Rethrows `error`,
 * which the search for a secret has thrown, if no such path matches.
 */
export async function unreadStatus(
  routed: CommandContext,
  target: string,
  error: unknown,
): Promise<CommandReply> {
  const mounts = await findUnreadInstead(routed, target, error);
  if (isStillDeployed(mounts, target)) throw error;
  const { card, facts } = describeUnread(mounts);
  const former = await findFormerSecrets(mounts, target);
  const { subject, users, isComplete } = former;
  const canSee = visibleNamespaces(routed.permissions, routed.actor);
  const shown = users.filter((each) => isVisible(each, canSee));
  const hidden = users.filter((each) => !isVisible(each, canSee));
  const isSettled = users.length === 0 && isComplete;
  const hasFailed = subject === 'unknown' || (subject === 'removed' && !isSettled);
  const headline = hasFailed ? failureHeadline(target, users) : undefined;
  return {
    card: {
      ...card,
      ...(!isSettled && { state: 'warning' }),
      ...headline,
      lines: [
        ...userLines(shown, hidden.length),
        ...adviceLines(former, mounts),
        ...(headline === undefined ? [] : [`${plainText(card.title)}.`]),
        ...lastReaderLines(mounts),
        ...(card.lines ?? []),
      ],
      actions: [{ label: 'History', command: botCommand('secret history', { target }) }],
    },
    facts() {
      const { unchecked = [], ...others } = facts();
      return {
        ...others,
        ...(hasFailed && { error: { code: 'no-such-secret', mayHaveChanged: false } }),
        unchecked: isComplete ? unchecked : [...new Set([...unchecked, 'cluster' as const])],
        upToDate: false,
        ...userFacts(shown, hidden),
      };
    },
  };
}

function failureHeadline(target: string, users: readonly FormerUser[]): Pick<Card, 'state' | 'title'> {
  return users.length > 0
    ? { state: 'failure', title: `Found no ExternalSecret ${target}, but its Secret is still needed` }
    : {
        state: 'warning',
        title: `Found no ExternalSecret ${target}, and can’t tell whether its Secret is still needed`,
      };
}

function userLines(users: readonly FormerUser[], hidden: number): readonly string[] {
  const bySecret = Map.groupBy(users, ({ secret }) => formatObjectName(secret));
  return [
    ...[...bySecret].map(([secret, all]) => {
      const names = listInProse(all.map(({ name }) => name));
      return `${names} still ${plural(all.length, 'uses', 'use')} Secret ${secret}.`;
    }),
    ...reasonsOf(users.filter(({ state }) => state === 'failing')),
    ...(hidden === 0 ? [] : [describeHidden(hidden)]),
  ];
}

function lastReaderLines(mounts: readonly UnreadInMount[]): readonly string[] {
  const readers = new Set(
    mounts.flatMap(({ context, found }) => found.flatMap((each) => visibleReaders(context, each))),
  );
  return readers.size === 0 ? [] : [`Last synced by ${listInProse([...readers])}.`];
}

function adviceLines(
  { subject, users, isComplete }: FormerSecrets,
  mounts: readonly UnreadInMount[],
): readonly Text[] {
  if (users.length > 0) return ['If the ExternalSecret was deleted by mistake, restore it in Git.'];
  if (!isComplete) return ['Couldn’t check everything that may still use the Secret.'];
  const [path] = mounts.flatMap(({ context, found }) =>
    found.map((each) => `${context.vault.mount}/${each.path}`),
  );
  if (subject !== 'unknown' || path === undefined) return [];
  return [
    [
      'Chatelaine has no record of that ExternalSecret, so it doesn’t know the Secret’s name. To ask only about the Vault path, run ',
      botCommand('secret status', { target: path }),
    ],
  ];
}

function userFacts(shown: readonly FormerUser[], hidden: readonly FormerUser[]): ResultFacts {
  const workloads = shown.flatMap(({ workload, state }) =>
    workload === undefined ? [] : { kind: workload.kind, name: formatObjectName(workload), state },
  );
  const otherHolders = hidden.filter(({ workload }) => workload === undefined).length;
  const counts = { externalSecrets: 0, workloads: hidden.length - otherHolders, databaseUsers: 0 };
  return {
    ...(workloads.length > 0 && { workloads }),
    ...otherHolderFacts(shown.filter(({ workload }) => workload === undefined)),
    ...(hidden.length > 0 && { hidden: { ...counts, ...(otherHolders > 0 && { otherHolders }) } }),
  };
}
