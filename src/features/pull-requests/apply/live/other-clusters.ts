/** Verifies a merged proposal in the other clusters that apply its file, or reports it as unverified there. */

import { syncReaders } from '../../../../changes/delivery/steps/sync.ts';
import { commandExample } from '../../../../core/cards/message.ts';
import { namesakeIn, qualifiedNamespace } from '../../../../core/names/locate.ts';
import { type ClusterName, formatObjectName } from '../../../../core/names/names.ts';
import { mountOf } from '../../../../core/ports/fleet.ts';
import { describeReasonOf } from '../../../../core/reasons/reason.ts';
import {
  type ApplyContext,
  type ApplyState,
  progressStep,
  type StepProgress,
} from '../../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../../workflows/proposals/services.ts';
import { askOtherClusters, type OtherCluster } from '../../plan/shared-files.ts';
import { waitForArrival } from './wait.ts';

/**
 * Saves the outcome in each other cluster that applies the file. It checks again which clusters do, because one may
 * have been unreachable during planning, or added since. Safe to repeat.
 */
export async function verifyInOtherClusters(
  context: ApplyContext,
  gitops: ProposalServices | undefined,
): Promise<void> {
  const { object, commit, progress } = context.state;
  // Without a pull request, Git didn't change.
  if (progress.proposal === undefined || progress.otherClusters !== undefined) return;
  const others = await askOtherClusters({ ...context, gitops }, { object, commit });
  const otherClusters: StepProgress[] = [];
  for (const other of others) {
    if (other.applies !== false || progress.sharedWith?.includes(other.name) === true)
      otherClusters.push(await verifyIn(context, other));
  }
  if (otherClusters.length > 0)
    await context.save({ progress: { ...context.state.progress, otherClusters } });
}

function unverified(cluster: ClusterName, why: string): StepProgress {
  return progressStep('unverifiable', `couldn’t verify the change in cluster ${cluster}, because ${why}`);
}

async function verifyIn(context: ApplyContext, { name, applies }: OtherCluster): Promise<StepProgress> {
  const { object, progress, sources } = context.state;
  if (applies === 'unknown')
    return unverified(name, `that cluster is unreachable. It may also deploy ${object.path}`);
  const target = namesakeIn(name, progress.target);
  const isSameMount = usesMount(context, name);
  if (!isSameMount && sources.length > 0) {
    const command = commandExample('secret new', { target, properties: progress.properties });
    return unverified(
      name,
      `that cluster deploys the same file but uses a different Vault. To create the values in that Vault, run ${command}`,
    );
  }
  // Verifying forces a sync, so only do it in clusters that were found during planning. The requester's permissions
  // and the freezes weren't checked for any others.
  const canCheck = isSameMount && progress.sharedWith?.includes(name) === true && isCheckable(context.state);
  return canCheck
    ? checkExternalSecret(context, name)
    : unverified(name, `Chatelaine didn’t check that cluster, which also deploys ${object.path}`);
}

function usesMount({ fleet, view }: ApplyContext, cluster: ClusterName): boolean {
  return mountOf(fleet, view)?.clusters.includes(cluster) === true;
}

function isCheckable({ object, progress: { live, database } }: ApplyState): boolean {
  return object.kind === 'ExternalSecret' && database === undefined && live?.state === 'done';
}

/**
 * Waits for the change to reach the ExternalSecret in another cluster, and verifies that it syncs. The bot doesn't
 * trigger Flux or Argo CD there, so that the cluster keeps its own schedule for rolling out changes.
 */
async function checkExternalSecret(context: ApplyContext, cluster: ClusterName): Promise<StepProgress> {
  const { state } = context;
  const name = {
    namespace: qualifiedNamespace({ cluster, namespace: state.object.namespace }),
    name: state.object.name,
  };
  const label = formatObjectName(name);
  const next = `Once that cluster has applied the commit, check the result with ${commandExample('secret status', { target: label })}`;
  const arrival = await waitForArrival(context, context.within(state.syncMs, label), name);
  if (arrival === 'late') return unverified(cluster, `it hasn’t been deployed there yet. ${next}`);
  if (arrival === 'invisible')
    return unverified(cluster, `${label} doesn’t show whether it has the change. ${next}`);
  if (state.progress.change === 'remove') return { state: 'done', text: `the removal has reached ${label}` };
  const isThere = (reader: ApplyState['readers'][number]): boolean => reader.namespace === name.namespace;
  if (!state.readers.some(isThere))
    await context.save({ readers: [...state.readers, { ...name, state: 'waiting' }] });
  await syncReaders(context);
  const reader = context.state.readers.find(isThere);
  return reader?.state === 'live'
    ? { state: 'done', text: `${label} has synced` }
    : unverified(cluster, describeReasonOf(reader ?? {}) ?? `${label} has not synced`);
}
