/** Takes leaks off the to-do list because a person confirms that they are dealt with. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { count, listInProse } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { rememberOpenLeaks } from '../../../src/workflows/bootstrap/past-leaks.ts';
import { mountsToSearch } from '../../../src/workflows/rotation/batch/mounts.ts';
import { selectSecrets } from '../../../src/workflows/rotation/batch/selection.ts';
import type { LeakScope } from '../../../src/workflows/rotation/leaks/keys.ts';
import { showAllWork } from '../../../src/workflows/todo/cards.ts';
import { assertNotFrozen } from './freeze.ts';
import { findLatestReport, findUnconfirmedLeaks } from './reported.ts';
import { checkReplacedFiles } from './sops-files.ts';

const ways = {
  replaced: {
    find: findUnconfirmedLeaks,
    nothing: 'no leaked certificate, file or similar value is waiting for your confirmation',
    question: (values: string) => `Have you replaced ${values}?`,
    caution: 'Chatelaine can’t check this. Only confirm if the leaked values no longer work.',
    label: 'Confirm replacement',
    done: (values: string) => ` replaced ${values}`,
  },
  withdraw: {
    find: findLatestReport,
    nothing: 'no leak that you may withdraw is on record',
    question: (values: string) => `Withdraw the latest report, of ${values}?`,
    caution: 'Only do this if the report was a mistake. Values that were already replaced stay replaced.',
    label: 'Withdraw report',
    done: (values: string) => ` withdrew the report of ${values}`,
  },
};

interface CloseRequest extends LeakScope {
  readonly way: keyof typeof ways;
  readonly confirm?: boolean | undefined;
}

const maxListed = 25;

/** Without a preview, a word that selects something keeps its meaning. A repeated command would close another leak. */
function unknownScopes(context: CommandContext, scopes: LeakScope['scopes']): LeakScope['scopes'] {
  const { contexts } = mountsToSearch(context, scopes);
  return scopes.filter((scope) => contexts.every((each) => selectSecrets(each, scope).length === 0));
}

export async function closeLeaks(
  context: CommandContext,
  { way, scopes, keys, confirm }: CloseRequest,
): Promise<CommandReply> {
  const { find, nothing, question, caution, label, done } = ways[way];
  const leaks = await find(context, { scopes, keys });
  if (leaks.length === 0)
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `closing the leak in ${listInProse(scopes)}`,
      problem: nothing,
      next: 'The to-do list shows the open leaks.',
      unknownNames: { words: confirm === true ? unknownScopes(context, scopes) : scopes, form: 'scope' },
    });
  await assertNotFrozen(
    context,
    leaks.flatMap(({ touched }) => touched),
  );
  const objects = way === 'replaced' ? leaks.flatMap(({ object }) => object ?? []) : [];
  const remarks = await checkReplacedFiles(context, objects);
  const values = count(leaks.length, 'leaked secret');
  const lines = [
    ...leaks
      .slice(0, maxListed)
      .map(({ what, reportedAt }) => [`• ${what}, reported `, { time: reportedAt }]),
    ...(leaks.length > maxListed ? [`… and ${leaks.length - maxListed} more.`] : []),
    ...remarks,
  ];
  const plan = leaks.map(({ step, reportedAt }) => ({ ...step, settings: { [way]: reportedAt } }));
  if (confirm !== true) {
    const command = botCommand('secret leaked', { scopes, key: keys, [way]: true, confirm: true });
    const actions = [{ label, command, confirms: true } as const];
    return { card: { state: 'info', title: question(values), lines: [...lines, caution], actions }, plan };
  }
  context.reviewPlan(plan);
  await rememberOpenLeaks(context.records, objects, context.clock.now(), context.call);
  for (const leak of leaks) await leak.close();
  return {
    card: {
      state: 'success',
      title: ['Recorded that ', { person: context.actor }, done(values)],
      lines,
      actions: [showAllWork],
    },
  };
}
