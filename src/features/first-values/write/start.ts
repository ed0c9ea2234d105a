/** Starts the write of an accepted offer, at once or when its values have been entered on the one-time page. */

import { splitEntered, type ValueFiles } from '../../../changes/operations/set/from-file.ts';
import type { SetContext } from '../../../changes/operations/set/plan.ts';
import type { SetValuesOptions } from '../../../changes/operations/set/set.ts';
import {
  outcomeOfCard,
  outcomeOfWrite,
  refusedOutcome,
  writtenOutcome,
} from '../../../changes/write/entry-outcome.ts';
import type { Call } from '../../../core/async/call.ts';
import type { Answer, Card } from '../../../core/cards/card.ts';
import { shownVaultName } from '../../../core/ports/fleet.ts';
import type { PlannedWork } from '../../../engine/operation.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import { type StartContext, start } from '../../../engine/start.ts';
import { type ValueHandler, type ValueRequests, writeOperationId } from '../../../keys/values/request.ts';
import { valueLinkCard } from '../../../keys/values/request-cards.ts';
import { dataLostError } from '../../incidents/data/hold.ts';
import { findOfferMessage } from '../messages/record.ts';
import { describeSource } from '../offer/cards.ts';
import { withOldValues } from '../offer/offer.ts';
import { FirstValuesRequest, type FoundOffer, findOffer } from '../offer/request.ts';
import { describeFirstValues } from './cards.ts';
import { withVaultCommand } from './command.ts';
import { type AcceptedOffer, offerChanged, planFirstValues } from './plan.ts';
import { enteredKeys, type FirstValuesState, firstValuesType } from './state.ts';
import { locksOfPaths } from './wait.ts';

type Starter = StartContext & Pick<SetContext, 'vault' | 'call'> & { readonly records: RecordStore };

export type ProvideContext = Starter &
  SetContext & {
    readonly valueRequests?: ValueRequests | undefined;
    readonly valueFiles?: ValueFiles | undefined;
    reviewWork(work: PlannedWork): Promise<void>;
  };

function acceptOffer({ app, offer }: FoundOffer, { oldData, reason }: FirstValuesRequest): AcceptedOffer {
  return { app, offer: oldData === true ? withOldValues(offer) : offer, reason };
}

export async function provideValues(
  context: ProvideContext,
  found: FoundOffer,
  request: FirstValuesRequest,
): Promise<Answer> {
  const { valueRequests, actor, replyTo, requestId, call } = context;
  const state = await planFirstValues(context, acceptOffer(found, request));
  const entered = state.paths.flatMap(({ keys }) => enteredKeys(keys));
  const prompted = await provideAtPrompt(context, found, request, state);
  if (prompted !== undefined) return prompted;
  if (entered.length === 0) return { operationCard: await startWrite(context, state, request) };
  if (valueRequests === undefined) {
    const waiting = withVaultCommand(context.secretSync, state, context.clock.now());
    return { operationCard: await startWrite(context, waiting, request) };
  }
  const planned = { kind: firstValuesType.kind, state };
  await context.reviewWork(planned);
  const subject = {
    what: describeFirstValues({
      ...state,
      paths: state.paths.map((each) => ({ ...each, keys: [...enteredKeys(each.keys)] })),
    }),
    where: state.paths.map(({ path }) => `${state.mount}/${path}`).join(', '),
    fields: state.paths
      .flatMap(({ keys }) => keys)
      .map((key) => ({ label: key.id, value: describeSource(key) })),
    warnings: state.warnings,
    ...(entered.some(({ kind }) => kind === 'issued') && { expires: '' }),
  };
  const fields = entered.map(({ id }) => id);
  const asked = { kind: firstValuesType.kind, subject, fields, actor, replyTo, requestId, state: request };
  return { card: valueLinkCard(subject, await valueRequests.ask(asked, call)), planned };
}

/** Returns undefined if there is no prompt. `shown` is the plan without the values. */
async function provideAtPrompt(
  context: ProvideContext,
  found: FoundOffer,
  request: FirstValuesRequest,
  shown: FirstValuesState,
): Promise<Answer | undefined> {
  const { valueFiles, requestId, call } = context;
  if (valueFiles?.prompt === undefined) return undefined;
  const asked = {
    where: shown.paths.map(({ path }) => `${shown.mount}/${path}`).join(', '),
    keys: shown.paths.flatMap(({ keys }) => enteredKeys(keys)).map(({ id }) => id),
    review: () => context.reviewWork({ kind: firstValuesType.kind, state: shown }),
  };
  const { values, warnings } = splitEntered(await valueFiles.prompt(asked, call));
  const state = await planFirstValues(context, { ...acceptOffer(found, request), values });
  void valueFiles.pendingValues.add(requestId, values);
  try {
    return {
      operationCard: await startWrite(
        context,
        { ...state, warnings: [...warnings, ...state.warnings] },
        request,
      ),
    };
  } finally {
    valueFiles.pendingValues.drop(requestId);
  }
}

/** If the button was on the app's message in the alerts channel, the operation continues in that message. */
async function startWrite(
  context: Starter,
  state: FirstValuesState,
  { provide }: FirstValuesRequest,
): Promise<Card | undefined> {
  const messageRef = await findOfferMessage(context, provide);
  const locks = state.byHand === undefined ? locksOfPaths(context.vault, state) : [];
  return start(
    { ...context, ...(messageRef && { replaces: { messageRef } }) },
    firstValuesType,
    state,
    locks,
  );
}

/** Builds the offer again, and only writes if it is still the one that the person saw. */
export function handleFirstValues(options: SetValuesOptions & Pick<Starter, 'records'>): ValueHandler {
  const { pendingValues } = options;
  return async ({ request, values, expiries }, call: Call) => {
    const { actor, requestId, replyTo } = request;
    const asked = parseStored(FirstValuesRequest, request.state);
    const context = { ...options, actor, call, secrets: secretsIn(options, actor) };
    const notes = (await options.readNotes?.(call)) ?? [];
    // The page can't warn, and a restore would bring the old values back.
    if (notes.some(({ code }) => code === 'data-lost'))
      throw dataLostError(shownVaultName(options.fleet, options.view.vault));
    const found = await findOffer(context, asked);
    if (found?.isShown !== true) throw offerChanged(asked.target);
    const state = await planFirstValues(context, { ...acceptOffer(found, asked), values, expiries });
    const operationId = writeOperationId(request);
    const answered = { subject: describeFirstValues(state), target: state.target, request };
    const written = pendingValues
      .add(operationId, values)
      .then((result) =>
        result.state === 'written'
          ? writtenOutcome(`Wrote ${answered.subject}`, answered)
          : outcomeOfWrite(result, answered),
      );
    const starter = { ...context, requestId, replyTo, operationId, confirmStart: async () => notes };
    const ended = startWrite(starter, state, asked)
      .then((card) => outcomeOfCard(card, answered), refusedOutcome)
      .finally(() => pendingValues.drop(operationId));
    return Promise.race([written, ended]);
  };
}
