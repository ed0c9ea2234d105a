/** Routes each kind of Slack request from Bolt to its handler. */

import type { App } from '@slack/bolt';
import type { z } from 'zod';
import { waitAtMost } from '../../../core/async/promises.ts';
import type { Card } from '../../../core/cards/card.ts';
import { describeUnknown } from '../../../core/errors.ts';
import { answerAction } from '../answer/button.ts';
import { answerCommand } from '../answer/command.ts';
import { answerEvent } from '../answer/event.ts';
import { answerSubmission } from '../answer/form.ts';
import { findChoices } from '../answer/select.ts';
import { answerShortcut } from '../answer/shortcut.ts';
import type { SlackContext } from '../context.ts';
import { fieldPrefix } from '../forms/build.ts';
import {
  BlockActions,
  BlockSuggestion,
  EventCallback,
  Shortcut,
  SlashCommand,
  ViewSubmission,
} from '../payloads.ts';
import {
  cancelAction,
  detailsAction,
  formActionPrefix,
  linkActionPrefix,
  runActionPrefix,
} from '../render/buttons.ts';
import type { WorkTracker } from '../work-tracker.ts';
import { type Acknowledgement, Acknowledger, ephemeralResponse, replaceForm } from './acknowledge.ts';

export interface ListenOptions {
  readonly slackContext: SlackContext;
  /** Maps a slash command to its command group. */
  readonly commands: Readonly<Record<string, string>>;
  /** Requests that are not acknowledged yet. */
  readonly unacknowledged: WorkTracker;
  readonly work: WorkTracker;
}

/** The arguments of Bolt's listeners that we use. Bodies are parsed by our own schemas. */
interface Request {
  readonly body: unknown;
  readonly context: Record<string, unknown>;
  readonly ack: Acknowledge;
}

type Acknowledge = (response?: unknown) => Promise<void>;

interface HandleOptions {
  /** Turns a card into the acknowledgement's body. */
  readonly render?: (card: Card) => Acknowledgement;
  /**
   * Set for events. Slack redelivers them until they are acknowledged and shows the user no failure, so they are
   * never refused as too slow.
   */
  readonly isRepeated?: boolean;
}

/**
 * The bot acknowledges or refuses a request within this time. After three seconds, Slack would tell the user that the
 * app didn't respond, and they would retype a command that may still be running.
 */
const acknowledgeWithinMs = 2_300;

/** Registers the listeners. Each request is acknowledged or refused in time. */
export function listen(app: App, options: ListenOptions): void {
  const { slackContext } = options;
  const { clock, log } = slackContext;

  /**
   * Wraps a handler as a Bolt listener that validates the payload and acknowledges it in time. The listener never
   * throws, because Bolt would log the raw error.
   */
  function handle<Schema extends z.ZodType>(
    schema: Schema,
    work: (context: SlackContext, body: z.infer<Schema>, acknowledger: Acknowledger) => Promise<void>,
    { render, isRepeated = false }: HandleOptions = {},
  ): (request: Request) => Promise<void> {
    return async ({ body, context, ack }) => {
      const acknowledger = new Acknowledger(async (response) => {
        try {
          await (response === undefined ? ack() : ack(response));
        } catch (error) {
          log.warn({ reason: describeUnknown(error) }, 'acknowledgement not sent');
          throw error;
        }
      }, render);
      const read = schema.safeParse(body);
      if (!read.success || context['replayed'] === true) {
        log.warn({ outcome: read.success ? 'replayed' : 'unreadable' }, 'request dropped');
        await acknowledger.acknowledge();
        return;
      }
      const handled = logErrors(Promise.resolve().then(() => work(slackContext, read.data, acknowledger)));
      const tellSlack = async (): Promise<void> => {
        const done = handled.then(() => true);
        if (isRepeated) await done;
        if (isRepeated || (await waitAtMost(clock, acknowledgeWithinMs, done)) === true)
          await acknowledger.acknowledge();
        else await acknowledger.refuse(tooSlowCard);
      };
      void options.unacknowledged.track(tellSlack());
      await options.work.track(handled);
    };
  }

  async function logErrors(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      log.error({ reason: describeUnknown(error) }, 'request failed');
    }
  }

  const onCommand = handle(
    SlashCommand,
    (context, slash, acknowledger) => {
      const first = options.commands[slash.command] ?? slash.command.replace(/^\//, '');
      return answerCommand(context, slash, first, acknowledger);
    },
    { render: (card) => ephemeralResponse(card, slackContext.commandNames) },
  );
  const onAction = handle(BlockActions, answerAction);
  const onSubmission = handle(ViewSubmission, answerSubmission, {
    render: (card) => replaceForm(card, slackContext.commandNames),
  });
  const onShortcut = handle(Shortcut, answerShortcut);
  const onEvent = handle(
    EventCallback,
    (context, reported, acknowledger) => answerEvent(context, reported, options.commands, acknowledger),
    { isRepeated: true },
  );

  /** For select menus, the acknowledgement itself carries the options. */
  async function onChoices({ body, context, ack }: Request): Promise<void> {
    const read = BlockSuggestion.safeParse(body);
    const isUsable = read.success && context['replayed'] !== true;
    if (!isUsable) log.warn({ outcome: read.success ? 'replayed' : 'unreadable' }, 'request dropped');
    const answer = async (): Promise<void> =>
      isUsable ? ack(await findChoices(slackContext, read.data)) : ack();
    await options.work.track(logErrors(options.unacknowledged.track(answer())));
  }

  app.command(/.*/, (request) => onCommand(request as Request));
  app.action(
    new RegExp(
      `^(${runActionPrefix}|${formActionPrefix}|${linkActionPrefix}|${detailsAction}|${cancelAction}|${fieldPrefix})`,
    ),
    (request) => onAction(request as Request),
  );
  app.options(new RegExp(`^${fieldPrefix}`), (request) => onChoices(request as unknown as Request));
  app.view({ type: 'view_submission' }, (request) => onSubmission(request as unknown as Request));
  app.shortcut(/.*/, (request) => onShortcut(request as unknown as Request));
  app.event(/.*/, ({ body, context }) =>
    onEvent({ body, context, ack: context['acknowledge'] as Acknowledge }),
  );
  app.error(async (error) => {
    log.error({ reason: describeUnknown(error) }, 'Bolt failed to process a request');
  });
}

/** The bot hasn't begun to save the request, and now never will. */
const tooSlowCard: Card = {
  state: 'failure',
  title: 'Slack or the cluster is responding too slowly',
  lines: ['The command was not run, and nothing was changed. Try again in a moment.'],
};
