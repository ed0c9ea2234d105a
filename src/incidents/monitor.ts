/** Runs one observer, and stores the incidents that follow from each of its observations. */

import type { Call } from '../core/async/call.ts';
import { everyWhileLeading, type LeaderTask, type Loop } from '../engine/loops.ts';
import { type Chain, decideIncidents, type IncidentKind, type Kinds } from './decide.ts';
import { IncidentStore, type IncidentStoreOptions } from './incident-store.ts';
import type { Sightings } from './link/incidents.ts';

export interface MonitorOptions<K extends IncidentKind>
  extends IncidentStoreOptions<Kinds[K]['state']>,
    Pick<LeaderTask, 'everyMs' | 'timeoutMs' | 'isFixedRate' | 'forget'> {
  readonly kind: K;
  /** Names the loops, for example "seal". */
  readonly subject: string;
  readonly rules: Kinds[K]['rules'];
  /** Returns undefined if nothing can be seen right now, which leaves the incidents as they are. */
  readonly observe: (call: Call, state: Kinds[K]['state']) => Promise<Kinds[K]['seen'] | undefined>;
  /** Returns what all monitors know, from memory. */
  readonly chain: () => Chain;
  /** Whether to keep monitoring while no leader can be elected. Default: only the elected leader monitors. */
  readonly runsAlone?: boolean;
  readonly onDecided?: (before: Kinds[K]['state'], after: Kinds[K]['state']) => void;
}

/** Each monitor has its own loop and waits for no other, so a slow cluster can't delay a seal alert. */
export class Monitor<K extends IncidentKind> {
  readonly store: IncidentStore<Kinds[K]['state']>;
  readonly #options: MonitorOptions<K>;
  #seen: Kinds[K]['seen'] | undefined;
  #sightings: Sightings | undefined;
  #checking: Promise<void> | undefined;

  constructor(options: MonitorOptions<K>) {
    this.#options = options;
    this.store = new IncidentStore(options);
  }

  loops(): readonly Loop[] {
    const { subject, forget } = this.#options;
    const checks = everyWhileLeading(this.#options, {
      ...this.#options,
      name: `${subject} monitoring`,
      isLeader: () => this.isRunning(),
      work: (call) => this.check(call),
      forget: () => {
        [this.#seen, this.#sightings] = [undefined, undefined];
        forget?.();
      },
    });
    return [checks, ...this.store.loops(`${subject} alerts`)];
  }

  isRunning(): boolean {
    return this.#options.runsAlone ? this.store.isActive() : this.store.isLeader();
  }

  /** The latest observation. Undefined unless this pod is monitoring. */
  get seen(): Kinds[K]['seen'] | undefined {
    return this.isRunning() ? this.#seen : undefined;
  }

  /** Observes and decides once, or joins the check that is running. */
  check(call: Call): Promise<void> {
    this.#checking ??= this.#check(call).finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(call: Call): Promise<void> {
    const { kind, observe, chain, rules, clock, onDecided } = this.#options;
    const seen = await observe(call, this.store.state);
    // This pod may have lost the leadership while it was waiting.
    if (seen === undefined || !this.isRunning()) return;
    const { state } = this.store;
    const check = { state, seen, rules, at: clock.now(), sightings: this.#sightings };
    const next = decideIncidents(kind, check, chain());
    [this.#seen, this.#sightings] = [seen, next.sightings];
    this.store.update(() => next.state);
    onDecided?.(state, next.state);
  }
}
