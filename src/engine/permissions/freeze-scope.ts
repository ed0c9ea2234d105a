/** Defines which writes a freeze covers. */

import { z } from 'zod';
import { errorBeforeChange } from '../../core/errors.ts';
import { clusterOf, withoutCluster } from '../../core/names/cluster-prefix.ts';
import { type ClusterName, restoreAsterisks } from '../../core/names/names.ts';
import { coversPattern } from './patterns.ts';

/**
 * The scope of a freeze, as a pattern like those in grants. It is matched against the namespace, name and path of
 * everything that a write affects. `media` is a namespace, `media/jellyfin` is a secret or a path, `media/**` is
 * everything under `media`, and `**` is everything.
 *
 * A scope applies in all clusters, unless it starts with a cluster name or pattern: `production:media`. `production:`
 * is the whole cluster.
 */
export const FreezeScope = z
  .string()
  .overwrite(restoreAsterisks)
  .superRefine((text, context) => {
    const problem = scopeProblem(text);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  })
  .brand<'FreezeScope'>();

export type FreezeScope = z.infer<typeof FreezeScope>;

const maxLength = 256;

const maxWildcards = 6;

const segment = /^[A-Za-z0-9._@+=~*-]+$/;

function scopeProblem(text: string): string | undefined {
  if (text.length > maxLength) return `is longer than ${maxLength} characters`;
  if (!/^[a-z0-9*-]+$/.test(clusterOf(text) ?? '*'))
    return 'must have a cluster name before the colon, as in production:media';
  const segments = withoutCluster(text.replace(/^[^:]+:$/, '**')).split('/');
  if (segments.includes('')) return 'has an empty segment';
  if (text.includes('..')) return 'has two dots in a row';
  if (text.includes('***')) return 'has more than two asterisks in a row';
  if ((text.match(/\*+/g) ?? []).length > maxWildcards) return `has more than ${maxWildcards} wildcards`;
  if (!segments.every((part) => segment.test(part)))
    return 'can only contain letters, digits, * and . _ @ + = ~ -';
  return undefined;
}

/**
 * The namespaces, secrets (`namespace/name`) and paths that a write affects. Undefined if they are unknown, in which
 * case any freeze blocks the write. If several clusters are configured, the names start with their cluster
 * (freeze/touched-clusters.ts).
 */
export type Touched = readonly string[] | undefined;

/** The most names and patterns that one command takes. */
export const maxScopes = 20;

/** Splits a list of names or patterns. Undefined if one is invalid, or if there are too many. */
export function parseScopes(list: string): FreezeScope[] | undefined {
  return FreezeScope.array().max(maxScopes).safeParse(list.split(',')).data;
}

export const everything = '**' as FreezeScope;

/**
 * Returns the entry of `Touched` that means "anything in this cluster". It is used when the bot has no current data
 * for the cluster, and so can't tell what a write affects there.
 */
export function anythingIn(cluster: string): string {
  return `${cluster}:*`;
}

export function isAnythingInCluster(name: string): boolean {
  return name.endsWith(':*');
}

/** Returns the clusters of the entries that `anythingIn` made. */
export function clustersOfAnything(names: readonly string[]): readonly ClusterName[] {
  return names.filter(isAnythingInCluster).flatMap((name) => clusterOf(name) ?? []);
}

export interface ScopeParts {
  /** A cluster's name or a pattern. Undefined if the scope applies in all clusters. */
  readonly cluster: string | undefined;
  /** Matches namespaces, names and paths. */
  readonly pattern: string;
}

export function scopeParts(scope: FreezeScope): ScopeParts {
  return { cluster: clusterOf(scope), pattern: withoutCluster<string>(scope) || everything };
}

export function appliesInCluster(scope: FreezeScope, cluster: string): boolean {
  const pattern = clusterOf(scope);
  return pattern === undefined || coversPattern(pattern, cluster);
}

/**
 * Returns the scope that is enforced. If no configured cluster matches the scope's cluster, the freeze applies in all
 * of them, because any of them may be the frozen cluster under a new name.
 */
