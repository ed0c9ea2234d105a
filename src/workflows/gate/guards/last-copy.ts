/** The guard against a new key that would replace the last copy of a lost value, which is in a Secret. */

import { findLosses, type Loss } from '../../../changes/lost/find.ts';
import { describeLastCopy, recoveryLines } from '../../../changes/lost/wording.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { findDataKeys } from '../../../keys/answer/data-keys.ts';
import type { Creation, Guard, GuardContext, GuardFinding } from '../guard.ts';

export const lastCopy: Guard = async ({ creations, target }, context) =>
  (await Promise.all(creations.map((each) => findOverwritten(context, each, target)))).flat();

async function findOverwritten(
  context: GuardContext,
  creation: Creation,
  target: string,
): Promise<readonly GuardFinding[]> {
  const { secretSync, permissions, actor, view } = context;
  const { path, keys, existing } = creation;
  const { losses, metadata } = await findLosses(context, secretSync.readersOf(path), path, existing);
  const hit = losses.filter((each) => each.isWholePath || each.keys.some((key) => keys.includes(key)));
  const isVisible = ({ reader: { namespace } }: Loss): boolean =>
    permissions.allows(actor, 'read', { namespace });
  const shown = hit.find(isVisible);
  const advice = shown === undefined ? [] : await recoveryLines(shown, context, metadata);
  return hit.map((loss) => {
    // The other keys of a hidden ExternalSecret stay hidden.
    const own = loss.keys.filter((key) => keys.includes(key));
    return {
      code: mayLoseEncryptionKey(context, loss, creation) ? 'encryption-key-lost' : 'value-lost',
      subject: `${formatFullName(view, loss.reader)} ${path} ${loss.isWholePath}`,
      names: [isVisible(loss) ? describeLastCopy(loss) : describeLastCopy({ ...loss, keys: own }, true)],
      advice: loss === shown ? advice : [],
      instead: { label: 'Status', command: botCommand('secret status', { target }) },
    };
  });
}

function mayLoseEncryptionKey(
  context: GuardContext,
  { reader, path, keys, isWholePath }: Loss,
  { keys: created, metadata }: Creation,
): boolean {
  const lost = isWholePath ? [...keys, ...created] : keys.filter((key) => created.includes(key));
  const users = isWholePath ? context.workloads.workloadsUsing(reader.namespace, reader.targetSecret) : [];
  const { marked, suspected } = findDataKeys(context, { path, metadata }, lost);
  return (
    marked.length + suspected.length > 0 || users.some(({ encryptionKeys }) => encryptionKeys !== undefined)
  );
}
