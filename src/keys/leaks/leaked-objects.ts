/** Stores the leaks that KV metadata can't hold or can't lead to, such as those of private keys and removed secrets. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Closed } from '../../core/evidence.ts';
import {
  KeyName,
  namespaceOf,
  type QualifiedNamespace,
  StoredActor,
  VaultMount,
  VaultPath,
} from '../../core/names/names.ts';
import type { StaticRoleStatus } from '../../core/ports/vault.ts';
import type { RecordKind, RecordStore, Records } from '../../engine/records/records.ts';
import { type RejectedRecord, rejectedError } from '../../engine/records/rejected.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';

const StoredLeak = z.strictObject({
  kind: z.enum([
    'static-role',
    'dynamic-role',
    'certificate',
    'sops-file',
    // A SOPS file that is named by its path.
    'encrypted-file',
    'age-key',
    'manifest',
    'other-store',
    'kv-path',
    'lost-values',
    'find-query',
    'unsupported-path',
    'unsupported-keys',
    'password-hash',
    'unrecorded-keys',
  ]),
  /** The Certificate, Secret or ExternalSecret, such as `media/web`. It names its cluster if there are several. */
  target: z.string().max(400),
  /** The part of the target: a dynamic role, a static role's credentials path, a KV path, a hash's key or an age key's recipient. */
  role: z.string().max(400).optional(),
  /** The Vault of a static role or a KV path. Absent for the main Vault. */
  vault: z.string().max(63).optional(),
  /** Only set for a `kv-path`. */
  mount: VaultMount.optional(),
  /** Set if the leak is about one KV path. A grant must then cover that path. */
  path: VaultPath.optional(),
  /** Its keys whose leaks were open when it was last read. For any other kind, those that the report named. */
  keys: z.array(KeyName).optional(),
  /** The keys whose leaked value was then still the newest one, revoked or not. If absent, any of its keys may have it. */
  unreplaced: z.array(KeyName).optional(),
  /** Those of them that a person has confirmed no app uses. If absent, the record may be left over from a closed leak. */
  unused: z.array(KeyName).optional(),
  /** When the KV path was created, which tells it from a later one with its name. */
  createdAt: z.string().max(60).optional(),
  /** When Vault had last set a static role's password. Absent if Vault didn't say. */
  lastRotation: z.string().max(60).optional(),
  /** The namespace that a grant must cover, if the target doesn't start with it. `*` needs a grant for all of them. */
  namespace: z.string().max(130).optional(),
  /** The path of a SOPS file. */
  file: z.string().max(512).optional(),
  /** What used the file's Secrets at the time of the report. Absent if that was unknown. */
  workloads: z.array(z.string()).readonly().optional(),
  /** The hashes of the file's leaked ciphertexts. */
  ciphertexts: z.array(z.string()).readonly().optional(),
  /** Set if a report couldn't read the file, so that its leaked ciphertexts are unknown. */
  wasDamaged: z.literal(true).optional(),
  /** The names of the file's keys that were merged in plaintext. No hash is stored, because it could reveal a value. */
  plain: z.array(z.string()).readonly().optional(),
  /** For an age key: the values that pull requests have replaced since, each with the hash of the displaced ciphertext. */
  replaced: z
    .array(z.strictObject({ file: z.string(), key: z.string(), before: z.string() }))
    .readonly()
    .optional(),
  /** The files that an age key opened at the time of the report. */
  opens: z.array(z.string()).readonly().optional(),
  reportedAt: z.iso.datetime(),
  /** The scopes of the report, which also select this object when the report is withdrawn. */
  scopes: z.array(z.string()),
  by: StoredActor,
});

type StoredLeak = z.infer<typeof StoredLeak>;

export interface LeakedObject extends StoredLeak {
  readonly kind: Exclude<StoredLeak['kind'], 'kv-path'>;
}

export interface LeakedPathRecord extends StoredLeak {
  readonly kind: 'kv-path';
  readonly mount: VaultMount;
  readonly path: VaultPath;
  readonly keys: KeyName[];
}

function isObject(leak: StoredLeak): leak is LeakedObject {
  return leak.kind !== 'kv-path';
}

function isPath(leak: StoredLeak | undefined): leak is LeakedPathRecord {
  return leak?.kind === 'kv-path' && [leak.mount, leak.path, leak.keys].every((each) => each !== undefined);
}

export type LeakedObjectName = Pick<
  LeakedObject,
  | 'kind'
  | 'target'
  | 'role'
  | 'vault'
  | 'path'
  | 'namespace'
  | 'file'
  | 'workloads'
  | 'ciphertexts'
  | 'wasDamaged'
  | 'opens'
>;

export function namespaceOfLeak({
  namespace,
  target,
}: Pick<StoredLeak, 'namespace' | 'target'>): QualifiedNamespace {
  return (namespace as QualifiedNamespace | undefined) ?? namespaceOf(target);
}

export type LeakedPathName = Pick<LeakedPathRecord, 'kind' | 'vault' | 'mount' | 'path'>;

export const leakedObjects: RecordKind<StoredLeak> = {
  name: 'leak',
  schema: StoredLeak,
  id: idOf,
  // A release that ignored these fields would let the leak be closed.
  formats: { newest: 2, of: ({ plain, wasDamaged }) => ((plain ?? wasDamaged) === undefined ? 1 : 2) },
  terminalMaySign: ({ by }, signer) => isFromTerminal({ actor: by }, signer),
};

