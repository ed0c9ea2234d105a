/** The `--regenerate` flag, with which a user confirms that a sync may replace generated values. */
import { z } from 'zod';
import type { Action } from '../../../core/cards/card.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import type { Invocation } from '../command.ts';
import { typedCommand } from '../help.ts';

export function regenerateArgument(): z.ZodOptional<z.ZodBoolean> {
  return z.boolean().optional().meta({
    title: 'Regenerate',
    description:
      'Proceed even if the ExternalSecret uses a generator. The generator’s values will be replaced, and can’t be recovered',
    isAskedLater: true,
  });
}

/** Returns a button that reruns the command with `--regenerate`, if the error says that this flag is needed. */
export function regenerateButton(
  { command, rawArgs }: Invocation,
  error: ChatelaineError,
): readonly Action[] {
  if (error.code !== 'would-regenerate' || error.argument !== 'regenerate') return [];
  const confirmed = typedCommand(command, { ...rawArgs, regenerate: true });
  return [{ label: 'Replace the generated values too', command: confirmed, confirms: true }];
}
