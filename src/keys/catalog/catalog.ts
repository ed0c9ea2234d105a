/** The catalog: what Vault says about the paths and static roles of many secrets, as one row per key. */

import { KeyName, type VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { StaticRole, StaticRoleStatus, Vault } from '../../core/ports/vault.ts';
import { readsAnyKey, type Workload, type Workloads } from '../../core/ports/workloads.ts';
import { count } from '../../core/text.ts';
import { describeAge } from '../../core/time.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { maySupply } from '../../engine/permissions/visible-secrets.ts';
import type { Value } from '../metadata/history.ts';
import type { RotationPolicy } from '../metadata/rotation-policy.ts';
import type { PathFacts } from './path-facts.ts';
import type { Coverage } from './read-cache.ts';

export interface Catalog extends Coverage {
  readonly paths: readonly CatalogPath[];
  readonly roles: readonly CatalogRole[];
  readonly mount?: string;
  readonly identity?: string;
  /** The configured issuers of the mount. */
  readonly issuers?: readonly IssuerEntry[] | undefined;
  readonly loginChecks?: readonly LoginCheck[] | undefined;
  /** The configured daily limit on writes to a path. */
  readonly rotationsPerDay?: number | undefined;
  /** For the command that writes beyond that limit. */
  readonly vault?: Pick<Vault, 'mount' | 'namespace' | 'knownClusterId'> | undefined;
}

export interface CatalogPath {
  readonly path: VaultPath;
  /** Those of the requested secrets that read the path. */
  readonly readers: readonly SyncedSecret[];
  readonly facts: PathFacts;
}

export interface CatalogRole {
  /** The role's credentials path. */
  readonly path: string;
  readonly role: StaticRole;
  /** If the role has a policy, the secret that the policy names comes first. */
  readonly readers: readonly SyncedSecret[];
  readonly status: StaticRoleStatus;
  readonly policy: RotationPolicy | undefined;
  /** When the role's current password was reported as leaked. */
  readonly leakedAt?: string | undefined;
}

export interface KeyRow extends Value, Pick<CatalogRole, 'path' | 'readers'> {
  /** Set if the value is a static role's password. */
  readonly role?: StaticRole;
}

const passwordKey = KeyName.parse('password');

export function keyRows({ paths, roles }: Pick<Catalog, 'paths' | 'roles'>): readonly KeyRow[] {
  return [
    ...paths.flatMap(({ path, readers, facts }) => facts.keys.map((key) => ({ path, readers, ...key }))),
    ...roles.map(({ status: { lastRotation }, ...role }): KeyRow => {
      const at = Date.parse(lastRotation);
      const changedAt = Number.isNaN(at) ? undefined : new Date(at).toISOString();
      return { ...role, key: passwordKey, changedAt, isEstimate: false, location: undefined };
    }),
  ];
}

/** Whether an ExternalSecret that reads the row's path fetches this key too. */
export function fetchesKey(
  { reads }: SyncedSecret,
  { path, key, role }: Pick<KeyRow, 'path' | 'key' | 'role'>,
): boolean {
  return role !== undefined || reads.some((read) => read.path === path && maySupply(read, key));
}

/** The workloads that may get the key's value. Behind a template or a rewrite, that is every user of the Secret. */
export function workloadsOfKey(
  row: Pick<KeyRow, 'path' | 'key' | 'role' | 'readers'>,
  workloads: Pick<Workloads, 'workloadsUsing'>,
): readonly Workload[] {
  const all = row.readers
    .filter((reader) => fetchesKey(reader, row))
    .flatMap((reader) => {
      const keys = secretKeysOf(reader, row);
      return workloads
        .workloadsUsing(reader.namespace, reader.targetSecret)
        .filter(({ references }) => references?.some((each) => readsAnyKey(each, keys)) ?? true);
    });
  return uniqueBy(all, (each) => `${each.kind} ${each.namespace}/${each.name}`);
}

/** The keys of the Secret that hold the value. Undefined if any may. */
function secretKeysOf(
  { isPlain, reads }: SyncedSecret,
  { path, key, role }: Pick<KeyRow, 'path' | 'key' | 'role'>,
): readonly string[] | undefined {
  if (isPlain !== true || role !== undefined || key.includes('.')) return undefined;
  return reads
    .filter((read) => read.path === path && maySupply(read, key))
    .map((read) => read.secretKey ?? key);
}

/** The coverage of an answer about keys, for which a path whose keys couldn't be listed is unreadable too. */
export function keyCoverage(catalog: Catalog): Coverage {
  const unlisted = catalog.paths.filter(({ facts }) => facts.keysProblem !== undefined);
  return {
    ...catalog,
    checked: catalog.checked - unlisted.length,
    unreadable: catalog.unreadable + unlisted.length,
    why: catalog.why ?? unlisted[0]?.facts.keysProblem,
    unread: new Set([...catalog.unread, ...unlisted.map(({ path }) => path)]),
  };
}

/** Says what is missing from an answer that is based on the catalog. */
export function gapLines({ unreadable, why, pending }: Coverage): readonly string[] {
  return [
    ...(unreadable > 0 ? [`Couldn’t read ${count(unreadable, 'Vault path')}: ${why}.`] : []),
    ...(pending > 0 ? [`Still reading ${count(pending, 'Vault path')}. Try again in a minute.`] : []),
  ];
}

/** Says nothing if the dates are fresh. */
export function freshnessLines({ ageMs }: Coverage): readonly string[] {
  return ageMs < 60_000 ? [] : [`Dates were read from Vault up to ${describeAge(ageMs)} ago.`];
}
