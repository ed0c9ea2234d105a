/** Lets `secret rotate` and `secret set` continue with a SOPS file if no other secret has the name. */

import type { CommandReply } from '../../src/core/cards/card.ts';
import type { KeyName } from '../../src/core/names/names.ts';
import { type CommandContext, commandPart } from '../../src/interfaces/dispatcher/command.ts';
import { findInstead } from '../../src/workflows/bootstrap/find.ts';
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
  /** The flags that were given, but only apply to values in Vault. */
  readonly notApplicable: readonly string[];
}

declare module '../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    replaceBootstrapSecret(
      context: CommandContext,
      secret: BootstrapSecret,
      request: FileReplacement,
    ): Promise<CommandReply>;
  }
}

interface Arguments extends RecipeOptions, Pick<FileReplacement, 'fromFile'> {
  readonly target: string;
  readonly properties: readonly KeyName[];
  readonly reason?: string | undefined;
  readonly confirm?: boolean | undefined;
}

/** Returns a handler for the command's error. It rethrows that error unless a bootstrap secret has the name. */
export function orReplaceFile(
  context: CommandContext,
  command: FileReplacement['command'],
  {
    target,
    properties: keys,
    reason,
    fromFile,
    kind,
    length,
    alphabet,
    confirm: _confirm,
    ...others
  }: Arguments,
): (error: unknown) => Promise<CommandReply> {
  return async (error) => {
    const { secret } = await findInstead(context, target, error);
    const format = (kind ?? length ?? alphabet) === undefined ? undefined : { kind, length, alphabet };
    const notApplicable = Object.entries(others).flatMap(([name, value]) =>
      value === undefined ? [] : `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
    );
    const request = { command, keys, format, fromFile, reason, notApplicable };
    return commandPart(context, 'replaceBootstrapSecret')(context, secret, request);
  };
}
