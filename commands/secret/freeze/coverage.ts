/** Checks what the scope of a new freeze covers, so that a mistyped scope isn't reported as frozen. */

import { say, suggest } from '../../../src/core/cards/message.ts';
import {
  adviceOf,
  amendError,
  errorBeforeChange,
  isKnownError,
  type UnknownNames,
} from '../../../src/core/errors.ts';
import { formatObjectName } from '../../../src/core/names/names.ts';
import { count, plural } from '../../../src/core/text.ts';
import type { View } from '../../../src/engine/operation.ts';
import {
  appliesInCluster,
  blocks,
  everything,
  FreezeScope,
  scopeParts,
} from '../../../src/engine/permissions/freeze-scope.ts';
import { mountViews } from '../../../src/engine/views.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { prefetchCatalog } from '../../../src/workflows/bootstrap/catalog.ts';
import { isFromGit } from '../../../src/workflows/bootstrap/secret.ts';
import { freezableNames, touchedInClusters } from '../../../src/workflows/freeze/touched-clusters.ts';
import { touchedByProposal } from '../../../src/workflows/proposals/scope.ts';
import { scanProposals } from '../../../src/workflows/proposals/stored-proposals.ts';
import { viewOfRecord } from '../../../src/workflows/proposals/views.ts';

export function unknownScope(typed: FreezeScope | undefined): UnknownNames | undefined {
  return typed && { words: [typed], form: 'freeze' };
}

/** Throws not-permitted. A grant takes a short name for a namespace, so the full name may still be permitted. */
export function requireForScope(
  { permissions, actor }: CommandContext,
  permission: 'freeze' | 'thaw',
  scope: FreezeScope,
  typed: FreezeScope | undefined,
): void {
  try {
    permissions.requireForFreeze(actor, permission, scope);
  } catch (error) {
    throw isKnownError(error) ? amendError(error, { unknownNames: unknownScope(typed) }) : error;
  }
}

/** Like `requireForScope`. If the user may only freeze the whole namespace, the refusal offers that. */
export function requireToFreeze(
  context: CommandContext,
  scope: FreezeScope,
  typed: FreezeScope | undefined,
  flags: { readonly reason: string; readonly for: string | undefined },
): void {
  try {
    requireForScope(context, 'freeze', scope, typed);
  } catch (error) {
    const wider = FreezeScope.safeParse(scope.split('/')[0]).data;
    if (!isKnownError(error) || wider === undefined || !mayFreeze(context, wider)) throw error;
    const command = suggest('secret freeze', { scope: wider, ...flags });
    throw amendError(error, {
      next: say`You may freeze all of ${wider} instead: ${command}. ${adviceOf(error)}`,
    });
  }
}

function mayFreeze({ permissions, actor }: CommandContext, scope: FreezeScope): boolean {
  try {
    permissions.requireForFreeze(actor, 'freeze', scope);
    return true;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return false;
  }
}

/** Throws bad-argument if the scope names a cluster that isn't configured. */
export function assertKnownCluster(scope: FreezeScope, { fleet }: CommandContext): void {
  const named = scopeParts(scope).cluster;
  const all = fleet.clusters;
  if (named === undefined || all.some((cluster) => appliesInCluster(scope, cluster))) return;
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: 'checking the scope',
    problem: `there is no cluster named ${named}`,
    next:
      all.length === 0
        ? 'No named clusters are configured. Run the command again without a cluster name.'
        : `Available clusters: ${all.join(', ')}.`,
  });
}

/**
 * Describes what a freeze of this scope would cover, such as `3 secrets`. Returns an empty string if it covers
 * nothing. Returns undefined if that can't be checked now, because a freeze must work even during an outage.
 */
export async function coveredBy(scope: FreezeScope, context: CommandContext): Promise<string | undefined> {
  if (scopeParts(scope).pattern === everything) return describeClusters(scope, context);
  const all = mountViews(context.fleet);
  const views = all.filter(({ cluster }) => cluster.health().ready);
  const secrets = new Set(views.flatMap((view) => secretsIn(scope, view)));
  if (secrets.size > 0) return count(secrets.size, 'secret');
  if (views.length < all.length) return undefined;
  const unreachable = views.flatMap(({ cluster }) => cluster.health().unreachable ?? []);
  if (unreachable.some((cluster) => appliesInCluster(scope, cluster))) return undefined;
  try {
    return await coveredOtherwise(scope, context, views);
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return undefined;
  }
}

function describeClusters(scope: FreezeScope, { fleet }: CommandContext): string {
  const clusters = fleet.clusters.filter((cluster) => appliesInCluster(scope, cluster));
  return `all secrets in ${plural(clusters.length, 'cluster', 'clusters')} ${clusters.join(', ')}, including any that are shared with other clusters`;
}

function secretsIn(scope: FreezeScope, { secretSync }: View): readonly string[] {
  return secretSync
    .externalSecrets()
    .filter((each) => {
      // Also match the path prefixes that `dataFrom.find` entries name, because a freeze can cover those too.
      const paths = each.reads.map(({ path }) => path);
      return blocks(scope, freezableNames(each, paths));
    })
    .map(formatObjectName);
}

async function coveredOtherwise(
  scope: FreezeScope,
  context: CommandContext,
  views: readonly View[],
): Promise<string | undefined> {
  const { gitops, call } = context;
  // Check open pull requests too, because the scope may name a secret that doesn't exist until one is merged.
  const { readable, rejected } = await scanProposals(gitops, call);
  const proposals = readable.filter(({ record }) =>
    blocks(scope, touchedInClusters(touchedByProposal(record), viewOfRecord(context, record))),
  );
  if (proposals.length > 0) return count(proposals.length, 'pull request');
  const lists = await Promise.all(views.map(({ certificates }) => certificates.list(call)));
  const matching = lists
    .flatMap((list) => (list.state === 'installed' ? list.certificates : []))
    .filter((each) => blocks(scope, [each.namespace, formatObjectName(each)]));
  if (matching.length > 0) return count(new Set(matching.map(formatObjectName)).size, 'certificate');
  const { secrets } = await prefetchCatalog(context)();
  const files = secrets.filter((each) => isFromGit(each) && blocks(scope, [each.name]));
  if (files.length > 0) return count(files.length, 'bootstrap secret');
  // A namespace without an ExternalSecret may have apps that read Vault directly, or that use a copy of a Secret.
  const existing = await Promise.all(views.map(({ cluster }) => cluster.namespaces(call)));
  const namespaces = new Set(existing.flatMap((list) => list ?? []).filter((each) => blocks(scope, [each])));
  if (namespaces.size > 0) return count(namespaces.size, 'namespace');
  // If some pull request's record can't be read, the scope may match it, so the answer is unknown instead of
  // "nothing".
  return rejected.length === 0 ? '' : undefined;
}
