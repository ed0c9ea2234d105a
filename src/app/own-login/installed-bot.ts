/** Stops `--own-login` in a cluster that has a bot, whose freezes, locks and approvals it would bypass. */

import { existsSync } from 'node:fs';
import type { Surveyor } from '../../adapters/cluster/survey.ts';
import { pairFiles } from '../../changes/entry/key-files.ts';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { formatObjectName, KeyName } from '../../core/names/names.ts';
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
  const input = hasOneFile(request) ? ['-i'] : [];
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

function hasOneFile({ rawArgs }: TypedRequest): boolean {
  return typeof rawArgs['fromFile'] === 'string';
}

/** The pod can't read the user's files. One value goes through standard input, and for several the bot says how to enter them. */
function inPod(cli: string, request: TypedRequest, more: readonly string[]): string {
  const { command, rawArgs } = request;
  const { plan: _plan, ownLogin: _ownLogin, fromFile, ...args } = rawArgs;
  const typed = KeyName.array().catch([]).parse(args['properties']);
  const paired = fromFile && pairFiles({ exists: existsSync }, typed, [fromFile].flat().map(String));
  const { line } = typedCommand(command, {
    ...args,
    ...(paired && { properties: paired.keys }),
    ...(hasOneFile(request) && { fromFile: '-' }),
  });
  const redirect = hasOneFile(request) ? ['< FILE'] : [];
  // Someone who reports a leak may type the value itself.
  const words = splitMarkup(line).map((word) =>
    command.name === 'secret leaked' && isPasswordLike(word) ? 'KEY' : word,
  );
  return `\`${[cli, ...words.map(quoteForShell), ...more, ...redirect].join(' ')}\``;
}
