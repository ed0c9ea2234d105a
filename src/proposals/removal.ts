import type { Call, Clock } from '../core/call.ts';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { ChatelaineError, describeUnknown, isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Log } from '../core/log.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import { formatObjectName, VaultPath } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import { assertEditKeepsValues } from '../delivery/regeneration.ts';
import type { Role } from '../engine/leader-election.ts';
import type { Loop } from '../engine/loops.ts';
import { everyWhileLeading } from '../engine/loops.ts';
import type { RequestContext, StepContext } from '../engine/operation.ts';
import type { StoredRecord } from '../engine/records.ts';
import { pathsOf } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { Surface } from '../ports/surface.ts';
import type { Vault } from '../ports/vault.ts';
import { undeleteCommand } from '../ports/vault.ts';
import type { Workload } from '../ports/workloads.ts';
import { destroyCommand } from './card.ts';
import type { Category, Plan, RepositorySnapshot } from './manifests/manifests.ts';
import { kindByCategory } from './manifests/manifests.ts';
import { mentions } from './manifests/references.ts';
import { propertiesRead, proposalText, stateForChange, vaultPathOf } from './plan-addition.ts';
import { parseTarget } from './plan-new.ts';
import type {
  ApplyState,
  DeletedPaths,
  ProposalContext,
  ProposalServices,
  ProposeState,
  StepProgress,
} from './proposal.ts';
import { DeletedPath, requireGitHost, requireProposalServices } from './proposal.ts';
import { readBase, snapshotAt } from './repository.ts';

export interface RemovalRequest {
  readonly target: string;
  readonly category: Category;
  /** If empty, the whole secret is removed. */
  readonly properties: readonly PropertyName[];
  /** Where the properties are, if the secret reads several paths. */
  readonly path?: VaultPath;
  readonly reason?: string;
}

export interface Removal {
  readonly state: ProposeState;
  /** Workloads that use the Secret now. */
  readonly workloads: readonly Workload[];
}

/**
 * Plans the removal of a secret, or of some of its properties, from Git. Changes nothing. Throws if it can't be
 * removed.
 */
export async function planRemoval(context: ProposalContext, request: RemovalRequest): Promise<Removal> {
  const gitops = requireProposalServices(context.gitops);
  const { actor, permissions, vault, cluster, secretSync, workloads } = context;
  const target = parseTarget(request.target);
  const ownPath = findOwnPath(context, gitops, { target, request });
  permissions.require(actor, 'remove', {
    namespace: target.namespace,
    path: ownPath,
  });
  if (ownPath !== undefined && request.properties.length > 0)
    assertEditKeepsValues(secretSync.externalSecret(target), `removing keys from ${request.target}`);
  const base = await readBase(context, gitops, target);
  const filePlan = await planFiles(context, base.snapshot, { target, request, path: ownPath });
  if (filePlan.files.length === 0)
    throw refused(`nothing in Git would change. ${filePlan.notes.join(' ')}`.trim());
  // If only some properties go, the others of the path are still in use.
  const isWhole = request.properties.length === 0;
  const path =
    ownPath !== undefined && isWhole && (await isReadInGit(base.snapshot, filePlan, ownPath))
      ? ownPath
      : undefined;
  const users = cluster.health().ready
    ? workloads.workloadsUsing(target.namespace, filePlan.object.secret)
    : [];
  const plan = {
    ...filePlan,
    notes: [
      ...filePlan.notes,
      ...workloadNotes(users, filePlan),
      ...vaultNotes(request, isWhole ? path : ownPath),
    ],
  };
  const { category, reason } = request;
  const facts = {
    change: 'remove' as const,
    target,
    category,
    plan,
    properties: request.properties.map((property) => ({ property })),
    path,
    reason,
  };
  const progress = path === undefined ? {} : { where: `${vault.mount}/${path}` };
  const state = {
    ...stateForChange(context, { facts, commit: base.commit, progress }),
    text: proposalText(context, gitops, facts),
  };
  return { state: { ...state, path }, workloads: users };
}

interface ParsedRequest {
  readonly target: ObjectName;
  readonly request: RemovalRequest;
}

/**
 * The path that belongs to this secret alone, as far as the cluster shows; nothing is deleted of a path that it doesn't
 * show.
 */
function findOwnPath(
  { cluster, secretSync }: RequestContext,
  gitops: ProposalServices,
  { target, request }: ParsedRequest,
): VaultPath | undefined {
  if (kindByCategory[request.category] !== 'ExternalSecret' || !cluster.health().ready) return undefined;
  const secret = secretSync.externalSecret(target);
  if (secret === undefined) return undefined;
  const configured = gitops.pathFor(target);
  if (request.properties.length > 0)
    return vaultPathOf(secret, configured, request.path ?? pathReadFor(secret, request.properties));
  const paths = pathsOf(secret);
  if (paths.length === 1) return paths[0];
  return paths.includes(configured) ? configured : undefined;
}

