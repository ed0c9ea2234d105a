import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import pLimit from 'p-limit';
import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { isFault, isTransient } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import { formatObjectName, RoleName, StoredActor, VaultMount, type VaultPath } from '../core/names.ts';
import { count, type DailyHours, describeAge, isWithin, localTime } from '../core/text.ts';
import { everyWhileLeading, type Loop, type Role } from '../engine/leader-election.ts';
import {
  isFromTerminal,
  type RecordKind,
  type RecordStore,
  type Records,
  type StoredRecord,
} from '../engine/records.ts';
import { type RejectedRecord, rejectedError } from '../engine/rejected-record.ts';
import { pathsOf } from '../permissions/visible-secrets.ts';
import type { Cluster, ExternalSecret } from '../ports/cluster.ts';
import type { ReplyTarget, Surface } from '../ports/surface.ts';
import {
  credentialsPath,
  type SecretMetadata,
  type StaticRole,
  type StaticRoleStatus,
  type Vault,
} from '../ports/vault.ts';
import { maxDays, type RotationPolicy, readRotationPolicies, readVersionRecords } from './metadata.ts';

export interface ReminderOptions {
  readonly survey: RotationSurvey;
  readonly cluster: Pick<Cluster, 'health' | 'externalSecrets'>;
  readonly records: RecordStore;
  readonly surface: Surface;
  readonly place: ReplyTarget;
  readonly weekly: WeeklySchedule;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly checkIntervalMs?: number;
}

/** In local time. */
export interface WeeklySchedule {
  readonly day: Weekday;
  readonly hour: number;
  /** An IANA time zone: `Europe/Berlin`. */
  readonly zone: string;
}

export type Weekday = (typeof weekdays)[number];

const defaultCheckIntervalMs = 60_000;

/**
 * Posts one message a week with everything that is overdue, if anything is. Only the elected leader does it.
 * The leader claims the week in a Lease before it posts, so that two replicas never post the same list. If it
 * dies in between, the list is lost, and next week's has it all again. A new installation waits for its first
 * slot.
 */
export function remindOfOverdueRotations(options: ReminderOptions): Loop {
  return everyWhileLeading(options, {
    name: 'the reminders of rotations',
    everyMs: options.checkIntervalMs ?? defaultCheckIntervalMs,
    timeoutMs: reminderTimeoutMs,
    isLeader: () => options.role() === 'leader',
    work: (call) => remindOncePerWeek(options, call),
  });
}

/** From reading ten thousand paths to posting the list. */
const reminderTimeoutMs = 5 * 60_000;

/** The slot of the last list, or an empty text. */
export const lastReminder: RecordKind<string> = {
  role: 'reminders',
  schema: z.string().max(10),
  replacesUnsigned: true,
};

async function remindOncePerWeek(options: ReminderOptions, call: Call): Promise<void> {
  const slot = weeklySlot(options.clock.now(), options.weekly);
  const reminders = options.records.of(lastReminder);
  const last = await reminders.get(call);
  if (last?.record === slot || last?.rejected?.problem === 'unreadable') return;
  // An unsigned record counts as a new installation, too.
  if (last?.record === undefined) await reminders.save(last, slot, call);
  else if (options.cluster.health().ready) await postWeeklyList(options, last, slot, call);
}

const dayMs = 24 * 60 * 60_000;

export const weekdays = [
  'monday',
  'tuesday',
  'wednesday',
  'thursday',
  'friday',
  'saturday',
  'sunday',
] as const;

/** The local date (2026-11-23) of the last slot, the same until the next one, even if the clocks change. */
export function weeklySlot(now: number, { day, hour, zone }: WeeklySchedule): string {
  const { date, hour: localHour } = localTime(now, zone);
  const today = Date.parse(date);
  // 1970-01-01 was a Thursday.
  const weekday = (Math.floor(today / dayMs) + 3) % 7;
  const since = (weekday - weekdays.indexOf(day) + 7) % 7;
  const days = since === 0 && localHour < hour ? 7 : since;
  return new Date(today - days * dayMs).toISOString().slice(0, 10);
}

