/** Follows the readers of one mount's paths, so that the weekly reminder can name a path once it has none. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { isKnownError } from '../../core/errors.ts';
import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import { weeklySlot } from '../../core/weekly-slot.ts';
import { deletionOf } from '../../engine/gate.ts';
import { everyWhileLeading, type Loop } from '../../engine/loops.ts';
import type { PassGate, View } from '../../engine/operation.ts';
import type { StoredRecord } from '../../engine/records/records.ts';
import { cardInView } from '../../engine/views.ts';
import { findBlockingFreeze } from '../../workflows/freeze/state.ts';
import { type MountTaskOptions, mountTaskTimeoutMs } from '../../workflows/todo/task-options.ts';
import { findReasonToKeep, vendorKeysOf } from './advice.ts';
import { type AdvisedPath, unreadReminderCard } from './cards.ts';
import {
  findUnreadPaths,
  seesEveryCluster,
  type UnreadPath,
  type UnreadSource,
  type UnreadSurvey,
} from './find.ts';
import { lastReadersOf, type PathMemory, trackReaders, trimToRecord } from './last-readers.ts';
import type { OrphanWatch } from './orphan-watch.ts';

interface Options
  extends Pick<
    MountTaskOptions,
    'records' | 'freezes' | 'surface' | 'place' | 'weekly' | 'role' | 'clock' | 'log'
  > {
  readonly ports: View;
  readonly orphans: Pick<OrphanWatch, 'recall'>;
  readonly passGate: PassGate;
  readonly isQuiet: () => boolean;
}

const maxPerMessage = 10;

/** Also the pause before the next message, if more paths are due. */
const retryMs = 60 * 60_000;

/** The reminder isn't anyone's request, so this actor has no grant. */
const nobody = { id: '', name: 'Chatelaine', surface: 'terminal' } as const;

/** It never lists the mount, and sends no request while no reader changes and no path is due. */
export class UnreadWatch {
  readonly #options: Options;
  /** Undefined until the record has been read. */
  #known: Map<VaultPath, PathMemory> | undefined;
  #stored: StoredRecord<unknown> | undefined;
  #isUnsaved = false;
  #tracked: unknown;
  #remindAt = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  loop(): Loop {
    return everyWhileLeading(this.#options, {
      name: 'unread paths',
      everyMs: 10_000,
      timeoutMs: mountTaskTimeoutMs,
      isLeader: () => this.#options.role() === 'leader',
      forget: () => this.#forget(),
      work: (call) => this.check(call),
    });
  }

  async check(call: Call): Promise<void> {
    const { ports, records, clock } = this.#options;
    const source = { ...ports, records, clock, call };
    const known = (this.#known ??= await this.#load(source));
    if (!seesEveryCluster(ports) || this.#stored?.rejected?.problem === 'unreadable') return;
    const secrets = ports.secretSync.externalSecrets();
    if (secrets !== this.#tracked && trackReaders(known, ports.secretSync, clock.now()))
      this.#isUnsaved = true;
    this.#tracked = secrets;
    if (this.#isUnsaved && !(await this.#save(source, known))) return;
    await this.#remind(source, known);
  }

  #forget(): void {
    this.#known = undefined;
    this.#tracked = undefined;
  }

  async #load(source: UnreadSource): Promise<Map<VaultPath, PathMemory>> {
    const stored = await lastReadersOf(source).get(source.call);
    this.#stored = stored;
    this.#options.orphans.recall(stored?.record ?? []);
    return new Map(stored?.record?.map((each) => [each.path, each]));
  }

  /** Returns false if another bot pod has changed the record. */
  async #save(source: UnreadSource, known: Map<VaultPath, PathMemory>): Promise<boolean> {
    this.#isUnsaved = true;
    this.#stored = await lastReadersOf(source).save(this.#stored, trimToRecord(known), source.call);
    this.#isUnsaved = false;
    if (this.#stored === undefined) this.#forget();
    return this.#stored !== undefined;
  }

  async #remind(source: UnreadSource, known: Map<VaultPath, PathMemory>): Promise<void> {
    const { clock, weekly, surface, place, isQuiet } = this.#options;
    if (clock.now() < this.#remindAt || isQuiet()) return;
    const isDue = ({ unreadSince, isAnnounced }: PathMemory): boolean =>
      unreadSince !== undefined &&
      !isAnnounced &&
      weeklySlot(unreadSince + 7 * dayMs, weekly) < weeklySlot(clock.now(), weekly);
    this.#remindAt = clock.now() + retryMs;
    const due = [...known.values()].filter(isDue).slice(0, maxPerMessage);
    if (due.length === 0) return;
    const { found, gaps } = await findUnreadPaths(source, { found: [], gaps: [] }, ({ path }) =>
      due.some((each) => each.path === path),
    );
    // After an outage, the next check tries again.
    if (found.length === 0 && gaps.some((gap) => ['vault', 'cluster', 'records'].includes(gap))) return;
    const advised = await this.#advise(source, { found, gaps });
    const card = cardInView(source.fleet, source.view, unreadReminderCard(source.vault.mount, advised, gaps));
    // The first save shows that no other pod has announced them. A crash before the second repeats the message.
    if (!(await this.#save(source, known))) return;
    if (advised.length > 0) await surface.show(place, card, source.call);
    for (const each of due) known.set(each.path, { ...each, isAnnounced: true });
    await this.#save(source, known);
  }

  #advise(source: UnreadSource, { found, gaps }: UnreadSurvey): Promise<readonly AdvisedPath[]> {
    const all = found.map(async (each): Promise<AdvisedPath> => {
      const deletion = gaps.length > 0 ? 'unchecked' : await this.#permitDeletion(source, each);
      return { ...each, deletion, vendorKeys: vendorKeysOf(source, each) };
    });
    return Promise.all(all);
  }

  async #permitDeletion(source: UnreadSource, unread: UnreadPath): Promise<AdvisedPath['deletion']> {
    const { freezes, passGate, place: replyTo, log } = this.#options;
    const { path, readers } = unread;
    const touched = [path, ...readers.flatMap((each) => [each.namespace, formatObjectName(each)])];
    const context = { ...source, actor: nobody, requestId: source.call.requestId, replyTo, log };
    try {
      const reason = await findReasonToKeep(source, unread);
      if (reason !== undefined) return reason;
      if (findBlockingFreeze(await freezes.readRecent(), () => touched, source.fleet.clusters)) return 'held';
      const { permit, warnings } = await passGate(context, deletionOf(path), { answers: [] });
      return warnings.length === 0 ? permit : 'unchecked';
    } catch (error) {
      if (isKnownError(error, 'data-lost')) return 'held';
      if (!isRecoverable(error, source.call)) throw error;
      return 'unchecked';
    }
  }
}
