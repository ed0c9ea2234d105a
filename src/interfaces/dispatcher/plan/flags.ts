/** The flags `--dry-run` and `--plan`, which every command that changes something has. */

import { z } from 'zod';
import type { RawArguments } from '../arguments/raw.ts';

/** The ID of no plan. A request with this ID shows its plan and asks for confirmation. */
export const unknownPlan = 'ask';

export const planFlags = {
  plan: z
    .string()
    .regex(/^(?:[0-9a-f]{12}|ask)$/, 'is not a plan ID')
    .optional()
    .meta({
      title: 'Plan ID',
      description:
        'Answer the findings that a dry run, preview or question showed under this ID, and only run if that plan is unchanged',
      isAskedLater: true,
    }),
  // Last, so that it also ends a command line.
  dryRun: z.boolean().optional().meta({
    title: 'Dry run',
    description: 'Show what the command would do, without changing anything',
    isAskedLater: true,
  }),
};

export function isDryRun(rawArgs: RawArguments): boolean {
  return rawArgs['dryRun'] === true;
}

/**
 * Returns the command's name for a form or a stored request. A form has no field for these flags, so the name
 * carries its dry run. Threat: a bot pod drops an argument that it doesn't know, and would make the change
 * unconditionally. It does refuse a command name that it doesn't know.
 */
export function storedCommandName(name: string, rawArgs: RawArguments): string {
  if (isDryRun(rawArgs)) return `${name} --dry-run`;
  return rawArgs['plan'] === undefined ? name : `${name} --plan`;
}

/** The opposite of `storedCommandName`. `implied` has the arguments that the name itself carries. */
export function readCommandName(stored: string): { readonly name: string; readonly implied: RawArguments } {
  const [name = '', flag] = stored.split(/ --(dry-run|plan)$/);
  return { name, implied: flag === 'dry-run' ? { dryRun: true } : {} };
}

/** Without a plan ID, `--confirm` lets these commands change whatever their arguments select by then. */
const openEnded = ['secret rotate', 'secret leaked', 'secret remove', 'secret new'];

/**
 * Makes a button that confirms no particular plan show the current one first, such as the Continue button of a batch.
 */
export function asButtonRequest<
  Request extends { readonly command: { readonly name: string }; readonly rawArgs: RawArguments },
>(request: Request): Request {
  const { command, rawArgs } = request;
  if (rawArgs['confirm'] !== true || !openEnded.includes(command.name)) return request;
  return { ...request, rawArgs: { plan: unknownPlan, ...rawArgs } };
}
