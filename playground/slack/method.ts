/** Types and lookups shared by the methods of the mock Slack Web API. */

import type { Modals } from './modals.ts';
import { SlackError, stringArgument } from './read-call.ts';
import type { SeedUser } from './seed.ts';
import type { Fields } from './shapes.ts';
import type { ShortLivedIds } from './short-lived-ids.ts';
import type { Sockets } from './sockets.ts';
import type { Channel, Workspace } from './workspace.ts';

/** The parts of the mock that Web API methods need. */
export interface MethodContext {
  readonly workspace: Workspace;
  readonly modals: Modals;
  readonly shortLivedIds: ShortLivedIds;
  readonly sockets: Sockets;
  readonly socketBase: () => string;
}

export interface Method {
  readonly token: 'bot' | 'app';
  /** The scope that the token needs. */
  readonly scope?: string;
  /** Returns the response body without `ok`. Throws SlackError. */
  readonly run: (context: MethodContext, args: Fields) => Fields;
}

/** Throws SlackError user_not_found. */
export function findUser({ workspace }: MethodContext, id: string): SeedUser {
  const user = workspace.users.get(id);
  if (user === undefined) throw new SlackError('user_not_found');
  return user;
}

/** Finds a channel. Private channels are only visible if the app is a member. Throws SlackError channel_not_found. */
export function findChannel({ workspace }: MethodContext, name: string): Channel {
  const channel = workspace.channel(name);
  const isMember = channel?.members.includes(workspace.seed.app.botUser) === true;
  if (channel === undefined || (channel.private === true && !isMember))
    throw new SlackError('channel_not_found');
  return channel;
}

/**
 * Finds a channel that the app can post to. A user ID selects the direct message channel with that user. Throws
 * SlackError channel_not_found or not_in_channel.
 */
export function writableChannel(context: MethodContext, args: Fields): Channel {
  const name = stringArgument(args, 'channel', 'channel_not_found');
  const user = context.workspace.users.get(name);
  if (user !== undefined) return openDirect(context, user);
  const channel = findChannel(context, name);
  if (!channel.members.includes(context.workspace.seed.app.botUser)) throw new SlackError('not_in_channel');
  return channel;
}

/** Throws SlackError cannot_dm_bot, user_disabled. */
export function openDirect({ workspace }: MethodContext, user: SeedUser): Channel {
  if (user.kind === 'bot') throw new SlackError('cannot_dm_bot');
  if (user.kind === 'deactivated') throw new SlackError('user_disabled');
  return workspace.direct(user.id);
}
