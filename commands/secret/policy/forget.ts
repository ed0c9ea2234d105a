/** `secret policy --forget-answers`: removes the statements that keep the bot from asking about a key. */

import type { CommandReply } from '../../../src/core/cards/card.ts';
import { count } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { describeStatement } from '../../../src/keys/answer/reason.ts';
import {
  formatStatement,
  readStatements,
  type Statement,
  withdrawnStatementsPatch,
} from '../../../src/keys/metadata/answers.ts';
import { updateHistory } from '../../../src/keys/metadata/update.ts';
import { type AnswerTarget, findAnsweredPath } from './answered-path.ts';

export async function forgetAnswers(context: CommandContext, request: AnswerTarget): Promise<CommandReply> {
  const { vault, permissions, actor, call } = context;
  const { keys } = request;
  const { secret, path } = await findAnsweredPath(context, request, 'forget-answers');
  permissions.require(actor, 'policy', { namespace: secret.target.namespace, path });
  const isNamed = ({ key }: Statement): boolean => keys.length === 0 || keys.includes(key);
  const found = readStatements(await vault.metadata(path, call)).filter(isNamed);
  context.reviewPlan(
    found.map((each) => ({
      action: 'save-metadata',
      name: `${vault.mount}/${path}`,
      keys: [{ name: each.key }],
      settings: { 'forget-answers': formatStatement(each) },
    })),
  );
  if (found.length === 0)
    return { card: { state: 'info', title: `Found no saved answers to remove for ${secret.name}` } };
  await updateHistory(context, path, (newest) => withdrawnStatementsPatch(newest, isNamed));
  return {
    card: {
      state: 'success',
      title: `Removed ${count(found.length, 'saved answer')} for ${secret.name}`,
      lines: [
        ...found.map((each) => `Removed: ${describeStatement(each)}`),
        'Commands will ask again, and the schedule skips a key until its question is answered.',
      ],
    },
  };
}
