/** Closes the leak of a revoked value that the bot can't trace, because a person confirms that no app has it. */

import type { CommandReply } from '../../../src/core/cards/card.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { formatObjectName, type KeyName, namespaceOf } from '../../../src/core/names/names.ts';
import { listKeys } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { LeakedPathRecord } from '../../../src/keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../src/keys/leaks/leaked-paths.ts';
import { assertNotFrozen, namesOfOrphan } from '../leaked/freeze.ts';
import { confirmationAnswer, isNamed, listRemoved, type RevocationRequest } from './orphaned.ts';

/** `target` and `path` are those on the to-do list, which for a copy differ from the record's. */
interface Question extends Pick<LeakedPathRecord, 'target' | 'mount' | 'path'> {
  readonly key: KeyName;
  readonly record: LeakedPathRecord;
  readonly context: CommandContext;
}

export async function confirmUnused(
  context: CommandContext,
  request: RevocationRequest,
): Promise<CommandReply> {
  const { actor, records } = context;
  const all = await findQuestions(context, request);
  const keys = [...new Set(all.map(({ key }) => key))];
  const [first] = all;
  const isOnePath = all.every(({ mount, path }) => mount === first?.mount && path === first.path);
  if (first === undefined || !isOnePath || keys.length !== Math.max(1, new Set(request.keys).size))
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `closing the leak of ${request.target}`,
      problem: 'the to-do list doesn’t ask for that confirmation, or asks about several values',
      next: 'Do the step that the list names first. Then specify the key, and --path if the secret has several.',
    });
  const { target, mount, path, context: own } = first;
  own.permissions.require(actor, 'set', { namespace: namespaceOf(target), path });
  await assertNotFrozen(
    context,
    all.flatMap((each) => [each, each.record]).flatMap((each) => namesOfOrphan(own, each)),
  );
  context.reviewPlan([
    { action: 'save-record', name: `${mount}/${path}`, settings: { unused: listKeys(keys) } },
  ]);
  for (const { record, key } of all)
    await leakedPathsOf(own, records).confirm(
      { path: record.path, target: record.target, by: actor, unused: [key] },
      own,
    );
  return confirmationAnswer(
    context,
    { target, keys },
    ` closed the leak of ${listKeys(keys)} in ${target}`,
    'Chatelaine can’t verify that no app has the revoked value.',
  );
}

async function findQuestions(
  routed: CommandContext,
  request: RevocationRequest,
): Promise<readonly Question[]> {
  return (await listRemoved(routed, () => true))
    .flatMap(({ record, copies, untraced, context }) =>
      [
        ...untraced.map((key) => ({ key })),
        ...copies.flatMap(({ key, path, readers }) =>
          readers.map((each) => ({ key, path, target: formatObjectName(each) })),
        ),
      ].map((each): Question => ({ ...record, ...each, record, context })),
    )
    .filter(
      (each) => isNamed(each, request) && (request.keys.length === 0 || request.keys.includes(each.key)),
    )
    .filter(({ context, target, path }) =>
      context.permissions.allows(context.actor, 'read', { namespace: namespaceOf(target), path }),
    );
}
