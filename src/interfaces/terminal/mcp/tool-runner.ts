/** Runs the tool calls of a coding agent as commands, with the permissions of the actor `agent`. */

import { randomUUID } from 'node:crypto';
import { waitAtMost } from '../../../core/async/promises.ts';
import type { Card } from '../../../core/cards/card.ts';
import { errorCard, internalError } from '../../../core/cards/error-card.ts';
import type { Clock } from '../../../core/clock.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { OperationSurface } from '../../../core/ports/surface.ts';
import { quote } from '../../../core/sanitize.ts';
import { fieldsOf } from '../../dispatcher/arguments/fields.ts';
import type { RawArguments } from '../../dispatcher/arguments/raw.ts';
import type { Command } from '../../dispatcher/command.ts';
import type { Dispatcher } from '../../dispatcher/dispatcher-interface.ts';
import { localActor } from '../local-actor.ts';
import { type Report, reportAnswer, reportError, reportInProgress, reportUsage } from '../result.ts';

export interface ToolRunnerOptions {
  /**
   * Connects to Vault and the cluster. It isn't called until the first tool call, because agents start this program
   * for every session, but rarely use it.
   */
  readonly connect: (surface: OperationSurface) => Promise<Connection>;
  readonly clock: Clock;
}

interface Connection {
  readonly dispatcher: Dispatcher;
  close(): Promise<void>;
}

const maxCalls = 8;

/**
 * After this long, a tool call whose operation is still running returns an "in progress" answer. Many MCP clients
 * time out after a minute. The agent would then repeat the call, and the work would be done twice.
 */
const answerTimeoutMs = 45_000;

export class ToolRunner {
  readonly #options: ToolRunnerOptions;
  readonly #calls = new Set<AbortController>();
  /** The newest card of each operation, by the call that started it. */
  readonly #cards = new Map<string, Card>();
  #connection: Promise<Connection> | undefined;

  constructor(options: ToolRunnerOptions) {
    this.#options = options;
  }

  async close(): Promise<void> {
    for (const call of this.#calls) call.abort(cancelled());
    await this.#connection?.then(
      (connection) => connection.close(),
      () => undefined,
    );
  }

  /** Runs one tool call, which `signal` cancels. Never throws: errors are returned as reports. */
  async run(command: Command, rawArgs: RawArguments, signal: AbortSignal): Promise<Report> {
    if (this.#calls.size >= maxCalls) return reportError(tooManyCalls(), 'limit-reached');
    const refusal = refuseUnknown(command, rawArgs);
    if (refusal !== undefined) return reportUsage(refusal);
    const call = new AbortController();
    const cancel = (): void => call.abort(cancelled());
    if (signal.aborted) cancel();
    else signal.addEventListener('abort', cancel, { once: true });
    this.#calls.add(call);
    const explain = (error: unknown): Report => {
      const fault = isKnownError(error) ? error : internalError(`running /${command.name}`);
      return reportError(errorCard(fault), fault.code);
    };
    const report = await this.#dispatch(command, rawArgs, call.signal).catch(explain);
    this.#calls.delete(call);
    return report;
  }

  /** Connects once. After a failure, the next call tries again. */
  #connect(): Promise<Connection> {
    this.#connection ??= this.#options.connect(this.#surface()).catch((error: unknown) => {
      this.#connection = undefined;
      throw error;
    });
    return this.#connection;
  }

  #surface(): OperationSurface {
    return {
      show: async ({ call = '' }, card) => {
        this.#cards.set(call, card);
        return { surface: 'terminal', call };
      },
      update: async ({ call = '' }, card) => void this.#cards.set(call, card),
      reply: () => Promise.resolve(),
      remove: () => Promise.resolve(),
    };
  }

  async #dispatch(command: Command, rawArgs: RawArguments, signal: AbortSignal): Promise<Report> {
    const { dispatcher } = await this.#connect();
    const actor = localActor('agent');
    const parsed = dispatcher.parseFields(command, rawArgs, actor);
    if (parsed.kind !== 'ready') return reportUsage(parsed.card, parsed.code);
    signal.throwIfAborted();
    const deliveryId = randomUUID();
    const replyTo = { surface: 'terminal', call: deliveryId };
    const answer = dispatcher
      .run({ command, rawArgs: parsed.rawArgs, actor, replyTo, deliveryId, signal })
      .finally(() => this.#cards.delete(deliveryId));
    const isLate = (await waitAtMost(this.#options.clock, answerTimeoutMs, answer)) === undefined;
    const current = this.#cards.get(deliveryId);
    return isLate && current !== undefined
      ? reportInProgress(command, stillWorking(current))
      : reportAnswer(command, await answer);
  }
}

function stillWorking(card: Card): Card {
  const line =
    'The operation is continuing in the background. Don’t start it again. Check /secret status in a few minutes.';
  return { ...card, lines: [line, ...(card.lines ?? [])] };
}

/**
 * Refuses unknown arguments. Threat: an agent sends `property` instead of `properties`, and the whole secret is rotated
 * instead of one key.
 */
function refuseUnknown(command: Command, rawArgs: RawArguments): Card | undefined {
  const known = fieldsOf(command).map(({ key }) => key);
  const unknown = Object.keys(rawArgs).find((key) => !known.includes(key));
  if (unknown === undefined) return undefined;
  return {
    state: 'failure',
    title: `/${command.name} was not run: unknown argument ${quote(unknown)}`,
    lines: [`Valid arguments: ${known.join(', ') || 'none'}.`, 'Nothing was changed.'],
  };
}

function tooManyCalls(): Card {
  return {
    state: 'failure',
    title: `${maxCalls} tool calls are already in progress`,
    lines: ['This call was not started. Wait for another call to finish, then try again.'],
  };
}

function cancelled(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'running the command',
    problem: 'the tool call was cancelled',
    state: 'If an operation had already started, it will continue.',
    next: 'Check the result with /secret status.',
  });
}
