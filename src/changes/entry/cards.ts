/** The lines and buttons that the cards of all waits for a person's write share. */

import { botCommand } from '../../core/cards/bot-command.ts';
import { type Action, type Card, capitalise } from '../../core/cards/card.ts';
import { errorLines } from '../../core/cards/error-card.ts';
import { listInProse, listKeys } from '../../core/text.ts';
import type { OperationStatus } from '../../engine/operation.ts';
import type { AwaitedWrite } from './new-versions.ts';
import type { EntryAnswer, WaitingState } from './progress.ts';

export const noReceiptWarning =
  'The new version has no receipt from `chatelaine write`, so Chatelaine can’t confirm who wrote it. To find out, check the Vault audit log.';

export const oneVersionAdvice = 'Write all keys in one version, because the first may be synced at once.';

export const copyQuestion = 'Is every key there?';

export const undoQuestion = 'Is it your undo?';

export function keysQuestion(keys: readonly string[]): string {
  return keys.length === 1 ? `Is it your ${listKeys(keys)}?` : `Does it have your ${listKeys(keys)}?`;
}

/** The instructions for someone who doesn't have the CLI. */
export function withoutCliLine(mount: string, writes: readonly Omit<AwaitedWrite, 'before'>[]): string {
  const places = writes.map(
    ({ path, keys }) => `${keys.length === 0 ? 'every key' : listKeys(keys)} to ${mount}/${path}`,
  );
  return `Or use Vault’s own UI or CLI. ${oneVersionAdvice} Save ${places.join('; ')}, and keep any other keys.`;
}

/** Adds the buttons to the card of a wait, and the question if there is one. */
export function withAnswerButtons(
  card: Card,
  state: Omit<WaitingState, 'target'>,
  { phase, requestId }: Pick<OperationStatus, 'phase' | 'requestId'>,
  question: string,
): Card {
  const { entry = { seen: [] }, mount } = state;
  if (phase !== 'working' || requestId === undefined || entry.evidence !== undefined) return card;
  const button = (label: string, answer: EntryAnswer): Action => ({
    label,
    command: botCommand('secret set', { answer: `${requestId}-${answer}` }),
  });
  const cancel = button('Cancel', 'cancel');
  if (entry.question === undefined)
    return { ...card, actions: [button('I wrote it another way', 'written'), cancel] };
  const versions = entry.seen.map(({ path, version }) => `version ${version} of ${mount}/${path}`);
  return {
    ...card,
    isMilestone: true,
    lines: [
      `${capitalise(listInProse(versions))} appeared. ${question}`,
      'Chatelaine won’t sync or restart anything until you answer, but External Secrets may sync it automatically.',
      ...(card.lines ?? []),
    ],
    actions: [button('Yes', `yes-${entry.question}`), button('No', `no-${entry.question}`), cancel],
  };
}

/** Returns the card of a wait that was cancelled, or that ended with an unconfirmed version in Vault. */
export function stoppedWaitCard(
  { target, entry }: WaitingState,
  { fault }: OperationStatus,
): Card | undefined {
  if (fault === undefined) return undefined;
  const actions = [{ label: 'Status', command: botCommand('secret status', { target }) }];
  if (fault.code === 'cancelled')
    return { state: 'info', title: `Cancelled the request for ${target}`, lines: [fault.state], actions };
  if (entry === undefined || entry.seen.length === 0 || entry.evidence !== undefined) return undefined;
  const title = `The new version for ${target} wasn’t confirmed`;
  return {
    state: fault.code === 'deadline-passed' ? 'warning' : 'failure',
    title,
    lines: errorLines(fault),
    actions,
  };
}