/** The only path that the secret reads these properties from by name. */
function pathReadFor({ reads }: SyncedSecret, properties: readonly PropertyName[]): VaultPath | undefined {
  const paths = new Set(
    reads.filter(({ property }) => properties.some((each) => each === property)).map(({ path }) => path),
  );
  const [path] = paths;
  return paths.size === 1 ? path : undefined;
}

/**
 * Whether Git has the secret read this path, or a variable stands for it. Threat: somebody who may change the ExternalSecret
 * in the cluster alone points it at a path of others, and has its removal delete that.
 */
async function isReadInGit(
  { repository }: RepositorySnapshot,
  { object }: Plan,
  path: VaultPath,
): Promise<boolean> {
  const text = (await repository.readFile(object.path)) ?? '';
  return mentions(text, path) || text.includes('${');
}

async function planFiles(
  context: ProposalContext,
  snapshot: RepositorySnapshot,
  { target, request, path }: ParsedRequest & { readonly path: VaultPath | undefined },
): Promise<Plan> {
  const { manifests } = requireProposalServices(context.gitops);
  const { category, properties } = request;
  if (properties.length === 0) return manifests.remove(snapshot, { kind: kindByCategory[category], target });
  if (kindByCategory[category] !== 'ExternalSecret')
    throw refused(
      'only an ExternalSecret has properties to take out; a certificate or an encrypted file goes whole',
    );
  const secret = path === undefined ? undefined : context.secretSync.externalSecret(target);
  if (path === undefined || secret === undefined)
    throw refused(`the cluster has no ExternalSecret ${formatObjectName(target)}, or can’t be reached`);
  return manifests.removeProperties(snapshot, {
    target,
    path,
    properties: properties.map((property) => ({ property })),
    existing: await propertiesRead(context, secret),
  });
}

function refused(wrong: string): ChatelaineError {
  return new ChatelaineError({
    code: 'manifest-refused',
    doing: 'planning a removal',
    wrong,
    state: 'Nothing changed.',
    next: '`/secret remove --help` shows what it can do. Otherwise edit it in a pull request of your own.',
  });
}

function workloadNotes(workloads: readonly Workload[], { object }: Plan): readonly string[] {
  if (workloads.length === 0) return [];
  const names = workloads.map((each) => `${each.kind} ${formatObjectName(each)}`).join(', ');
  return [`${names} may not work any more without the Secret ${object.secret}.`];
}

function vaultNotes(
  { properties, category }: RemovalRequest,
  ownPath: VaultPath | undefined,
): readonly string[] {
  if (kindByCategory[category] !== 'ExternalSecret') return [];
  if (properties.length > 0)
    return [
      `The value stays in Vault beside the others at ${ownPath ?? 'its path'}; whoever may write there takes it out.`,
    ];
  return ownPath === undefined
    ? ['What it reads is not its own alone, or not known: all of it stays in Vault.']
    : [];
}

/** For searching the repository, and deleting in Vault. */
const deleteTimeoutMs = 5 * 60_000;

/**
 * Deletes the versions of a removed secret's path, so that a person can still restore them. Only if nothing in the base
 * branch or in the cluster refers to the path any more; otherwise all of it stays, and the result says why. Schedules a
 * reminder for the end of the grace period. Safe to repeat.
 */
export async function softDelete(
  context: StepContext<ApplyState>,
  gitops: ProposalServices,
  path: VaultPath,
): Promise<StepProgress> {
  const where = `${context.vault.mount}/${path}`;
  const call = context.within(deleteTimeoutMs);
  try {
    const reason = reasonInCluster(context, path) ?? (await reasonInGit(context, gitops, path, call));
    if (reason !== undefined) return keptProgress(where, reason);
    const { currentVersion } = await retryWhileUnavailable(context.clock, call, () =>
      context.vault.metadata(path, call),
    );
    const versions = Array.from({ length: currentVersion }, (_, index) => index + 1);
    const lateReason = await retryWhileUnavailable(context.clock, call, async () => {
      // A reader can appear while the repository is searched or Vault is unavailable.
      const inUse = reasonInCluster(context, path);
      if (inUse === undefined) await context.vault.deleteVersions(path, versions, call);
      return inUse;
    });
    if (lateReason !== undefined) return keptProgress(where, lateReason);
    const until = await scheduleReminder(context, gitops, { path, version: currentVersion }, call);
    const words = `Vault deleted ${where} (v${currentVersion}); a person can restore it until ${until}`;
    return { state: 'done', words };
  } catch (error) {
    if (!isRecoverable(error, context.call)) throw error;
    if (error.code === 'vault-missing') return { state: 'done', words: `nothing is left at ${where}` };
    return { state: 'failed', words: `Vault did not delete ${where}: ${error.wrong}`.slice(0, 500) };
  }
}

function keptProgress(where: string, reason: string): StepProgress {
  return { state: 'unsure', words: `Vault keeps ${where}: ${reason}`.slice(0, 500) };
}

