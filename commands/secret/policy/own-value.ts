/** `secret policy --own-value`: records or withdraws a person's confirmation that an override isn't a copy of the secret. */

import { possibleChanges } from '../../../src/changes/delivery/plan/recipients.ts';
import { findOverriddenKeys, toOwnValue } from '../../../src/changes/overrides/find.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { isOutsideRequest, locate, qualifiedNamespace } from '../../../src/core/names/locate.ts';
import type { VaultPath } from '../../../src/core/names/names.ts';
import { planSettings } from '../../../src/core/plan.ts';
import type { MetadataChange } from '../../../src/core/ports/vault.ts';
import { listInProse } from '../../../src/core/text.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import {
  findOwnValues,
  type OverriddenVariable,
  type OwnValue,
  ownValuesPatch,
  withdrawOwnValuesPatch,
} from '../../../src/keys/metadata/own-values.ts';
import { previewHistory, updateHistory } from '../../../src/keys/metadata/update.ts';
import { findLeaves, readKeyTree } from '../../../src/keys/selection/nested.ts';
import { type AnswerTarget, findAnsweredPath } from './answered-path.ts';

export interface OwnValueRequest extends AnswerTarget {
  readonly ownValue: boolean;
  readonly workload: string;
  readonly variable: string;
}

export async function changeOwnValue(
  context: CommandContext,
  request: OwnValueRequest,
): Promise<CommandReply> {
  const { vault, call } = context;
  const { target, ownValue, workload, variable } = request;
  const { secret, path } = await findAnsweredPath(context, request, 'own-value');
  const metadata = await vault.metadata(path, call);
  const all = ownValue ? await findOverrides(context, path) : findOwnValues(metadata, variable);
  const chosen = choose(context, secret, { ...request, path }, all);
  const change: MetadataChange = (newest) =>
    ownValue ? ownValuesPatch(newest, chosen) : withdrawOwnValuesPatch(newest, chosen);
  // A dry run must fail too if the metadata is full.
  previewHistory(metadata, change);
  const settings = planSettings({ 'own-value': ownValue, workload, variable });
  context.reviewPlan([{ action: 'save-metadata', name: `${vault.mount}/${path}`, settings }]);
  await updateHistory(context, path, change);
  const names = listInProse([
    ...new Set(chosen.map((each) => `${each.kind} ${each.namespace}/${each.name}`)),
  ]);
  const details = [`Saved in the metadata of ${vault.mount}/${path}.`];
  if (!ownValue) {
    const title = `Withdrew the confirmation that ${names} has its own ${variable}`;
    return { card: { state: 'success', title, details } };
  }
  const withdraw = botCommand('secret policy', { target, path, workload, variable, ownValue: false });
  const sync = botCommand('secret sync', { target: secret.name });
  return {
    card: {
      state: 'success',
      title: `Recorded that ${names} has its own ${variable}`,
      lines: [
        'Chatelaine can’t check this. If it is a copy after all, the old value will stay in use after a rotation or a leak.',
        ['To finish an unverified change, run ', sync, '.'],
        ['To withdraw your confirmation, run ', withdraw, '.'],
      ],
      actions: [{ label: 'Sync', command: sync, style: 'primary' }],
      details,
    },
  };
}

async function findOverrides(context: CommandContext, path: VaultPath): Promise<readonly OwnValue[]> {
  const { vault, secretSync, call, view } = context;
  const tree = await readKeyTree(vault, path, call);
  // One key of a path can override another, which only shows if they change separately.
  const effects = await Promise.all(
    findLeaves(tree).names.map((key) => secretSync.predictEffects({ path, keys: [key], tree }, vault, call)),
  );
  return effects
    .flatMap((each) => findOverriddenKeys(context, possibleChanges(each)))
    .map((each) => toOwnValue(view, each));
}

/** Only considers the target's namespace, so that nobody answers for another team's workload. Throws bad-argument. */
function choose<Item extends OverriddenVariable>(
  { view, permissions, actor }: CommandContext,
  secret: Secret,
  { path, workload, variable, ownValue }: OwnValueRequest & { readonly path: VaultPath },
  all: readonly Item[],
): readonly Item[] {
  const { namespace } = locate(view, secret.target);
  const nearby = all.filter(
    (each) => locate(view, each).namespace === namespace && !isOutsideRequest(view, each),
  );
  const kindAndName = ({ kind, name }: Item): string => `${kind.toLowerCase()}/${name}`;
  const chosen = nearby.filter(
    (each) =>
      each.variable === variable &&
      [kindAndName(each), each.name, `${namespace}/${each.name}`].includes(workload),
  );
  for (const each of chosen)
    permissions.require(actor, 'policy', { namespace: qualifiedNamespace(locate(view, each)), path });
  const meant = [...new Set(chosen.map(kindAndName))];
  if (meant.length === 1) return chosen;
  const missing = ownValue ? 'override of' : 'confirmation for';
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `changing the policy of ${secret.name}`,
    problem:
      meant.length === 0
        ? `Chatelaine found no ${missing} that variable in that workload`
        : `the workload could be ${listInProse(meant)}`,
    next:
      meant.length === 0
        ? `Check --workload and --variable. To list the overrides, run ${commandExample('secret uses', { target: secret.name })}.`
        : 'Give --workload as KIND/NAME.',
  });
}
