import { App, type Logger, LogLevel, SocketModeReceiver } from '@slack/bolt';
import { app as ids } from '../../../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../../../playground/slack/stand-in.ts';

const nothing = (): void => undefined;

/** Tests drop connections on purpose, so Bolt's log messages about that are expected. */
const silent: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  setLevel: nothing,
  setName: nothing,
  getLevel: () => LogLevel.ERROR,
};

/** A minimal Bolt app that connects to the mock over Socket Mode. Tests add their own handlers. */
export async function startEchoApp(slack: SlackStandIn, define: (app: App) => void): Promise<App> {
  const clientOptions = { slackApiUrl: slack.apiUrl, retryConfig: { retries: 0 } };
  const receiver = new SocketModeReceiver({
    appToken: ids.appToken,
    logger: silent,
    installerOptions: { clientOptions: { ...clientOptions } },
  });
  const app = new App({
    token: ids.botToken,
    receiver,
    clientOptions: { ...clientOptions },
    deferInitialization: true,
    logger: silent,
  });
  await app.init();
  define(app);
  await app.start();
  return app;
}
