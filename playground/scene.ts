/** Defines the environment that the playground runs the bot in. */

import type { GitHostWebsite } from './git-host/website.ts';
import type { PagePanel, PageSwitch } from './page/panels.ts';
import type { SlackStandIn } from './slack/stand-in.ts';

/** The bot's environment: the mock Slack, and other servers that are either mocked or real. */
export interface Scene {
  readonly slack: SlackStandIn;
  readonly git: GitHostWebsite;
  /** The bot's configuration file. */
  readonly config: string;
  /** The environment variables that the bot needs. */
  readonly env: Readonly<Record<string, string>>;
  /** The file with an admin's kubeconfig for the simulated cluster. */
  readonly kubeconfig?: string;
  /** The panels that the page shows next to the conversation. They never contain secret values. */
  readonly panels: readonly PagePanel[];
  readonly switches: readonly PageSwitch[];
  close(): Promise<void>;
}
