/** Records a leak without the bot, and leaves the replacement to the person's next commands. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { type CommandReply, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import { noteSteps, type PlanStep } from '../../../src/core/plan.ts';
import { listKeys } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { describeBatchScope, formatBullet } from '../../../src/workflows/rotation/batch/cards.ts';
import { type BatchPlan, isRoleItem } from '../../../src/workflows/rotation/batch/state.ts';
import { recordLeak, unrecordedPaths } from '../../../src/workflows/rotation/leaks/record.ts';
import { manualTasks, revocationOf } from './preview.ts';
import { findSources, noteSource } from './sources.ts';

/** A dry run shows what the bot would do. */
export function onlyRecords({ ownCluster, call }: CommandContext): boolean {
  return ownCluster !== undefined && call.isDryRun !== true;
}

/** The card is always red, because every leaked value is still in use. */
export async function recordOnly(context: CommandContext, plan: BatchPlan): Promise<CommandReply> {
  for (const source of await findSources(context, plan)) noteSource(context, { ...source, mayReport: false });
  const { state, manual, leakedRoles, leakedObjects } = plan;
  const scope = describeBatchScope(state.scope);
  const revocations = manual.flatMap(revocationOf);
  const steps = unrecordedPaths(state).map(
    ({ path, view = context.view }): PlanStep => ({
      action: 'save-metadata',
      name: `${context.fleet.viewOf(view).vault.mount}/${path}`,
      settings: { leaked: state.keys === undefined ? 'every key' : listKeys(state.keys) },
    }),
  );
  if (steps.length > 0) context.reviewPlan([...noteSteps(state.scope, revocations), ...steps]);
  // Only the bot can store the leak of a role or an object.
  const { unlisted, others } = await recordLeak(
    context,
    { ...plan, leakedRoles: [], leakedObjects: [] },
    false,
  );
  const gaps = [
    ...(unlisted ? [`Couldn’t record ${unlisted.target}: ${unlisted.error}.`] : []),
    ...[...new Set([...leakedRoles, ...leakedObjects].map(({ target }) => target))].map(
      (target) => `Only the bot can record all of the leak in ${target}.`,
    ),
  ];
  const rotations = state.rotations
    .flatMap((each) => (isRoleItem(each) ? [] : each))
    .map(
      ({ target, path, properties }): Text => [
        'Run ',
        botCommand('secret rotate', { target, properties, path }),
      ],
    );
  const { refused = [], accepted = [] } = Object.groupBy(manual, ({ cause }) =>
    cause === 'refused' ? cause : 'accepted',
  );
  const isRecorded = steps.length > 0 && gaps.length === 0 && others === undefined;
  return {
    isLeakRecorded: isRecorded,
    card: {
      state: 'failure',
      title: isRecorded
        ? `Recorded the leak in ${scope}, but nothing is replaced yet`
        : `The leak in ${scope} isn’t fully recorded, and nothing is replaced`,
      lines: [
        ...revocations,
        ...gaps,
        ...rotations,
        ...manualTasks({ ...plan, manual: accepted, state: { ...state, others } }),
        ...refused.map(({ what, next }) => formatMarkup(formatBullet(what, next))),
        ['For each key’s next step, run ', botCommand('secret todo', {})],
      ],
    },
  };
}
