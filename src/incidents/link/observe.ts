/** Monitors links for incidents. */

import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { Role } from '../../engine/leader-election.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { ReplyTarget, ThreadedSurface } from '../../ports/surface.ts';
import { timelineCard } from '../cards.ts';
import { IncidentStore, reconcileStored } from '../incident-store.ts';
import { describeLink, duplicateLinkCard, linkCard } from './cards.ts';
import {
  type LinkIncident,
  type LinkIncidents,
  type LinkObservation,
  linkRecord,
  updateLinks,
} from './incidents.ts';

export interface WatchLinksOptions {
  /** Names the loops, for example "External Secrets". */
  readonly subject: string;
  /** Keeps this watch's stored incidents apart from those of another. */
  readonly instance?: string;
  readonly observe: (open: readonly LinkIncident[], call: Call) => Promise<LinkObservation>;
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  /** Whether the alerts must wait, as they may during quiet hours. Default: never. */
  readonly mustWait?: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
  /** How long a link must be broken before it is reported. */
  readonly graceMs: number;
  readonly stableMs: number;
}

const maxPollMs = 10_000;

/** The API server can wait 30 seconds for a webhook. */
const checkTimeoutMs = 45_000;

/** Posts one alert for each broken link, and updates it when the link works again. Only the leader does this. */
export class LinkWatch {
  readonly #options: WatchLinksOptions;
  readonly #incidents: IncidentStore<LinkIncidents>;
  /** When each part was first and last seen to be broken. */
  readonly #broken = new Map<string, { readonly since: number; readonly last: number }>();

  constructor(options: WatchLinksOptions) {
    this.#options = options;
    this.#incidents = new IncidentStore<LinkIncidents>({
      ...options,
      record: { ...linkRecord, instance: options.instance },
      reconcile: reconcileStored,
      cards: {
        incident: (_, incident) => linkCard(incident, options.graceMs),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: duplicateLinkCard,
      },
    });
  }

  loops(): readonly Loop[] {
    const { subject, graceMs } = this.#options;
    return [
      everyWhileLeading(this.#options, {
        name: `${subject} monitoring`,
        everyMs: Math.min(maxPollMs, graceMs / 4),
        timeoutMs: checkTimeoutMs,
        isLeader: () => this.#incidents.isLeader(),
        work: (call) => this.#check(call),
        forget: () => this.#broken.clear(),
      }),
      ...this.#incidents.loops(`${subject} alerts`),
    ];
  }

  /** The incidents that have no all-clear yet. Undefined unless this pod is the leader. */
  unresolved(): readonly LinkIncident[] | undefined {
    if (!this.#incidents.isLeader()) return undefined;
    return this.#incidents.state.incidents.filter(({ calmSince, endedAt }) => !calmSince && !endedAt);
  }

  /** Describes why alerts aren't being published. */
  problems(): readonly string[] {
    return this.#incidents.problems();
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  async #check(call: Call): Promise<void> {
    const { observe, clock, graceMs, stableMs } = this.#options;
    const seen = await observe(this.unresolved() ?? [], call);
    // Check the leadership again, because this pod may have lost it while it was waiting.
    if (!this.#incidents.isLeader()) return;
    const at = clock.now();
    for (const { part } of seen.broken)
      this.#broken.set(part, { since: Math.min(this.#broken.get(part)?.since ?? at, at), last: at });
    // A pod in a crash loop is available for a moment each time, which must not restart the wait.
    for (const [part, { last }] of this.#broken) if (at - last > graceMs / 2) this.#broken.delete(part);
    const since = new Map([...this.#broken].map(([part, times]) => [part, times.since]));
    this.#incidents.update((state) =>
      updateLinks(state, { ...seen, at, since }, { graceMs, stableMs, describe: describeLink }),
    );
  }
}
