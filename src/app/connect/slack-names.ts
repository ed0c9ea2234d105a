/** Looks up the names of Slack users for the CLI. */

import { z } from 'zod';
import type { Log } from '../../core/log.ts';
import { createSlackCall } from '../../interfaces/slack/api/client.ts';
import { createBoltLogger } from '../../interfaces/slack/receive/bolt-logger.ts';
import type { FindName } from '../../interfaces/terminal/people.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import { proxyFor, slackProxyOptions } from './proxy.ts';

/**
 * The lookup throws if the bot's token can't be read, or if Slack doesn't answer quickly. It returns the username, which
 * is unique, because anyone can give themselves a colleague's display name.
 */
export function slackNames(loaded: LoadedConfiguration, log: Log): FindName {
  return async (user) => {
    const { slack } = loaded.configuration;
    if (slack === undefined) return undefined;
    const call = createSlackCall({
      token: loaded.secret(slack.botToken)(),
      apiUrl: slack.apiUrl,
      fetch: slackProxyOptions(proxyFor(loaded, 'slack')).fetch,
      logger: createBoltLogger(log),
      timeoutMs: 3_000,
    });
    const UserInfo = z.object({ user: z.object({ name: z.string().min(1).max(80) }) });
    return UserInfo.parse(await call('users.info', { user })).user.name;
  };
}
