/**
 * Schemas for the parts of Slack's payloads that the bot uses. IDs must match their format, because they go into API
 * calls, journals and hashes. Everything else may have been chosen by a user, and is treated as text.
 */

import { z } from 'zod';

const UserId = z.string().regex(/^[UW][A-Z0-9]{1,30}$/);

const ChannelId = z.string().regex(/^[A-Z][A-Z0-9]{1,30}$/);

const TeamId = z.string().regex(/^[TE][A-Z0-9]{1,30}$/);

/** Slack doesn't document the length of these values, so the limit is far above anything that it sends today. */
const maxOpaqueLength = 8_192;

const OpaqueId = z.string().min(1).max(maxOpaqueLength);

const ResponseUrl = z.string().max(maxOpaqueLength);

/** Identifies a message in its channel. */
const Timestamp = z.string().regex(/^\d{1,12}\.\d{1,8}$/);

export const SlashCommand = z.object({
  command: z.string().min(1).max(100),
  text: z.string().default(''),
  user_id: UserId,
  team_id: TeamId,
  channel_id: ChannelId,
  trigger_id: OpaqueId,
  response_url: ResponseUrl.optional(),
});

export type SlashCommand = z.infer<typeof SlashCommand>;

/**
 * `team_id` is the user's own workspace. On Enterprise Grid, it is any of their workspaces, or the organisation. The
 * payload's `team` is the workspace in which the action happened, and must never be used for authorization.
 */
const Person = z.object({ id: UserId, team_id: TeamId.optional() });

/** The current values of a form, by block id and action id. */
const StateValues = z.record(z.string(), z.record(z.string(), z.unknown()));

export const FormPayload = z.object({
  id: OpaqueId,
  type: z.string().optional(),
  callback_id: z.string().max(255).default(''),
  private_metadata: z.string().max(3_000).default(''),
  hash: z.string().max(maxOpaqueLength).optional(),
  state: z.object({ values: StateValues }).default({ values: {} }),
  blocks: z.array(z.unknown()).default([]),
});

export type FormPayload = z.infer<typeof FormPayload>;

export const BlockActions = z.object({
  type: z.literal('block_actions'),
  user: Person,
  channel: z.object({ id: ChannelId }).optional(),
  container: z.object({ thread_ts: Timestamp.optional(), is_ephemeral: z.boolean().optional() }).optional(),
  trigger_id: OpaqueId,
  response_url: ResponseUrl.optional(),
  actions: z
    .array(
      z.object({
        action_id: z.string(),
        value: z.string().max(2_000).optional(),
      }),
    )
    .min(1),
  view: FormPayload.optional(),
});

export type BlockActions = z.infer<typeof BlockActions>;

export const BlockSuggestion = z.object({
  type: z.literal('block_suggestion'),
  user: Person,
  action_id: z.string().max(255),
  value: z.string().max(3_000).default(''),
  view: FormPayload,
});

export type BlockSuggestion = z.infer<typeof BlockSuggestion>;

export const ViewSubmission = z.object({
  type: z.literal('view_submission'),
  user: Person,
  trigger_id: OpaqueId.optional(),
  view: FormPayload,
});

export type ViewSubmission = z.infer<typeof ViewSubmission>;

/** Text from a message or its attachments. Alerting tools put their text in attachments. */
const Quoted = z.string().max(40_000).catch('');

export const Shortcut = z.object({
  type: z.enum(['shortcut', 'message_action']),
  callback_id: z.string().max(255),
  user: Person,
  trigger_id: OpaqueId,
  /** Only message shortcuts have this field and the following ones. */
  channel: z.object({ id: ChannelId }).optional(),
  response_url: ResponseUrl.optional(),
  message: z
    .object({
      text: Quoted,
      attachments: z.array(z.object({ title: Quoted, text: Quoted, fallback: Quoted })).catch([]),
    })
    .optional(),
});

export type Shortcut = z.infer<typeof Shortcut>;

/**
 * The fields of a user's message to the bot. Messages from bots and edits don't match. Threats: an endless exchange
 * with another bot or with itself, and a command that runs twice because Slack reports a mention again after an edit.
 */
const messageFields = {
  user: UserId,
  /** The person's own workspace, in a channel that several share. */
  user_team: TeamId.optional(),
  channel: ChannelId,
  text: z.string().default(''),
  ts: Timestamp,
  thread_ts: Timestamp.optional(),
  subtype: z.enum(['file_share', 'thread_broadcast']).optional(),
  bot_id: z.undefined().optional(),
  edited: z.undefined().optional(),
};

const Message = z.union([
  z.object({ type: z.literal('app_mention'), ...messageFields }),
  z.object({ type: z.literal('message'), channel_type: z.literal('im'), ...messageFields }),
]);

export type Message = z.infer<typeof Message>;

const HomeOpened = z.object({ type: z.literal('app_home_opened'), user: UserId, tab: z.literal('home') });

/** `event` is undefined for any other event in a direct message, which the bot ignores. */
export const EventCallback = z.object({
  type: z.literal('event_callback'),
  event: z.union([Message, HomeOpened]).optional().catch(undefined),
});

export type EventCallback = z.infer<typeof EventCallback>;
