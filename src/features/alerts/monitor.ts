/** Runs one observer, and stores the incidents that follow from each of its observations. */

import type { Call } from '../../core/async/call.ts';
import { everyWhileLeading, type LeaderTask, type Loop } from '../../engine/loops.ts';
import type { Incidents } from '../../workflows/health/incident.ts';
import type { IncidentReports } from '../../workflows/health/incident-report.ts';
import { IncidentStore, type IncidentStoreOptions } from './incident-store.ts';

export interface Decision<State, Memory = undefined> {
  readonly state: State;
  /** Reaches this pod's next decision, and isn't stored. */
  readonly memory?: Memory | undefined;
}

/** A new observation, with the previous decision. */
export interface Sample<State, Seen, Memory = undefined> extends Decision<State, Memory> {
  readonly seen: Seen;
  /** Milliseconds since 1970. */
  readonly at: number;
}

export interface MonitorOptions<State extends Incidents, Seen, Memory = undefined>
  extends Omit<IncidentStoreOptions<State>, 'isSingle'>,
    Pick<LeaderTask, 'everyMs' | 'timeoutMs' | 'isFixedRate' | 'forget'> {
  /** Names the loops, for example "seal". */
  readonly subject: string;
  /** Returns undefined if nothing can be seen right now, which leaves the incidents as they are. */
  readonly observe: (call: Call, state: State) => Promise<Seen | undefined>;
  /** Returns the incidents that should be open now. It does no I/O. */
  readonly decide: (sample: Sample<State, Seen, Memory>) => Decision<State, Memory>;
  /**
   * Whether to keep monitoring while no leader can be elected. Such a monitor may only have one open incident.
   * Default: only the elected leader monitors.
   */
  readonly runsAlone?: boolean;
  readonly onDecided?: (before: State, after: State) => void;
}

/** Each monitor has its own loop and waits for no other, so a slow cluster can't delay a seal alert. */
export class Monitor<State extends Incidents, Seen, Memory = undefined> {
  readonly store: IncidentStore<State>;
  readonly #options: MonitorOptions<State, Seen, Memory>;
  #seen: Seen | undefined;
  #memory: Memory | undefined;
  #checking: Promise<void> | undefined;

  constructor(options: MonitorOptions<State, Seen, Memory>) {
    this.#options = options;
    this.store = new IncidentStore({ ...options, isSingle: options.runsAlone });
  }

  loops(): readonly Loop[] {
    const { subject, forget } = this.#options;
    const checks = everyWhileLeading(this.#options, {
      ...this.#options,
      name: `${subject} monitoring`,
      isLeader: () => this.isRunning(),
      work: (call) => this.check(call),
      forget: () => {
        [this.#seen, this.#memory] = [undefined, undefined];
        forget?.();
      },
    });
    return [checks, ...this.store.loops(`${subject} alerts`)];
  }

  isRunning(): boolean {
    return this.#options.runsAlone ? this.store.isActive() : this.store.isLeader();
  }

  /** The latest observation. Undefined unless this pod is monitoring. */
  get seen(): Seen | undefined {
    return this.isRunning() ? this.#seen : undefined;
  }

  reports(): IncidentReports {
    return this.store.reports(this.seen !== undefined);
  }

  /** Observes and decides once, or joins the check that is running. */
  check(call: Call): Promise<void> {
    this.#checking ??= this.#check(call).finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(call: Call): Promise<void> {
    const { observe, decide, clock, onDecided } = this.#options;
    const seen = await observe(call, this.store.state);
    // This pod may have lost the leadership while it was waiting.
    if (seen === undefined || !this.isRunning()) return;
    const { state } = this.store;
    const next = decide({ state, seen, at: clock.now(), memory: this.#memory });
    [this.#seen, this.#memory] = [seen, next.memory];
    this.store.update(() => next.state);
    onDecided?.(state, next.state);
  }
}
