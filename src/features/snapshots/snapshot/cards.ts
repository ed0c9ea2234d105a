/** The cards for a requested Vault snapshot. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Step } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { namespaceOf } from '../../../core/names/names.ts';
import { describeDuration } from '../../../core/time.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { TakeSnapshotState } from './state.ts';

const outcomeStepStates = {
  good: 'done',
  failed: 'failed',
  late: 'unverifiable',
  gone: 'unverifiable',
} as const;

export function takeSnapshotCard(state: TakeSnapshotState, status: OperationStatus): Card {
  const card = progressCard(state, status);
  if (state.vault === undefined) return card;
  const scope = `Snapshots cover only the main Vault (${state.vault}). Chatelaine doesn’t back up the other Vaults.`;
  return { ...card, title: [`[${state.vault}] `, card.title].flat(), lines: [...(card.lines ?? []), scope] };
}

function progressCard(state: TakeSnapshotState, status: OperationStatus): Card {
  const steps = stepsOf(state, status);
  if (status.fault !== undefined) {
    return {
      state: 'failure',
      title: 'No Vault snapshot was taken',
      lines: errorLines(status.fault),
      steps: state.job === undefined ? [] : steps,
    };
  }
  if (status.phase === 'working') return { state: 'working', title: 'Taking a Vault snapshot', steps };
  return {
    ...resultOf(state),
    actions: [{ label: 'Show checklist', command: botCommand('vault readiness') }],
    steps,
    details: [
      `Snapshots are taken by CronJob ${state.cronJob}, which logs in to Vault with its own identity.`,
      `Took ${describeDuration(status.tookMs)}.`,
    ],
  };
}

function stepsOf({ job, outcome }: TakeSnapshotState, { phase }: OperationStatus): readonly Step[] {
  const createState = phase === 'working' ? 'working' : 'failed';
  return [
    {
      text: job === undefined ? 'create the snapshot Job' : `created Job ${job.job}`,
      state: job === undefined ? createState : 'done',
    },
    {
      text: outcome?.state === 'good' ? 'took and verified the snapshot' : 'take and verify the snapshot',
      state:
        outcome === undefined
          ? waiting(job !== undefined && phase === 'working')
          : outcomeStepStates[outcome.state],
    },
  ];
}

function waiting(isRunning: boolean): Step['state'] {
  return isRunning ? 'working' : 'waiting';
}

function resultOf({
  job,
  outcome,
  cronJob,
  waitMs,
}: TakeSnapshotState): Pick<Card, 'state' | 'title' | 'lines'> {
  const namespace = namespaceOf(cronJob);
  const log = shell`kubectl logs -n ${namespace} job/${job?.job ?? ''}`;
  switch (outcome?.state) {
    case 'good':
      return {
        state: 'success',
        title: 'Took a Vault snapshot',
        lines: ['The Job verified the snapshot’s checksums.'],
      };
    case 'failed':
      return {
        state: 'failure',
        title: 'No Vault snapshot was taken',
        lines: [
          `The Job failed: ${outcome.why}. Older snapshots are not affected.`,
          ['To see the Job’s log, run ', log],
        ],
      };
    case 'gone':
      return {
        state: 'warning',
        title: 'Can’t tell whether the Vault snapshot was taken',
        lines: ['Someone deleted the Job before it finished, so the result is unknown.'],
      };
    default:
      return {
        state: 'warning',
        title: 'The Vault snapshot hasn’t finished yet',
        lines: [
          `The Job is still running after ${describeDuration(waitMs)}. To check the result later, press “Show checklist”.`,
          ['To see the Job’s log, run ', log],
        ],
      };
  }
}
