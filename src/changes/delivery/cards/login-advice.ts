/** Says what a person has to do at a server before another login test can succeed. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action } from '../../../core/cards/card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { withoutCluster } from '../../../core/names/cluster-prefix.ts';
import { loginHolder, nameServer, refusedLogins } from '../logins/holders.ts';
import type { LoginCheckProgress, WithLoginChecks } from '../logins/state.ts';
import { type DeliveryState, isUpToDate } from '../state.ts';

type Tested = WithLoginChecks & Partial<Pick<DeliveryState, 'readers' | 'consumers' | 'others'>>;

/** A server that accepts the old value works, so it would refuse the new one again. */
function findLastingRefusal(state: WithLoginChecks): LoginCheckProgress | undefined {
  return refusedLogins(state).find(({ old }) => old === 'accepted');
}

export function enterAction(state: WithLoginChecks, name: string): Action | undefined {
  const refused = findLastingRefusal(state);
  if (refused === undefined) return undefined;
  const { key, path } = refused;
  const target = withoutCluster(name);
  // A secret is usually named like its only path.
  const command = botCommand('secret set', { target, properties: [key], ...(path !== target && { path }) });
  return { label: `Set ${key}`, command };
}

export function fixAtServer(state: Tested, name: string): string | undefined {
  const [refused, enter] = [findLastingRefusal(state), enterAction(state, name)];
  if (refused !== undefined && enter !== undefined)
    return refused.isExternal
      ? `Enter a valid one with ${commandExample(enter.command)}.`
      : `Change it in ${nameServer(refused)} first, then enter it with ${commandExample(enter.command)}.`;
  const stale = state.loginChecks?.find((each) => loginHolder(each).state === 'stale');
  const retest = commandExample('secret sync', { target: withoutCluster(name) });
  return stale && hasSwitched(state)
    ? `Remove the old value in ${nameServer(stale)}, then test again with ${retest}.`
    : undefined;
}

/** Removing the old value would lock out whatever still has it. */
function hasSwitched({ readers = [], consumers = [], others = [] }: Tested): boolean {
  return (
    readers.every(isUpToDate) &&
    consumers.every((each) => (each.by === 'nobody' ? each.outdated !== true : each.state === 'ready')) &&
    others.every(({ state }) => state === 'unaffected')
  );
}
