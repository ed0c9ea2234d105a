/** Simulates a user who sends a message or a slash command. */

import type { Delivered } from './delivery.ts';
import { sendEvent } from './events.ts';
import { SlackError } from './read-call.ts';
import { showResponse } from './responses.ts';
import type { Fields, NoticeKind } from './shapes.ts';
import type { Origin } from './short-lived-ids.ts';
import type { ActionOutcome, UserActionContext } from './user-action.ts';
import type { Channel } from './workspace.ts';

export interface MessageInput {
  readonly user: string;
  readonly channel: string;
  readonly text: string;
  /** The `ts` of the thread's parent message. */
  readonly thread?: string;
  /** Whether a thread reply is sent with "Also send to channel". */
  readonly alsoToChannel?: boolean;
}

/**
 * Sends a line to a channel. A slash command is delivered to the app. Returns what the user sees immediately. Throws
 * if the channel doesn't exist or the user isn't a member, which can't happen through the page.
 */
export async function say(context: UserActionContext, input: MessageInput): Promise<ActionOutcome> {
  const { workspace } = context;
  const channel = workspace.channel(input.channel);
  if (channel === undefined) throw new Error(`there is no channel ${input.channel}`);
  if (!channel.members.includes(input.user)) throw new Error(`${input.user} is not in ${input.channel}`);
  if (!input.text.startsWith('/')) return postMessage(context, channel, input);
  const [command = '', ...rest] = input.text.split(/(?<=^\S+)\s+/);
  if (!workspace.seed.app.commands.some((each) => each.command === command)) {
    return notice(context, input, {
      kind: 'unknown_command',
      tookMs: 0,
      text: `${command} is not a valid command.`,
    });
  }
  const origin: Origin = { user: input.user, channel: channel.id, typed: input.text };
  const payload = commandPayload(context, channel, {
    origin,
    command,
    text: escapeNames(context, rest.join(' ')),
  });
  const delivered = await context.delivery.send('slash_commands', payload);
  return showDelivered(context, { ...input, channel: channel.id }, { origin, command, delivered });
}

interface Typed {
  readonly origin: Origin;
  readonly command: string;
  readonly text: string;
}

function commandPayload(
  context: UserActionContext,
  channel: Channel,
  { origin, command, text }: Typed,
): Fields {
  const { seed, users } = context.workspace;
  const sender = users.get(origin.user);
  const responsePath = context.shortLivedIds.responseUrl('commands', seed.team.id, origin);
  return {
    token: 'deprecated-verification-token',
    // On Enterprise Grid, a command's `team_id` is the workspace in which the user typed it. In the payload of a
    // button click, the user's `team_id` can be any of the user's workspaces.
    team_id: sender === undefined || sender.gridTeams !== undefined ? seed.team.id : sender.teamId,
    team_domain: seed.team.domain,
    channel_id: channel.id,
    channel_name: channel.name,
    user_id: origin.user,
    user_name: sender?.name ?? '',
    command,
    text,
    api_app_id: seed.app.id,
    is_enterprise_install: 'false',
    response_url: context.url() + responsePath,
    trigger_id: context.shortLivedIds.triggerId(origin),
  };
}

/** Replaces @user and #channel with their IDs, as Slack does when escaping is enabled for a command. */
function escapeNames({ workspace }: UserActionContext, text: string): string {
  return text
    .replace(/(^|[\s*])@([\w.-]+)/g, (whole, before: string, name: string) => {
      const user = workspace.seed.users.find((each) => each.name.toLowerCase() === name.toLowerCase());
      return user === undefined ? whole : `${before}<@${user.id}>`;
    })
    .replace(/(^|\s)#([\w-]+)/g, (whole, before: string, name: string) => {
      const channel = workspace.channel(`#${name}`);
      return channel === undefined ? whole : `${before}<#${channel.id}|${channel.name}>`;
    });
}

interface DeliveredCommand {
  readonly origin: Origin;
  readonly command: string;
  readonly delivered: Delivered;
}

function showDelivered(
  context: UserActionContext,
  input: MessageInput,
  { origin, command, delivered }: DeliveredCommand,
): ActionOutcome {
  const { kind, tookMs } = delivered;
  if (kind !== 'acknowledged') {
    return notice(context, input, { kind, tookMs, text: `${command} failed with the error "${kind}"` });
  }
  if (Object.keys(delivered.payload).length === 0) return { kind, tookMs };
  try {
    const message = showResponse(context, origin, delivered.payload);
    return { kind, tookMs, shown: message && context.workspace.entry(message) };
  } catch (error) {
    if (!(error instanceof SlackError)) throw error;
    const text = `${command} failed with the error "${error.message}"`;
    return notice(context, input, { kind: 'invalid_response', tookMs, text });
  }
}

interface Notice {
  readonly kind: NoticeKind;
  readonly tookMs: number;
  readonly text: string;
}

/** Posts an error message from Slack itself, which only this user can see. */
function notice(
  { workspace }: UserActionContext,
  input: MessageInput,
  { kind, tookMs, text }: Notice,
): ActionOutcome {
  const channel = workspace.channel(input.channel)?.id ?? input.channel;
  const message = workspace.post({
    channel,
    author: 'USLACKBOT',
    onlyFor: input.user,
    notice: kind,
    text,
    blocks: [],
  });
  return { kind, tookMs, shown: workspace.entry(message) };
}

function postMessage(
  context: UserActionContext,
  channel: Channel,
  { user, text: typed, thread, alsoToChannel }: MessageInput,
): ActionOutcome {
  const { workspace } = context;
  const { botUser } = workspace.seed.app;
  const text = escapeNames(
    context,
    typed.replace(/[&<>]/g, (each) => ({ '&': '&amp;', '<': '&lt;', '>': '&gt;' })[each] ?? each),
  );
  const message = workspace.post({ channel: channel.id, author: user, text, blocks: [], threadTs: thread });
  const common = {
    user,
    text,
    ts: message.ts,
    thread_ts: thread,
    channel: channel.id,
    event_ts: message.ts,
    subtype: alsoToChannel === true ? 'thread_broadcast' : undefined,
  };
  // In a direct message, a mention arrives as an ordinary message event.
  if (channel.directWith !== undefined)
    void sendEvent(context, { type: 'message', channel_type: 'im', ...common });
  else if (text.includes(`<@${botUser}>`) && channel.members.includes(botUser))
    void sendEvent(context, { type: 'app_mention', ...common });
  return { kind: 'posted', tookMs: 0, shown: workspace.entry(message) };
}
