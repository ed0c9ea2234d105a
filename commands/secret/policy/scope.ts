/** Reads and changes the policies of all the paths and roles in a namespace or pattern. */

import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import { describeHolder } from '../../../src/changes/verdict/inventory-cards.ts';
import { isRecoverableOrFrozen } from '../../../src/core/async/interruption.ts';
import { mapConcurrently } from '../../../src/core/async/map-concurrently.ts';
import { type Card, type CommandReply, formatMarkup, type Text } from '../../../src/core/cards/card.ts';
import { type ChatelaineError, type ErrorCode, errorBeforeChange } from '../../../src/core/errors.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { listSome } from '../../../src/core/ports/doctor.ts';
import { shownVaultName } from '../../../src/core/ports/fleet.ts';
import { credentialsPath } from '../../../src/core/ports/vault.ts';
import type { UnsupportedPath } from '../../../src/core/reasons/unsupported-names.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import { FreezeScope, maxScopes, parseScopes } from '../../../src/engine/permissions/freeze-scope.ts';
import type { Permission, Permissions } from '../../../src/engine/permissions/permissions.ts';
import { unsupportedPathLines } from '../../../src/engine/permissions/unsupported-paths.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import {
  type CatalogPath,
  type CatalogRole,
  gapLines,
  keyCoverage,
} from '../../../src/keys/catalog/catalog.ts';
import type { Freshness } from '../../../src/keys/catalog/read-cache.ts';
import { frozenError } from '../../../src/workflows/freeze/frozen-error.ts';
import { findBlockingFreeze } from '../../../src/workflows/freeze/state.ts';
import { touchedInClusters } from '../../../src/workflows/freeze/touched-clusters.ts';
import { stepsForFindQueries } from '../../../src/workflows/rotation/batch/manual-steps.ts';
import { mountsToSearch, shortestName } from '../../../src/workflows/rotation/batch/mounts.ts';
import {
  emptyScopeError,
  noteWiderReadings,
  selectSecrets,
  targetsByPath,
  targetsByRole,
  unsupportedPathsAmong,
} from '../../../src/workflows/rotation/batch/selection.ts';

interface InScope {
  /** The request's context in the mount that has the path or role. */
  readonly context: CommandContext;
  /** The name of a secret that reads it, for messages and commands. */
  readonly target: string;
  /** Identifies it among all Vaults and mounts: `kv/media/jellyfin`. */
  readonly where: string;
}

export type ScopePath = InScope & CatalogPath;

export type ScopeRole = InScope & CatalogRole;

export interface Scope {
  /** Those that the actor may change. */
  readonly paths: readonly ScopePath[];
  readonly roles: readonly ScopeRole[];
  /** Says what was left out, because it couldn't be read or may not be changed. */
  readonly gaps: readonly Text[];
  /** The paths that the bot can't name. `gaps` mentions them too. */
  readonly unsupported: readonly UnsupportedPath[];
}

const maxPaths = 500;

/** Throws bad-argument, no-such-secret, limit-reached, and the refusal if nothing in the scope may be changed. */
export async function readScope(
  request: CommandContext,
  target: string,
  freshness?: Freshness,
): Promise<Scope> {
  const { paths, roles, gaps, unsupported } = await readWholeScope(request, target, { freshness, maxPaths });
  const all = [...paths, ...roles];
  const refused = await tryEach(all, async () => undefined);
  const [refusal] = refused.values();
  if (refusal !== undefined && refused.size === all.length) throw refusal;
  return {
    paths: paths.filter((each) => !refused.has(each)),
    roles: roles.filter((each) => !refused.has(each)),
    gaps: [...gaps, ...failureLines('Skipped', refused)],
    unsupported,
  };
}

interface WholeScope extends Scope {
  /** The `where` of each path by `MOUNT/PATH`, including those that couldn't be read. */
  readonly selected: ReadonlyMap<string, string>;
}

interface ReadOptions {
  readonly freshness?: Freshness | undefined;
  readonly maxPaths?: number;
}

/** Like `readScope`, including what the actor may see but not change. */
export async function readWholeScope(
  request: CommandContext,
  target: string,
  options: ReadOptions = {},
): Promise<WholeScope> {
  const scopes = parseScopes(target);
  if (scopes === undefined)
    throw scopeError(
      'bad-argument',
      `the argument is not a valid pattern or list of up to ${maxScopes} secrets`,
    );
  const { contexts, unreachable } = mountsToSearch(request, scopes);
  const empty = scopes.find((scope) => contexts.every((each) => selectSecrets(each, scope).length === 0));
  if (empty !== undefined && unreachable.length === 0) throw emptyScopeError(empty);
  noteWiderReadings(request, scopes);
  const mounts = await Promise.all(
    contexts.map(({ view }) => readMount(request.inView(view), scopes, options)),
  );
  const unsupported = mounts.flatMap((each) => each.unsupported);
  return {
    unsupported,
    paths: mounts.flatMap((each) => each.paths),
    // Every mount of a Vault lists that Vault's roles.
    roles: uniqueBy(
      mounts.flatMap((each) => each.roles),
      (each) => each.where,
    ),
    gaps: [
      ...unreachable.map((each) => describeHolder(otherHolder(each))),
      ...mounts.flatMap(({ gaps }) => gaps),
      ...unsupportedPathLines(unsupported),
    ],
    selected: new Map(mounts.flatMap(({ selected }) => [...selected])),
  };
}

