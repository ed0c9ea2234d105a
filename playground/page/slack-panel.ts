/** Builds the page's controls for the mock Slack: its panel and its fault switches. */

import type { SlackStandIn } from '../slack/stand-in.ts';
import type { PagePanel, PageSwitch } from './panels.ts';

/** Returns the panel that shows the bot's Slack connections, with buttons to drop them. */
export function slackPanel(slack: SlackStandIn): PagePanel {
  return {
    id: 'slack',
    title: 'Slack',
    rows: () => [
      {
        id: 'sockets',
        label: 'Socket Mode',
        detail: `${slack.connections} bot ${slack.connections === 1 ? 'connection' : 'connections'}`,
        badge:
          slack.connections > 0
            ? { text: 'connected', tone: 'good' }
            : { text: 'not connected', tone: 'bad' },
        actions: [
          { id: 'drop', label: 'Drop', run: () => slack.dropSockets() },
          { id: 'refresh', label: 'Refresh', run: () => slack.disconnect('refresh_requested') },
        ],
      },
    ],
  };
}

export function slackSwitches(slack: SlackStandIn): readonly PageSwitch[] {
  const { faults } = slack;
  const group = 'Slack';
  return [
    {
      id: 'slack-slow',
      group,
      label: 'Slow',
      hint: 'every Web API call takes 2 s',
      get: () => faults.slow > 0,
      set: (on) => {
        faults.slow = on ? 2000 : 0;
      },
    },
    {
      id: 'slack-down',
      group,
      label: 'Down',
      hint: 'open connections are dropped',
      get: () => faults.down,
      set: (on) => {
        faults.down = on;
        if (on) slack.dropSockets();
      },
    },
    {
      id: 'slack-duplicate',
      group,
      label: 'Deliver twice',
      hint: 'every command and button click is delivered twice',
      get: () => faults.duplicate !== false,
      set: (on) => {
        faults.duplicate = on ? 'other' : false;
      },
    },
    {
      id: 'slack-limited',
      group,
      label: 'Rate limited',
      hint: 'the next 1,000 calls return HTTP 429',
      get: () => faults.rateLimited > 0,
      set: (on) => {
        faults.rateLimited = on ? 1000 : 0;
      },
    },
    {
      id: 'slack-lose',
      group,
      label: 'Drop responses',
      hint: 'the next 3 messages are posted, but the bot gets no response',
      get: () => faults.loseAnswer > 0,
      set: (on) => {
        faults.loseAnswer = on ? 3 : 0;
      },
    },
  ];
}
