/** Finds two configured Vaults that are the same one, for example under different URLs. */

import type { Clock } from '../../../core/clock.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { trimSlashes } from '../../../core/text.ts';

export interface ConfiguredVault {
  readonly name: string;
  readonly namespace?: string | undefined;
  /**
   * Set for a separate Vault that is known to have the same cluster ID as another, because it was restored from that
   * Vault's snapshot.
   */
  readonly skipsCheck?: boolean;
  /** See `fetchClusterId`. */
  readonly clusterId: (signal: AbortSignal) => Promise<string | undefined>;
}

interface Entry extends ConfiguredVault {
  id?: string | undefined;
  pending?: Promise<void> | undefined;
  askedAt?: number;
}

/** How often to retry fetching the cluster ID of a Vault that was sealed or unreachable. */
const retryMs = 30_000;

/**
 * Detects configuration entries that lead to the same Vault, by comparing their cluster IDs.
 *
 * Threat: two entries for one Vault have separate locks, and each knows only its own clusters' ExternalSecrets. A
 * rotation through one entry would be reported as verified while the other entry's clusters keep the old value.
 */
export class DuplicateVaults {
  readonly #clock: Clock;
  readonly #entries: Entry[] = [];
  readonly #stop = new AbortController();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds a configured Vault. If two entries turn out to be the same Vault, the one that was added first stays usable.
   */
  add(vault: ConfiguredVault): void {
    this.#entries.push({ ...vault });
  }

  /** Fetches the IDs in the background, so that the first command doesn't have to wait for them. */
  start(): void {
    if (this.#entries.length > 1) for (const entry of this.#entries) void this.#ask(entry);
  }

  stop(): void {
    this.#stop.abort();
  }

  /**
   * Throws config-invalid if the named Vault is the same as one that was added earlier. An earlier Vault that is
   * sealed or unreachable is assumed to be a different one until it responds, so that its outage doesn't block the
   * named Vault too.
   */
  async assertUnique(name: string, signal: AbortSignal): Promise<void> {
    const at = this.#entries.findIndex((each) => each.name === name);
    const own = this.#entries[at];
    if (own === undefined || own.skipsCheck === true) return;
    const earlier = this.#entries.slice(0, at);
    await this.#learn(own, earlier);
    signal.throwIfAborted();
    const same = earlier.find((each) => isSameEntry(own, each));
    if (same === undefined) return;
    throw errorBeforeChange({
      code: 'config-invalid',
      activity: `connecting to Vault ${name}`,
      problem: `the Vaults named “${name}” and “${same.name}” are the same server, so the bot ignores “${name}”`,
      next: `Remove “${name}” from \`vaults\`, and add its URL to the \`knownAs\` list of “${same.name}”. Then update any cluster that uses the “${name}” Vault to use “${same.name}”.`,
    });
  }

  async #learn(own: Entry, earlier: readonly Entry[]): Promise<void> {
    if (own.id === undefined) await this.#ask(own);
    if (own.id === undefined) return;
    const now = this.#clock.monotonic();
    const unknown = earlier.filter(({ id }) => id === undefined);
    // Fetch the IDs of the earlier Vaults that are still unknown. Wait for those that haven't been asked since this
    // Vault first responded: they may be the same Vault, which was sealed at the time. Retry the others in the
    // background.
    const [first, repeated] = [
      unknown.filter(({ askedAt = -Infinity }) => askedAt < (own.askedAt ?? now)),
      unknown.filter(({ askedAt = now }) => now - askedAt >= retryMs),
    ];
    for (const entry of repeated) void this.#ask(entry);
    await Promise.all(first.map((entry) => this.#ask(entry)));
  }

  #ask(entry: Entry): Promise<void> {
    entry.pending ??= this.#fetch(entry);
    return entry.pending;
  }

  async #fetch(entry: Entry): Promise<void> {
    entry.id = await entry.clusterId(this.#stop.signal);
    entry.askedAt = this.#clock.monotonic();
    entry.pending = undefined;
  }
}

/**
 * Whether two entries have the same cluster ID and Vault namespace. Different namespaces of one server are treated as
 * separate Vaults.
 */
function isSameEntry(one: Entry, other: Entry): boolean {
  if (one.id === undefined || one.id === '' || one.id !== other.id) return false;
  return trimSlashes(one.namespace ?? '') === trimSlashes(other.namespace ?? '');
}
