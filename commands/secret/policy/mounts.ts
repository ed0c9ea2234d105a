/** `secret policy --rereads`: records whether the apps that mount a secret reread the file. */

import { keepsPreviousValue } from '../../../src/changes/delivery/plan/restart-decision.ts';
import { assumedMountStep, objectNamer } from '../../../src/changes/delivery/plan-steps.ts';
import { formatWorkload } from '../../../src/changes/delivery/state.ts';
import { recipientsOfKeys } from '../../../src/changes/holders/recipients.ts';
import { followsAnswer, mayRereadFile, mountsValue } from '../../../src/changes/reading/reading.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { formatPlainName, isOutsideRequest } from '../../../src/core/names/locate.ts';
import type { VaultPath } from '../../../src/core/names/names.ts';
import { type PlanStep, planSettings } from '../../../src/core/plan.ts';
import type { Workload } from '../../../src/core/ports/workloads.ts';
import { nameOrCount, plural } from '../../../src/core/text.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { saveAnswers } from '../../../src/interfaces/dispatcher/plan/mounts.ts';
import { mountAnswersPatch } from '../../../src/keys/metadata/mount-answers.ts';
import { previewHistory } from '../../../src/keys/metadata/update.ts';
import { managedKeysAt } from '../../../src/keys/selection/issuer-entries.ts';
import { type AnswerTarget, findAnsweredPath } from './answered-path.ts';
import type { ScheduledKeys } from './obstacles.ts';

export interface RereadsRequest extends AnswerTarget {
  readonly rereads: boolean;
  readonly workload?: string | undefined;
}

export async function changeMountAnswer(
  context: CommandContext,
  request: RereadsRequest,
): Promise<CommandReply> {
  const { vault, call, view } = context;
  const { rereads } = request;
  const { secret, path } = await findAnsweredPath(context, request, 'rereads');
  const chosen = chooseWorkloads(context, secret.name, path, request);
  for (const { namespace } of chosen)
    context.permissions.require(context.actor, 'policy', { namespace, path });
  // A dry run must fail too if the metadata is full.
  previewHistory(await vault.metadata(path, call), (metadata) =>
    mountAnswersPatch(metadata, view, chosen, rereads),
  );
  const name = `${vault.mount}/${path}`;
  context.reviewPlan(
    chosen.map((each) => ({
      action: 'save-metadata',
      name,
      settings: planSettings({ rereads, workload: formatWorkload(each) }),
    })),
  );
  await saveAnswers(
    context,
    chosen.map((each) => ({ view, path, workload: each })),
    rereads,
  );
  return {
    card: { ...answerCard(secret.name, chosen, rereads), details: [`Saved in the metadata of ${name}.`] },
  };
}

function answerCard(target: string, workloads: readonly Workload[], rereads: boolean): Card {
  const names = nameOrCount(workloads.map(formatWorkload), 'workload');
  const { length } = workloads;
  if (rereads)
    return {
      state: 'success',
      title: `Recorded that ${names} ${plural(length, 'rereads its mounted file', 'reread their mounted files')}`,
      lines: [
        'Chatelaine can’t check this. It still restarts a server that it knows to read the value only when it starts.',
      ],
    };
  const restart = botCommand('secret sync', { target, restart: true });
  return {
    state: 'success',
    title: `${names} will be restarted after every change`,
    lines: [['Running pods may still have an earlier value. To restart them now, run ', restart, '.']],
    actions: [{ label: 'Restart', command: restart }],
  };
}

/** Without `--workload`, returns all that the actor can see. Throws bad-argument. */
function chooseWorkloads(
  { secrets, secretSync, permissions, actor, view }: CommandContext,
  target: string,
  path: VaultPath,
  { workload: name, rereads }: RereadsRequest,
): readonly Workload[] {
  const namesOf = (each: Workload): readonly string[] => [
    `${each.kind.toLowerCase()}/${each.name}`,
    each.name,
    formatPlainName(each),
  ];
  const visible = uniqueBy(
    secrets
      .consumersOf(secretSync.readersOf(path))
      .map(({ workload }) => workload)
      .filter((each) => (rereads ? followsAnswer(each) : mountsValue(each)) && !isOutsideRequest(view, each))
      .filter(({ namespace }) => permissions.allows(actor, 'read', { namespace }))
      .filter((each) => name === undefined || namesOf(each).includes(name)),
    formatWorkload,
  );
  const maySave = ({ namespace }: Workload): boolean =>
    permissions.allows(actor, 'policy', { namespace, path });
  const needsAnswer = (each: Workload): boolean =>
    mayRereadFile(each) && (each.mostlyRereads !== true || maySave(each));
  // A workload that needs no answer mustn't make the command fail for one that does.
  const isSpare = (each: Workload): boolean => !needsAnswer(each) && (name !== undefined || !maySave(each));
  const chosen = visible.some(needsAnswer) ? visible.filter((each) => !isSpare(each)) : visible;
  const isAmbiguous = name !== undefined && new Set(chosen.map((each) => namesOf(each).join())).size > 1;
  if (chosen.length > 0 && !isAmbiguous) return chosen;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `changing the policy of ${target}`,
    problem: isAmbiguous
      ? `the workload could be ${chosen.map(formatWorkload).join(' or ')}`
      : `Chatelaine found no ${name === undefined ? '' : 'such '}workload that mounts the secret and needs an answer`,
    next: isAmbiguous
      ? 'Give --workload as KIND/NAME or NAMESPACE/NAME.'
      : `${rereads ? 'It needs none if Reloader restarts the workload. ' : ''}To list the workloads, run ${commandExample('secret uses', { target })}.`,
  });
}

/** Returns a step for each workload that a scheduled rotation of these keys would leave running on an assumption. */
export async function assumedMountSteps(
  context: CommandContext,
  { target, path, keys }: ScheduledKeys,
): Promise<readonly PlanStep[]> {
  // A rotation at an issuer restarts every workload.
  const generated = keys.filter((key) => !managedKeysAt(context, path).includes(key));
  const mounts = context.secrets.consumersOf(context.secretSync.readersOf(path));
  if (generated.length === 0 || !mounts.some(({ workload }) => mayRereadFile(workload))) return [];
  const { consumers } = await recipientsOfKeys(context, { path, keys: generated });
  const objectOf = objectNamer({ target }, context);
  return consumers
    .map(({ workload }) => workload)
    .filter((each) => mayRereadFile(each) && each.restartedBy.who === 'bot' && !keepsPreviousValue(each))
    .map((each) => assumedMountStep(each, path, context, objectOf(each)));
}