export function enforcedScope(scope: FreezeScope, clusters: readonly string[]): FreezeScope {
  return clusters.some((cluster) => appliesInCluster(scope, cluster))
    ? scope
    : (scopeParts(scope).pattern as FreezeScope);
}

/**
 * Whether a freeze with this scope blocks a write. It does if the scope matches any name that the write affects.
 *
 * Threat: as a regular expression, a scope with many wildcards could take practically forever to match. So this uses
 * `coversPattern`, which doesn't backtrack. It gives the same answer here, because names contain no wildcards.
 */
export function blocks(scope: FreezeScope, touched: Touched): boolean {
  if (scope === everything || touched === undefined) return true;
  const pattern = withoutCluster(scope);
  // The scope's cluster is compared only if some affected name has a cluster. If none has, for example because
  // `clusters` was removed from the configuration, the write may be in the frozen cluster, so the freeze applies.
  const isLimited = pattern !== scope && touched.some((each) => clusterOf(each) !== undefined);
  return touched.some((each) => {
    const cluster = clusterOf(each);
    if (isLimited && (cluster === undefined || !appliesInCluster(scope, cluster))) return false;
    return isAnythingInCluster(each) || coversPattern(pattern, withoutCluster(each));
  });
}

/** Like `blocks`, for thousands of names. Matching a pattern is slow, so this first compares its literal start. */
export function blocksAnyOf(scope: FreezeScope, names: readonly string[]): boolean {
  const [start = ''] = withoutCluster(scope).split('*');
  return blocks(
    scope,
    names.filter((name) => withoutCluster(name).startsWith(start)),
  );
}

/**
 * Whether a grant covers the whole scope, apart from its cluster. The answer is conservative: a grant without paths covers only namespaces,
 * because other teams may read a path that starts with the namespace's name.
 */
export function grantCovers(
  grant: { readonly namespaces: readonly string[]; readonly paths?: readonly string[] | undefined },
  whole: FreezeScope,
): boolean {
  const scope = withoutCluster(whole);
  const [first = ''] = scope.split('/');
  // Namespaces have no slashes, so `**` means `*` there.
  const namespace = first.replaceAll('**', '*');
  const named = grant.namespaces.some((each) => coversPattern(each.replaceAll('**', '*'), namespace));
  const isNamespace = !scope.includes('/') && !scope.includes('**');
  return named && (isNamespace || (grant.paths ?? []).some((each) => coversPattern(each, scope)));
}

/** Describes a scope: `changes to all secrets`, `changes to secrets in media/**`. */
export function describeWrites(scope: FreezeScope): string {
  return scope === everything ? 'changes to all secrets' : `changes to secrets in ${describePlace(scope)}`;
}

/** Like `describeWrites`, for the start of a sentence. */
export function describeWritesFirst(scope: FreezeScope): string {
  return scope === everything ? 'Changes to all secrets' : `Changes to secrets in ${describePlace(scope)}`;
}

/** Spells a scope as users type it: `production:` for `production:**`. */
export function shortScope(scope: FreezeScope): string {
  return scope.replace(/:\*\*$/, ':');
}

/** Names a scope in a sentence: `everything`, `cluster production` or `media/**`. */
export function describePlace(scope: FreezeScope): string {
  if (scope === everything) return 'everything';
  const { cluster, pattern } = scopeParts(scope);
  return pattern === everything ? `cluster ${cluster}` : scope;
}

/**
 * Returns the one spelling in which a scope is stored. No scope, `everything` and `*` all mean everything. `cluster`
 * is the value of `--cluster`. Throws bad-argument if the scope names another cluster.
 */
export function parseScope(given: FreezeScope | undefined, cluster?: string): FreezeScope {
  const named = clusterOf(given ?? '') ?? cluster;
  if (cluster !== undefined && named !== cluster) {
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: 'checking the scope',
      problem: `the scope specifies cluster ${named}, but --cluster specifies ${cluster}`,
      next: 'Specify the cluster in only one place.',
    });
  }
  const rest = withoutCluster<string>(given ?? '');
  const pattern = ['', '*', 'everything'].includes(rest) ? everything : rest;
  return (named === undefined || /^\*+$/.test(named) ? pattern : `${named}:${pattern}`) as FreezeScope;
}
