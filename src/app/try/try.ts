/** `chatelaine try`: connects a person's Slack workspace to their cluster, from their laptop and with their own logins. */

import { trustSystemCas } from '../../adapters/clients/tls.ts';
import { isKnownError } from '../../core/errors.ts';
import { connectSlack, type SlackAdapter } from '../../interfaces/slack/connect.ts';
import type { CliOptions } from '../../interfaces/terminal/command-line.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import {
  abortOnStop,
  isInTerminal,
  printUsageError,
  quietTerminal,
  startOptions,
  userFolder,
} from '../../process.ts';
import { findTokenProblem, slackRoute } from '../connect/slack-tokens.ts';
import { stoppedEarly } from '../own-login/cards.ts';
import { withRunner } from '../run/runner.ts';
import { questionsFor } from '../run/screen.ts';
import { dispatcherWithVaultCli, surfaceWithVaultCli } from '../with-vault-cli.ts';
import { endedByBot, endedByPerson, notStarted, startCard } from './cards.ts';
import { assertCanStart } from './checks.ts';
import { serveTrial, type Trial } from './serve.ts';
import { obtainTokens } from './tokens.ts';
import { VaultWatch } from './vault-watch.ts';
import { noOperations, openViews } from './views.ts';

/** Ignores any configuration file, because it only uses the person's own logins. */
export async function runTrial(given: CliOptions, env: NodeJS.ProcessEnv): Promise<number> {
  if (given.words.length > 0) return printUsageError('try takes no arguments', 'try');
  if (!isInTerminal() || given.output !== 'text')
    return printUsageError('try needs a terminal, where you confirm each change', 'try');
  trustSystemCas();
  const [byPerson, byBot] = [new AbortController(), new AbortController()];
  const stopped = AbortSignal.any([abortOnStop(stoppedEarly), byPerson.signal]);
  const ending = AbortSignal.any([stopped, byBot.signal]);
  const questions = questionsFor(given, ending);
  const lifetime: Lifetime = {
    env,
    stopped,
    ending,
    stop: () => byPerson.abort(stoppedEarly()),
    onBotInstalled: (error) => byBot.abort(error),
    lastCard: () => (byBot.signal.aborted ? endedByBot : endedByPerson),
  };
  // Closing the terminal's window must not leave Slack expecting a result or alerts.
  process.on('SIGHUP', lifetime.stop);
  try {
    await openTrial(given, lifetime, questions);
    questions.show(lifetime.lastCard());
  } catch (error) {
    if (!isKnownError(error, 'stopping')) throw error;
    questions.show(notStarted);
  }
  return exitCodes.done;
}

type Lifetime = Pick<Trial, 'env' | 'stopped' | 'ending' | 'stop' | 'onBotInstalled' | 'lastCard'>;

async function openTrial(given: CliOptions, lifetime: Lifetime, questions: Questions): Promise<void> {
  const { env, ending, stopped } = lifetime;
  const shell = { env, folder: userFolder(), cluster: given.cluster };
  const { mode, own, ...access } = await openViews({
    ...startOptions(),
    ...shell,
    signal: ending,
    command: 'try',
  });
  await withRunner(mode, noOperations, stopped, async ({ dispatcher, home: { vault }, connections }) => {
    // `kubectl config use-context` in another window must not move the changes to another cluster.
    const cluster = { ...given.cluster, context: own.connection.config.getCurrentContext() };
    const trial: Trial = {
      ...lifetime,
      ...access,
      options: { ...given, cluster },
      server: own.connection.server,
      views: dispatcher,
      watch: new VaultWatch(vault, startOptions().clock),
      vault,
      questions,
    };
    questions.show(startCard(trial.assumed));
    await assertCanStart(trial, { signal: ending, requestId: 'try' });
    quietTerminal()?.silence();
    const slack = await openSlack(trial);
    await serveTrial(trial, {
      ...slack,
      surface: surfaceWithVaultCli(slack.surface, connections.productOf),
      start: (wrapped) => slack.start(dispatcherWithVaultCli(wrapped, connections.productOf)),
    });
  });
}

async function openSlack({ env, questions, ending: signal }: Trial): Promise<SlackAdapter> {
  const slackApiUrl = env['SLACK_API_URL'];
  const route = { ...startOptions(), ...slackRoute(slackApiUrl, env), slackApiUrl };
  const { bot, app } = await obtainTokens({
    env,
    questions,
    // Unlike the terminal's own writer, this adds no footnote about the manifest.
    write: (text) => void process.stderr.write(text),
    findProblem: (botToken, appToken) => findTokenProblem({ ...route, botToken, appToken }, signal),
  });
  return connectSlack({
    ...route,
    mode: { mode: 'socket', appToken: app },
    botToken: bot,
    commands: { '/secret': 'secret', '/vault': 'vault' },
  });
}