async function readMount(
  context: CommandContext,
  scopes: readonly FreezeScope[],
  { freshness, maxPaths: limit = Number.POSITIVE_INFINITY }: ReadOptions,
): Promise<WholeScope> {
  const selected = scopes.flatMap((scope) => selectSecrets(context, scope));
  const targets = new Map<string, string>([
    ...targetsByPath(selected),
    ...targetsByRole(selected).map(({ role, target }) => [credentialsPath(role), target] as const),
  ]);
  if (targets.size > limit)
    throw scopeError(
      'limit-reached',
      `this scope contains ${targets.size} Vault paths, but you can only change ${limit} at a time`,
    );
  const secrets = [...new Set(selected.map(({ secret }) => secret))];
  const catalog = await context.rotations.catalog(secrets, context.call, freshness);
  const vault = shownVaultName(context.fleet, context.view.vault);
  const whereIs = (location: string): string => (vault === undefined ? location : `${vault}:${location}`);
  const locations = [...targets.keys()].map((path) => `${context.vault.mount}/${path}`);
  const inScope = <Item extends CatalogPath | CatalogRole>(
    item: Item,
    location: string,
  ): readonly (Item & InScope)[] => {
    const reader = item.readers.find((each) => formatObjectName(each) === targets.get(item.path));
    const where = whereIs(location);
    return reader === undefined ? [] : [{ ...item, context, where, target: shortestName(context, reader) }];
  };
  return {
    paths: catalog.paths.flatMap((each) => inScope(each, `${context.vault.mount}/${each.path}`)),
    roles: catalog.roles.flatMap((each) => inScope(each, each.path)),
    unsupported: unsupportedPathsAmong(selected, context.vault.mount),
    selected: new Map(locations.map((each) => [each, whereIs(each)])),
    gaps: [
      ...gapLines(keyCoverage(catalog)),
      ...stepsForFindQueries(selected).map(({ next }) => formatMarkup(next)),
    ],
  };
}

function scopeError(code: ErrorCode, problem: string): ChatelaineError {
  return errorBeforeChange({
    code,
    activity: 'selecting the secrets',
    problem,
    next: 'Specify one namespace with a pattern such as `media/*`.',
  });
}

/** Whether the actor has the permission for the path or role, through one of the selected secrets that read it. */
export function isAllowed(item: ScopePath | ScopeRole, permission: Permission): boolean {
  const { permissions, actor } = item.context;
  return subjectsOf(item).some((subject) => permissions.allows(actor, permission, subject));
}

function subjectsOf(item: ScopePath | ScopeRole): readonly Parameters<Permissions['allows']>[2][] {
  const value = 'role' in item ? { role: item.role } : { path: item.path };
  return item.readers.map(({ namespace }) => ({ namespace, ...value }));
}

/** The dispatcher can check neither the permission nor the freezes for a pattern. */
async function assertChangeable(item: ScopePath | ScopeRole): Promise<void> {
  const { context, path, readers } = item;
  const { permissions, actor, freezes, fleet } = context;
  if (!isAllowed(item, 'policy'))
    for (const subject of subjectsOf(item)) permissions.require(actor, 'policy', subject);
  const names = [path, ...readers.flatMap((each) => [each.namespace, formatObjectName(each)])];
  const freeze = findBlockingFreeze(
    await freezes.readRecent(context.call),
    () => touchedInClusters(names, context),
    fleet.clusters,
  );
  if (freeze !== undefined) throw frozenError(freeze, { permissions });
}

/** Runs `change` for each item that may be changed now. Returns the errors, none of which stops the other items. */
export async function tryEach<Item extends ScopePath | ScopeRole>(
  items: readonly Item[],
  change: (item: Item) => Promise<void>,
): Promise<ReadonlyMap<Item, ChatelaineError>> {
  const failures = await mapConcurrently(items, 8, async (item) => {
    try {
      await assertChangeable(item);
      await change(item);
      return [];
    } catch (error) {
      if (!isRecoverableOrFrozen(error, item.context.call)) throw error;
      return [[item, error] as const];
    }
  });
  return new Map(failures.flat());
}

/** Returns one line for each kind of error. */
export function failureLines(verb: string, failures: ReadonlyMap<InScope, ChatelaineError>): readonly Text[] {
  return [...Map.groupBy(failures, ([, { code }]) => code).values()].map((group) => {
    const names = [...new Set(group.map(([{ target }]) => target))];
    return formatMarkup(`${verb} ${listSome(names, 5)}: ${group[0]?.[1].problem}.`);
  });
}

/** The state of a change to many items. It is green only if nothing was left out. */
export function stateOfChanges(
  saved: number,
  problems: readonly Text[],
): Pick<Card, 'state'> & Pick<CommandReply, 'outcome'> {
  if (problems.length === 0) return { state: 'success' };
  return saved === 0 ? { state: 'failure' } : { state: 'warning', outcome: 'partial' };
}
