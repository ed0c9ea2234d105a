/** Starts the write of an accepted offer, at once or when its values have been entered on the one-time page. */

import { handlePage, type PageOptions } from '../../../changes/entry/page.ts';
import { enterAtPrompt } from '../../../changes/entry/terminal.ts';
import type { EntryWrite } from '../../../changes/entry/write.ts';
import type { SetContext } from '../../../changes/operations/set/plan.ts';
import type { Card, CommandReply } from '../../../core/cards/card.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import { operationIdOf, type StartContext, start } from '../../../engine/start.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import type { ValueHandler } from '../../../keys/values/request.ts';
import { valueLinkCard } from '../../../keys/values/request-cards.ts';
import { createDataChecks } from '../../../workflows/lost-data/hold.ts';
import { FirstValuesRequest } from '../../../workflows/new-values/request.ts';
import { findOfferMessage } from '../messages/record.ts';
import { describeSource } from '../offer/cards.ts';
import { withOldValues } from '../offer/offer.ts';
import { type FoundOffer, findOffer } from '../offer/request.ts';
import { describeFirstValues } from './cards.ts';
import { withVaultCommand } from './command.ts';
import { type AcceptedOffer, offerChanged, planFirstValues } from './plan.ts';
import { enteredKeys, type FirstValuesState, firstValuesType } from './state.ts';
import { locksOfPaths } from './wait.ts';

type Starter = StartContext & Pick<SetContext, 'vault' | 'call'> & { readonly records: RecordStore };

export type ProvideContext = Starter &
  SetContext &
  Pick<CommandContext, 'valueRequests' | 'valueFiles' | 'reviewWork'>;

function acceptOffer({ app, offer }: FoundOffer, { oldData, reason }: FirstValuesRequest): AcceptedOffer {
  return { app, offer: oldData === true ? withOldValues(offer) : offer, reason };
}

export async function provideValues(
  context: ProvideContext,
  found: FoundOffer,
  request: FirstValuesRequest,
): Promise<CommandReply> {
  const { valueRequests, actor, replyTo, requestId, call } = context;
  const state = await planFirstValues(context, acceptOffer(found, request));
  const entered = state.paths.flatMap(({ keys }) => enteredKeys(keys));
  const fields = entered.map(({ id }) => id);
  const where = state.paths.map(({ path }) => `${state.mount}/${path}`).join(', ');
  const planned = { kind: firstValuesType.kind, state };
  const prompted = await enterAtPrompt(context, { where, keys: fields, shown: planned }, (values) =>
    planWrite(context, { ...acceptOffer(found, request), values }, request),
  );
  if (prompted !== undefined) return prompted;
  if (entered.length === 0) return { operationCard: await startWrite(context, state, request) };
  const { permit } = await context.reviewWork(planned);
  if (valueRequests === undefined) {
    const waiting = await withVaultCommand(context, state, operationIdOf(context), permit);
    return { operationCard: await startWrite(context, waiting, request) };
  }
  const subject = {
    what: describeFirstValues({
      ...state,
      paths: state.paths.map((each) => ({ ...each, keys: [...enteredKeys(each.keys)] })),
    }),
    where,
    fields: state.paths
      .flatMap(({ keys }) => keys)
      .map((key) => ({ label: key.id, value: describeSource(key) })),
    warnings: state.warnings,
    ...(entered.some(({ kind }) => kind === 'issued') && { expires: '' }),
  };
  const asked = { kind: firstValuesType.kind, subject, fields, actor, replyTo, requestId, state: request };
  return { card: valueLinkCard(subject, await valueRequests.ask(asked, call)), planned };
}

async function planWrite(
  context: SetContext & Pick<Starter, 'records'>,
  accepted: AcceptedOffer,
  request: FirstValuesRequest,
): Promise<EntryWrite> {
  const state = await planFirstValues(context, accepted);
  const subject = describeFirstValues(state);
  return {
    subject,
    target: state.target,
    writtenTitle: `Wrote ${subject}`,
    start: (starter, warnings) =>
      startWrite(
        { ...context, ...starter },
        { ...state, warnings: [...warnings, ...state.warnings] },
        request,
      ),
  };
}

/** If the button was on the app's message in the alerts channel, the operation continues in that message. */
async function startWrite(
  context: Starter,
  state: FirstValuesState,
  { provide }: FirstValuesRequest,
): Promise<Card | undefined> {
  const messageRef = await findOfferMessage(context, provide);
  const locks = state.byHand === undefined ? locksOfPaths(context.vault, state) : [];
  const starter = { ...context, ...(messageRef && { replaces: { messageRef } }) };
  return start(starter, firstValuesType, state, locks);
}

/** Builds the offer again, and only writes if it is still the one that the person saw. */
export function handleFirstValues(options: PageOptions & Pick<Starter, 'records'>): ValueHandler {
  return handlePage(options, async (planning, { request, values, expiries }) => {
    const asked = parseStored(FirstValuesRequest, request.state);
    const context = { ...options, ...planning };
    // Even after a warning, these wait for Vault's data, because a restore would bring the old values back.
    await createDataChecks(context)(context.fleet.viewOf(context.view))(context.call);
    const found = await findOffer(context, asked);
    if (found?.isShown !== true) throw offerChanged(asked.target);
    return planWrite(context, { ...acceptOffer(found, asked), values, expiries }, asked);
  });
}
