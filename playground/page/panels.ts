/** Defines the status panels and fault switches shown next to the conversation. */

import type { SlackStandIn } from '../slack/stand-in.ts';

/** A fault or a setting that can be switched at runtime. */
export interface PageSwitch {
  readonly id: string;
  readonly label: string;
  /** The heading that the switch appears under, such as "Slack" or "Vault". */
  readonly group: string;
  /** A short description of the effect. */
  readonly hint?: string;
  get(): boolean;
  set(on: boolean): void | Promise<void>;
}

/** The colour of a badge. The badge's text conveys the same information. */
export type Tone = 'good' | 'warn' | 'bad' | 'busy' | 'quiet';

export interface PanelAction {
  readonly id: string;
  readonly label: string;
  run(): void | Promise<void>;
}

/** One item in a panel, such as a Vault node, a secret, an ExternalSecret or a workload. Never a secret value. */
export interface PanelRow {
  readonly id: string;
  readonly label: string;
  /** Shown in small print below the label. */
  readonly detail?: string;
  readonly badge?: { readonly text: string; readonly tone: Tone };
  readonly actions?: readonly PanelAction[];
}

export interface PagePanel {
  readonly id: string;
  readonly title: string;
  /** Called several times a second while the page is open, so it must be cheap and have no side effects. */
  rows(): readonly PanelRow[];
}

/** Panels and switches as sent to the page. */
interface PanelsShown {
  readonly panels: readonly {
    readonly id: string;
    readonly title: string;
    readonly rows: readonly (Omit<PanelRow, 'actions'> & {
      readonly actions: readonly { readonly id: string; readonly label: string }[];
    })[];
  }[];
  readonly switches: readonly (Pick<PageSwitch, 'id' | 'label' | 'group' | 'hint'> & {
    readonly on: boolean;
  })[];
}

/** Returns the current state of the panels and switches as plain data. */
export function showPanels(panels: readonly PagePanel[], switches: readonly PageSwitch[]): PanelsShown {
  return {
    panels: panels.map((panel) => ({
      id: panel.id,
      title: panel.title,
      rows: panel.rows().map((row) => ({
        ...row,
        actions: (row.actions ?? []).map((action) => ({ id: action.id, label: action.label })),
      })),
    })),
    switches: switches.map((each) => ({
      id: each.id,
      label: each.label,
      group: each.group,
      hint: each.hint,
      on: each.get(),
    })),
  };
}

/** Returns the panel that shows the bot's Slack connections, with buttons to drop them. */
export function slackPanel(slack: SlackStandIn): PagePanel {
  return {
    id: 'slack',
    title: 'Slack',
    rows: () => [
      {
        id: 'sockets',
        label: 'Socket Mode',
        detail: `${slack.connections} ${slack.connections === 1 ? 'connection' : 'connections'} of the bot`,
        badge:
          slack.connections > 0
            ? { text: 'connected', tone: 'good' }
            : { text: 'nobody listens', tone: 'bad' },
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
      hint: 'each answer of the Web API takes 2 s',
      get: () => faults.slow > 0,
      set: (on) => {
        faults.slow = on ? 2000 : 0;
      },
    },
    {
      id: 'slack-down',
      group,
      label: 'Down',
      hint: 'connections are cut',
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
      hint: 'each command and press arrives two times',
      get: () => faults.duplicate !== false,
      set: (on) => {
        faults.duplicate = on ? 'other' : false;
      },
    },
    {
      id: 'slack-limited',
      group,
      label: 'Rate limited',
      hint: 'the next 1,000 calls are answered 429',
      get: () => faults.rateLimited > 0,
      set: (on) => {
        faults.rateLimited = on ? 1000 : 0;
      },
    },
    {
      id: 'slack-lose',
      group,
      label: 'Lose answers',
      hint: 'the next 3 posts are done, and the answer is lost',
      get: () => faults.loseAnswer > 0,
      set: (on) => {
        faults.loseAnswer = on ? 3 : 0;
      },
    },
  ];
}
