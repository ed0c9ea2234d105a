/** The card of a static role's rotation. */

import {
  type Conclusion,
  type DeliveryWording,
  deliveryCard,
  reasonLines,
  type StopReason,
} from '../../../changes/delivery/cards/delivery.ts';
import { describeDelivered, partitionByAction } from '../../../changes/delivery/cards/workloads.ts';
import type { Verdict } from '../../../changes/verdict/verdict.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Step } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { nameOrCount } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { StaticRoleState } from './static-role.ts';

export function staticRoleCard(fullState: StaticRoleState, status: OperationStatus): Card {
  const { target, role, rotation } = fullState;
  return deliveryCard(fullState, status, (state) => ({
    working: workingWording(state),
    writeSteps: [rotationStep(state)],
    newValue: 'the new password',
    noun: 'password',
    details: [...reasonLines(state), `Vault role: ${role.mount}/${role.name}`],
    isUnchanged: rotation.state === 'waiting',
    failure: rotation.state === 'done' ? undefined : status.fault && notRotated(state, status.fault),
    incomplete: {
      explain: (reason) => `The old database password no longer works. ${reason}`,
      stoppedTitle: `Couldn’t finish delivering the new database password for ${target}`,
      isPasswordSetByVault: true,
    },
    complete: (verdict) => rotatedConclusion(state, verdict),
  }));
}

function workingWording({ target, user, consumers }: StaticRoleState): DeliveryWording['working'] {
  const acted = consumers.filter(({ by }) => by !== 'nobody');
  const restarted = partitionByAction(acted).restarted.map(formatObjectName);
  const then =
    restarted.length === 0
      ? ''
      : `, and then ${nameOrCount(restarted, 'workload')} will restart. New database connections may fail for a few seconds`;
  return {
    title: `Rotating the database password for ${target}`,
    lines: [`Vault will set a new password for ${user}${then}.`],
  };
}

function notRotated({ target, role, path, rotation }: StaticRoleState, error: StopReason): Conclusion {
  const lines = errorLines(error);
  if (rotation.state === 'waiting')
    return { state: 'failure', title: `The database password for ${target} was not rotated`, lines };
  // This is the idle role of a user pair. No app uses it, so the only concern is that the old password may still
  // work.
  if (path !== undefined) {
    return {
      state: 'warning',
      title: `The old database password for ${target} may still work`,
      lines,
      actions: [
        { label: 'Revoke again', command: botCommand('secret rotate', { target, properties: [role.name] }) },
      ],
    };
  }
  return {
    state: 'warning',
    title: `The database password for ${target} may have changed`,
    lines,
    actions: [{ label: 'Rotate again', command: botCommand('secret rotate', { target }) }],
  };
}

function rotatedConclusion(state: StaticRoleState, verdict: Verdict): Omit<Conclusion, 'state'> {
  const { target, user, readers } = state;
  if (readers.length === 0) {
    return {
      title: `Revoked the old database password for ${target}`,
      lines: [
        `Vault replaced the password for ${user}, so the old one no longer works. No app currently logs in as that user, so nothing was restarted.`,
      ],
    };
  }
  return {
    title: `Rotated the database password for ${target}`,
    lines: [`Vault set a new password for ${user}. ${describeDelivered(state, verdict)}`],
  };
}

export function rotationStep({ rotation, user }: Pick<StaticRoleState, 'rotation' | 'user'>): Step {
  switch (rotation.state) {
    case 'waiting':
      return { state: 'waiting', text: `set a new password for ${user}` };
    case 'intended':
      return { state: 'working', text: `waiting for Vault to set a new password for ${user}` };
    case 'done':
      return { state: 'done', text: `Vault set a new password for ${user}`, tookMs: rotation.tookMs };
  }
}
