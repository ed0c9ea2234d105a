/** Collects the secrets for `secret list` from every Vault mount in which the user may read secrets. */

import type { AppScope } from '../../../src/changes/apps/survey.ts';
import { clusterOf, inCluster, withoutCluster } from '../../../src/core/names/cluster-prefix.ts';
import { formatPlainName, locate, noFocus } from '../../../src/core/names/locate.ts';
import { type ClusterName, formatObjectName, type ObjectName } from '../../../src/core/names/names.ts';
import type { Cluster } from '../../../src/core/ports/cluster.ts';
import { viewOfMount } from '../../../src/core/ports/fleet.ts';
import type { OtherExternalSecret, SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import { everything, type FreezeScope, parseScopes } from '../../../src/engine/permissions/freeze-scope.ts';
import { readingsOf } from '../../../src/engine/permissions/name-readings.ts';
import { mountViews } from '../../../src/engine/views.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { clusterNamedBy } from '../../../src/interfaces/dispatcher/routing/route.ts';
import { findUnmanagedSecrets } from '../../../src/keys/catalog/unmanaged-secrets.ts';
import {
  isInScopeCluster,
  patternOf,
  selectSecrets,
} from '../../../src/workflows/rotation/batch/selection.ts';

export interface MountSecrets extends AppScope {
  readonly context: CommandContext;
}

export interface ListSources {
  /** Undefined if all secrets were asked for. */
  readonly scopes: readonly FreezeScope[] | undefined;
  /** The mounts whose clusters are loaded. */
  readonly mounts: readonly MountSecrets[];
  /** The secrets of all those mounts. An ExternalSecret that reads several mounts is listed once. */
  readonly all: readonly SyncedSecret[];
  /** The health of all the clusters that were asked for. */
  readonly cluster: Pick<Cluster, 'health'>;
  /** The matching ExternalSecrets that read none of the configured mounts. */
  readonly unmanaged: readonly OtherExternalSecret[];
  /** Whether a word was taken as a part of a name. */
  readonly isSearch: boolean;
}

/** `filter` is a list of names or patterns, each with or without a cluster. Throws cache-not-ready, bad-argument. */
export function listSources(context: CommandContext, filter: string | undefined): ListSources {
  const scopes = filter === undefined ? undefined : parseScopes(filter);
  const contexts = mountsIn(context, scopes ?? [everything]);
  const loaded = contexts.filter(({ cluster }) => cluster.health().ready);
  const searched = loaded.length > 0 ? loaded : contexts;
  const selectors = scopes?.flatMap((scope) => selectorsOf(searched, scope));
  const includes = (object: ObjectName): boolean =>
    (selectors?.some(({ hasName }) => hasName(object)) ?? true) &&
    mountViews(context.fleet).some(({ permissions }) =>
      permissions.allows(context.actor, 'read', { namespace: object.namespace }),
    );
  const mounts = searched.map((each) => ({ context: each, secrets: selectIn(each, selectors), includes }));
  const views = mountViews(context.fleet).filter(({ cluster }) => cluster.health().ready);
  return {
    scopes,
    mounts,
    all: distinct(mounts),
    cluster: joinHealth(contexts),
    unmanaged: findUnmanagedSecrets(views).filter(includes),
    isSearch: selectors?.some(({ kind }) => kind === 'search') === true,
  };
}

function mountsIn(context: CommandContext, scopes: readonly FreezeScope[]): readonly CommandContext[] {
  const { fleet, actor } = context;
  // This reports a misspelled cluster.
  for (const scope of scopes) if (!clusterOf(scope)?.includes('*')) clusterNamedBy(fleet, scope);
  const isWanted = (cluster: ClusterName): boolean =>
    scopes.some((scope) => isInScopeCluster(scope, cluster));
  return fleet.mounts
    .filter(({ clusters }) => clusters.length === 0 || clusters.some(isWanted))
    .map((mount) => context.inView(viewOfMount(mount)))
    .filter(({ permissions }) => permissions.allows(actor, 'read', {}));
}

interface Selector {
  /** As in a bulk rotation, a pattern also selects secrets by their paths and workloads. */
  readonly kind: 'pattern' | 'namespace' | 'search';
  readonly scope: FreezeScope;
  readonly hasName: (object: ObjectName) => boolean;
}

/** A word that selects no secret also stands for everything that it can mean as a name. */
function selectorsOf(contexts: readonly CommandContext[], scope: FreezeScope): readonly Selector[] {
  const own = selectorOf(contexts, scope);
  const [first] = contexts;
  const isName = own.kind !== 'namespace' && !scope.includes('*');
  if (first === undefined || !isName || contexts.some((each) => selectIn(each, [own]).length > 0))
    return [own];
  const names = readingsOf(contexts, first.actor, scope, 'scope').map(({ name }) => name as FreezeScope);
  return [own, ...names.map((name) => selectorOf(contexts, name))];
}

/** A single word is a namespace if the user can see secrets in it, and otherwise a part of a secret's name. */
function selectorOf(contexts: readonly CommandContext[], scope: FreezeScope): Selector {
  const hasName = matcherOf(scope);
  const word = withoutCluster(scope);
  if (!/^[^/*]+$/.test(word)) return { kind: 'pattern', scope, hasName };
  if (contexts.some(({ secrets }) => secrets.all().some(hasName)))
    return { kind: 'namespace', scope, hasName };
  const hasWord = matcherOf(inCluster(clusterOf(scope), `*/*${word}*`) as FreezeScope);
  return { kind: 'search', scope, hasName: (object) => hasName(object) || hasWord(object) };
}

function selectIn(
  context: CommandContext,
  selectors: readonly Selector[] | undefined,
): readonly SyncedSecret[] {
  const all = context.secrets.all();
  if (selectors === undefined) return all;
  const selected = selectors.flatMap(({ kind, scope, hasName }) =>
    kind === 'pattern' ? selectSecrets(context, scope).map(({ secret }) => secret) : all.filter(hasName),
  );
  return [...new Set(selected)];
}

function matcherOf(scope: FreezeScope): (object: ObjectName) => boolean {
  const pattern = patternOf(scope);
  return (object) => {
    const { cluster, namespace } = locate(noFocus, object);
    return (
      (pattern.test(namespace) || pattern.test(formatPlainName(object))) && isInScopeCluster(scope, cluster)
    );
  };
}

function distinct(mounts: readonly MountSecrets[]): readonly SyncedSecret[] {
  if (mounts.length < 2) return mounts[0]?.secrets ?? [];
  return uniqueBy(
    mounts.flatMap(({ secrets }) => secrets),
    formatObjectName,
  );
}

export function joinHealth(contexts: readonly Pick<CommandContext, 'cluster'>[]): Pick<Cluster, 'health'> {
  const [first, ...others] = contexts;
  if (first !== undefined && others.length === 0) return first.cluster;
  const all = contexts.map(({ cluster }) => cluster.health());
  const health = {
    ready: all.every(({ ready }) => ready),
    problems: [...new Set(all.flatMap(({ problems }) => problems))],
    isDown: all.every(({ isDown, isInterrupted }) => isDown && !isInterrupted) || undefined,
    unreachable: [...new Set(all.flatMap(({ unreachable = [] }) => unreachable))],
    externalSecrets: all.reduce((sum, { externalSecrets }) => sum + externalSecrets, 0),
  };
  return { health: () => health };
}
