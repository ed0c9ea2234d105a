/** The guard against new values for an app that has data from before. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { plural, quoteIfWord } from '../../../core/text.ts';
import { answerForNewKey, answersAt } from '../../../keys/answer/read.ts';
import { keysNamedByReaders, keysUsedByTemplates } from '../../../keys/selection/select.ts';
import type { Guard } from '../../../workflows/gate/guard.ts';
import { isNamedLikeDatabaseLogin } from '../offer/keys.ts';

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
