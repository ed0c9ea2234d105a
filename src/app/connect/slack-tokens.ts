/** Checks the Slack tokens that a person has entered. */

import { proxyFromVariables } from '../../adapters/clients/proxy-variables.ts';
import { describeFirstError } from '../../core/ports/doctor.ts';
import { createSlackDoctorCheck, type SlackCheckOptions } from '../../interfaces/slack/doctor.ts';
import { slackProxyOptions } from './proxy.ts';

/** The way to Slack from a person's machine, which follows the proxy variables. */
export function slackRoute(
  slackApiUrl: string | undefined,
  env: NodeJS.ProcessEnv,
): ReturnType<typeof slackProxyOptions> {
  return slackProxyOptions(proxyFromVariables(slackApiUrl ?? 'https://slack.com', env));
}

/** Without an app-level token, it only checks the bot token. */
export async function findTokenProblem(
  options: Pick<SlackCheckOptions, 'botToken' | 'appToken' | 'slackApiUrl' | 'fetch' | 'log'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const mode = options.appToken === undefined ? 'http' : 'socket';
  const check = createSlackDoctorCheck({ ...options, mode, people: new Map() });
  return describeFirstError(await check.inspect({ signal, requestId: 'slack-tokens' }));
}
