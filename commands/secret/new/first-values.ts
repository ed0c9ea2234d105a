/** `secret new NAME` without keys: provides the values that an ExternalSecret in the cluster is waiting for. */

import { z } from 'zod';
import type { Call } from '../../../src/core/async/call.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import { type Action, type Answer, type Card, capitalise } from '../../../src/core/cards/card.ts';
import { say, suggest } from '../../../src/core/cards/message.ts';
import { ChatelaineError } from '../../../src/core/errors.ts';
import { KeyName, ResourceName, VaultPath } from '../../../src/core/names/names.ts';
import { visibleNamespaces } from '../../../src/engine/permissions/permissions.ts';
import { findCrowds, findWaitingApps, isFailingSecret } from '../../../src/features/first-values/apps.ts';
import { isInSummary } from '../../../src/features/first-values/messages/record.ts';
import { withFormerAdvice } from '../../../src/features/first-values/move-in/cards.ts';
import {
  findFormerPaths,
  lacksOf,
  withFormerPaths,
} from '../../../src/features/first-values/move-in/former-paths.ts';
import type { CopySource } from '../../../src/features/first-values/move-in/sources.ts';
import { startMoveIn, startPathCopy } from '../../../src/features/first-values/move-in/start.ts';
import {
  describeSource,
  isDoubtful,
  offerCard,
  oldDataQuestion,
  ownershipQuestion,
} from '../../../src/features/first-values/offer/cards.ts';
import { needsNewApp, type OfferedKey } from '../../../src/features/first-values/offer/keys.ts';
import { keysOfOffer, maxOfferedKeys, type Offer } from '../../../src/features/first-values/offer/offer.ts';
import {
  FirstValuesRequest,
  type FoundOffer,
  findOffer,
  offerToken,
  SourceEntry,
} from '../../../src/features/first-values/offer/request.ts';
import { provideValues } from '../../../src/features/first-values/write/start.ts';
import { approvedValues } from '../../../src/features/proposals/first-values.ts';
import { maySeePath } from '../../../src/features/unread-paths/find.ts';
import type { RawArguments } from '../../../src/interfaces/dispatcher/arguments/raw.ts';
import { reasonArgument, typedName } from '../../../src/interfaces/dispatcher/arguments/schemas.ts';
import {
  type CommandContext,
  defineCommand,
  type FindTarget,
  type FormContent,
  type WiredTo,
} from '../../../src/interfaces/dispatcher/command.ts';
import { assertOneStage, routeTarget } from '../../../src/interfaces/dispatcher/routing/route.ts';
import { choiceLabels } from '../../../src/keys/answer/choices.ts';

/** The value of `--provide` that only shows the plan. */
const showOnly = 'ask';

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
      'KEY=enter, KEY=generate, KEY=later (for a token that the app issues), a format such as KEY=hex:64, or a location to save, such as KEY=encryption-key',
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

type Arguments = z.infer<typeof schema> & FirstValuesRequest;

/** Whether every argument is one that this form of the command takes. */
export function fitsFirstValues(rawArgs: RawArguments): boolean {
  return Object.keys(rawArgs).every((key) => key in firstValues.args.shape);
}

export function impliesFirstValues(rawArgs: RawArguments, findTarget: FindTarget): RawArguments {
  if (!fitsFirstValues(rawArgs)) return {};
  if (Object.keys(firstValueFlags).some((key) => key in rawArgs))
    return { provide: showOnly, ...(('from' in rawArgs || 'fromSecret' in rawArgs) && { copy: true }) };
  const secret = String(rawArgs['target']).includes('/') ? findTarget('rotate') : undefined;
  return secret !== undefined && isFailingSecret(secret) ? { provide: showOnly } : {};
}

/** Throws if a flag for first values comes with those of a pull request. */
export function assertNoFirstValueFlags(args: Readonly<Record<string, unknown>>): void {
  if (Object.keys(firstValueFlags).every((key) => args[key] === undefined)) return;
  throw new ChatelaineError({
    code: 'bad-argument',
    activity: 'reading the arguments',
    problem:
      'the flags for the first values of an existing ExternalSecret can’t be combined with keys or with the flags of a pull request',
    state: 'Nothing was changed.',
    next: 'Specify only the secret’s name.',
  });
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
  prepareForm,
  async handler(context, given) {
    const {
      checked: _checked,
      confirm: _confirm,
      copy,
      from,
      fromSecret: _fromSecret,
      ...request
    } = { ...given, provide: given.provide ?? showOnly };
    const named = namedSource(context, given);
    const found = await findOffer(context, request);
    if (found === undefined) throw nothingMissing(given.target);
    // A copy takes nothing from the offer, but an answer about its readers only holds for that offer.
    const isTypedCopy = copy === true && request.provide === showOnly;
    if (!found.isShown && !isTypedCopy) return { card: await showOffer(context, found.offer, request) };
    const question = await findQuestion(context, found, {
      ...given,
      ...request,
      ...(isTypedCopy && { provide: found.offer.id }),
    });
    if (question !== undefined) return question;
    const planning = { ...context, approved: (call: Call) => approvedValues(context, call) };
    if (from)
      return startPathCopy(planning, found, request.provide, {
        from,
        confirmation: confirmationOf(context, given),
      });
    return copy
      ? startMoveIn(planning, found, request.provide, named)
      : provideValues(planning, found, request);
  },
});

