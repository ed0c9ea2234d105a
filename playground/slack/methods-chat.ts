/** The `chat.*` methods of the mock Slack Web API. */

import { checkMessageBlocks } from './block-kit.ts';
import { findChannel, findUser, type Method, type MethodContext, writableChannel } from './method.ts';
import { withEmojiCodes } from './published-messages.ts';
import { malformed, SlackError, stringArgument } from './read-call.ts';
import { type Content, type Fields, isFields, type StoredMessage, stringOf } from './shapes.ts';
import { latestVersion } from './workspace.ts';

const maxText = 40_000;
/** The limit for updates is lower than for new messages (docs.slack.dev/reference/methods/chat.update). */
const maxUpdatedText = 4000;

/** Reads text and blocks. Throws SlackError no_text, msg_too_long, invalid_blocks. */
export function readContent(args: Fields, maxCharacters = maxText): Content {
  const text = stringOf(args['text']);
  const blocks =
    args['blocks'] === undefined || args['blocks'] === '' ? [] : checkMessageBlocks(args['blocks']);
  if (text === '' && blocks.length === 0) throw malformed('no_text');
  if (text.length > maxCharacters) throw malformed('msg_too_long');
  return { text, blocks };
}

/** A message as the Web API and payloads represent it. */
export function messageObject(
  { workspace }: Pick<MethodContext, 'workspace'>,
  message: StoredMessage,
): Fields {
  const { text, blocks } = latestVersion(message);
  const { seed } = workspace;
  return {
    type: 'message',
    user: message.author,
    ts: message.ts,
    text: withEmojiCodes(text),
    blocks,
    team: seed.team.id,
    ...(message.author === seed.app.botUser ? { bot_id: seed.app.botId, app_id: seed.app.id } : {}),
    thread_ts: message.threadTs,
    ...(message.versions.length === 1 ? {} : { edited: { user: message.author, ts: message.ts } }),
    metadata: message.metadata,
  };
}

/**
 * Finds one of the app's messages. Throws SlackError message_not_found if it is missing or ephemeral, and `code` if
 * someone else wrote it.
 */
function ownMessage(context: MethodContext, args: Fields, code: string): StoredMessage {
  const channel = findChannel(context, stringArgument(args, 'channel', 'channel_not_found'));
  const message = context.workspace.message(channel.id, stringArgument(args, 'ts', 'message_not_found'));
  if (message === undefined || message.deleted || message.onlyFor !== undefined) {
    throw new SlackError('message_not_found');
  }
  if (message.author !== context.workspace.seed.app.botUser) throw new SlackError(code);
  return message;
}

function optional(args: Fields): { threadTs?: string; metadata?: Fields } {
  const thread = stringOf(args['thread_ts']);
  const metadata = args['metadata'];
  return {
    ...(thread === '' ? {} : { threadTs: thread }),
    ...(isFields(metadata) ? { metadata } : {}),
  };
}

/** The message with this client id. Throws SlackError duplicate_message_not_found if it was deleted. */
function findPosted(
  { workspace }: MethodContext,
  channel: string,
  clientId: string,
): StoredMessage | undefined {
  if (clientId === '') return undefined;
  const found = workspace.history.find((each) => each.channel === channel && each.clientId === clientId);
  if (found?.deleted === true) throw new SlackError('duplicate_message_not_found');
  return found;
}

const postMessage: Method = {
  token: 'bot',
  scope: 'chat:write',
  run(context, args) {
    const channel = writableChannel(context, args);
    const author = context.workspace.seed.app.botUser;
    const clientId = stringOf(args['client_msg_id']);
    const content = readContent(args);
    const message =
      findPosted(context, channel.id, clientId) ??
      context.workspace.post({
        channel: channel.id,
        author,
        ...content,
        ...optional(args),
        ...(clientId === '' ? {} : { clientId }),
      });
    return { channel: channel.id, ts: message.ts, message: messageObject(context, message) };
  },
};

const postEphemeral: Method = {
  token: 'bot',
  scope: 'chat:write',
  run(context, args) {
    const channel = writableChannel(context, args);
    const user = findUser(context, stringArgument(args, 'user', 'user_not_found'));
    if (!channel.members.includes(user.id)) throw new SlackError('user_not_in_channel');
    const author = context.workspace.seed.app.botUser;
    const content = readContent(args);
    const message = context.workspace.post({
      channel: channel.id,
      author,
      onlyFor: user.id,
      ...content,
      ...optional(args),
    });
    // Slack reports success, but only shows an ephemeral thread message if the thread already has a reply.
    const { threadTs } = message;
    const isReply = (each: StoredMessage): boolean =>
      each.threadTs === threadTs && each !== message && !each.deleted && each.onlyFor === undefined;
    if (threadTs !== undefined && !context.workspace.history.some(isReply)) context.workspace.remove(message);
    return { message_ts: message.ts };
  },
};

const update: Method = {
  token: 'bot',
  scope: 'chat:write',
  run(context, args) {
    const message = ownMessage(context, args, 'cant_update_message');
    // An update with text but no blocks removes the blocks.
    const edited = context.workspace.edit(message, readContent(args, maxUpdatedText));
    const { text } = latestVersion(edited);
    return {
      channel: message.channel,
      ts: message.ts,
      text: withEmojiCodes(text),
      message: messageObject(context, edited),
    };
  },
};

const remove: Method = {
  token: 'bot',
  scope: 'chat:write',
  run(context, args) {
    const message = ownMessage(context, args, 'cant_delete_message');
    context.workspace.remove(message);
    return { channel: message.channel, ts: message.ts };
  },
};

export const chatMethods: Readonly<Record<string, Method>> = {
  'chat.postMessage': postMessage,
  'chat.postEphemeral': postEphemeral,
  'chat.update': update,
  'chat.delete': remove,
};
