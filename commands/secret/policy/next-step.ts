/** Continues the job after someone has recorded a key's location. */

import { findAnswers } from '../../../src/changes/checks/find-answers.ts';
import { checkPath } from '../../../src/changes/checks/known-refusals.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import type { KeyName } from '../../../src/core/names/names.ts';
import type { SecretMetadata } from '../../../src/core/ports/vault.ts';
import { listKeys } from '../../../src/core/text.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { type NamedKeys, stepsByHand } from '../../../src/keys/answer/cards.ts';
import { type KeysOfPath, surroundingsOf } from '../../../src/keys/answer/read.ts';
import { unknownFormatWarning } from '../../../src/keys/answer/warnings.ts';

export async function nextStep(
  context: CommandContext,
  secret: KeysOfPath & { readonly metadata: SecretMetadata },
  named: Omit<NamedKeys, 'properties'> & { readonly properties: readonly KeyName[] },
): Promise<Pick<Card, 'lines' | 'actions' | 'links'>> {
  const { vault, actor } = context;
  const { path } = secret;
  const keys = named.properties;
  const around = surroundingsOf(context, path);
  const answers = await findAnswers(context, secret, keys);
  if (keys.some((key) => checkPath({ ...secret, ...around, mount: vault.mount, key }))) return {};
  const unknown = answers.flatMap(({ key, how, format }) => (how === 'generate' && !format ? key : []));
  if (answers.every(({ objections }) => objections.length === 0))
    return {
      lines: unknown.length === 0 ? [] : [unknownFormatWarning(listKeys(unknown))],
      actions: [{ label: 'Rotate', command: botCommand('secret rotate', named) }],
    };
  return actor.surface === 'slack' ? stepsByHand(named, answers) : {};
}
