/** Finds the command that users mean by a word from another tool, such as `create`. */

import type { Command } from './command.ts';

const synonyms: Readonly<Record<string, readonly string[]>> = {
  'secret new': ['create', 'add', 'generate'],
  'secret undo': ['rollback', 'revert'],
  'secret set': ['put', 'write', 'update', 'edit', 'patch'],
  'secret sync': ['refresh', 'reconcile', 'resync'],
  'secret remove': ['destroy', 'del'],
  'secret status': ['describe', 'info'],
  'secret history': ['log', 'versions'],
  'secret leaked': ['leak', 'revoke'],
  'secret thaw': ['unfreeze', 'resume'],
  'vault snapshot': ['backup'],
};

/** Also finds a subcommand that was typed under the other slash command. */
export function findBySynonym(commands: readonly Command[], word: string): Command | undefined {
  return commands.find(({ name }) => name.endsWith(` ${word}`) || synonyms[name]?.includes(word) === true);
}
