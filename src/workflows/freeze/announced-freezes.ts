/** Records which freezes have a message in the alerts channel, so that any later leader can edit it after the thaw. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { ReadRecord, RecordKind, RecordStore, Records } from '../../engine/records/records.ts';

const Announced = z.array(z.strictObject({ key: z.string(), shown: z.record(z.string(), z.string()) }));

type Announced = z.infer<typeof Announced>;

export const announcedFreezes: RecordKind<Announced> = {
  name: 'announced-freezes',
  schema: Announced,
  replacesUnsigned: true,
};

export class Announcements {
  readonly #records: Records<Announced>;
  /** Used while the stored record is unreadable, so that each freeze is still announced, and only once. */
  #unsaved: Announced = [];

  constructor(records: RecordStore) {
    this.#records = records.of(announcedFreezes);
  }

  async read(call: Call): Promise<Announced> {
    return this.#current(await this.#records.get(call));
  }

  async update(change: (announced: Announced) => Announced, call: Call): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call);
      const next = change(this.#current(before));
      const isUnreadable = before?.rejected?.problem === 'unreadable';
      if (!isUnreadable && (await this.#records.save(before, next, call)) === undefined) continue;
      this.#unsaved = isUnreadable ? next : [];
      return;
    }
  }

  #current(stored: ReadRecord<Announced> | undefined): Announced {
    return stored?.record ?? this.#unsaved;
  }
}
