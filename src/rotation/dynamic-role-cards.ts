/** The card of a dynamic role's rotation. */

import type { Card, Text } from '../core/card.ts';
import { sentence } from '../core/card.ts';
import { errorLines } from '../core/error-card.ts';
import { formatObjectName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import type { Conclusion, DeliveryWording, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard, reasonLines } from '../delivery/delivery-card.ts';
import { isUpToDate } from '../delivery/state.ts';
import { describeDelivered } from '../delivery/workload-cards.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { newUserPath } from '../ports/vault.ts';
import { DynamicRoleState } from './dynamic-role.ts';

/**
 * Describes when the old user expires. Vault revokes it together with the token that requested it, and the bot
 * doesn't have permission to read that token's lifetime.
 */
export function describeExpiry(longestMs: number | undefined): string {
  const latest =
    longestMs === undefined ? '' : `, at the latest ${describeDuration(longestMs)} after it was made`;
  return `ends with the token in Vault that External Secrets got it by${latest}`;
}

export function dynamicRoleCard(fullState: DynamicRoleState, status: OperationStatus): Card {
  const { target, readers } = fullState;
  const expiry = describeExpiry(fullState.longestMs);
  return deliveryCard(fullState, status, (state) => ({
    working: workingWording(state),
    newValue: 'a new user',
    noun: 'user',
    details: detailsOf(state),
    failure: readers.some(isUpToDate) ? undefined : noNewUser(state, status.fault),
    incomplete: {
      explain: (reason) => `${reason} The old one ${expiry}, and locks out who still has it.`,
      stoppedTitle: `Not every app has the new user of ${target}`,
    },
    complete: (verdict) => ({
      title: `${target} has a new user`,
      lines: [`${describeDelivered(state, verdict)} The old one ${expiry}.`],
    }),
  }));
}

function workingWording({ target, consumers }: DynamicRoleState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const then =
    restarted.length === 0
      ? ''
      : `, then ${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')}`;
  return {
    title: `Rotating the user of ${target}`,
    lines: [`Vault makes another one${then}. The old one works until then.`],
  };
}

function detailsOf(state: DynamicRoleState): readonly Text[] {
  const { readers, roles } = state;
  return [
    ...reasonLines(state),
    // Show the command that revokes all of a role's users only if a sync succeeded. Threat: someone names another
    // team's role in an ExternalSecret in their own namespace. That sync fails, so they aren't shown the command.
    ...(readers.some(isUpToDate) ? roles : []).map(
      (role): Text => [
        'After a leak, an administrator can end all users of this role now: the new one, too, and those of other apps. Then rotate each of them again: ',
        { code: `bao lease revoke -sync -prefix ${newUserPath(role)}` },
      ],
    ),
  ];
}

function noNewUser(
  { target, readers, longestMs }: DynamicRoleState,
  fault: StopReason | undefined,
): Conclusion {
  const expiry = describeExpiry(longestMs);
  const why = readers.flatMap(({ why: reason }) => (reason === undefined ? [] : [sentence(reason)]));
  return {
    state: 'failure',
    title: `${target} got no new user`,
    lines: [...(fault === undefined ? why : errorLines(fault)), `The old one ${expiry}.`],
    actions: [{ label: 'Rotate again', command: `secret rotate ${target}` }],
  };
}
