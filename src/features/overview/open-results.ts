/** Updates an orange or red result once the to-do items that it left behind have closed. */

import { z } from 'zod';
import type { Delivery } from '../../changes/delivery/deliveries.ts';
import { type Call, within } from '../../core/async/call.ts';
import { untilAborted } from '../../core/async/promises.ts';
import { type Card, plainText } from '../../core/cards/card.ts';
import { describeUnknown, fallBackOn } from '../../core/errors.ts';
import { locateName, noFocus } from '../../core/names/locate.ts';
import { StoredActor } from '../../core/names/names.ts';
import { isFullyVisible } from '../../core/ports/cluster.ts';
import { nameOrCount } from '../../core/text.ts';
import { dayMs } from '../../core/time.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { ShownResult } from '../../engine/operation.ts';
import type { RecordKind, StoredRecord } from '../../engine/records/records.ts';
import type { WorkItem } from '../../workflows/todo/items.ts';
import { readAllWork } from '../../workflows/todo/read.ts';
import { defaultCheckIntervalMs, mountTaskTimeoutMs } from '../../workflows/todo/task-options.ts';
import type { TaskContext } from '../tasks.ts';

/** These bound what each check reads from Vault. */
const maxSecrets = 20;
const maxFollowedMs = 14 * dayMs;

const maxLines = 20;
const maxLineLength = 600;

const OpenResult = z.strictObject({
  /** The operation's ID. */
  id: z.string().max(200),
  messageRef: z.record(z.string(), z.string()),
  actor: StoredActor,
  requestId: z.string().max(200),
  secrets: z.array(z.string().max(400)).min(1).max(maxSecrets),
  /** The card's title and lines. */
  text: z.array(z.string().max(maxLineLength)).max(maxLines),
  shownAt: z.iso.datetime(),
});

type OpenResult = z.infer<typeof OpenResult>;

/** Optional, because losing one only leaves a message as it is. */
export const openResults: RecordKind<OpenResult> = {
  name: 'optional-open-result',
  schema: OpenResult,
  id: ({ id }) => id,
  replacesUnsigned: true,
};

/** These come with time, whatever a result was. */
const unrelatedKinds: readonly WorkItem['kind'][] = [
  'expiring',
  'expired',
  'overdue',
  'paused',
  'schedule-unanswered',
];

type Options = Pick<
  TaskContext,
  'mounts' | 'operations' | 'records' | 'cards' | 'todoSources' | 'isLeader' | 'clock' | 'log'
>;

/** Each pod stores the results that it shows, and the leader updates them. */
export function followOpenResults(options: Options): readonly Loop[] {
  const { operations, records, isLeader, log } = options;
  const storing: Loop = {
    name: 'storing open results',
    async run(signal) {
      // A correction mustn't overtake the card that it corrects.
      let stored = Promise.resolve();
      const stop = operations.onResult((result) => {
        const { requestId } = result;
        stored = stored
          .then(() =>
            within({ signal, requestId }, mountTaskTimeoutMs, 'storing a result', (call) =>
              store(options, result, call),
            ),
          )
          .catch((error: unknown) => {
            if (!signal.aborted) log.warn({ requestId, reason: describeUnknown(error) }, 'result not stored');
          });
      });
      await untilAborted(new Promise(() => undefined), signal).catch(() => undefined);
      stop();
      await stored;
    },
  };
  const updating = everyWhileLeading(options, {
    name: 'updating open results',
    everyMs: defaultCheckIntervalMs,
    timeoutMs: mountTaskTimeoutMs,
    isLeader,
    async work(call) {
      for (const each of await records.of(openResults).list(call)) await update(options, each, call);
    },
  });
  return [storing, updating];
}

function secretsOf({ operation, state, card, fault }: ShownResult): readonly string[] {
  if (card.state !== 'warning' && card.state !== 'failure') return [];
  const deliveries = operation.deliveries(state) as readonly Delivery[];
  const hasBegun = deliveries.some(({ written, source }) => written !== undefined || source === 'existing');
  // A request that was stopped before its change has still not been carried out when an item closes.
  if (fault !== undefined && !hasBegun && operation.isRepair !== true) return [];
  const names = operation.secretsToFollow?.(state) ?? deliveries.map(({ target }) => target);
  return [...new Set(names.map((each) => locateName(noFocus, each).name))];
}

async function store(options: Options, result: ShownResult, call: Call): Promise<void> {
  const { id, messageRef, actor, requestId, card, isCorrection } = result;
  const all = options.records.of(openResults);
  const secrets = [...secretsOf(result)];
  const isOpen =
    secrets.length > 0 && secrets.length <= maxSecrets && (await findWork(options, secrets, call)) === 'open';
  const before = isCorrection ? await all.get(call, id) : undefined;
  if (!isOpen) return before && all.forget(before, call);
  const text = [card.title, ...(card.lines ?? [])]
    .slice(0, maxLines)
    .map((line) => plainText(line).slice(0, maxLineLength));
  const shownAt = new Date(options.clock.now()).toISOString();
  await all.save(before, { id, messageRef, actor, requestId, secrets, text, shownAt }, call);
}

async function update(options: Options, stored: StoredRecord<OpenResult>, call: Call): Promise<void> {
  const { operations, records, cards, clock } = options;
  const { id, messageRef, secrets, shownAt } = stored.record;
  if (clock.now() - Date.parse(shownAt) < maxFollowedMs) {
    // An operation that still watches its pods corrects the card itself.
    if ((await operations.journalState(id, call)) === 'open') return;
    if ((await findWork(options, secrets, call)) !== 'none') return;
    await cards
      .update(messageRef, outdatedCard(stored.record), { final: true, reopen: true }, call)
      .catch(fallBackOn(['slack-refused'], undefined));
  }
  await records.of(openResults).forget(stored, call);
}

async function findWork(
  { mounts, ...options }: Options,
  secrets: readonly string[],
  call: Call,
): Promise<'open' | 'none' | 'unknown'> {
  // A cluster that isn't loaded shows no secrets, and so no items.
  if (!mounts.every(({ cluster }) => isFullyVisible(cluster))) return 'unknown';
  const lists = await Promise.all(
    mounts.map((mount) => {
      // A sync that fails while a pull request waits for a value counts too.
      const readFailures = (each: Call) => mount.secretSync.failures(each);
      return readAllWork({ ...options, ...mount, readFailures }, call, { maxAgeMs: 0 }, new Set(secrets));
    }),
  );
  if (lists.some(({ open }) => open.some(({ kind }) => !unrelatedKinds.includes(kind)))) return 'open';
  return lists.some(({ gaps }) => gaps.length > 0) ? 'unknown' : 'none';
}

/** It isn't green, because an item also closes if someone dismisses it, or removes the secret. */
function outdatedCard({ secrets, text, actor, requestId }: OpenResult): Card {
  return {
    state: 'info',
    title: `This result for ${nameOrCount(secrets, 'secret')} is out of date`,
    lines: ['What it left open is no longer on the to-do list.'],
    details: text,
    askedBy: actor,
    requestId,
  };
}
