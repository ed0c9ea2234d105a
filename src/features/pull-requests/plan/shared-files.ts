/** Finds the other clusters that apply a proposal's file, because a merge changes them too. */

import type { Call } from '../../../core/async/call.ts';
import { readToDecide } from '../../../core/async/decision.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { isKnownError } from '../../../core/errors.ts';
import { type ClusterName, CommitId } from '../../../core/names/names.ts';
import type { Deployments, RemoteDestination } from '../../../core/ports/deployer.ts';
import { viewOfMount } from '../../../core/ports/fleet.ts';
import { plural } from '../../../core/text.ts';
import type { Context, View } from '../../../engine/operation.ts';
import type { ManifestChange, RepositorySnapshot } from '../../../repository/manifests.ts';
import { storedText } from '../../../repository/notes.ts';
import { unitsBuildingBase } from '../../../repository/units-building.ts';
import {
  namespaceToCheck,
  type ProposedObject,
  type ProposeState,
} from '../../../workflows/proposals/proposal.ts';
import {
  type ProposalContext,
  requireGitHost,
  requireProposalServices,
  servicesInView,
} from '../../../workflows/proposals/services.ts';
import { withPlanned } from '../manifests/plan/planned-snapshot.ts';
import { possibleClusters } from './remote-destinations.ts';
import { snapshotAt } from './repository.ts';
import { withReviewNote } from './state.ts';

export type SharingContext = Pick<ProposalContext, 'fleet' | 'view' | 'gitHost' | 'gitops' | 'call'>;

export interface OtherCluster {
  readonly name: ClusterName;
  readonly view: View;
  /** Whether this cluster applies the file. 'unknown' if the bot can't query the cluster. */
  readonly applies: boolean | 'unknown';
}

interface FileAtCommit {
  readonly object: ProposedObject;
  readonly commit: CommitId;
  /** Changes that the commit doesn't contain yet. */
  readonly files?: ManifestChange['files'];
}

interface AskedCluster extends OtherCluster {
  /** The other clusters to which this cluster's Argo CD deploys. */
  readonly remotes: readonly RemoteDestination[];
}

/** Checks which other clusters apply the file, besides the one that the proposal is for. */
export async function askOtherClusters(
  context: SharingContext,
  file: FileAtCommit,
): Promise<readonly OtherCluster[]> {
  const { fleet, view: own } = context;
  if (fleet.clusters.every((name) => name === own.focus)) return [];
  const asked = await Promise.all(fleet.clusters.map((name) => askCluster(context, name, file)));
  const reached = await reachedClusters(context, asked, file);
  return asked
    .filter(({ name }) => name !== own.focus)
    .map(({ name, view }) => ({ name, view, applies: reached.get(name) ?? false }));
}

async function askCluster(
  context: SharingContext,
  name: ClusterName,
  file: FileAtCommit,
): Promise<AskedCluster> {
  const { fleet } = context;
  const mount = fleet.mounts.find(({ clusters }) => clusters.includes(name)) ?? fleet.main;
  const view = fleet.viewOf({ ...viewOfMount(mount), focus: name });
  const isUnreachable =
    name !== context.view.focus && view.cluster.health().unreachable?.includes(name) === true;
  const answer = isUnreachable
    ? 'unknown'
    : await orUnknown(context, name, async (call) => {
        const deployments = await view.deployer.deployments(call);
        const applies = await appliesFile(context, { view, deployments }, file, call);
        return { applies, remotes: deployments.remotes?.() ?? [] };
      });
  return { name, view, ...(answer === 'unknown' ? { applies: answer, remotes: [] } : answer) };
}

function orUnknown<Answer>(
  { call }: SharingContext,
  cluster: ClusterName,
  ask: (call: Call) => Promise<Answer>,
): Promise<Answer | 'unknown'> {
  return readToDecide(call, `asking cluster ${cluster}`, ask).catch(fallBackTo('unknown', call));
}