export interface AutoRotationOptions
  extends Pick<ReminderOptions, 'survey' | 'cluster' | 'records' | 'role' | 'clock' | 'log'> {
  readonly hours: DailyHours;
  /** Rotates them as if this person had asked for it, and reports it like any rotation. */
  readonly rotate: (due: readonly OverdueRotation[], by: string, night: string, call: Call) => Promise<void>;
  readonly checkIntervalMs?: number;
}

/** The night, as its date, in which this was last done. */
export const lastNight: RecordKind<string> = {
  role: 'auto-rotations',
  schema: z.string().max(10),
  replacesUnsigned: true,
};

/**
 * Once a night rotates what is due and may be rotated by itself, one after the other. The leader claims the night first: if
 * it dies, what is left stays due until the next one.
 */
export function rotateWhatIsDue(options: AutoRotationOptions): Loop {
  const { hours, clock, role } = options;
  const isLeader = (): boolean => role() === 'leader';
  const night = (): string | undefined => {
    const now = clock.now();
    return isWithin(now, hours) ? localTime(now, hours.zone).date : undefined;
  };
  return everyWhileLeading(options, {
    name: 'the rotations that are due',
    everyMs: options.checkIntervalMs ?? defaultCheckIntervalMs,
    timeoutMs: 24 * 60 * 60_000,
    isLeader,
    async work(call) {
      const tonight = night();
      if (tonight === undefined) return;
      const due = Map.groupBy(await claimDue(options, tonight, call), ({ autoBy }) => autoBy ?? '');
      for (const [by, rotations] of due) {
        if (night() === undefined || !isLeader()) return;
        await options.rotate(rotations, by, tonight, call);
      }
    },
  });
}

/** What is to be rotated in a night; nothing if that was done, or can't be known yet. */
async function claimDue(
  { records, survey, cluster }: AutoRotationOptions,
  night: string,
  call: Call,
): Promise<readonly OverdueRotation[]> {
  if (!cluster.health().ready) return [];
  const nights = records.of(lastNight);
  const last = await nights.get(call);
  // An unreadable record may be another release's claim on this night.
  if (last?.record === night || last?.rejected?.problem === 'unreadable') return [];
  const { overdue, checked, unreadable } = await survey.overdue(cluster.externalSecrets(), call);
  // Vault is sealed or unreachable: try again later.
  if (checked === 0 && unreadable > 0) return [];
  const claimed = await nights.save(last, night, call);
  return claimed === undefined ? [] : overdue.filter(({ autoBy }) => autoBy !== undefined);
}

const releaseTimeoutMs = 2_000;

async function postWeeklyList(
  options: ReminderOptions,
  last: StoredRecord<string | undefined>,
  slot: string,
  call: Call,
): Promise<void> {
  const report = await options.survey.overdue(options.cluster.externalSecrets(), call);
  // Vault is sealed or unreachable: try again later.
  if ((report.checked === 0 && report.unreadable > 0) || options.role() !== 'leader') return;
  const reminders = options.records.of(lastReminder);
  // Undefined if another replica was faster.
  const claimed = await reminders.change(last, slot, call);
  if (claimed === undefined || report.overdue.length === 0) return;
  try {
    await options.surface.show(options.place, reminderCard(report, options.clock.now()), call);
    options.log.info({ count: report.overdue.length }, 'rotation reminders posted');
  } catch (error) {
    // The claim is released, so that this process or, if it has to stop, the next one tries again.
    const releaseCall = { ...call, signal: AbortSignal.timeout(releaseTimeoutMs) };
    await reminders.change(claimed, last.record ?? '', releaseCall);
    throw error;
  }
}

type CountOptions = Pick<ReminderOptions, 'survey' | 'cluster' | 'role' | 'clock' | 'log'>;

/** So that a new leader soon knows it. */
const countCheckMs = 10_000;

const minCountPauseMs = 5 * 60_000;

/** So that Vault hardly notices: ten thousand paths are read once an hour. */
const countPauseMsPerPath = 360;

/** Counts overdue rotations now and then, while this replica leads. */
export class OverdueCount {
  readonly #options: CountOptions;
  #last: { readonly count?: number; readonly nextAt: number } | undefined;

  constructor(options: CountOptions) {
    this.#options = options;
  }