/** Several ExternalSecrets can read one static role or path, so its target doesn't identify it. */
function idOf({ kind, target, role, vault, mount, path }: Partial<StoredLeak>): string {
  const parts =
    kind === 'kv-path' ? [kind, vault, mount, path] : [kind, kind === 'static-role' ? vault : target, role];
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}

/** Whether a static role still has the password that leaked. A time that can't be parsed proves no rotation. */
export function hasLeakedPassword(
  leak: LeakedObject,
  { lastRotation }: Pick<StaticRoleStatus, 'lastRotation'>,
): boolean {
  const isRotated = Date.parse(lastRotation) > Date.parse(leak.lastRotation ?? leak.reportedAt);
  return !isRotated;
}

export function isSameLeakedObject(one: LeakedObjectName, other: LeakedObjectName): boolean {
  return idOf(one) === idOf(other);
}

/** A report without keys covers them all. Undefined if the earlier one already covers the later one. */
function joinReports(earlier: StoredLeak, later: LeakedObject): LeakedObject | undefined {
  const { keys: known, reportedAt, scopes } = earlier;
  const keys = known && later.keys && union(known, later.keys);
  // A file may have been changed, and have leaked again.
  const ofFile = {
    ciphertexts: union(earlier.ciphertexts, later.ciphertexts),
    opens: union(earlier.opens, later.opens),
    plain: union(earlier.plain, later.plain),
    wasDamaged: earlier.wasDamaged ?? later.wasDamaged,
  };
  const isCovered = [
    [keys, known],
    [ofFile.ciphertexts, earlier.ciphertexts],
    [ofFile.opens, earlier.opens],
    [ofFile.plain, earlier.plain],
  ].every(([joined, before]) => joined?.length === before?.length);
  return isCovered && ofFile.wasDamaged === earlier.wasDamaged
    ? undefined
    : { ...later, ...ofFile, keys, reportedAt, scopes: union(scopes, later.scopes) ?? [] };
}

function union<Item>(
  one: readonly Item[] | undefined,
  other: readonly Item[] | undefined,
): Item[] | undefined {
  return (one ?? other) && [...new Set([...(one ?? []), ...(other ?? [])])];
}

interface LeakListing {
  readonly leaks: readonly LeakedObject[];
  readonly paths: readonly LeakedPathRecord[];
  /** Set if a record can't be used, so that the list may be incomplete. */
  readonly problem?: string;
  readonly rejectedRecordOf: (name: LeakedObjectName | LeakedPathName) => RejectedRecord | undefined;
}

/** All methods throw API server errors and record-rejected. */
export class LeakedObjects {
  readonly #records: Records<StoredLeak>;

  constructor(records: RecordStore) {
    this.#records = records.of(leakedObjects);
  }

  async list(call: Call): Promise<LeakListing> {
    const { readable, rejected } = await this.#records.scan(call);
    const [first] = rejected;
    const all = readable.map(({ record }) => record);
    return {
      leaks: all.filter(isObject),
      paths: all.filter(isPath),
      rejectedRecordOf: (name) =>
        rejected.find(({ lease }) => lease.name === `${leakedObjects.name}-${idOf(name)}`),
      ...(first && { problem: rejectedError(first).problem }),
    };
  }

  /** Keeps an earlier report of the same value, so that withdrawing this one can't erase it. Safe to repeat. */
  async add(leak: LeakedObject, call: Call): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call, idOf(leak));
      const earlier = before?.record?.lastRotation === leak.lastRotation ? before?.record : undefined;
      const after = earlier === undefined ? leak : joinReports(earlier, leak);
      if (after === undefined || (await this.#records.save(before, after, call)) !== undefined) return;
    }
  }

  /** Changes the record, unless it has been closed or reported again. `change` runs again after a conflict. */
  async amend(leak: LeakedObject, call: Call, change: (now: LeakedObject) => LeakedObject): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const stored = await this.#records.get(call, idOf(leak));
      const now = stored?.record;
      if (now === undefined || !isObject(now) || now.reportedAt !== leak.reportedAt) return;
      if ((await this.#records.save(stored, change(now), call)) !== undefined) return;
    }
  }

  /** `change` returns the new record, why the record can go, or undefined to leave it. It runs again after a conflict. */
  async changePath(
    name: LeakedPathName,
    call: Call,
    change: (before: LeakedPathRecord | undefined) => Promise<LeakedPathRecord | Closed | undefined>,
  ): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const stored = await this.#records.get(call, idOf(name));
      const before = isPath(stored?.record) ? stored.record : undefined;
      const after = await change(before);
      if (after === undefined) return;
      if (!('kind' in after)) return stored && this.#records.forget(stored, call);
      if ((await this.#records.save(stored, after, call)) !== undefined) return;
    }
  }

  /** Leaves a report that was made since `leak` was read. Safe to repeat. */
  async remove(leak: LeakedObject, _closed: Closed, call: Call): Promise<void> {
    const stored = await this.#records.get(call, idOf(leak));
    if (stored?.record?.reportedAt === leak.reportedAt) await this.#records.forget(stored, call);
  }
}
