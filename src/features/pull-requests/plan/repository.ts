/** Reads the base branch that a proposal is planned on. */

import pLimit from 'p-limit';
import type { Call } from '../../../core/async/call.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { RepoPath } from '../../../core/names/git.ts';
import { formatFullName } from '../../../core/names/locate.ts';
import { type CommitId, formatObjectName, type PlainObjectName } from '../../../core/names/names.ts';
import type { Deployer, Deployments, GitBranch } from '../../../core/ports/deployer.ts';
import { baseBranch, type GitHost } from '../../../core/ports/git-host.ts';
import type { Context } from '../../../engine/operation.ts';
import { rejectedError } from '../../../engine/records/rejected.ts';
import type { RepositoryReader, RepositorySnapshot } from '../../../repository/manifests.ts';
import { approvalComment } from '../../../workflows/proposals/approval-wording.ts';
import { type ProposalServices, requireGitHost } from '../../../workflows/proposals/services.ts';
import { qualifiedTarget } from '../../../workflows/proposals/views.ts';
import { pullRequestFor } from '../rejected-proposals.ts';

/**
 * Returns a snapshot of the base branch's head. Throws manifest-exists if the target already has an open proposal,
 * and forge-missing if the branch doesn't exist.
 */
export async function readBase(
  context: Pick<Context, 'call' | 'deployer' | 'gitHost'>,
  gitops: Pick<ProposalServices, 'proposals' | 'view' | 'fleet'>,
  target: PlainObjectName | string,
): Promise<{ readonly commit: CommitId; readonly snapshot: RepositorySnapshot }> {
  const { call, deployer } = context;
  const host = requireGitHost(context);
  await assertNotProposed(
    context,
    gitops,
    typeof target === 'string' ? target : formatFullName(gitops.view, target),
  );
  const commit = await host.head(host.base, call);
  if (commit !== undefined) return { commit, snapshot: snapshotAt(host, deployer, commit, call) };
  throw errorBeforeChange({
    code: 'forge-missing',
    activity: `reading ${host.repository}`,
    problem: `the repository has no branch ${host.base}`,
    next: 'Check `git.base` in the configuration.',
  });
}

/**
 * Throws manifest-exists if a secret has an open proposal, or record-rejected if that proposal can't be read. The
 * proposal with the ID `ownId` is ignored. An encrypted `file` can have several names, so any proposal for it counts.
 */
export async function assertNotProposed(
  context: Pick<Context, 'call' | 'gitHost'>,
  gitops: Pick<ProposalServices, 'proposals' | 'fleet'>,
  target: string,
  { ownId, file }: { readonly ownId?: string; readonly file?: string | undefined } = {},
): Promise<void> {
  const host = requireGitHost(context);
  const name = qualifiedTarget(gitops, {}, target);
  const { readable, rejected } = await gitops.proposals.scan(context.call);
  for (const each of rejected) {
    const number = pullRequestFor(each, name, gitops.fleet.home);
    if (number !== undefined && (await host.proposal(number, context.call)).state === 'open')
      throw rejectedError(each, `checking pull request #${number}, which also changes ${name}`);
  }
  const same = readable.filter(
    ({ record }) =>
      qualifiedTarget(gitops, record, record.progress.target) === name || record.object.path === file,
  );
  for (const { record } of same) {
    const { proposal } = record.progress;
    // Skip proposals that are already merged, and manual edits that have no pull request yet.
    if (record.merged !== undefined || proposal === undefined) continue;
    // The record lags behind the Git host, so check whether the pull request is still open.
    if (record.id === ownId || (await host.proposal(proposal.number, context.call)).state !== 'open')
      continue;
    throw errorBeforeChange({
      code: 'manifest-exists',
      activity: `planning a change to ${name}`,
      problem: `@${record.actor.name} has already requested a change to ${name} in pull request #${proposal.number}`,
      next: `See ${proposal.url}`,
    });
  }
}

/**
 * Throws if a merge that lacks its approval removes the secret, or adds one of these keys. Once it is approved, the two
 * requests would undo or block each other.
 */
