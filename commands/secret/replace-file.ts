/** What `secret rotate`, `secret set` and `secret undo` do with a SOPS file. */

import type { CommandReply } from '../../src/core/cards/card.ts';
import { errorBeforeChange } from '../../src/core/errors.ts';
import { qualifiedName } from '../../src/core/names/locate.ts';
import type { KeyName } from '../../src/core/names/names.ts';
import { listUpTo } from '../../src/core/text.ts';
import { type CommandContext, commandPart } from '../../src/interfaces/dispatcher/command.ts';
import type { FoundSecret } from '../../src/workflows/bootstrap/find.ts';
import type { BootstrapSecret } from '../../src/workflows/bootstrap/secret.ts';
import type { RecipeOptions } from '../../src/workflows/rotation/kinds/definition.ts';

export interface FileReplacement {
  readonly command: 'secret rotate' | 'secret set';
  readonly keys: readonly KeyName[];
  /** Set if the request says to generate the values. */
  readonly format?: RecipeOptions | undefined;
  /** One file for each key, in their order. */
  readonly fromFile?: readonly string[] | undefined;
  readonly reason: string | undefined;
}

declare module '../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    replaceBootstrapSecret(
      context: CommandContext,
      secret: BootstrapSecret,
      request: FileReplacement,
    ): Promise<CommandReply>;
    undoFileReplacement(
      context: CommandContext,
      secret: BootstrapSecret,
      reason: string | undefined,
    ): Promise<CommandReply>;
  }
}

interface Common {
  readonly target: string;
  readonly reason?: string | undefined;
  readonly confirm?: boolean | undefined;
}

interface Arguments extends Common, RecipeOptions, Pick<FileReplacement, 'fromFile'> {
  readonly properties: readonly KeyName[];
}

export function replaceFile(
  context: CommandContext,
  command: FileReplacement['command'],
  { secret }: FoundSecret,
  { properties: keys, fromFile, kind, length, alphabet, ...others }: Arguments,
): Promise<CommandReply> {
  assertNoOtherFlags(secret, others);
  const format = (kind ?? length ?? alphabet) === undefined ? undefined : { kind, length, alphabet };
  const request = { command, keys, format, fromFile, reason: others.reason };
  return commandPart(context, 'replaceBootstrapSecret')(context, secret, request);
}

export function undoFile(
  context: CommandContext,
  { secret, namesakes }: FoundSecret,
  args: Common,
): Promise<CommandReply> {
  if (namesakes.length > 0) throw whichToUndo(secret, namesakes);
  assertNoOtherFlags(secret, args);
  return commandPart(context, 'undoFileReplacement')(context, secret, args.reason);
}

/** An undo of a file has no preview, and names no key that would show which secret is meant. */
function whichToUndo({ name, path, view }: BootstrapSecret, namesakes: readonly string[]): Error {
  const file = path === undefined ? [] : [qualifiedName({ cluster: view.focus, name: path })];
  const candidates = [...file, ...namesakes];
  return errorBeforeChange({
    code: 'ambiguous-secret',
    activity: `undoing the change to ${name}`,
    problem: `that name fits both a SOPS file and ${listUpTo(namesakes, 5)} from Vault`,
    next: `Specify one of: ${candidates.slice(0, 5).join(', ')}.`,
    candidates,
    argument: 'target',
  });
}

/** The other flags only apply to values in Vault. */
function assertNoOtherFlags(
  { name }: BootstrapSecret,
  { target: _target, reason: _reason, confirm: _confirm, ...others }: Common,
): void {
  const flags = Object.entries(others).flatMap(([flag, value]) =>
    value === undefined ? [] : `\`--${flag.replace(/[A-Z]/g, '-$&').toLowerCase()}\``,
  );
  if (flags.length === 0) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: `changing ${name}`,
    problem: `${name} is in a SOPS file, so you can’t specify ${flags.join(' or ')}`,
    next: 'Run the command again without that.',
  });
}
