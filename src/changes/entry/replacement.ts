/** Lets a request replace an earlier one of the same user for the same keys, until a version appears. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { VaultPath } from '../../core/names/names.ts';
import { findRequester } from '../../engine/cancellation.ts';
import type { JournalEntry } from '../../engine/journal/entry.ts';
import type { StepContext } from '../../engine/operation.ts';
import { findWaitingRequests } from './waiting-requests.ts';

type Context = Pick<StepContext<never>, 'id' | 'records' | 'view' | 'call' | 'cancel'>;

/** It is stored like a cancellation, so it also reaches a request whose process was killed. */
const subject = 'answer replaced';

const Keys = z
  .array(z.union([z.string(), z.object({ name: z.string() }).transform(({ name }) => name)]))
  .transform((names) => names.toSorted());

const Write = z.object({ path: z.string(), before: z.int() });

/** The awaited writes. If `before` differs, a version has appeared that may be the earlier request's. */
const Awaited = z.union([
  z.object({ paths: z.array(Write.extend({ keys: Keys })) }),
  Write.extend({ properties: Keys, restores: z.int().optional() }),
]);

const WithVersion = z.object({ entry: z.object({ seen: z.array(z.unknown()).min(1) }) });

/** Safe to repeat. Throws Kubernetes errors. */
export async function replaceEarlierRequests(context: Context, paths: readonly VaultPath[]): Promise<void> {
  const all = await findWaitingRequests(context, paths);
  const own = all.find(({ id }) => id === context.id);
  const earlier = all.filter(({ record }) => own !== undefined && replaces(own.record, record));
  for (const id of new Set(earlier.map((each) => each.id))) await context.cancel(id, subject);
}

function replaces(later: JournalEntry, earlier: JournalEntry): boolean {
  if (earlier.startedAt >= later.startedAt || WithVersion.safeParse(earlier.state).success) return false;
  // The earlier request's last card would overwrite the new line.
  if (later.actor.surface === 'slack' && isSameMessage(later, earlier)) return false;
  return Awaited.safeParse(later.state).success && isDeepStrictEqual(identify(later), identify(earlier));
}

function isSameMessage(a: JournalEntry, b: JournalEntry): boolean {
  return a.messageRef !== undefined && isDeepStrictEqual(a.messageRef, b.messageRef);
}

/** All terminal users have the same ID. */
function identify({ kind, actor, state }: JournalEntry): readonly unknown[] {
  return [kind, actor.id, actor.surface === 'terminal' && actor.name, Awaited.safeParse(state).data];
}

/** Threat: someone with a terminal's signing key removes a Slack user's request as a rival. */
export async function wasRequestReplaced(
  { records, call }: Context,
  id: string,
  { actor }: Pick<JournalEntry, 'actor'>,
): Promise<boolean> {
  return (await findRequester(records, id, subject, call))?.id === actor.id;
}

/** Whether another request may take a new version of these paths. */
export async function hasRival(context: Context, paths: readonly VaultPath[]): Promise<boolean> {
  const others = (await findWaitingRequests(context, paths)).filter(({ id }) => id !== context.id);
  return (
    await Promise.all(others.map(({ id, record }) => wasRequestReplaced(context, id, record)))
  ).includes(false);
}
