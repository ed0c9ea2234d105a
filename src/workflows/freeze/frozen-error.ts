/** Explains to a user why a freeze blocks their change. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import { commandExample, Message, quoted, say, suggest } from '../../core/cards/message.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import { plural } from '../../core/text.ts';
import {
  describeWrites,
  everything,
  FreezeScope,
  scopeParts,
  shortScope,
} from '../../engine/permissions/freeze-scope.ts';
import type { Permissions } from '../../engine/permissions/permissions.ts';
import { describeRejected, type RejectedRecord, remedyFor } from '../../engine/records/rejected.ts';
import { type BlockingFreeze, Freeze } from './state.ts';

export function describeUnreadable(rejected: RejectedRecord): string {
  return `${describeRejected(rejected)}, so all secrets are treated as frozen`;
}

/** Explains how to lift the global freeze that a rejected record causes. */
export function unreadableRemedy(rejected: RejectedRecord): string {
  return rejected.problem === 'unsigned'
    ? `${remedyFor(rejected)} Alternatively, you can lift all freezes by running ${commandExample(thawCommand(everything))}.`
    : remedyFor(rejected);
}

export function thawCommand(scope: FreezeScope): BotCommand {
  return botCommand('secret thaw', { scope: scope === everything ? undefined : shortScope(scope) });
}

interface Requester {
  readonly permissions: Permissions;
  /** The user whom the advice addresses. */
  readonly actor?: Actor | undefined;
}

export function frozenError(freeze: BlockingFreeze, requester: Requester): ChatelaineError {
  const isUnreadable = 'rejected' in freeze;
  return new ChatelaineError({
    code: 'frozen',
    activity: 'checking for a freeze',
    problem: isUnreadable ? describeUnreadable(freeze.rejected) : describeFreeze(freeze),
    state: `${isUnreadable ? '' : describeReach(freeze)}Nothing was changed.`,
    next: isUnreadable ? unreadableRemedy(freeze.rejected) : nextStep(freeze, requester),
  });
}

/** Explains why a freeze applies in every cluster although its scope names one. */
export function describeUnknownCluster(scope: FreezeScope): string {
  return `Cluster ${scopeParts(scope).cluster} is no longer in the configuration. It may have been renamed, so this freeze applies to all clusters.`;
}

function describeReach({
  scope,
  isClusterUnknown,
  unreachable: clusters,
}: Extract<BlockingFreeze, Freeze>): string {
  if (isClusterUnknown) return `${describeUnknownCluster(scope)} `;
  if (clusters === undefined) return '';
  return `Chatelaine can’t reach ${plural(clusters.length, 'cluster', 'clusters')} ${clusters.join(', ')}, so it can’t check whether a frozen secret there uses this value. `;
}

/** Returns text like `changes to secrets in media/** have been frozen by @ada since … (reason: “…”)`. */
export function describeFreeze({ scope, since, until, by, reason }: Freeze): string {
  const end = until === undefined ? '' : `, until ${withoutMilliseconds(until)}`;
  return `${describeWrites(scope)} have been frozen by @${by.name} since ${withoutMilliseconds(since)}${end} (reason: ${quoted(reason)})`;
}

function withoutMilliseconds(iso: string): string {
  return `${iso.slice(0, 19)}Z`;
}

function nextStep(freeze: Freeze, { permissions, actor }: Requester): Message {
  const command = thawCommand(freeze.scope);
  const check =
    actor?.id === freeze.by.id ? '' : `Check with @${freeze.by.name} whether the freeze is still needed. `;
  if (actor !== undefined && permissions.mayThaw(actor, freeze.scope))
    return say`${check}To lift the freeze, run ${suggest(command)}`;
  const permitted = permissions.whoMay('thaw', freeze.scope);
  const thaw =
    permitted.text === ''
      ? 'No one has permission to lift it, so an admin must first grant the `thaw` permission in the configuration.'
      : say`To lift it, ask ${permitted} to run ${commandExample(command)}`;
  return say`${check}${thaw}`;
}
