/** The card of a dynamic role's rotation. */

import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  reasonLines,
  type StopReason,
} from '../../../changes/delivery/cards/delivery.ts';
import { describeDelivered } from '../../../changes/delivery/cards/workloads.ts';
import { isUpToDate } from '../../../changes/delivery/state.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, sentence, type Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { newUserPath } from '../../../core/ports/vault.ts';
import { describeReason } from '../../../core/reasons/reason.ts';
import { nameOrCount } from '../../../core/text.ts';
import { describeDuration } from '../../../core/time.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { DynamicRoleState } from './dynamic-role.ts';

/**
 * Describes when the old user expires. Vault revokes it together with the token that requested it, and the bot
 * doesn't have permission to read that token's lifetime.
 */
export function describeExpiry(longestMs: number | undefined): string {
  const latest =
    longestMs === undefined ? '' : `, at most ${describeDuration(longestMs)} after it was created`;
  return `will expire automatically${latest}`;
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
      explain: (reason) =>
        `${reason} The old user ${expiry}. Any app that still uses it will then be locked out.`,
      stoppedTitle: `Some apps that use ${target} may not have the new user`,
    },
    complete: (verdict) => ({
      title: `Rotated the database user for ${target}`,
      lines: [`${describeDelivered(state, verdict)} The old user ${expiry}.`],
    }),
  }));
}

function workingWording({ target, consumers }: DynamicRoleState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const then = restarted.length === 0 ? '' : `, and then ${nameOrCount(restarted, 'workload')} will restart`;
  return {
    title: `Rotating the database user for ${target}`,
    lines: [`Vault will create a new user${then}. The old user will keep working in the meantime.`],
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
        'After a leak, a Vault admin can immediately revoke every user of this role, including the new user and those of other apps. Each affected secret must then be rotated again. To revoke them: ',
        shell`bao lease revoke -sync -prefix ${newUserPath(role)}`,
      ],
    ),
  ];
}

function noNewUser(
  { target, readers, longestMs }: DynamicRoleState,
  fault: StopReason | undefined,
): Conclusion {
  const expiry = describeExpiry(longestMs);
  const why = readers.flatMap(({ reason }) =>
    reason === undefined ? [] : [sentence(describeReason(reason))],
  );
  return {
    state: 'failure',
    title: `Couldn’t get a new database user for ${target}`,
    lines: [...(fault === undefined ? why : errorLines(fault)), `The old user ${expiry}.`],
    actions: [{ label: 'Rotate again', command: botCommand('secret rotate', { target }) }],
  };
}