export async function assertNoMergeHeld(
  { call }: Pick<Context, 'call'>,
  gitops: Pick<ProposalServices, 'proposals' | 'view' | 'fleet'>,
  target: PlainObjectName,
  keys: readonly string[] = [],
): Promise<void> {
  const name = qualifiedTarget(gitops, {}, formatFullName(gitops.view, target));
  for (const { record } of await gitops.proposals.list(call)) {
    const { progress, unapproved, merged } = record;
    // A new secret only gets its values at a path that is still empty, so any other key would be in its way.
    const collides = (key: string): boolean => progress.change === 'new' || progress.properties.includes(key);
    const overlaps = progress.change === 'remove' || keys.some(collides);
    const isHeld = overlaps && unapproved !== undefined && merged === undefined;
    if (!isHeld || qualifiedTarget(gitops, record, progress.target) !== name) continue;
    throw errorBeforeChange({
      code: 'manifest-exists',
      activity: `planning a change to ${name}`,
      problem: `the change to ${name} in pull request #${progress.proposal?.number} was merged, but isn’t approved yet`,
      next: `Ask an approver to comment \`${approvalComment(unapproved)}\` on it, and then run this command again.`,
    });
  }
}

/**
 * Returns access to the repository at one commit, and to the Flux Kustomizations and Argo CD Applications that deploy
 * it. Those are fetched from the cluster once, when first needed.
 */
export function snapshotAt(
  host: GitHost,
  deployer: Pick<Deployer, 'deployments'>,
  commit: CommitId,
  call: Call,
): RepositorySnapshot {
  let requested: Promise<[Deployments, GitBranch]> | undefined;
  const ask = async <T>(question: (deployments: Deployments, base: GitBranch) => T): Promise<T> => {
    requested ??= Promise.all([deployer.deployments(call), baseBranch(host, call)]);
    return question(...(await requested));
  };
  return {
    repository: repositoryReader(host, commit, call),
    async covering(path) {
      const coverage = await ask((all, base) => all.coverageOf({ ...base, path }));
      return coverage.state === 'covered' ? coverage.unit : undefined;
    },
    async whyUncovered(path) {
      const coverage = await ask((all, base) => all.coverageOf({ ...base, path }));
      return coverage.state === 'covered' ? undefined : coverage.why;
    },
    deployedElsewhere: (path) => ask((all, base) => all.deployedElsewhere?.({ ...base, path }) ?? []),
    units: () => ask((all, base) => all.unitsFollowing(base)),
    hasUnit: (unit) => ask((all) => all.hasUnit(unit)),
    contentsOf: ({ id, path }) => ask((all, base) => all.contentsOf(id, { ...base, path })),
    buildersOf: (path) =>
      ask((all, base) => all.unitsBuilding({ ...base, path }).map(({ id }) => formatObjectName(id))),
    neededBy: (secret, which) => ask((all) => all.usersOfSecret(secret, which)),
    appliedBy: (object) => ask((all, base) => all.applierOf(object, base)),
  };
}

const maxConcurrentRequests = 8;

/**
 * Reads files and directories at one commit, each only once and with limited concurrency. A path that is unsafe in a
 * Git host URL, such as one with a space, is treated as missing instead of failing the plan.
 */
export function repositoryReader(host: GitHost, commit: CommitId, call: Call): RepositoryReader {
  const limit = pLimit(maxConcurrentRequests);
  const oneAtATime = pLimit(1);
  const readOnce = <Found>(read: (path: string) => Promise<Found>): ((path: string) => Promise<Found>) => {
    const known = new Map<string, Promise<Found>>();
    return (path) => {
      const found = known.get(path) ?? limit(() => read(path));
      known.set(path, found);
      return found;
    };
  };
  return {
    readFile: readOnce(async (path) => {
      const parsed = RepoPath.safeParse(path);
      return parsed.success ? host.readFile(parsed.data, commit, call) : undefined;
    }),
    async readLargeFile(path) {
      const parsed = RepoPath.safeParse(path).data;
      return parsed && oneAtATime(() => host.readFile(parsed, commit, call, 'large'));
    },
    listFolder: readOnce(async (path) => {
      const parsed = RepoPath.safeParse(path);
      if (path !== '' && !parsed.success) return undefined;
      return host.listFolder(parsed.data ?? '', commit, call);
    }),
  };
}
