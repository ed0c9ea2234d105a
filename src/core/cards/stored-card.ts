/** Converts a card to and from its form in journals and in JSON output. */

import { commandFromLine } from './bot-command.ts';
import type { Action, Card, Step, StepState } from './card.ts';

export const storedStepStates = { unverifiable: 'unsure' } as const;

export interface StoredCard extends Omit<Card, 'steps' | 'actions'> {
  readonly steps?: readonly (Omit<Step, 'state'> & { readonly state: StepState | 'unsure' })[];
  readonly actions?: readonly StoredAction[];
}

/** A button's command is a line without its slash, and a confirmation has the style `danger`. */
interface StoredAction extends Pick<Action, 'label' | 'opensForm'> {
  readonly command: string;
  readonly style?: 'primary' | 'danger';
}

export function toStoredCard({
  actions,
  undo: _undo,
  awaitedCopy: _copy,
  whenCancelled: _cancelled,
  ...card
}: Card): StoredCard {
  const steps = card.steps?.map((step) =>
    step.state === 'unverifiable' ? { ...step, state: storedStepStates.unverifiable } : step,
  );
  return { ...card, ...(steps && { steps }), ...(actions && { actions: actions.map(toStoredAction) }) };
}

function toStoredAction({ confirms, ...action }: Action): StoredAction {
  return { ...action, command: action.command.line, ...(confirms && { style: 'danger' }) };
}

export function fromStoredCard({ steps, actions, ...card }: StoredCard): Card {
  const restored = steps?.map(
    ({ state, ...step }): Step => ({
      ...step,
      state: state === storedStepStates.unverifiable ? 'unverifiable' : state,
    }),
  );
  return {
    ...card,
    ...(restored && { steps: restored }),
    ...(actions && { actions: actions.map(fromStoredAction) }),
  };
}

function fromStoredAction({ command, style, ...action }: StoredAction): Action {
  return {
    ...action,
    command: commandFromLine(command),
    ...(style === 'danger' ? { confirms: true } : { style }),
  };
}
