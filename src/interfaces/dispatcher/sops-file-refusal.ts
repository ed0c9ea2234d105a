/** Explains why a command for secrets from Vault doesn't work for a bootstrap secret, and what does. */

import { type Message, say, storedCommand, suggest } from '../../core/cards/message.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { ageKeyRunbook } from '../../core/formats/sops/summary.ts';
import { shellPath } from '../../core/names/git.ts';
import { type CatalogSource, prefetchCatalog } from '../../workflows/bootstrap/catalog.ts';
import { visibleSecretsNamed } from '../../workflows/bootstrap/find.ts';
import { type BootstrapSecret, isFromGit } from '../../workflows/bootstrap/secret.ts';
import type { Command } from './command.ts';

/** Always throws: `error` itself, unless it is about the name of a bootstrap secret that the actor may read. */
export async function refuseSopsFile(
  source: CatalogSource,
  command: Command,
  error: unknown,
): Promise<never> {
  if (command.acceptsSopsFiles === true || !isKnownError(error, 'no-such-secret', 'bad-argument'))
    throw error;
  const { words: [typed] = [], form } = error.unknownNames ?? {};
  if (typed === undefined || form !== 'secret') throw error;
  const named = visibleSecretsNamed(source, await prefetchCatalog(source)(), typed).filter(isFromGit);
  const [secret, another] = named;
  if (secret === undefined) throw error;
  const name = another === undefined ? secret.name : typed;
  const status = say`For its file and its workloads, run ${suggest('secret status', { target: name })}.`;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `running /${command.name}`,
    problem: `${name} is stored in Git, and this command only works for secrets from Vault`,
    next: another === undefined ? say`${stepFor(command, secret)} ${status}` : status,
  });
}

function stepFor({ name: command }: Command, { name, path, isAgeKey }: BootstrapSecret): Message | string {
  if (command === 'secret history')
    return path === undefined
      ? 'Its history is that of its file.'
      : `To see who changed it, run ${storedCommand(shell`git log --follow -- ${shellPath(path)}`)} in a clone.`;
  if (command === 'secret get') return 'Only someone with its age key can decrypt it.';
  if (isAgeKey) return `To replace it, follow ${ageKeyRunbook}.`;
  if (command === 'secret undo')
    return 'To go back to an earlier value, revert its commit, and restart its workloads once that is applied.';
  return say`To replace a value, run ${suggest('secret rotate', { target: name })}.`;
}
