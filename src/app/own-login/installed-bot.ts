/** Stops `--own-login` in a cluster that has a bot, whose freezes, locks and approvals it would bypass. */

import type { Surveyor } from '../../adapters/cluster/survey.ts';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isPasswordLike } from '../../core/value-shapes.ts';
import { typedCommand } from '../../interfaces/dispatcher/help.ts';
import { quoteForShell, splitMarkup } from '../../interfaces/terminal/shell-commands.ts';
import { installedCli, releaseName } from '../../setup/release.ts';
import type { TypedRequest } from './cards.ts';

export interface BotSearch {
  readonly surveyor: Pick<Surveyor, 'installedBot'>;
  readonly context: string;
  /** `--kubeconfig` and `--context`, which kubectl has too. */
  readonly clusterFlags: readonly string[];
}

const activity = 'looking for an installed bot';

/** Also throws if the cluster doesn't say. */
export async function assertNoBot(
  { surveyor, context, clusterFlags }: BotSearch,
  request: TypedRequest,
  call: Call,
): Promise<void> {
  const bot = await surveyor.installedBot(call).catch((error: unknown) => {
    if (!isRecoverable(error, call)) throw error;
    const problem = `Chatelaine can’t tell whether a bot manages the context ${context}, because ${error.problem}`;
    throw errorBeforeChange({ code: error.code, activity, problem, next: error.next });
  });
  if (bot === undefined) return;
  const { account, deployment } = bot;
  const input = request.rawArgs['fromFile'] === undefined ? [] : ['-i'];
  throw new ChatelaineError({
    code: 'config-invalid',
    activity,
    state: 'Nothing was changed, because --own-login would bypass its freezes, locks and approvals.',
    ...(deployment === undefined
      ? {
          problem: `a bot manages the context ${context} from elsewhere, as the ServiceAccount ${formatObjectName(account)}`,
          next: `Run this in the bot’s own cluster and namespace, with its name for this cluster: ${inPod(installedCli(releaseName, releaseName, input), request, ['--cluster', 'NAME'])}`,
        }
      : {
          problem: `the bot is installed in the context ${context}, in the namespace ${deployment.namespace}`,
          next: `Ask the bot instead: ${inPod(installedCli(deployment.namespace, deployment.name, [...input, ...clusterFlags.map(quoteForShell)]), request, [])}`,
        }),
  });
}

/** The pod can't read the user's file, so the value goes through standard input. */
function inPod(cli: string, { command, rawArgs }: TypedRequest, more: readonly string[]): string {
  const { plan: _plan, ownLogin: _ownLogin, fromFile, ...args } = rawArgs;
  const { line } = typedCommand(command, fromFile === undefined ? args : { ...args, fromFile: '-' });
  const redirect = fromFile === undefined ? [] : ['< FILE'];
  // Someone who reports a leak may type the value itself.
  const words = splitMarkup(line).map((word) =>
    command.name === 'secret leaked' && isPasswordLike(word) ? 'KEY' : word,
  );
  return `\`${[cli, ...words.map(quoteForShell), ...more, ...redirect].join(' ')}\``;
}
