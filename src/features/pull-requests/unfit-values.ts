/** Finds and describes the kept values that have leaked, were revoked or have expired since they were requested. */

import { readMetadataIfAny } from '../../changes/holders/read-path.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import { sentence, type Text } from '../../core/cards/card.ts';
import { listKeys, plural } from '../../core/text.ts';
import { existingKeyNames } from '../../keys/selection/existing.ts';
import type { ProposalProgress, ProposeState } from '../../workflows/proposals/proposal.ts';
import { describeUnfit, findUnfitValues, keptKeysOf, type UnfitContext } from './plan/repeated-request.ts';

type Unfit = NonNullable<ProposalProgress['unfit']>;

/** Returns undefined if there are none. Throws Vault's and the API server's errors. */
export async function findUnfitKeptValues(
  context: UnfitContext,
  proposal: Pick<ProposeState, 'path' | 'progress' | 'sources'>,
): Promise<Unfit | undefined> {
  const { vault, call } = context;
  const [{ path }, kept] = [proposal, keptKeysOf(proposal)];
  if (path === undefined || kept.length === 0) return undefined;
  const metadata = await readMetadataIfAny(vault, path, call);
  if (metadata === undefined) return undefined;
  const keys = (await existingKeyNames(vault, path, call)).filter((key) => kept.includes(key));
  const unfit = await findUnfitValues(context, { path, metadata }, keys);
  return unfit.length === 0 ? undefined : [...unfit];
}

export function unfitKeys({ unfit = [] }: ProposalProgress): readonly Unfit[number]['key'][] {
  return unfit.map(({ key }) => key);
}

/** `api-key needs a new value` */
export function describeNeed(progress: ProposalProgress): string {
  const keys = unfitKeys(progress);
  return `${listKeys(keys)} ${plural(keys.length, 'needs a new value', 'need new values')}`;
}

export function unfitLines({ unfit = [], where = 'Vault' }: ProposalProgress): readonly string[] {
  if (unfit.length === 0) return [];
  const byCause = [...Map.groupBy(unfit, ({ cause }) => cause).values()];
  return byCause.flatMap(([first, ...others]) =>
    first === undefined
      ? []
      : `${sentence(describeUnfit(first, where))}${others.length === 0 ? '' : ` The same goes for ${listKeys(others.map(({ key }) => key))}.`}`,
  );
}

/** `set` only finds a secret whose ExternalSecret is in the cluster. */
export function replaceLine(progress: ProposalProgress, when = ''): Text {
  const properties = unfitKeys(progress);
  return [
    `Replace ${plural(properties.length, 'it', 'them')}${when}: `,
    botCommand('secret set', { target: progress.target, properties }),
  ];
}

/** The repository may be public, so this names neither the Vault path nor the cause. */
export function unfitComment(progress: ProposalProgress): string {
  return `Don’t merge this while ${describeNeed(progress)}. The requester’s message in Slack and \`chatelaine secret todo\` show whether that is still so.`;
}
