/** Makes a printed line of `chatelaine write` start this CLI again, so that a script can run it as it stands. */

import { basename, delimiter, dirname, resolve } from 'node:path';
import type { Card } from '../../core/cards/card.ts';
import { changeShellCommands } from '../../core/cards/commands.ts';
import { withWords } from '../../core/cards/shell-command.ts';
import { quoteForShell } from './shell-commands.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the words that start this CLI from any directory. The arguments are the first two of `process.argv`. */
export function programAsStarted([node = '', script = '']: readonly string[], env: Environment): string {
  if (basename(script) !== 'chatelaine') return [node, script].map(quoteForShell).join(' ');
  return isOnUserPath(script, env) ? 'chatelaine' : quoteForShell(script);
}

/**
 * Whether the user's shell will find the script on PATH later. A `node_modules/.bin` directory is ignored, because
 * npx adds it to PATH only until its command ends.
 */
export function isOnUserPath(script: string, env: Environment): boolean {
  const directory = dirname(script);
  const entries = (env['PATH'] ?? '').split(delimiter).filter((entry) => entry !== '');
  return basename(directory) !== '.bin' && entries.some((entry) => resolve(entry) === directory);
}

/** A copy also gets `--yes`, which a terminal ignores. Without a program, the card stays as it is. */
export function withOwnProgram(card: Card, program: string | undefined): Card {
  if (program === undefined) return card;
  return changeShellCommands(card, (command) =>
    withWords(command, { 'chatelaine write': `${program} write` }, command.copiesFrom ? ' --yes' : ''),
  );
}
