/** Adds what a loss has done to each observation of Vault's data: the Secrets that have synced, and the leaks that are back. */

import { type Call, within } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { isVaultOutage } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { LeakScan, PastLeaks, ReopenedLeaks } from '../../../core/ports/past-leaks.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import type { DataObserver, DataSources } from '../../../workflows/lost-data/observe.ts';
import {
  type DataIncident,
  type DataObservation,
  type DataState,
  findOpenLoss,
  type LastLoss,
  listSynced,
  maxStoredNames,
  type ReturnedLeaks,
} from '../../../workflows/lost-data/record.ts';
import { syncedAfterLossAt } from '../../../workflows/lost-data/synced.ts';
import { fullPath } from '../../../workflows/lost-data/versions.ts';

/** It leaves the rest of a check's time to the other requests. */
const leaksTimeoutMs = 12_000;

/** Vault can be restored again during an incident, so the leaks are checked repeatedly, at this average pace. */
const pausePerPathMs = 200;

const upkeepIntervalMs = 10 * 60_000;

const upkeepRetryMs = 60_000;

interface AftermathSources extends Pick<DataSources, 'mounts' | 'clock'> {
  readonly pastLeaks: PastLeaks;
  readonly log: Log;
}

interface SyncFilter {
  /** The time of a confirmation. */
  readonly before?: string | undefined;
  readonly paths?: ReadonlySet<string>;
}

export class Aftermath {
  readonly #sources: AftermathSources;
  readonly #observer: DataObserver;
  #reopenAt = Number.NEGATIVE_INFINITY;
  /** The paths that were checked before time ran out. They only count for the same stage of the same incident. */
  #unfinished: { readonly stage: string; readonly scan: LeakScan } | undefined;
  #upkeepAt = Number.NEGATIVE_INFINITY;

  constructor(sources: AftermathSources, observer: DataObserver) {
    this.#sources = sources;
    this.#observer = observer;
  }

  async observe(call: Call, state: DataState): Promise<DataObservation | undefined> {
    const wasInDoubt = this.#observer.isInDoubt;
    const seen = await this.#observer.observe(call, state);
    const incident = findOpenLoss(state);
    if (incident !== undefined) return this.#review(state, incident, seen, call);
    if (seen?.code === 'other-cluster' || seen?.code === 'older-data') {
      // The alert doesn't wait for the leaks, because every second lets more Secrets sync.
      this.#reopenAt = Number.NEGATIVE_INFINITY;
      return { ...seen, lastLoss: this.#withSynced(this.#newLoss(state)) };
    }
    // An all-clear waits for the check that ends a doubt, so the upkeep is left to the next one.
    if (wasInDoubt) this.#upkeepAt = Number.NEGATIVE_INFINITY;
    else if (seen !== undefined) await this.#maintain(call);
    return seen;
  }

  /** Starts one if the record has none for the open incident. */
  #currentLoss(state: DataState): LastLoss {
    const { lastLoss } = state;
    return lastLoss === undefined || lastLoss.confirmedAt !== undefined ? this.#newLoss(state) : lastLoss;
  }

