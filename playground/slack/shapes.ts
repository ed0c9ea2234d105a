/** The types of messages, blocks and views in the mock Slack. */

/** A JSON object as received, not validated yet. */
export type Fields = Readonly<Record<string, unknown>>;

/** A Block Kit block or element. block-kit.ts validates it when it arrives. */
export interface Block {
  readonly type: string;
  readonly block_id?: string;
  readonly [field: string]: unknown;
}

/** A message's text and blocks. As on Slack, every stored block has an ID. */
export interface Content {
  readonly text: string;
  readonly blocks: readonly Block[];
}

/** One version of a message. Each edit appends a version, and none is ever removed. */
export interface Version extends Content {
  /** The time in epoch milliseconds. */
  readonly at: number;
}

/** A message with all its versions. For an ephemeral message, `onlyFor` is the user who sees it. */
export interface StoredMessage {
  readonly ts: string;
  readonly channel: string;
  readonly author: string;
  readonly threadTs?: string;
  readonly metadata?: Fields;
  /** The app's `client_msg_id`. Posting again with the same ID returns this message. */
  readonly clientId?: string;
  readonly onlyFor?: string;
  /** Set if the message comes from Slack itself, about a failed command. */
  readonly notice?: NoticeKind;
  /** Oldest first, never empty. */
  readonly versions: readonly Version[];
  readonly deleted: boolean;
}

/** The errors that Slack shows a user when a command fails. */
export type NoticeKind = 'operation_timeout' | 'dispatch_failed' | 'unknown_command' | 'invalid_response';

/** A message as one user currently sees it. */
export interface Entry extends Content {
  readonly ts: string;
  readonly channel: string;
  readonly author: string;
  readonly authorName: string;
  readonly fromApp: boolean;
  /** Whether Slack marks the message "Only visible to you". */
  readonly ephemeral: boolean;
  /** Whether part of the message is hidden behind "See more". */
  readonly folded: boolean;
  readonly notice?: NoticeKind;
  readonly threadTs?: string;
  /** 1 if the message was never edited. */
  readonly version: number;
  /** The time of the last change, in epoch milliseconds. */
  readonly changedAt: number;
}

/** The state of one stateful element, as Slack sends it. */
export type ElementState = Fields & { readonly type: string };
/** `view.state.values`: by block id, then by action id. */
export type ViewValues = Readonly<Record<string, Readonly<Record<string, ElementState>>>>;

/** A view as defined by an app. */
export interface ViewDefinition {
  readonly type: 'modal' | 'home';
  readonly blocks: readonly Block[];
  readonly title?: { readonly text: string };
  readonly submit?: { readonly text: string };
  readonly close?: { readonly text: string };
  readonly private_metadata: string;
  readonly callback_id: string;
  readonly [field: string]: unknown;
}

/** An open view, with the values that the user has entered so far. */
export interface OpenView {
  readonly id: string;
  readonly user: string;
  readonly hash: string;
  readonly definition: ViewDefinition;
  readonly values: ViewValues;
  /** The errors shown next to the fields, by block ID. */
  readonly errors: Readonly<Record<string, string>>;
}

/** Whether a value is a JSON object. */
export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A string field, or '' if there is none. */
export function stringOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** A list field, or an empty list if there is none. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function actionIdOf(element: Fields): string {
  return stringOf(element['action_id']);
}
