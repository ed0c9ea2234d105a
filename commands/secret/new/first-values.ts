/** `secret new NAME` without keys: provides the values that an ExternalSecret in the cluster is waiting for. */

import { z } from 'zod';
import type { CommandReply } from '../../../src/core/cards/card.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import { KeyName, ResourceName, VaultPath } from '../../../src/core/names/names.ts';
import type { RawArguments } from '../../../src/interfaces/dispatcher/arguments/raw.ts';
import { reasonArgument, typedName } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import {
  commandPart,
  defineCommand,
  type FindTarget,
  type WiredTo,
} from '../../../src/interfaces/dispatcher/command.ts';
import { assertOneStage, routeTarget } from '../../../src/interfaces/dispatcher/routing/route.ts';
import { isFailingSecret } from '../../../src/keys/selection/missing.ts';
import {
  FirstValuesRequest,
  maxOfferedKeys,
  offerToken,
  SourceEntry,
} from '../../../src/workflows/new-values/request.ts';

/** The value of `--provide` that only shows the plan. */
export const showOnly = 'ask';

export const firstValueFlags = {
  provide: z
    .string()
    .refine((text) => text === showOnly || offerToken.test(text), 'is not a plan ID')
    .optional()
    .meta({
      title: 'Plan for first values',
      description: 'Write the missing values, if their plan still has this ID',
      isAskedLater: true,
    }),
  source: z.array(SourceEntry).max(maxOfferedKeys).optional().meta({
    title: 'Sources',
    description:
      'KEY=enter or KEY=generate. For first values, also KEY=later (for a token that the app issues), a format such as KEY=hex:64, or a location to save, such as KEY=encryption-key',
    isAskedLater: true,
  }),
  needs: z.array(KeyName).max(maxOfferedKeys).optional().meta({
    title: 'Keys that the app needs',
    description: 'Names of the missing keys, if the spec has none',
    isAskedLater: true,
  }),
  into: FirstValuesRequest.shape.into.meta({
    title: 'Paths for missing keys',
    description: 'Which of several paths gets missing keys: PATH or KEY=PATH',
    isAskedLater: true,
  }),
  oldData: z.boolean().optional().meta({
    title: 'Data from before',
    description: 'Whether the app has data from before. If so, you enter its old keys',
    isAskedLater: true,
  }),
  copy: z.boolean().optional().meta({
    title: 'Copy',
    description: 'Show how to copy the app’s current Secret into Vault',
    isAskedLater: true,
  }),
  from: VaultPath.optional().meta({
    title: 'Old path',
    description: 'Copy from this unread Vault path instead of the Secret',
    isAskedLater: true,
  }),
  fromSecret: ResourceName.optional().meta({
    title: 'Old Secret',
    description: 'Copy from this Secret in the same namespace, if the app’s Secret gets a new name',
    isAskedLater: true,
  }),
  checked: z.boolean().optional().meta({
    title: 'Path checked',
    description: 'Continue although the path is shared or in use, or Vault may be empty',
    isAskedLater: true,
  }),
};

const schema = z.object({
  target: typedName(3).meta({ title: 'Name', description: 'Name of the ExternalSecret' }),
  ...firstValueFlags,
  needs: firstValueFlags.needs.meta({ ...firstValueFlags.needs.meta(), isAskedLater: false }),
  reason: reasonArgument(),
  confirm: z.boolean().optional().meta({ title: 'Confirm', isAskedLater: true }),
});

/** Throws if a flag for first values comes with those of a pull request. */
export function assertNoFirstValueFlags(args: Readonly<Record<string, unknown>>): void {
  if (Object.keys(firstValueFlags).every((key) => args[key] === undefined)) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: 'reading the arguments',
    problem:
      'the flags for the first values of an existing ExternalSecret can’t be combined with keys or with the flags of a pull request',
    next: 'Specify only the secret’s name.',
  });
}

export type FirstValueArguments = z.infer<typeof schema>;

declare module '../../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    provideFirstValues(context: CommandContext, args: FirstValueArguments): Promise<CommandReply>;
    readonly firstValuesForm: NonNullable<Command['prepareForm']>;
  }
}

/** Whether every argument is one that this form of the command takes. */
export function fitsFirstValues(rawArgs: RawArguments): boolean {
  return Object.keys(rawArgs).every((key) => key in firstValues.args.shape);
}

export function impliesFirstValues(rawArgs: RawArguments, findTarget: FindTarget): RawArguments {
  if (!fitsFirstValues(rawArgs)) return {};
  if (Object.keys(firstValueFlags).some((key) => key in rawArgs))
    return { provide: showOnly, ...(('from' in rawArgs || 'fromSecret' in rawArgs) && { copy: true }) };
  const secret = String(rawArgs['target']).includes('/') ? findTarget('rotate') : undefined;
  if (secret === undefined) return {};
  const mayLackKey = secret.mayHoldUpPod && secret.reads.some(({ how }) => how === 'extract');
  return mayLackKey || isFailingSecret(secret) ? { provide: showOnly } : {};
}

export const firstValues = defineCommand({
  name: 'secret new',
  notDone: (target) => `${target} didn’t get its values`,
  summary: 'Provide the first values of an ExternalSecret',
  examples: [],
  permission: 'rotate',
  writes: true,
  needsPerson: ({ provide, copy }) => provide !== showOnly || copy === true,
  args: schema satisfies WiredTo<
    typeof schema,
    FirstValuesRequest,
    'checked' | 'confirm' | 'copy' | 'from' | 'fromSecret'
  >,
  positional: ['target'],
  viewFor(fleet, { target }, actor) {
    const route = routeTarget(fleet, { actor, target, permission: 'read' });
    assertOneStage(route);
    return route.view;
  },
  prepareForm: (context, ...rest) => commandPart(context, 'firstValuesForm')(context, ...rest),
  handler: (context, args) => commandPart(context, 'provideFirstValues')(context, args),
});