/** Finds the clusters that get the file, or may get it, from their own deployer or from an Argo CD in another cluster. */
async function reachedClusters(
  context: SharingContext,
  asked: readonly AskedCluster[],
  file: FileAtCommit,
): Promise<ReadonlyMap<ClusterName, true | 'unknown'>> {
  const destinations = asked.flatMap((host) =>
    host.remotes.map(async ({ deployments, ...destination }) => {
      const clusters = possibleClusters(
        destination,
        asked.filter((each) => each !== host),
      );
      const applies =
        clusters.length > 0 &&
        (await orUnknown(context, host.name, (call) =>
          appliesFile(context, { ...host, deployments }, file, call),
        ));
      return applies === false ? [] : [{ clusters, applies }];
    }),
  );
  const applying = (await Promise.all(destinations)).flat();
  // If only one destination can be how the file gets to the proposal's own cluster, then it is that cluster.
  const own = asked.find(({ name }) => name === context.view.focus);
  const routes = own?.applies === false ? applying.filter(({ clusters }) => clusters.includes(own.name)) : [];
  const others = applying.filter((each) => routes.length !== 1 || each !== routes[0]);
  return new Map(
    asked.flatMap(({ name, applies }) => {
      const answers = [
        applies,
        ...others.filter((each) => each.clusters.includes(name)).map((each) => each.applies),
      ];
      const answer = ([true, 'unknown'] as const).find((each) => answers.includes(each));
      return answer === undefined ? [] : [[name, answer] as const];
    }),
  );
}

async function appliesFile(
  context: SharingContext,
  { view: { view }, deployments }: { readonly view: View; readonly deployments: Deployments },
  { object, commit, files = [] }: FileAtCommit,
  call: Call,
): Promise<boolean> {
  const deployer = { deployments: async () => deployments };
  const { kind, namespace, name, path, declaration } = object;
  const snapshot = withPlanned(snapshotAt(requireGitHost(context), deployer, commit, call), files);
  if ((await snapshot.covering(path)) !== undefined) return true;
  if (kind === 'File') return false;
  if (declaration !== undefined && (await appliesDeclaration(snapshot, declaration.path))) return true;
  // An overlay can include a file from outside the directory that the deployer builds.
  const { manifests } = requireProposalServices(servicesInView(context.gitops, view));
  const wanted = { kind, target: { namespace, name }, path };
  const found = await manifests.find(snapshot, wanted).catch((error: unknown) => {
    if (!isKnownError(error) || !error.code.startsWith('manifest-')) throw error;
    return undefined;
  });
  return found?.path === path && found.builtBy !== undefined;
}

/** Whether a cluster would get a new app's Kustomization or Application, and through that the app's files. */
async function appliesDeclaration(snapshot: RepositorySnapshot, path: string): Promise<boolean> {
  return (
    (await snapshot.covering(path)) !== undefined || (await unitsBuildingBase(snapshot, path)).length > 0
  );
}

/**
 * Returns the other clusters that apply the file. Throws not-permitted unless the actor has the permission in each.
 * Threat: someone with a grant for staging changes production through a directory that both apply.
 */
export async function requireSharingClusters(
  context: SharingContext & Pick<Context, 'actor'>,
  file: FileAtCommit,
  permission: 'propose' | 'remove',
): Promise<readonly ClusterName[]> {
  const sharing = (await askOtherClusters(context, file)).filter(({ applies }) => applies === true);
  for (const { view } of sharing)
    view.permissions.require(context.actor, permission, { namespace: namespaceToCheck(file.object) });
  return sharing.map(({ name }) => name);
}

/** Adds the other clusters that apply the file to a plan, with a note for the reviewer. Throws not-permitted. */
export async function withSharingClusters(
  context: SharingContext & Pick<Context, 'actor'>,
  state: ProposeState,
): Promise<ProposeState> {
  const { object, base, progress } = state;
  // For a removal, search the repository without the planned changes, because the object is no longer there with
  // them.
  const isRemoval = progress.change === 'remove';
  const file = { object, commit: base, files: isRemoval ? [] : state.files };
  const sharedWith = [...(await requireSharingClusters(context, file, isRemoval ? 'remove' : 'propose'))];
  if (sharedWith.length === 0) return state;
  const clusters = `${plural(sharedWith.length, 'cluster', 'clusters')} ${sharedWith.join(', ')}`;
  const note = storedText(`This change also affects ${clusters}, where the same file is deployed.`);
  return withReviewNote({ ...state, progress: { ...progress, sharedWith } }, note);
}
