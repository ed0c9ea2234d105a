/** Starts the CLI with `--own-login` and no configuration file: the bot's engine, with the user's own credentials. */

import type { FileValue, ValueFiles } from '../../changes/entry/terminal.ts';
import type { Card, CommandReply } from '../../core/cards/card.ts';
import { isKnownError } from '../../core/errors.ts';
import type { DispatchRequest } from '../../interfaces/dispatcher/dispatcher-interface.ts';
import { type CliOptions, clusterFlags, type OwnLoginFlags } from '../../interfaces/terminal/command-line.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import type { TerminalRunner } from '../assemble.ts';
import { restoreWithAccess } from '../connect/own-login.ts';
import { type CliMode, openOwnAccess, type ReadOnlyOptions } from '../read-only/read-only.ts';
import {
  describeAccess,
  describeOwnPlan,
  refusedAnswer,
  withAccess,
  withLeakAdvice,
  withMoreLines,
} from './cards.ts';
import { checkPlan } from './check-plan.ts';
import { type Conversation, converse } from './conversation.ts';
import { type RunWrite, surfaceThatCopies } from './copy.ts';
import { assertNoBot } from './installed-bot.ts';
import { confirmVault } from './same-vault.ts';
import { Screen } from './screen.ts';
import { explainKvV1 } from './supported.ts';
import { promptOnce, readOnce } from './values.ts';
import { WriteGate } from './write-gate.ts';

export interface OwnLoginOptions extends ReadOnlyOptions, OwnLoginFlags {
  readonly output: CliOptions['output'];
  readonly questions: Questions;
  readonly readValueFile: ValueFiles['read'];
  readonly runWrite: RunWrite;
  /** Gets the answer to an offered undo, which isn't part of the command's reply. */
  readonly onUndoAnswer?: (card: Card) => void;
}

/** A sync, a restart and an undo together rarely take longer. */
const usualDurationMs = 10 * 60_000;

/** Throws like `openOwnAccess`. */
export async function openOwnLoginMode(options: OwnLoginOptions): Promise<CliMode> {
  const { clock, questions, yes, storeAddress, signal, keepsNewValue = false } = options;
  const call = { signal, requestId: 'own-login' };
  // A suggested command repeats the names of the files, so none of them may turn out to be a mistyped value.
  const fromFiles = new Map<string, FileValue>();
  for (const [key, file] of options.files ?? []) fromFiles.set(key, await options.readValueFile(file, call));
  const gate = new WriteGate();
  const access = await openOwnAccess(options, { mayWrite: gate.mayWrite, storeAddress });
  const { loaded, own, surveyor, network, token = '', assumed } = access;
  const { context } = assumed;
  const search = {
    surveyor,
    context,
    clusterFlags: clusterFlags({ cluster: { ...options.cluster, context } }),
  };
  let vaultConfirmation: Promise<void> | undefined;
  let running: DispatchRequest | undefined;
  const isGuided = questions.hasPerson && !yes && options.output === 'text';
  const prompt = promptOnce(questions, fromFiles, isGuided);
  const screen = new Screen({ isBrief: questions.isBrief, isGuided, keepsNewValue });
  const conversationWith = (runner: TerminalRunner): Conversation => ({
    dispatcher: runner.dispatcher,
    questions,
    screen,
    gate,
    yes,
    isGuided,
    showUndoAnswer(card) {
      questions.show(card);
      options.onUndoAnswer?.(card);
    },
    withAccess: (card, isAsked) => withAccess(card, assumed, isAsked),
    async checkPlan(request, steps) {
      const wayBack = await checkPlan({ ...runner, surveyor, call }, steps);
      const { expires } = runner.home.vault.session();
      const tokenExpires = Date.parse(expires ?? '') - clock.now() < usualDurationMs ? expires : undefined;
      return describeOwnPlan(request, { steps, wayBack, tokenExpires, isGuided, keepsNewValue });
    },
    confirmVault: () =>
      (vaultConfirmation ??= confirmVault(
        assumed,
        { ...options, isGuided, surveyor, vault: runner.home.vault },
        call,
      )),
    // A prompt can stay open for hours.
    beforeChange: (request) => assertNoBot(search, request, call),
  });
  async function run(runner: TerminalRunner, request: DispatchRequest): Promise<CommandReply> {
    running = request;
    try {
      await assertNoBot(search, request, call);
      const answer = await converse(conversationWith(runner), request);
      const { card, refusal } = answer;
      // The wrong context or address is a likely cause.
      return card && refusal ? { ...answer, card: withMoreLines(card, describeAccess(assumed)) } : answer;
    } catch (error) {
      if (!isKnownError(error)) throw error;
      return refusedAnswer(request, error);
    }
  }
  async function assertStillNoBot(): Promise<void> {
    if (running !== undefined) await assertNoBot(search, running, call);
  }
  const { address, namespace } = loaded.configuration.vault;
  const restore = restoreWithAccess({ address, namespace, ...network, auth: () => token });
  return {
    loaded: withoutTakeovers(loaded),
    own,
    ownLogin: async (...request) =>
      gate.mayWrite() ? restore(...request) : { state: 'not-written', reason: 'killed' },
    readValueFile: readOnce(options.readValueFile),
    async promptForValues(...args) {
      const values = await prompt(...args);
      await assertStillNoBot();
      return values;
    },
    adaptSurface: (surface) =>
      questions.hasPerson && options.output === 'text'
        ? surfaceThatCopies(screen.adapt(surface), options.runWrite, questions, assertStillNoBot)
        : surface,
    adapt: (runner) => ({
      ...runner.dispatcher,
      parse(words, ...rest) {
        const parsed = runner.dispatcher.parse(words, ...rest);
        return parsed.kind === 'ready'
          ? parsed
          : { ...parsed, card: explainKvV1(runner.home, words) ?? parsed.card };
      },
      run: async (request) => withLeakAdvice(request, await run(runner, request)),
    }),
  };
}

/** Nothing else could take over the journal, so a process that was suspended must not give it up. */
function withoutTakeovers(loaded: LoadedConfiguration): LoadedConfiguration {
  const { configuration } = loaded;
  const operations = { ...configuration.operations, leaseSeconds: 7 * 86_400 };
  return { ...loaded, configuration: { ...configuration, operations } };
}