  /** If the bot wasn't watching, all it knows is that Vault once had the newest version. */
  #newLoss({ versions }: DataState): LastLoss {
    const at = this.#observer.intactAt ?? versions[0]?.at ?? this.#sources.clock.now();
    return { intactAt: isoTime(at), synced: [] };
  }

  async #review(
    state: DataState,
    incident: DataIncident,
    seen: DataObservation | undefined,
    call: Call,
  ): Promise<DataObservation> {
    const { clock } = this.#sources;
    const isConfirmed = seen?.code === 'confirmed';
    const lastLoss = this.#withSynced(this.#currentLoss(state), {
      before: isConfirmed ? seen.at : undefined,
    });
    if (!isConfirmed && clock.monotonic() < this.#reopenAt) return { code: 'still-lost', lastLoss };
    const found = await this.#reopen(`${incident.since} ${isConfirmed}`, call);
    const leaks = summarise(found, incident.leaks);
    // Nothing checks the leaks after the incident, so it outlasts an outage.
    if (!isConfirmed || found.errors.some(isVaultOutage)) return { code: 'still-lost', lastLoss, leaks };
    return { ...seen, leaks, lastLoss: await this.#afterConfirmation(state, lastLoss, found, call) };
  }

  async #reopen(stage: string, call: Call): Promise<ReopenedLeaks> {
    const { clock, pastLeaks } = this.#sources;
    const scan: LeakScan = this.#unfinished?.stage === stage ? this.#unfinished.scan : new Map();
    this.#unfinished = undefined;
    return attempt(call, async () => {
      const found = await within(call, leaksTimeoutMs, 'checking for leaked values', (limited) =>
        pastLeaks.reopen(scan, limited),
      );
      this.#reopenAt = clock.monotonic() + scan.size * pausePerPathMs;
      return found;
    }).recover((error) => {
      this.#unfinished = { stage, scan };
      this.#reopenAt = clock.monotonic() + leaksTimeoutMs;
      return { values: [...scan.values()].flatMap(({ values }) => values), errors: [error] };
    });
  }

  /** Keeps the time of each Secret's first sync, because a pod that started later has nothing that the Secret lacks. */
  #withSynced(loss: LastLoss, { before, paths }: SyncFilter = {}): LastLoss {
    const { mounts } = this.#sources;
    const found = mounts.flatMap(({ vault: { mount }, cluster, secretSync }) =>
      (cluster.health().ready ? secretSync.externalSecrets() : []).flatMap((secret) => {
        const [name, at] = [formatObjectName(secret), syncedAfterLossAt(loss, secret, before)];
        if (at === undefined) return [];
        const isWanted = pathsOf(secret).some((path) => paths?.has(fullPath({ mount, path })) ?? true);
        return isWanted ? { name, at } : [];
      }),
    );
    const unseen = mounts.every(({ cluster }) => cluster.health().ready) ? undefined : loss;
    const all = uniqueBy([...found, ...(unseen?.synced ?? [])], ({ name }) => name).toSorted(
      (a, b) => a.at.localeCompare(b.at) || a.name.localeCompare(b.name),
    );
    const { synced, more = 0 } = listSynced(all);
    return { ...loss, synced, more: Math.max(more, unseen?.more ?? 0) };
  }

  /** A person has vouched for the data, so the Secrets whose paths are known to have lost nothing leave the list. */
  async #afterConfirmation(
    { versions }: DataState,
    loss: LastLoss,
    { values }: ReopenedLeaks,
    call: Call,
  ): Promise<LastLoss> {
    const confirmed = { ...loss, confirmedAt: isoTime(this.#sources.clock.now()) };
    if (loss.synced.length === 0) return confirmed;
    const unkept = await this.#observer.findUnkept(versions, call);
    // A loss takes the newest writes, so only a version that was kept shows that the older paths are whole.
    if (unkept.length === versions.length) return confirmed;
    const paths = new Set([...unkept.map(fullPath), ...values.map(({ path }) => path)]);
    return this.#withSynced(confirmed, { paths });
  }

  async #maintain(call: Call): Promise<void> {
    const { clock, log } = this.#sources;
    if (clock.monotonic() < this.#upkeepAt) return;
    await attempt(call, async () => {
      await within(call, leaksTimeoutMs, 'remembering leaked values', (limited) =>
        this.#sources.pastLeaks.maintain(limited),
      );
      this.#upkeepAt = clock.monotonic() + upkeepIntervalMs;
    }).recover((error) => {
      this.#upkeepAt = clock.monotonic() + (isVaultOutage(error) ? upkeepRetryMs : upkeepIntervalMs);
      log.warn({ code: error.code, reason: error.problem }, 'the record of past leaks may be incomplete');
    });
  }
}

/** A check that failed takes nothing off the list. */
function summarise(
  { values, errors: [error], droppedUpTo }: ReopenedLeaks,
  earlier: ReturnedLeaks | undefined,
): ReturnedLeaks {
  const all = uniqueBy(
    [...values, ...((error && earlier?.values) ?? [])],
    ({ path, key }) => `${path} ${key}`,
  );
  return {
    values: all.slice(0, maxStoredNames),
    more: Math.max(0, all.length - maxStoredNames),
    problem: error?.problem.slice(0, 300),
    droppedUpTo,
  };
}
