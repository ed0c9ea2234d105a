/** The guards for a key that gets its first value. */

import { findDroppedVersion } from '../../../changes/checks/dropped-versions.ts';
import { checkPinsSurvive } from '../../../changes/checks/path-checks.ts';
import { describeDroppedVersion } from '../../../changes/write/state.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { plural, quoteIfWord } from '../../../core/text.ts';
import { answerForNewKey, answersAt } from '../../../keys/answer/read.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import { keysNamedByReaders, keysUsedByTemplates } from '../../../keys/selection/select.ts';
import { isNamedLikeDatabaseLogin } from '../../first-values/offer/keys.ts';
import { createFirstValueCheck } from '../../proposals/first-values.ts';
import type { Guard, GuardFinding } from '../guard.ts';

/** Refuses a key whose pull request is waiting for its approval. */
export const approval: Guard = async ({ creations }, context) => {
  for (const { path, keys } of creations) await createFirstValueCheck(context)(path, keys, context.call);
  return [];
};

/** Finds a version that an added key would push out. Any other write is bound to the version that its plan checked. */
export const limits: Guard = async ({ creations, target }, context) => {
  const additions = creations.filter(({ how, metadata }) => how === 'add' && metadata.currentVersion > 0);
  const found = additions.map(async ({ path, metadata }): Promise<readonly GuardFinding[]> => {
    assertNoRefusal([checkPinsSurvive(context, path, metadata)], `adding to ${target}`);
    const mountLimit = await context.vault.mountMaxVersions(context.call);
    const dropped = await findDroppedVersion(context, { path, metadata, mountLimit, count: 1 });
    if (dropped === undefined) return [];
    const names = [describeDroppedVersion(dropped)];
    return [{ code: 'drops-version', subject: `${path} ${dropped.version}`, names }];
  });
  return (await Promise.all(found)).flat();
};

/** The bot can't tell a new app from a restored one, whose data needs its old encryption keys and database passwords. */
export const oldData: Guard = async ({ creations, target }, context) =>
  creations.flatMap((creation) => {
    const { path, generated, existing, encryptionKeys = [] } = creation;
    const readers = context.secretSync.readersOf(path);
    const awaited = [...keysNamedByReaders(readers, path, existing), ...keysUsedByTemplates(readers, path)];
    const answers =
      readers.length === 0
        ? generated.map((key) => answerForNewKey(target, key))
        : answersAt(context, { ...creation, target }, generated);
    const keys = answers
      .filter(
        (each) =>
          each.appearance.kind === 'data' ||
          encryptionKeys.includes(each.key) ||
          (awaited.includes(each.key) && isNamedLikeDatabaseLogin(each)),
      )
      .map(({ key }) => key);
    const label = `Yes, enter the old ${plural(keys.length, 'value', 'values')}`;
    const way = keys.every((key) => awaited.includes(key))
      ? { instead: { label, command: botCommand('secret set', { target, properties: keys }) } }
      : { advice: ['If it does, name those keys with `--typed` instead, and enter their old values.'] };
    return keys.map((key) => ({
      code: 'old-data',
      subject: `${path} ${key}`,
      names: [quoteIfWord(key)],
      ...way,
    }));
  });
