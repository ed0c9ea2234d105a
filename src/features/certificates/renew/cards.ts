/** The cards for a certificate renewal. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Step, Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { quoted } from '../../../core/cards/message.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { describeDuration } from '../../../core/time.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { RenewState } from './state.ts';

export function renewCard(state: RenewState, status: OperationStatus): Card {
  const name = formatObjectName(state);
  const steps = [stepOf(state)];
  if (status.phase === 'working') return { state: 'working', title: `Renewing certificate ${name}`, steps };
  const details = detailsOf(state, status);
  const actions = [{ label: 'Status', command: botCommand('secret status', { target: name }) }];
  return { ...endedCard(state, status, name), steps, details, actions };
}

function detailsOf(
  { issuer, dnsNames, secret, reason }: RenewState,
  { tookMs }: OperationStatus,
): readonly Text[] {
  return [
    `Issuer: ${issuer}`,
    `DNS names: ${dnsNames.join(', ') || 'none'}`,
    `Secret: ${secret}`,
    ...(reason === undefined ? [] : [`Reason: ${quoted(reason)}`]),
    `Took ${describeDuration(tookMs)}.`,
  ];
}

function stepOf({ progress, revision }: RenewState): Step {
  const before = `replacing revision ${revision}`;
  switch (progress.state) {
    case 'waiting':
      return { text: 'ask cert-manager to reissue the certificate', state: 'waiting' };
    case 'requested':
      return { text: `asked cert-manager to reissue the certificate, ${before}`, state: 'working' };
    case 'renewed':
      return { text: `cert-manager issued revision ${progress.revision}, ${before}`, state: 'done' };
    case 'failed':
      return { text: `cert-manager did not issue it (${progress.reason})`, state: 'failed' };
    case 'late':
      return { text: progress.what, state: 'unverifiable' };
    case 'gone':
      return { text: 'the Certificate was deleted or recreated', state: 'failed' };
  }
}

function endedCard(
  { progress, why, secret }: RenewState,
  { fault }: OperationStatus,
  name: string,
): Pick<Card, 'state' | 'title' | 'lines'> {
  const failed = { state: 'failure', title: `Certificate ${name} was not renewed` } as const;
  if (fault !== undefined) return { ...failed, lines: errorLines(fault) };
  const because = why === undefined ? [] : [`Its CertificateRequest reports “${why}”.`];
  const unchanged = `The old certificate in ${secret} stays in use until it expires.`;
  switch (progress.state) {
    case 'renewed':
      return {
        state: 'success',
        title: `Renewed certificate ${name}`,
        lines: [
          [
            'Valid until ',
            { time: progress.notAfter },
            `. Pods that mount ${secret} will get the new certificate within a few minutes, but some apps need a restart to load it.`,
          ],
        ],
      };
    case 'failed':
      return {
        ...failed,
        lines: [
          `cert-manager reports “${progress.message}”.`,
          ...because,
          `${unchanged} cert-manager retries automatically, starting in an hour.`,
        ],
      };
    case 'gone':
      return {
        state: 'warning',
        title: `Certificate ${name} was deleted or replaced during the renewal`,
        lines: ['Chatelaine can’t tell whether the renewal succeeded. Check who changed the Certificate.'],
      };
    default:
      return {
        state: 'warning',
        title: `Certificate ${name} has not been issued yet`,
        lines: [
          ...because,
          `cert-manager is still working on it, so don’t run the command again. ${unchanged}`,
        ],
      };
  }
}