  loop(): Loop {
    return everyWhileLeading(this.#options, {
      name: 'the count of overdue rotations',
      everyMs: countCheckMs,
      timeoutMs: reminderTimeoutMs,
      isLeader: () => this.#options.role() === 'leader',
      work: (call) => this.#update(call),
      forget: () => {
        this.#last = undefined;
      },
    });
  }

  readings(): { readonly overdue?: number } {
    return this.#options.role() === 'leader' ? { overdue: this.#last?.count } : {};
  }

  async #update(call: Call): Promise<void> {
    const { survey, cluster, clock } = this.#options;
    if (!cluster.health().ready || clock.monotonic() < (this.#last?.nextAt ?? 0)) return;
    const { overdue, checked, unreadable } = await survey.overdue(cluster.externalSecrets(), call);
    const hasAnswer = checked > 0 || unreadable === 0;
    const pauseMs = Math.max(minCountPauseMs, (checked + unreadable) * countPauseMsPerPath);
    this.#last = {
      count: hasAnswer ? overdue.length : this.#last?.count,
      nextAt: clock.monotonic() + pauseMs,
    };
  }
}

interface PathSurvey {
  /** How many paths were read, and how many could not be. */
  readonly checked: number;
  readonly unreadable: number;
  /** Why the first path could not be read. */
  readonly why?: string | undefined;
}

export interface RotationReport extends PathSurvey {
  /** Longest overdue first. */
  readonly overdue: readonly OverdueRotation[];
}

export interface DatedVersion {
  readonly path: VaultPath;
  /** The ExternalSecrets that read it. */
  readonly names: readonly string[];
  readonly version: number;
  /** ISO 8601 */
  readonly at: string;
  /** An actor's id, or `?`; undefined if somebody else wrote it. */
  readonly by?: string | undefined;
}

/** `names`: the ExternalSecrets that read the path, or the role's password. */
export interface OverdueRotation extends RotationPolicy {
  readonly path: string;
  readonly names: readonly string[];
  /** Whose password it is, if Vault itself sets it; the path is where it hands it out. */
  readonly role?: StaticRole;
}

const maxRows = 40;

/** For a channel: it names no people. The longest overdue comes first. */
export function reminderCard({ overdue, unreadable }: RotationReport, now: number): Card {
  const [worst] = overdue;
  const more = overdue.length - maxRows;
  const name = worst === undefined ? '' : readerOf(worst);
  const property = worst?.property === undefined ? '' : `${worst.property} of `;
  return {
    state: 'warning',
    title:
      overdue.length === 1
        ? `${property}${name} is overdue for rotation`
        : `${overdue.length} secrets are overdue for rotation`,
    lines: [
      `${overdue.length === 1 ? 'Its value is' : 'Their values are'} older than the policy allows.`,
      ...(unreadable > 0 ? [`${count(unreadable, 'path')} could not be read, and may hold more.`] : []),
    ],
    table: {
      columns: ['Secret', 'Property', 'Overdue'],
      rows: overdue
        .slice(0, maxRows)
        .map((each) => [overdueName(each), each.property ?? 'all', describeAge(now - Date.parse(each.due))]),
    },
    actions: [
      ...(worst === undefined
        ? []
        : [
            {
              label: `Rotate ${name}`,
              command: ['secret rotate', name, worst.property].filter(Boolean).join(' '),
            },
          ]),
      { label: 'Show all', command: 'secret list --overdue' },
    ],
    details: [
      ...(more > 0 ? [['And ', `${more} more: `, { code: '/secret list --overdue' }]] : []),
      'This list comes once a week.',
      [
        'To change a policy: ',
        { code: '/secret policy NAME --every 90d' },
        ', or ',
        { code: '--every never' },
        '.',
      ],
    ],
  };
}

type PathReaders = Pick<OverdueRotation, 'names' | 'path'>;

/** The secret to name, of those that read the path. */
export function readerOf({ names, path }: PathReaders): string {
  // Prefer the one that the path is named after.
  return names.find((name) => name === path) ?? names[0] ?? '';
}

/** `media/jellyfin (+2)` if others read the same path. */
export function overdueName(rotation: PathReaders): string {
  const others = rotation.names.length - 1;
  return others < 1 ? readerOf(rotation) : `${readerOf(rotation)} (+${others})`;
}

const maxConcurrentReads = 8;

const maxCachedPaths = 20_000;