/** A script has typed the path, so it only gets a warning. `--confirm` would also answer the gate's questions. */
function confirmationOf(
  { actor }: CommandContext,
  args: z.infer<typeof schema>,
): Action['command'] | undefined {
  const isAsked = actor.surface === 'slack' && args.oldData !== true;
  return isAsked ? botCommand('secret new', { ...args, oldData: true }) : undefined;
}

function namedSource(
  { secrets }: CommandContext,
  { target, copy, from, fromSecret }: z.infer<typeof schema>,
): CopySource | undefined {
  if (fromSecret === undefined) return undefined;
  if (copy === true && from === undefined)
    return { reader: secrets.find(target, 'read').target, name: fromSecret };
  throw new ChatelaineError({
    code: 'bad-argument',
    activity: 'reading the arguments',
    problem: '`--from-secret` needs `--copy`, and can’t be combined with `--from`',
    state: 'Nothing was changed.',
    next: say`To copy that Secret, run ${suggest('secret new', { target, copy: true, fromSecret })}.`,
  });
}

/** The answers to earlier questions are dropped, because they were about another plan. */
async function showOffer(context: CommandContext, offer: Offer, request: FirstValuesRequest): Promise<Card> {
  const { permissions, actor } = context;
  const { provide, source = [], needs, into, reason } = request;
  const chosen = keysOfOffer(offer).flatMap(({ id, isChosen, hint }) =>
    isChosen || hint ? source.filter((entry) => entry.startsWith(`${id}=`)).slice(-1) : [],
  );
  const args = { provide: offer.id, source: chosen, needs, into, reason };
  const { found, gaps } = await findFormerPaths(context, lacksOf(offer), 'change');
  if (gaps.length > 0) context.addNote?.('former-paths-unchecked');
  const card = withFormerAdvice(
    offerCard(offer, args, visibleNamespaces(permissions, actor)),
    withFormerPaths(offer, found, (each) => maySeePath(context, each)),
    args,
    actor.surface === 'slack' ? 'person' : 'script',
  );
  const changed = 'The plan has changed since you saw it, so nothing was written.';
  return provide === showOnly ? card : { ...card, lines: [changed, ...(card.lines ?? [])] };
}

/** Each question has its own flag, so that one answer lifts only one guard. */
async function findQuestion(
  context: CommandContext,
  found: FoundOffer,
  args: Arguments,
): Promise<Answer | undefined> {
  const { offer } = found;
  const isInCrowd =
    args.copy !== true &&
    (findCrowds(context, findWaitingApps(context)).has(offer.target) ||
      (await isInSummary(context, offer.target)));
  if (args.checked !== true && (isInCrowd || isDoubtful(offer))) {
    const maySee = visibleNamespaces(context.permissions, context.actor);
    return { card: ownershipQuestion(offer, args, { maySee, isInCrowd }) };
  }
  if (args.copy !== true && args.oldData === undefined && keysOfOffer(offer).some(needsNewApp))
    return { card: oldDataQuestion(offer, args) };
  return undefined;
}

const choices = {
  generate: 'Generate',
  enter: 'Enter it myself',
  hex: 'Generate: hex',
  base64: 'Generate: base64',
  base64url: 'Generate: URL-safe base64',
  digits: 'Generate: digits',
  uuid: 'Generate: UUID',
  'vault-only': capitalise(choiceLabels.any),
  shared: capitalise(choiceLabels.elsewhere),
  external: 'It comes from a vendor',
  'encryption-key': capitalise(choiceLabels.data),
};

function choiceOf({ kind, recipe, isChosen, guess, location }: OfferedKey): string {
  if (guess === 'answered' && location !== undefined) return location;
  if (kind === 'placeholder') return 'later';
  if (recipe === undefined) return 'enter';
  return isChosen && recipe.kind !== 'password' ? recipe.kind : 'generate';
}

async function prepareForm(
  context: CommandContext,
  target: string,
  rawArgs: RawArguments,
): Promise<FormContent> {
  const request = FirstValuesRequest.strip().parse({ ...rawArgs, target, provide: showOnly });
  const found = await findOffer(context, request);
  if (found === undefined) throw nothingMissing(target);
  const { offer } = found;
  const takesNames =
    (request.needs ?? []).length > 0 ||
    offer.paths.some(({ isOpenEnded, keys }) => isOpenEnded || keys.length === 0);
  const rows = keysOfOffer(offer).map((key) => ({
    id: key.id,
    label: `${key.id}: ${describeSource(key)}`,
    suggestion: choiceOf(key),
  }));
  const mayWait = keysOfOffer(offer).some(({ kind, hint }) => kind === 'placeholder' || hint === 'may-wait');
  const offered = { ...choices, ...(mayWait && { later: 'Enter it later' }) };
  return {
    notes: ['You will see the plan before anything is written. Never type a value here.'],
    hidden: [
      'provide',
      'source',
      'oldData',
      'checked',
      'confirm',
      'copy',
      'from',
      'fromSecret',
      ...(takesNames ? [] : ['needs']),
    ],
    checklist: { field: 'source', choices: offered, rows, isPreview: true },
    submitLabel: 'Show plan',
  };
}

function nothingMissing(target: string): ChatelaineError {
  return new ChatelaineError({
    code: 'no-such-property',
    activity: `providing the values of ${target}`,
    problem: `Chatelaine found no missing key for ${target}`,
    state: 'Nothing was changed.',
    next: say`To add a key, run ${suggest('secret new', { target, category: 'application' })}.`,
  });
}
