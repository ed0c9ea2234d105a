/** Streams changes to the playground's page as Server-Sent Events. */

import type { ServerResponse } from 'node:http';
import { accounts } from '../git-host/seed.ts';
import type { GitHostWebsite } from '../git-host/website.ts';
import type { Entry } from '../slack/shapes.ts';
import type { SlackStandIn } from '../slack/stand-in.ts';
import { isStagedNotice } from '../text-client.ts';
import type { PageContext } from './actions.ts';
import { showPanels } from './panels.ts';

/** How often panels are polled while the page is open, in milliseconds. */
const panelsMs = 250;
const maxEntries = 300;

/** Sends everything that one user can see, followed by each change, until the connection closes. */
export function streamChanges(context: PageContext, user: string, response: ServerResponse): void {
  const { slack, git } = context;
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  });
  const send = (event: string, data: unknown): void => {
    response.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
  };
  let known = slack.channelsOf(user).length;
  sendAll(context, user, send);

  let lastPanels = '';
  const sendPanels = (): void => {
    const shown = showPanels(context.panels, context.switches);
    const text = JSON.stringify(shown);
    if (text === lastPanels) return;
    lastPanels = text;
    send('panels', shown);
  };
  sendPanels();
  const timer = setInterval(sendPanels, panelsMs);
  const stopPulls = git === undefined ? () => undefined : followPulls(git, send);
  const stop = slack.onChange((change) => {
    if (change.kind === 'connections') send('connections', slack.connections);
    else if (change.kind === 'modal') {
      if (change.user === user) sendModal(slack, user, send);
    } else if (change.kind === 'home') {
      if (change.user === user) send('home', slack.home(user));
    } else if (change.onlyFor === undefined || change.onlyFor === user) {
      known = sendNewChannels(slack, user, { known, send });
      sendEntry(context, user, { ...change, send });
    }
  });
  response.once('close', () => {
    clearInterval(timer);
    stopPulls();
    stop();
  });
}

type Send = (event: string, data: unknown) => void;

/** Leaves out the notice about a staged failure, which would be the first thing that a newcomer sees. */
function shownEntries({ slack, staged }: PageContext, user: string, channel: string): readonly Entry[] {
  return slack.conversation(user, channel).filter((entry) => !isStagedNotice(entry, staged));
}

function sendAll(context: PageContext, user: string, send: Send): void {
  const { slack } = context;
  const channels = slack.channelsOf(user);
  send('channels', channels);
  send('connections', slack.connections);
  for (const { id } of channels) {
    send('conversation', { channel: id, entries: shownEntries(context, user, id).slice(-maxEntries) });
  }
  sendModal(slack, user, send);
  send('home', slack.home(user) ?? null);
}

/**
 * Sends the channel list again if it has changed, because a direct message can create a channel. Returns its length.
 */
function sendNewChannels(
  slack: SlackStandIn,
  user: string,
  { known, send }: { known: number; send: Send },
): number {
  const channels = slack.channelsOf(user);
  if (channels.length !== known) send('channels', channels);
  return channels.length;
}

function sendModal(slack: SlackStandIn, user: string, send: Send): void {
  send('modal', slack.modal(user) ?? null);
}

function sendEntry(
  context: PageContext,
  user: string,
  { channel, ts, send }: { channel: string; ts: string; send: Send },
): void {
  const entry = shownEntries(context, user, channel).find((each) => each.ts === ts);
  send('entry', { channel, ts, entry: entry ?? null });
}

/** Sends the Git host's pull requests, now and on every change. Returns a function that stops this. */
function followPulls(host: GitHostWebsite, send: (event: string, data: unknown) => void): () => void {
  let state: 'idle' | 'looking' | 'again' | 'stopped' = 'idle';
  let last = '';

  /** Only one fetch runs at a time. A change during a fetch triggers another fetch afterwards. */
  async function refresh(): Promise<void> {
    if (state !== 'idle') {
      if (state === 'looking') state = 'again';
      return;
    }
    state = 'looking';
    try {
      const pulls = await host.pulls();
      if (isStopped()) return;
      sendNew({ pulls, accounts: Object.values(accounts) });
    } catch {
      // The Git host's directory or server is gone because the playground is shutting down.
    }
    const again = isAgain();
    if (!isStopped()) state = 'idle';
    if (again) await refresh();
  }
  const isStopped = (): boolean => state === 'stopped';
  const isAgain = (): boolean => state === 'again';
  function sendNew(shown: unknown): void {
    const text = JSON.stringify(shown);
    if (text === last) return;
    last = text;
    send('pulls', shown);
  }

  void refresh();
  const stop = host.onChange(() => void refresh());
  return () => {
    state = 'stopped';
    stop();
  };
}
