/** Connects to Slack and Alertmanager, and decides which of them gets a card. */

import { ChatelaineError } from '../../core/errors.ts';
import type { Alertmanager } from '../../core/ports/alertmanager.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import { Notices, withNotices } from '../../interfaces/alertmanager/notices.ts';
import { connectSlack, type SlackAdapter } from '../../interfaces/slack/connect.ts';
import { slackCardsOnly } from '../../interfaces/slack/messages/card-surface.ts';
import { hasOnlyAlertmanager } from '../../setup/config/schema/alerts.ts';
import type { StartOptions } from './adapters.ts';
import { openAlertmanagers } from './alertmanager.ts';
import { proxyFor, slackProxyOptions } from './proxy.ts';

export interface Messaging {
  /** Absent if the configuration has no `slack` section. */
  readonly slack: SlackAdapter | undefined;
  readonly alertmanagers: readonly Alertmanager[];
  readonly notices: Notices;
  /** False if only Alertmanager gets alerts. */
  readonly hasSlackAlerts: boolean;
  readonly surface: OperationSurface;
  /** Also takes the cards of work that was started in a terminal. Slack shows their replies in `channel`. */
  forAnyWork(channel?: string): OperationSurface;
  isReady(): boolean;
  problems(): readonly string[];
}

/** Makes no request yet. Throws config-invalid. */
export function connectMessaging(options: StartOptions): Messaging {
  const slack = connectToSlack(options);
  const alertmanagers = openAlertmanagers(options);
  const notices = new Notices(options.clock);
  const hasSlackAlerts = slack !== undefined && !hasOnlyAlertmanager(options.loaded.configuration.alerts);
  const surface = hasSlackAlerts ? slack.surface : withNotices(slack?.surface, notices);
  const isSlackDown = (): boolean => slack?.health().connections === 0;
  return {
    slack,
    alertmanagers,
    notices,
    hasSlackAlerts,
    surface,
    forAnyWork: (channel) => (hasSlackAlerts ? slackCardsOnly(surface, channel) : surface),
    // A pod that waited for Slack would fail its startup probe, and take the alerts for Alertmanager with it.
    isReady: () => !isSlackDown() || (alertmanagers.length > 0 && slack?.health().isTokenRejected !== true),
    problems: () => [
      ...(slack?.health().problems ?? []),
      ...(isSlackDown() ? ['no connection to Slack'] : []),
    ],
  };
}

function connectToSlack({ loaded, clock, log }: StartOptions): SlackAdapter | undefined {
  const { slack, alerts } = loaded.configuration;
  if (slack === undefined) {
    if (hasOnlyAlertmanager(alerts)) return undefined;
    throw new ChatelaineError({
      code: 'config-invalid',
      activity: 'starting the bot',
      problem: `the configuration has no slack section, ${alerts?.channel ? 'which alerts.channel needs' : 'and no alerts.alertmanager'}`,
      state: 'Chatelaine did not start.',
      next: 'To run the bot, add a slack section, or set alerts.alertmanager without alerts.channel. To use the CLI instead, specify a command, such as `chatelaine secret list`.',
    });
  }
  const token = (source: typeof slack.appToken): string =>
    source === undefined ? '' : loaded.secret(source)();
  return connectSlack({
    mode:
      slack.mode === 'socket'
        ? { mode: 'socket', appToken: token(slack.appToken) }
        : {
            mode: 'http',
            signingSecret: token(slack.signingSecret),
            port: slack.port,
            path: '/slack/events',
          },
    botToken: token(slack.botToken),
    commands: { [slack.commands.secret]: 'secret', [slack.commands.vault]: 'vault' },
    editsPerMinute: slack.editsPerMinute,
    clock,
    log,
    slackApiUrl: slack.apiUrl,
    ...slackProxyOptions(proxyFor(loaded, 'slack')),
  });
}
