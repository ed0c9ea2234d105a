/** Closes a replaced leak whose users the bot can't see, because a person confirms that nothing has the old value. */

import { readMetadataIfAny } from '../../../src/changes/holders/read-path.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { fallBackOn } from '../../../src/core/errors.ts';
import { listKeys } from '../../../src/core/text.ts';
import { singlePath } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { updateHistory } from '../../../src/keys/metadata/update.ts';
import { findSecretToChange } from '../../../src/keys/selection/choose-path.ts';
import { findUndismissedLeaks } from '../../../src/keys/state/leaks-in-use.ts';
import { setupOf } from '../../../src/keys/state/read.ts';
import { unseenDelivery } from '../../../src/keys/state/record.ts';
import { showAllWork } from '../../../src/workflows/todo/cards.ts';
import { assertNotFrozen, namesOfPath } from '../leaked/freeze.ts';
import type { RevocationRequest } from './orphaned.ts';

/** Returns undefined unless the to-do list asks for this confirmation, for each key that the request names. */
export async function confirmUnseen(
  context: CommandContext,
  request: RevocationRequest,
): Promise<CommandReply | undefined> {
  const { vault, secretSync, permissions, actor, call } = context;
  const secret = await findSecretToChange(context, { ...request, permission: 'set' }).catch(
    fallBackOn(['no-such-secret', 'no-such-property', 'bad-argument'], undefined),
  );
  if (secret === undefined) return undefined;
  const path = singlePath(secret, vault.mount);
  const metadata = await readMetadataIfAny(vault, path, call);
  const setup = setupOf(context, path);
  const asked = (metadata ? findUndismissedLeaks(setup, metadata) : []).flatMap(({ key, hold }) =>
    hold?.waitsFor === 'confirmation' ? key : [],
  );
  const keys = [...new Set(request.keys.length === 0 ? asked : request.keys)];
  const isClear = request.keys.length > 0 ? keys.every((key) => asked.includes(key)) : keys.length === 1;
  if (!isClear) return undefined;
  permissions.require(actor, 'set', { namespace: secret.target.namespace, path });
  await assertNotFrozen(context, namesOfPath(context, path, secretSync.readersOf(path)));
  context.reviewPlan([
    { action: 'save-metadata', name: `${vault.mount}/${path}`, settings: { unused: listKeys(keys) } },
  ]);
  await updateHistory(context, path, unseenDelivery(setup, keys));
  const target = secret.name;
  return {
    card: {
      state: 'success',
      title: [{ person: actor }, ` closed the leak of ${listKeys(keys)} in ${target}`],
      lines: [
        'Chatelaine can’t verify that nothing has the old value. The to-do list has any remaining steps.',
      ],
      actions: [showAllWork, { label: 'Status', command: botCommand('secret status', { target }) }],
    },
    facts: () => ({ secret: target }),
  };
}
