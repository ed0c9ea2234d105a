/** The card of a switch between the two users of a dual login. */

import type { Action, Card, Step } from '../core/card.ts';
import { sentence } from '../core/card.ts';
import { errorLines } from '../core/error-card.ts';
import { formatObjectName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import type { Conclusion, DeliveryWording, StopReason } from '../delivery/delivery-card.ts';
import { deliveryCard, reasonLines } from '../delivery/delivery-card.ts';
import { describeRestarts } from '../delivery/workload-cards.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { Verdict } from '../verdict/verdict.ts';
import { DualLoginState } from './dual-login.ts';
import { rotationStep } from './static-role-cards.ts';

export function dualLoginCard(fullState: DualLoginState, status: OperationStatus): Card {
  const { target, user, role, old, isUndo } = fullState;
  const isSwitching = fullState.turn !== 'waiting';
  return deliveryCard(fullState, status, (state) => ({
    working: workingWording(state),
    writeSteps: [...(isUndo ? [] : [rotationStep(state)]), switchStep(state)],
    newValue: 'the other login',
    noun: 'login',
    details: [
      ...reasonLines(state),
      `Vault’s roles: ${credentialsPath(role)}, before that ${credentialsPath(old.role)}`,
    ],
    isUnchanged: !isSwitching && state.rotation.state === 'waiting',
    failure: isSwitching ? undefined : status.fault && notSwitched(state, status.fault),
    incomplete: {
      explain: (reason) => `Nobody is locked out: ${old.user} and ${user} can both log in. ${reason}`,
      stoppedTitle: `Not every app of ${target} has its new login`,
      actions: undoActions(state),
    },
    complete: (verdict) => switched(state, verdict),
  }));
}

function workingWording({
  target,
  user,
  old,
  consumers,
  isUndo,
}: DualLoginState): DeliveryWording['working'] {
  const restarted = consumers.filter(({ by }) => by !== 'nobody').map(formatObjectName);
  const switchClause =
    restarted.length === 0
      ? `apps go over to ${user}`
      : `${nameOrCount(restarted, 'workload')} ${plural(restarted.length, 'restarts', 'restart')} and ${plural(restarted.length, 'logs', 'log')} in as ${user}`;
  return {
    title: isUndo
      ? `Going back to the previous database login of ${target}`
      : `Rotating the database password of ${target}`,
    lines: [
      `${isUndo ? 'Next' : `Vault sets a new one for ${user}, then`} ${switchClause}. ${old.user} can log in all the while.`,
    ],
  };
}

function notSwitched({ target, old, rotation, isUndo }: DualLoginState, error: StopReason): Conclusion {
  const title = isUndo
    ? `${target} still has its newest database login`
    : `The database password of ${target} was not rotated`;
  // At most the idle user's password has changed, and no app uses that password.
  if (rotation.state !== 'intended') return { state: 'failure', title, lines: errorLines(error) };
  return {
    state: 'failure',
    title,
    lines: [`${sentence(error.wrong)} Apps go on as ${old.user}, whose password works.`],
    actions: [{ label: 'Rotate again', command: `secret rotate ${target} --overlap` }],
  };
}

function undoActions({ target, isUndo }: DualLoginState): readonly Action[] {
  return isUndo ? [] : [{ label: 'Undo', command: `secret undo ${target} --overlap` }];
}

function switched(state: DualLoginState, { verifiedWorkloads }: Verdict): Omit<Conclusion, 'state'> {
  const { target, user, old, isUndo } = state;
  const revoke: Action = {
    label: 'End the old password',
    command: `secret rotate ${target} ${old.role.name}`,
  };
  return {
    title: isUndo
      ? `${target} has its previous database login again`
      : `The database password of ${target} is rotated`,
    lines: [
      `${verifiedWorkloads > 0 ? 'Apps log in as' : 'The Secret holds the login of'} ${user} ${isUndo ? 'again' : 'now'}.${describeRestarts(state)}`,
      `The password of ${old.user} still works. End it if somebody else may know it.`,
    ],
    actions: [revoke, ...undoActions(state)],
  };
}

function switchStep({ turn, user }: DualLoginState): Step {
  switch (turn) {
    case 'waiting':
      return { state: 'waiting', text: `have the Secret take ${user}` };
    case 'intended':
      return { state: 'working', text: `having the Secret take ${user}` };
    case 'done':
      return { state: 'done', text: `the Secret takes ${user} from now on` };
  }
}
