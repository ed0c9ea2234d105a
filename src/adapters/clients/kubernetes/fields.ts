/** Schemas for the fields that many Kubernetes objects share, with limits on their size. */

import { z } from 'zod';
import type { ReadyCondition } from '../../../core/ports/secret-sync.ts';
import { rememberLast } from '../../../core/remember-last.ts';
import { oneLine } from '../../../core/sanitize.ts';
import { fixedWords } from './fixed-words.ts';

/** Conditions of a custom resource's status, as External Secrets writes them. */
export const Conditions = listOf(
  z.object({
    type: z.string(),
    status: z.enum(['True', 'False', 'Unknown']).catch('Unknown'),
    reason: z.string().default(''),
    message: z.string().default(''),
    lastTransitionTime: z.string().nullish(),
  }),
);

export type Conditions = z.infer<typeof Conditions>;

/** A list that may be absent or null, which is how Go writes an empty one. Its items must be valid. */
export function listOf<Item extends z.ZodType>(item: Item) {
  return z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);
}

/** Longer than any name, path or URL that the bot can use. */
const maxTextLength = 2_048;

/**
 * A string from an untrusted object, truncated to a maximum length. Threat: a single object with a megabyte in each
 * field, cached in every bot pod.
 */
export function boundedText() {
  return z.string().transform(truncateText);
}

export function truncateText(text: string): string {
  // No valid name or path contains the ellipsis, so a truncated one can't be mistaken for another.
  return text.length > maxTextLength ? copyOf(`${text.slice(0, maxTextLength)}…`) : text;
}

/** Copies a substring, which would otherwise keep the whole original string in memory. */
export function copyOf(part: string): string {
  return Buffer.from(part).toString();
}

export const StringMap = z.record(z.string(), z.string()).optional();

const interned = new Map<string, string>();

/**
 * Returns one shared copy of a short string. This saves memory, because ten thousand cached objects repeat the same
 * few strings.
 */
export function intern(text: string): string {
  const cached = interned.get(text);
  if (cached !== undefined) return cached;
  if (interned.size < 5_000 && text.length <= 300) interned.set(text, text);
  return text;
}

const cleanReason = rememberLast((text) => intern(oneLine(text, 80)));

const noCondition: ReadyCondition = { status: 'Unknown', reason: '', message: '' };

/**
 * The Ready condition, or Unknown without a reason if there is none yet. Of its message, only `phrases` are kept. If it
 * has none of them, the reason stands in for it.
 */
export function readyCondition(conditions: Conditions, phrases: readonly string[]): ReadyCondition {
  const ready = conditions.find((each) => each.type === 'Ready');
  if (ready === undefined) return noCondition;
  const reason = cleanReason(ready.reason);
  return {
    status: ready.status,
    reason,
    message: intern(fixedWords(ready.message, phrases, reason)),
    ...(ready.lastTransitionTime == null ? {} : { since: ready.lastTransitionTime }),
  };
}

type WithoutNullish<T> = {
  [Key in keyof T as null extends T[Key] ? never : undefined extends T[Key] ? never : Key]: T[Key];
} & {
  [Key in keyof T as null extends T[Key] ? Key : undefined extends T[Key] ? Key : never]?: NonNullable<
    T[Key]
  >;
};

/** Drops the fields that are null or undefined, since Go may write either. */
export function omitNullish<T extends object>(fields: T): WithoutNullish<T> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && value !== null),
  ) as WithoutNullish<T>;
}
