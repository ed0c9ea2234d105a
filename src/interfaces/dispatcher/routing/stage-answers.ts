/** Joins the answers of a read-only command for a secret that has its own value in each cluster. */

import type { Card, CardState, CommandReply, Text } from '../../../core/cards/card.ts';
import { targetCommandsInCard } from '../../../core/cards/commands.ts';
import { errorCard } from '../../../core/cards/error-card.ts';
import { isKnownError, isTransient } from '../../../core/errors.ts';
import type { Stage } from '../../../core/ports/fleet.ts';
import { factsInVault, joinFacts } from '../../../core/result/facts.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';

interface StageReply extends Pick<CommandReply, 'facts'> {
  readonly stage: Stage;
  readonly card: Card;
}

/** From the worst to the best. Any other state is better than these. */
const statesByConcern: readonly CardState[] = ['failure', 'warning', 'waiting', 'info'];

/**
 * Runs the command for each cluster's secret, and joins the answers. A transient error becomes a warning for that
 * cluster, so that one outage doesn't hide the other answers. Any other error is thrown.
 */
export async function answerEachStage(
  stages: readonly Stage[],
  run: (stage: Stage) => Promise<CommandReply>,
): Promise<CommandReply> {
  const answers = await Promise.all(
    stages.map(async (stage): Promise<StageReply> => {
      try {
        const { card = { state: 'info', title: stage.target }, facts } = await run(stage);
        return { stage, card: markCommands(stage, card), facts };
      } catch (error) {
        if (!isTransient(error)) throw error;
        const card = errorCard(error, undefined, `Can’t check ${stage.target}`);
        const source = isKnownError(error, 'kubernetes-unreachable', 'cache-not-ready') ? 'cluster' : 'vault';
        return {
          stage,
          card: { ...markCommands(stage, card), state: 'warning' },
          facts: () => ({ unchecked: [source], upToDate: false }),
        };
      }
    }),
  );
  const name = stages[0]?.name ?? '';
  return { card: joinCards(name, answers), facts: () => joinStageFacts(name, answers) };
}

function markCommands({ view }: Stage, card: Card): Card {
  return targetCommandsInCard(card, { vault: view.vault });
}

/** Joins the clusters' cards into one. It gets the worst of their states, so it is green only if all of them are. */
function joinCards(name: string, answers: readonly StageReply[]): Card {
  const states = answers.map(({ card }) => card.state);
  return {
    state: statesByConcern.find((state) => states.includes(state)) ?? states[0] ?? 'info',
    title: `${name} exists in ${answers.length} clusters, each with its own value`,
    lines: answers.flatMap(({ card: { title, lines = [] } }) => [title, ...lines]),
    details: answers.flatMap(detailsOfStage),
    actions: answers.flatMap(({ stage, card: { actions = [] } }) =>
      actions.slice(0, 1).map((action) => ({ ...action, label: `${action.label} (${stage.cluster})` })),
    ),
  };
}

function detailsOfStage({ stage, card: { fields = [], details = [] } }: StageReply): readonly Text[] {
  const lines = [...fields.map(({ label, value }): Text => [`${label}: `, ...[value].flat()]), ...details];
  return lines.length === 0 ? [] : [`In ${stage.cluster}:`, ...lines];
}

function joinStageFacts(secret: string, answers: readonly StageReply[]): ResultFacts {
  const all = answers.map(({ stage, facts }) => factsInVault(stage.view.vault, facts?.() ?? {}));
  const hasVerdict =
    all.some(({ upToDate }) => upToDate === true) || all.every(({ upToDate }) => upToDate === false);
  return {
    ...joinFacts(all),
    secret,
    ...(hasVerdict && { upToDate: all.every(({ upToDate }) => upToDate === true) }),
  };
}