const cacheMs = 60_000;

/** After this many errors from Vault itself, and no success, the other paths are skipped. */
const maxOutageErrors = 16;

/** What is kept of a path's metadata. */
interface KnownPath {
  readonly policies: readonly RotationPolicy[];
  /** The newest ones, newest first. */
  readonly written: readonly Omit<DatedVersion, keyof PathReaders>[];
  /** The syncs of its readers that had been seen. After another one there is probably a new version. */
  readonly syncs: readonly string[];
}

/** How many changes `latest` returns. */
const maxLatest = 10;

/** Reads the metadata of many paths, a few at a time. What is asked for all the time is read at most once a minute. */
export class RotationSurvey {
  readonly #vault: Pick<Vault, 'metadata' | 'staticRole'>;
  readonly #rolePolicies: RolePolicies;
  readonly #clock: Clock;
  readonly #limit = pLimit(maxConcurrentReads);
  /** Created on first use: it allocates memory for all entries, and most processes never need it. */
  #cache: LRUCache<VaultPath, KnownPath> | undefined;

  constructor({
    vault,
    clock,
    records,
  }: {
    readonly vault: Pick<Vault, 'metadata' | 'staticRole'>;
    readonly clock: Clock;
    readonly records: RecordStore;
  }) {
    this.#vault = vault;
    this.#clock = clock;
    this.#rolePolicies = new RolePolicies(records);
  }