function reasonInCluster(
  { cluster, secretSync }: StepContext<ApplyState>,
  path: VaultPath,
): string | undefined {
  if (!cluster.health().ready) return 'the cluster can’t be seen now, and something may read it';
  const readers = secretSync.possibleReadersOf(path);
  return readers.length > 0 ? `${readers.map(formatObjectName).join(', ')} names it` : undefined;
}

async function reasonInGit(
  context: StepContext<ApplyState>,
  { manifests }: ProposalServices,
  path: VaultPath,
  call: Call,
): Promise<string | undefined> {
  const host = requireGitHost(context);
  const { files, unreadable, isComplete } = await retryWhileUnavailable(context.clock, call, async () => {
    const head = await host.head(host.base, call);
    if (head === undefined) return { files: [], unreadable: [], isComplete: false };
    return manifests.references(snapshotAt(host, context.deployer, head, call).repository, path);
  });
  if (files.length > 0) return `${files.join(', ')} of ${host.base} names it`;
  if (unreadable.length > 0) return `${unreadable.join(', ')} of ${host.base} can’t be read, and may name it`;
  return isComplete ? undefined : 'the repository can’t be looked through to its end, and may name it';
}

/** Returns when the grace period ends. */
async function scheduleReminder(
  context: StepContext<ApplyState>,
  { deletedPaths, graceDays }: ProposalServices,
  { path, version }: { readonly path: VaultPath; readonly version: number },
  call: Call,
): Promise<string> {
  const { id, requestId, actor, replyTo, clock } = context;
  const now = clock.now();
  const until = new Date(now + graceDays * dayMs).toISOString();
  const record = {
    id,
    requestId,
    actor: { ...actor },
    replyTo: { ...replyTo },
    target: context.state.progress.target,
    path,
    version,
    at: new Date(now).toISOString(),
    until,
  };
  await retryWhileUnavailable(clock, call, () => deletedPaths.keep(record, call));
  return until;
}

export interface DeletedPathOptions {
  readonly deletedPaths: DeletedPaths;
  readonly vault: Pick<Vault, 'mount' | 'metadata'>;
  readonly surface: Pick<Surface, 'show'>;
  readonly role: () => Role;
  readonly clock: Clock;
  readonly log: Log;
  readonly intervalMs: number;
}

/**
 * Sends one reminder, where the removal was requested, when its grace period is over: a person destroys what is left,
 * since the bot has no right to. Paths that were restored or destroyed meanwhile are dropped silently.
 */
export function remindDeletedPaths(options: DeletedPathOptions): Loop {
  return everyWhileLeading(options, {
    name: 'the reminders of removals',
    everyMs: options.intervalMs,
    timeoutMs: 60_000,
    isLeader: () => options.role() === 'leader',
    work: (call) => checkAll(options, call),
  });
}

async function checkAll(options: DeletedPathOptions, call: Call): Promise<void> {
  const { deletedPaths, clock } = options;
  for (const stored of await deletedPaths.list(call)) {
    if (Date.parse(stored.record.until) > clock.now()) continue;
    // A path that can't be checked must not keep the others from being reported.
    await remindOrForget(options, stored, call).catch((error: unknown) =>
      logFault(options, error, call.signal),
    );
  }
}

async function remindOrForget(
  { deletedPaths, surface, vault }: DeletedPathOptions,
  stored: StoredRecord<DeletedPath>,
  call: Call,
): Promise<void> {
  const { record } = stored;
  if (await isStillDeleted(vault, record, call)) {
    const card = reminderCard(record, `${vault.mount}/${record.path}`);
    // Don't retry forever what Slack will never accept, such as a channel that is gone.
    await surface.show(record.replyTo, card, call).catch((error: unknown) => {
      if (!isKnownError(error, 'slack-refused')) throw error;
    });
  }
  await deletedPaths.forget(stored, call);
}

async function isStillDeleted(
  vault: DeletedPathOptions['vault'],
  { path, version }: DeletedPath,
  call: Call,
): Promise<boolean> {
  try {
    const { currentVersion, versions } = await vault.metadata(path, call);
    return currentVersion === version && versions.every(({ state }) => state !== 'live');
  } catch (error) {
    if (isKnownError(error, 'vault-missing')) return false;
    throw error;
  }
}

function reminderCard({ target, actor, at, requestId, version }: DeletedPath, where: string): Card {
  return {
    state: 'info',
    askedBy: actor,
    title: `${where} can be destroyed now`,
    lines: [
      [
        `${target} was removed `,
        { time: at },
        ', and nobody has restored it. This deletes it for good: ',
        { code: destroyCommand(where) },
      ],
      ['To restore it instead: ', { code: undeleteCommand(where, version) }],
    ],
    requestId,
  };
}

function logFault({ log }: Pick<DeletedPathOptions, 'log'>, error: unknown, signal: AbortSignal): void {
  if (signal.aborted) return;
  if (!isKnownError(error)) throw error;
  log.warn({ code: error.code, reason: describeUnknown(error) }, 'could not check removed secrets');
}
