/** Tells the user that a flag had no effect. Refusing such a flag would break commands that a release accepted. */

import { listInProse, plural } from './text.ts';

const causes = {
  'not-in-vault': 'this kind of secret isn’t stored in Vault',
  'whole-secret': 'it only selects where to remove single keys, and you are removing the whole secret',
  'edited-by-hand': 'the encrypted file already exists, so you enter the values yourself',
  'no-worker': 'the worker isn’t installed, so you run the rollback yourself',
  'login-switch': 'this command only switches the database user',
} as const;

/** `flags` says for each flag whether it was given in vain. Returns one line, or none. */
export function unusedFlagLines(
  cause: keyof typeof causes,
  flags: Readonly<Record<string, boolean>>,
): string[] {
  const names = Object.keys(flags).flatMap((flag) => (flags[flag] ? `--${flag}` : []));
  if (names.length === 0) return [];
  return [
    `${listInProse(names)} ${plural(names.length, 'has', 'have')} no effect, because ${causes[cause]}.`,
  ];
}
