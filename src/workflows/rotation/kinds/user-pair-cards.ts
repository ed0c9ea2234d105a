/** The card of a switch between the two users of a user pair. */

import { isUndoFutile } from '../../../changes/delivery/blame.ts';
import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  reasonLines,
  type StopReason,
} from '../../../changes/delivery/cards/delivery.ts';
import { describeRestarts } from '../../../changes/delivery/cards/workloads.ts';
import type { Verdict } from '../../../changes/verdict/verdict.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, type Card, type Step, sentence } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import { nameOrCount } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { rotationStep } from './static-role-cards.ts';
import type { UserPairState } from './user-pair.ts';

export function userPairCard(fullState: UserPairState, status: OperationStatus): Card {
  const { target, user, role, old, isUndo, warnings } = fullState;
  const isSwitching = fullState.switchState !== 'waiting';
  const card = deliveryCard(fullState, status, (state) => ({
    working: workingWording(state),
    writeSteps: [...(isUndo ? [] : [rotationStep(state)]), switchStep(state)],
    newValue: 'the other login',
    noun: 'login',
    details: [
      ...reasonLines(state),
      `Vault roles: ${credentialsPath(role)} (new), ${credentialsPath(old.role)} (previous)`,
    ],
    isUnchanged: !isSwitching && state.rotation.state === 'waiting',
    failure: isSwitching ? undefined : status.fault && notSwitched(state, status.fault),
    incomplete: {
      explain: (reason) =>
        `Both database users (${old.user} and ${user}) can log in, so no app is locked out. ${reason}`,
      stoppedTitle: `Some apps that use ${target} may not have the new login`,
      actions: isUndoFutile(state) ? [] : undoActions(state),
    },
    complete: (verdict) => switched(state, verdict),
  }));
  return warnings === undefined ? card : { ...card, lines: [...(card.lines ?? []), ...warnings] };
}

function workingWording({ target, user, old, consumers, isUndo }: UserPairState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const switchClause =
    restarted.length === 0
      ? `apps will switch to ${user}`
      : `${nameOrCount(restarted, 'workload')} will restart and log in as ${user}`;
  return {
    title: isUndo
      ? `Switching ${target} back to its previous database login`
      : `Rotating the database password for ${target}`,
    lines: [
      `${isUndo ? 'Next,' : `Vault will set a new password for ${user}, and then`} ${switchClause}. The current user, ${old.user}, will keep working during the switch.`,
    ],
  };
}

function notSwitched({ target, old, rotation, isUndo }: UserPairState, error: StopReason): Conclusion {
  const title = isUndo
    ? `${target} was not switched back to its previous database login`
    : `The database password for ${target} was not rotated`;
  // At most the idle user's password has changed, and no app uses that password.
  if (rotation.state !== 'intended') return { state: 'failure', title, lines: errorLines(error) };
  return {
    state: 'failure',
    title,
    lines: [`${sentence(error.problem)} Apps still log in as ${old.user}, whose password still works.`],
    actions: [{ label: 'Rotate again', command: botCommand('secret rotate', { target, overlap: true }) }],
  };
}

function undoActions({ target, isUndo }: UserPairState): readonly Action[] {
  return isUndo ? [] : [{ label: 'Undo', command: botCommand('secret undo', { target, overlap: true }) }];
}

function switched(state: UserPairState, { verifiedWorkloads }: Verdict): Omit<Conclusion, 'state'> {
  const { target, user, old, isUndo } = state;
  const now = isUndo ? '' : 'now ';
  const revoke: Action = {
    label: 'Revoke old password',
    command: botCommand('secret rotate', { target, properties: [old.role.name] }),
  };
  return {
    title: isUndo
      ? `Switched ${target} back to its previous database login`
      : `Rotated the database password for ${target}`,
    lines: [
      `${verifiedWorkloads > 0 ? `Apps ${now}log in as` : `The Secret ${now}has the credentials for`} ${user}${isUndo ? ' again' : ''}.${describeRestarts(state)}`,
      `The password for ${old.user} still works. If it may have leaked, revoke it.`,
    ],
    actions: [revoke, ...undoActions(state)],
  };
}

function switchStep({ switchState, user }: UserPairState): Step {
  switch (switchState) {
    case 'waiting':
      return { state: 'waiting', text: `switch the Secret to ${user}` };
    case 'intended':
      return { state: 'working', text: `switching the Secret to ${user}` };
    case 'done':
      return { state: 'done', text: `set the active login to ${user}` };
  }
}