  /** Throws only the reason of an aborted call. */
  async overdue(secrets: readonly ExternalSecret[], call: Call): Promise<RotationReport> {
    const now = this.#clock.now();
    const [ofPaths, ofRoles] = await Promise.all([
      this.#ofEach(readersByPath(secrets), call, async (path, readers) => {
        const { policies } = await this.#know(path, readers, call);
        return policies.map((each) => ({ ...each, path, names: readers.map(formatObjectName) }));
      }),
      this.#rolesWithPolicy(secrets, call),
    ]);
    const overdue = [...ofPaths.found, ...ofRoles.found].filter(({ due }) => Date.parse(due) <= now);
    return {
      checked: ofPaths.checked + ofRoles.checked,
      unreadable: ofPaths.unreadable + ofRoles.unreadable,
      why: ofPaths.why ?? ofRoles.why,
      overdue: overdue.toSorted((a, b) => a.due.localeCompare(b.due)),
    };
  }

  /** Throws only the reason of an aborted call. */
  async #rolesWithPolicy(
    secrets: readonly ExternalSecret[],
    call: Call,
  ): Promise<PathSurvey & { readonly found: readonly OverdueRotation[] }> {
    const readers = readersByRole(secrets);
    if (readers.size === 0) return { found: [], checked: 0, unreadable: 0 };
    const policies = await this.#rolePolicies.list(call).catch((error: unknown) => {
      if (!isFault(error) || call.signal.aborted) throw error;
      return error;
    });
    if (isFault(policies)) return { found: [], checked: 0, unreadable: readers.size, why: policies.wrong };
    const wanted = new Map([...readers].filter(([path]) => policies(path) !== undefined));
    return this.#ofEach(wanted, call, async (path, all) => {
      const policy = policies(path);
      if (policy === undefined) return [];
      if ('problem' in policy) throw rejectedError(policy);
      const { role } = policy;
      const due = roleRotationPolicy(policy, await this.#vault.staticRole(role, call));
      const names = all.map(formatObjectName);
      const named = names.filter((name) => name === policy.target);
      return due === undefined ? [] : [{ ...due, path, role, names: [...new Set([...named, ...names])] }];
    });
  }

  /** Undefined if nobody has said how often it is to be rotated. Throws the API server's errors, and record-rejected. */
  async policyOf(
    role: StaticRole,
    status: StaticRoleStatus,
    call: Call,
  ): Promise<RotationPolicy | undefined> {
    const policy = (await this.#rolePolicies.list(call))(credentialsPath(role));
    if (policy !== undefined && 'problem' in policy) throw rejectedError(policy);
    return policy && roleRotationPolicy(policy, status);
  }

  /** Remembers how often a role's password is to be rotated; without `days` that ends. Throws the API server's errors. */
  async remember(
    { days, ...policy }: Omit<RolePolicy, 'days'> & { readonly days: number | undefined },
    call: Call,
  ): Promise<void> {
    if (days === undefined) await this.#rolePolicies.remove(policy.role, call);
    else await this.#rolePolicies.set({ ...policy, days }, call);
  }

  /** The versions that were written since a time, newest first. Throws only the reason of an aborted call. */
  async written(
    secrets: readonly ExternalSecret[],
    since: number,
    call: Call,
  ): Promise<PathSurvey & { readonly versions: readonly DatedVersion[] }> {
    const { found, ...survey } = await this.#ofEach(readersByPath(secrets), call, async (path, readers) => {
      const names = readers.map(formatObjectName);
      return writtenVersions(await this.#vault.metadata(path, call))
        .filter(({ at }) => Date.parse(at) >= since)
        .map((each) => ({ ...each, path, names }));
    });
    return { ...survey, versions: newestFirst(found) };
  }

  /** The last versions that were written, newest first. One that no app has been given yet can be missing for a minute. */
  async latest(
    secrets: readonly ExternalSecret[],
    call: Call,
  ): Promise<PathSurvey & { readonly versions: readonly DatedVersion[] }> {
    const { found, ...survey } = await this.#ofEach(readersByPath(secrets), call, async (path, readers) => {
      const { written } = await this.#know(path, readers, call);
      const names = readers.map(formatObjectName);
      return written.map((each) => ({ ...each, path, names }));
    });
    return { ...survey, versions: newestFirst(found).slice(0, maxLatest) };
  }

  async #ofEach<T, Path extends string>(
    readers: ReadonlyMap<Path, readonly ExternalSecret[]>,
    call: Call,
    read: (path: Path, readers: readonly ExternalSecret[]) => Promise<readonly T[]>,
  ): Promise<PathSurvey & { readonly found: readonly T[] }> {
    const failed: string[] = [];
    let [readable, outageErrors] = [0, 0];
    const found = await Promise.all(
      [...readers].map(([path, all]) =>
        this.#limit(async (): Promise<readonly T[]> => {
          // Threat: ten thousand requests a minute to a Vault that is being unsealed.
          if (readable === 0 && outageErrors >= maxOutageErrors) {
            failed.push(failed[0] ?? '');
            return [];
          }
          try {
            const answer = await read(path, all);
            readable += 1;
            return answer;
          } catch (error) {
            if (call.signal.aborted) throw call.signal.reason as Error;
            // Nobody has written anything there yet.
            if (isFault(error, 'vault-missing')) return [];
            if (!isFault(error)) throw error;
            if (isTransient(error) || isFault(error, 'vault-login')) outageErrors += 1;
            failed.push(error.wrong);
            return [];
          }
        }),
      ),
    );
    const [why] = failed;
    return { found: found.flat(), checked: readers.size - failed.length, unreadable: failed.length, why };
  }

  /** Call it when the policy of a path has changed. */
  forget(path: VaultPath): void {
    this.#cache?.delete(path);
  }

  async #know(path: VaultPath, readers: readonly ExternalSecret[], call: Call): Promise<KnownPath> {
    const syncs = readers.map(({ uid, syncedResourceVersion }) => `${uid} ${syncedResourceVersion}`);
    const cached = this.#cache?.get(path);
    if (cached !== undefined && syncs.every((sync) => cached.syncs.includes(sync))) return cached;
    call.signal.throwIfAborted();
    const metadata = await this.#vault.metadata(path, call);
    const policies = readRotationPolicies(metadata);
    const written = newestFirst(writtenVersions(metadata)).slice(0, maxLatest);
    // Of a path's readers each person sees other ones.
    const known = { policies, written, syncs: [...new Set([...(cached?.syncs ?? []), ...syncs])] };
    this.#cache ??= new LRUCache({
      max: maxCachedPaths,
      ttl: cacheMs,
      perf: { now: () => this.#clock.monotonic() },
    });
    this.#cache.set(path, known);
    return known;
  }
}

