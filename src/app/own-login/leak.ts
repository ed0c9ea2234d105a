/** Tells someone without the bot how to replace a leaked value, because `secret leaked` can't do it for them. */

import type { Card } from '../../core/cards/card.ts';
import { commandExample } from '../../core/cards/message.ts';
import { isPasswordLike, isValueInsteadOfName } from '../../core/value-shapes.ts';
import type { RawArguments } from '../../interfaces/dispatcher/arguments/raw.ts';
import { isDryRun } from '../../interfaces/dispatcher/plan/flags.ts';

/** Returns undefined unless the request reports a leak. Its commands must be formatted with `keepsNewValue`. */
export function leakAdvice(name: string, rawArgs: RawArguments): Card | undefined {
  if (name !== 'secret leaked' || isDryRun(rawArgs) || rawArgs['withdraw'] || rawArgs['replaced'])
    return undefined;
  const { target, properties } = subjectOf(rawArgs);
  const lines = [
    '1. If a vendor issued the key, revoke it there now. To list the keys and their vendors, add --dry-run.',
    `2. Generate a new value: ${commandExample('secret rotate', { target, properties })}`,
    `   Or enter one, such as the vendor’s: ${commandExample('secret set', { target, properties })}`,
    '3. If the app then fails, don’t undo the change. That would bring the leaked value back, without a warning.',
    `4. Old versions in Vault still hold the leaked value. Once the app works, delete them there. To list them, run ${commandExample('secret history', { target })}`,
    'Nothing was changed or recorded. Handling a leak requires a running bot, which `chatelaine init` installs. If you have one, use Slack or --config FILE.',
  ];
  return {
    state: 'failure',
    title: 'Without the bot, you have to replace a leaked value yourself',
    lines,
  };
}

/** A wider scope gets placeholders. So does a word that may be the leaked value itself. */
function subjectOf({ scopes, key }: RawArguments): { target: string; properties: readonly string[] } {
  const [first = '', ...rest] = [scopes ?? [], key ?? []].flat().map(String);
  const isKey = (word: string): boolean =>
    /^\w[\w.-]*$/.test(word) && !isValueInsteadOfName(word) && !isPasswordLike(word);
  const isOneSecret = /^[a-z\d-]+\/[a-z\d.-]+$/.test(first) && !rest.some((word) => word.includes('/'));
  return {
    target: isOneSecret ? first : 'NAME',
    properties: isOneSecret && rest.length > 0 && rest.every(isKey) ? rest : ['KEY'],
  };
}
