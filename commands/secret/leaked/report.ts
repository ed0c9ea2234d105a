/** Previews a leak. Once the user has confirmed, records it and starts the rotations. */

import { asking, type CommandReply } from '../../../src/core/cards/card.ts';
import { shortenNames } from '../../../src/core/request-notes.ts';
import { listInProse, plural } from '../../../src/core/text.ts';
import { start } from '../../../src/engine/start.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { stepsOfWork } from '../../../src/interfaces/dispatcher/plan/steps.ts';
import { batchType } from '../../../src/workflows/rotation/batch/batch.ts';
import { describeItem } from '../../../src/workflows/rotation/batch/cards.ts';
import type { BatchRequest } from '../../../src/workflows/rotation/batch/plan.ts';
import { planTypedBatch } from '../../../src/workflows/rotation/batch/start.ts';
import {
  type BatchPlan,
  type BatchState,
  hasManualWork,
} from '../../../src/workflows/rotation/batch/state.ts';
import { withEveryReading } from '../../../src/workflows/rotation/leaks/keys.ts';
import {
  forgetClosedLeaks,
  hasLeakToRecord,
  recordLeak,
} from '../../../src/workflows/rotation/leaks/record.ts';
import { withoutLaterItems } from '../../../src/workflows/rotation/leaks/since-preview.ts';
import { isPartlyFrozen } from './freeze.ts';
import { leakPreviewCard } from './preview.ts';
import { onlyRecords, recordOnly } from './record-only.ts';
import { recipientQuestion } from './sops-files.ts';
import { findSources, noteSource, reportAtSources } from './sources.ts';

export async function reportLeak(
  context: CommandContext,
  { confirm = false, ...request }: Omit<BatchRequest, 'isLeak'> & { readonly confirm?: boolean | undefined },
): Promise<CommandReply> {
  const scopes = await withEveryReading(context, request);
  const { plan, before, outline } = await planTypedBatch(context, { ...request, scopes, isLeak: true });
  if (onlyRecords(context)) return recordOnly(context, plan);
  const { keys: key, ...flags } = request;
  const question = recipientQuestion(plan, { ...flags, key });
  if (question !== undefined) return asking(question);
  const { state } = plan;
  const planned = { kind: batchType.kind, state, ...outline };
  const isFrozen = await isPartlyFrozen(context, plan);
  const sources = await findSources(context, plan);
  const canRecord = hasLeakToRecord(context, plan);
  if (!confirm || !canRecord) {
    for (const source of sources) noteSource(context, source);
    const steps = await stepsOfWork(context, planned);
    const frozen = steps.filter(({ action, reason }) => action === 'skip' && reason === 'frozen');
    const card = leakPreviewCard(plan, {
      before,
      canRecord,
      isFrozen,
      frozen: new Set(frozen.map(({ name }) => name)),
    });
    const isRefused = confirm && hasManualWork(state);
    return { card: isRefused ? { ...card, state: 'warning' } : card, planned, plan: steps };
  }
  const record = async (covered: BatchPlan, from: typeof sources): ReturnType<typeof recordLeak> => {
    const outcome = await recordLeak(context, covered);
    await reportAtSources(context, covered, from);
    return outcome;
  };
  // Only the rotations ask again if the plan has changed.
  await context.reviewWork(planned, async () => {
    const shown = withoutLaterItems(plan);
    if (!hasLeakToRecord(context, shown)) return `The leak isn’t recorded yet.${describeLater(plan)}`;
    return describeRecord(plan, await record(shown, await findSources(context, shown)));
  });
  // A freeze stops an operation before its first step, so the leak is recorded before the operation starts.
  const recorded = await record(plan, sources);
  const operationCard = await start({ ...context, outline }, batchType, {
    ...state,
    ...recorded,
    wasFrozen: isFrozen || undefined,
  });
  await forgetClosedLeaks(context, plan);
  return { operationCard };
}

function describeRecord(plan: BatchPlan, { unlisted }: Pick<BatchState, 'unlisted'>): string {
  const recorded =
    unlisted === undefined
      ? 'The leak is on the to-do list.'
      : `The leak in ${unlisted.target} couldn’t be recorded: ${unlisted.error}.`;
  const replaced =
    plan.repeats.length === 0
      ? 'This request hasn’t replaced any value yet.'
      : `Someone has already replaced ${listInProse(shortenNames(plan.repeats.map(describeItem)))}, and the new plan would do that again.`;
  return `${recorded} ${replaced}${describeLater(plan)}`;
}

/** Returns a sentence with a leading space. */
function describeLater({ laterItems }: BatchPlan): string {
  const names = [...new Set(laterItems.map(({ target }) => target))];
  if (names.length === 0) return '';
  const [was, its] = [plural(names.length, 'was', 'were'), plural(names.length, 'its', 'their')];
  return ` ${listInProse(shortenNames(names))} ${was} deployed later, so ${its} values only count as leaked if you run the new plan.`;
}