/** How often the password of a role is to be rotated that Vault itself sets in a database. */
const RolePolicy = z.strictObject({
  role: z.strictObject({ mount: VaultMount, name: RoleName }),
  /**
   * The secret that was named, as `home/paperless`. Threat: somebody reads the password in a namespace of their own, and the
   * rotation is asked for in the name of that one.
   */
  target: z.string().max(320),
  days: z.int().min(1).max(maxDays),
  /** Whether it is rotated by itself, with the rights of whoever said so. */
  isAuto: z.boolean(),
  by: StoredActor,
});

type RolePolicy = z.infer<typeof RolePolicy>;

export const rolePolicies: RecordKind<RolePolicy> = {
  role: 'role-policy',
  schema: RolePolicy,
  id: ({ role }) => idOf(role),
  // Nothing is rotated by itself with the rights of a terminal.
  terminalMaySign: ({ by, isAuto }, signer) => !isAuto && isFromTerminal({ actor: by }, signer),
};

function idOf(role: StaticRole): string {
  return idOfPath(credentialsPath(role));
}

function idOfPath(path: string): string {
  return createHash('sha256').update(path).digest('hex').slice(0, 32);
}

/** Policies of static roles. Vault keeps no metadata with a role, as it does with a path, so they are records of the bot's own. */
class RolePolicies {
  readonly #records: Records<RolePolicy>;

  constructor(records: RecordStore) {
    this.#records = records.of(rolePolicies);
  }

  /** By `credentialsPath`. A rejected policy is found by its Lease's name. Throws the API server's errors. */
  async list(call: Call): Promise<(path: string) => RolePolicy | RejectedRecord | undefined> {
    const { readable, rejected } = await this.#records.scan(call);
    const byPath = new Map(readable.map(({ record }) => [credentialsPath(record.role), record]));
    return (path) =>
      byPath.get(path) ??
      rejected.find(({ lease }) => lease.name === `${rolePolicies.role}-${idOfPath(path)}`);
  }

  /** Safe to repeat. Throws the API server's errors. */
  async set(policy: RolePolicy, call: Call): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call, idOf(policy.role));
      // Undefined if somebody else set it at the same time.
      if ((await this.#records.save(before, policy, call)) !== undefined) return;
    }
  }

  /** Safe to repeat. Throws the API server's errors. */
  async remove(role: StaticRole, call: Call): Promise<void> {
    const before = await this.#records.get(call, idOf(role));
    if (before !== undefined) await this.#records.forget(before, call);
  }
}

/** When the next rotation is due. It counts from when Vault last set the password, whoever asked for that. */
function roleRotationPolicy(
  { role, days, isAuto, by }: RolePolicy,
  { lastRotation }: Pick<StaticRoleStatus, 'lastRotation'>,
): RotationPolicy | undefined {
  const last = Date.parse(lastRotation);
  if (Number.isNaN(last)) return undefined;
  return {
    property: role.name,
    days,
    last: new Date(last).toISOString(),
    due: new Date(last + days * dayMs).toISOString(),
    autoBy: isAuto && by.surface === 'slack' ? by.id : undefined,
  };
}

function writtenVersions({ versions, custom }: SecretMetadata): KnownPath['written'] {
  const records = new Map(readVersionRecords(custom).map((record) => [record.version, record]));
  return versions.map(({ version, createdTime: at }) => ({ version, at, by: records.get(version)?.actor }));
}

function newestFirst<T extends Pick<DatedVersion, 'at' | 'version'>>(versions: readonly T[]): readonly T[] {
  return versions.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at) || b.version - a.version);
}

function readersByPath(
  secrets: readonly ExternalSecret[],
): ReadonlyMap<VaultPath, readonly ExternalSecret[]> {
  return readersBy(secrets, pathsOf);
}

function readersByRole(secrets: readonly ExternalSecret[]): ReadonlyMap<string, readonly ExternalSecret[]> {
  return readersBy(secrets, ({ staticRoles = [] }) => staticRoles.map(credentialsPath));
}

function readersBy<Path extends string>(
  secrets: readonly ExternalSecret[],
  placesOf: (secret: ExternalSecret) => readonly Path[],
): ReadonlyMap<Path, readonly ExternalSecret[]> {
  const readers = new Map<Path, ExternalSecret[]>();
  for (const secret of secrets) {
    for (const path of placesOf(secret)) {
      const all = readers.get(path);
      if (all === undefined) readers.set(path, [secret]);
      else all.push(secret);
    }
  }
  return readers;
}
