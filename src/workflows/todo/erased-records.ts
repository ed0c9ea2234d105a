/** Responds when a restore or another tool has erased the bot's records in a path's metadata. */

import type { Call } from '../../core/async/call.ts';
import { type Card, withVault } from '../../core/cards/card.ts';
import { guideLine } from '../../core/cards/packaged-files.ts';
import type { Clock } from '../../core/clock.ts';
import { shownVaultName } from '../../core/ports/fleet.ts';
import { listInProse, nameOrCount } from '../../core/text.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { type ErasedRecords, findErasedRecords } from '../../keys/metadata/erased.ts';
import { showAllWork } from './cards.ts';
import { updateLeakedPaths } from './orphaned-leaks.ts';
import { type MountTaskOptions, mountTaskTimeoutMs } from './task-options.ts';

export interface ErasureOptions extends View, Pick<MountTaskOptions, 'metadataCache' | 'clock' | 'log'> {
  readonly records: RecordStore;
  /** Without it, an erasure is only logged. */
  readonly alert: ((card: Card, call: Call) => Promise<unknown>) | undefined;
}

const upkeepIntervalMs = 10 * 60_000;

const retryMs = 60_000;

/** Most runs send no request. The upkeep puts the open leaks back, and records which have been closed. */
export function watchErasedRecords(
  options: ErasureOptions,
  isLeader: () => boolean,
  isQuiet: () => boolean,
): Loop {
  const { clock, cluster, records, log } = options;
  const { erased, leakedPaths } = options.metadataCache;
  let lastRunAt = Number.NEGATIVE_INFINITY;
  let lastReportAt = lastRunAt;
  const nextErasure = (): Promise<void> =>
    new Promise((resolve) => {
      options.metadataCache.onErased = resolve;
    });
  const sleep: Clock['sleep'] = (ms, signal) => Promise.race([clock.sleep(ms, signal), nextErasure()]);
  return everyWhileLeading(
    { log, clock: { now: () => clock.now(), monotonic: () => clock.monotonic(), sleep } },
    {
      name: 'leak records',
      everyMs: 10_000,
      timeoutMs: mountTaskTimeoutMs,
      isLeader,
      forget: () => erased.clear(),
      async work(call) {
        const now = clock.monotonic();
        const mayReport = (): boolean => erased.size > 0 && now - lastReportAt >= retryMs && !isQuiet();
        if (!(mayReport() || now - lastRunAt >= upkeepIntervalMs) || !cluster.health().ready) return;
        lastRunAt = now;
        await updateLeakedPaths({ leakedPaths, records }, [], { ...options, call });
        if (!mayReport()) return;
        lastReportAt = now;
        await report(options, call);
      },
    },
  );
}

interface Erasure {
  readonly name: string;
  readonly lost: readonly ErasedRecords[];
  readonly hasOpenLeak: boolean;
}

/** Reads the paths again, because a standby may have answered with outdated metadata. */
async function report(
  { metadataCache, secretSync, vault, fleet, view, alert, log }: ErasureOptions,
  call: Call,
): Promise<void> {
  const { erased } = metadataCache;
  const wanted = [...erased.keys()];
  const catalog = await metadataCache.catalog(
    wanted.flatMap((path) => secretSync.readersOf(path)),
    call,
    { maxAgeMs: 0 },
  );
  const current = new Map(catalog.paths.map(({ path, facts }) => [path, facts]));
  const paths = wanted.filter((path) => !catalog.unread.has(path));
  const all = paths.flatMap((path): Erasure | readonly [] => {
    const [{ before, hasOpenLeak = false } = {}, after] = [erased.get(path), current.get(path)];
    const lost = before && after ? findErasedRecords(before.metadata, after.metadata) : [];
    return lost.length > 0 || hasOpenLeak ? { name: `${vault.mount}/${path}`, lost, hasOpenLeak } : [];
  });
  for (const { name } of all) log.warn({ path: name }, 'the records of a path were erased');
  if (all.length > 0) await alert?.(withVault(erasureCard(all), shownVaultName(fleet, view.vault)), call);
  for (const path of paths) erased.delete(path);
}

const recordNames: Readonly<Record<ErasedRecords, string>> = {
  policies: 'rotation schedule',
  locations: 'key locations',
  'encryption-keys': 'marks on encryption keys',
  values: 'expiry or leak dates',
  history: 'history',
};

const maxListed = 20;

function erasureCard(all: readonly Erasure[]): Card {
  const describe = ({ name, lost, hasOpenLeak }: Erasure): string =>
    `• ${name} lost ${lost.length === 0 ? 'records' : `its ${listInProse(lost.map((each) => recordNames[each]))}`}.${hasOpenLeak ? ' Its open leak stays on the to-do list.' : ''}`;
  return {
    state: 'warning',
    title: `Chatelaine’s records of ${nameOrCount(
      all.map(({ name }) => name),
      'path',
    )} were erased`,
    lines: [
      ...all.slice(0, maxListed).map(describe),
      ...(all.length > maxListed ? [`And ${all.length - maxListed} more.`] : []),
      'Terraform, `kv metadata put` or a restore likely replaced the custom metadata. Set any schedules and locations again, and check that no old value was written back.',
      'To stop Terraform doing this, add `custom_metadata` and `data_json` to the resource’s `ignore_changes`.',
    ],
    actions: [showAllWork],
    details: [guideLine('leaks.md')],
  };
}
