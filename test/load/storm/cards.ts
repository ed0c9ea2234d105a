/** Reads the bot's messages for the judge, by their state sign, request ID and names. */

import type { StoredMessage } from '../../../playground/slack/shapes.ts';
import { detailsIn } from '../../../playground/text-client.ts';
import type { Evidence } from './evidence.ts';

/** The final state of one of the bot's messages. */
export interface Card {
  readonly postedAt: number;
  readonly at: number;
  /** When the message was first green, if it ever was. */
  readonly greenAt: number | undefined;
  /** The only user who can see it, if it is private. */
  readonly onlyFor: string | undefined;
  /** A reply in a thread describes one moment, and is never updated. */
  readonly isReply: boolean;
  /** Empty if the message has none. */
  readonly requestId: string;
  /** The notification text, which starts with the state sign. */
  readonly title: string;
  /** The whole text, including the details. */
  readonly text: string;
  /** The undo that the message reports, or the rollback that it asked for at any time. */
  readonly rollback: Rollback | undefined;
}

interface Rollback {
  readonly path: string;
  readonly version: number;
}

export function readCards(messages: Evidence['messages']): readonly Card[] {
  return messages.filter(({ deleted, notice }) => !deleted && notice === undefined).map(readCard);
}

function readCard({ versions, onlyFor, threadTs }: StoredMessage): Card {
  const last = versions.at(-1);
  const text = JSON.stringify([last?.blocks, last?.blocks.flatMap(detailsIn)]);
  return {
    postedAt: versions[0]?.at ?? 0,
    at: last?.at ?? 0,
    greenAt: versions.find((each) => each.text.startsWith('✅'))?.at,
    onlyFor,
    isReply: threadTs !== undefined,
    requestId: /\bRequest(?: ID)?:? ([0-9a-f]{8})\b/.exec(text)?.[1] ?? '',
    title: last?.text ?? '',
    text: `${last?.text} ${text}`,
    rollback: findFinishedUndo(last?.text) ?? findRollback(versions),
  };
}

/** Finds the Vault CLI command of an undo in any part of a message. */
export function findRollback(shown: unknown): Rollback | undefined {
  const [, version, path] =
    /kv rollback -mount=kv -version=(\d+) ([\w/-]+)/.exec(JSON.stringify(shown)) ?? [];
  return path === undefined ? undefined : { path, version: Number(version) };
}

function findFinishedUndo(title = ''): Rollback | undefined {
  const [, path, version] = /^✅ Undid the changes to (?:\w+:)?([\w/-]+) since v(\d+)/.exec(title) ?? [];
  return path === undefined ? undefined : { path, version: Number(version) };
}

/** A request that isn't saved is lost with its pod. This message then stays, and says to send the request again. */
export function isNotice({ title }: Pick<Card, 'title'>): boolean {
  return title.startsWith('🔄') && title.includes('send it again if no result follows');
}

export function quote({ title, requestId, at }: Card): string {
  return `“${title}” (request ${requestId || 'unnamed'}, ${timeOf(at)})`;
}

export function timeOf(at: number): string {
  return new Date(at).toISOString().slice(11, 23);
}

/** The secret that a pull request's title ends with, without its cluster. */
export function secretOfPull(title: string): string {
  return title.split(/[ :]/).at(-1) ?? '';
}
