/** Records which home pages were opened recently, so that they can be kept up to date. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import type { RecordKind, RecordStore, Records } from '../../../engine/records/records.ts';

/** How long a page is kept up to date after it was opened. After that, the page shows when it was built. */
const openMs = 30 * 60_000;

/**
 * Limits the pages that are kept up to date, so that their updates stay within the Slack limit of about a hundred a
 * minute.
 */
const maxOpen = 12;

const maxAttempts = 5;

const OpenHomes = z
  .array(z.strictObject({ person: z.string().max(40), since: z.iso.datetime() }))
  .max(maxOpen);

type OpenHomes = z.infer<typeof OpenHomes>;

/**
 * The record of recently opened pages. Any bot pod may be told that a page was opened, but the leader updates them
 * all.
 */
export const openHomes: RecordKind<OpenHomes> = {
  name: 'open-homes',
  schema: OpenHomes,
  replacesUnsigned: true,
};

export class OpenHomePages {
  readonly #records: Records<OpenHomes>;
  readonly #clock: Clock;

  constructor(records: RecordStore, clock: Clock) {
    this.#records = records.of(openHomes);
    this.#clock = clock;
  }

  async add(person: string, call: Call): Promise<void> {
    const since = new Date(this.#clock.now()).toISOString();
    for (let tries = 0; tries < maxAttempts; tries += 1) {
      const stored = await this.#records.get(call);
      // Don't overwrite an unreadable record. The user still sees the page, but the leader won't keep it up to date.
      if (stored?.rejected?.problem === 'unreadable') return;
      const others = this.#recent(stored?.record).filter((each) => each.person !== person);
      const open = [{ person, since }, ...others].slice(0, maxOpen);
      if ((await this.#records.save(stored, open, call)) !== undefined) return;
    }
  }

  async list(call: Call): Promise<OpenHomes> {
    return this.#recent((await this.#records.get(call))?.record);
  }

  #recent(open: OpenHomes = []): OpenHomes {
    return open.filter(({ since }) => this.#clock.now() - Date.parse(since) < openMs);
  }
}
