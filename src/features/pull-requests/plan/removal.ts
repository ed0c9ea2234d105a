/** Plans a pull request that removes a secret, or some of its keys. */

import { assertReaderEditable } from '../../../changes/checks/edit-checks.ts';
import { findOtherHolders } from '../../../changes/delivery/other-holders.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { isInFocus, locate } from '../../../core/names/locate.ts';
import {
  formatObjectName,
  type KeyName,
  type PlainObjectName,
  VaultPath,
} from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { count, listInProse, plural } from '../../../core/text.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { visibleNamespaces } from '../../../engine/permissions/permissions.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import {
  type Category,
  kindByCategory,
  type ManifestChange,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import { describeNote } from '../../../repository/notes.ts';
import { isSearchable, maxFilesSearched, mentions } from '../../../repository/references.ts';
import { assertNotAgeKey } from '../../../workflows/bootstrap/age-key.ts';
import { parseTarget } from '../../../workflows/proposals/parse-target.ts';
import type { ProposeState } from '../../../workflows/proposals/proposal.ts';
import {
  type ProposalContext,
  type ProposalServices,
  requireProposalServices,
} from '../../../workflows/proposals/services.ts';
import { keysRead, vaultPathOf } from './addition.ts';
import { findRemovalUsers } from './removal-users.ts';
import { readBase } from './repository.ts';
import { type Facts, stateForChange } from './state.ts';

export interface RemovalRequest {
  readonly target: string;
  readonly category: Category;
  /** If empty, the whole secret is removed. */
  readonly keys: readonly KeyName[];
  /** The Vault path that contains the keys. Only needed if the ExternalSecret reads from more than one path. */
  readonly path?: VaultPath;
  readonly reason?: string;
}

export interface Removal {
  readonly state: ProposeState;
  /** The workloads and databases that use the Secret now. */
  readonly users: readonly string[];
}

/** Plans the removal without changing anything. Throws if the secret can't be removed. */
export async function planRemoval(context: ProposalContext, request: RemovalRequest): Promise<Removal> {
  const gitops = requireProposalServices(context.gitops);
  const { actor, permissions, vault, secretSync } = context;
  const target = parseTarget(request.target, context.view);
  const ownPath = findOwnPath(context, gitops, { target, request });
  permissions.require(actor, 'remove', {
    namespace: target.namespace,
    path: ownPath,
  });
  if (ownPath !== undefined && request.keys.length > 0)
    assertReaderEditable(secretSync.externalSecret(target), `removing keys from ${request.target}`);
  const base = await readBase(context, gitops, target);
  const filePlan = await planFiles(context, base.snapshot, { target, request, path: ownPath });
  if (filePlan.files.length === 0)
    throw refused(`nothing in Git would change. ${filePlan.notes.map(describeNote).join(' ')}`.trim());
  // The Vault path is deleted only if the whole secret is removed. Otherwise its remaining keys are still in use.
  const isWhole = request.keys.length === 0;
  const readingClusters = otherClustersReading(context, request, ownPath);
  const isOwn = request.keys.length + readingClusters.length === 0;
  const path =
    ownPath !== undefined && isOwn && (await isReadInGit(base.snapshot, filePlan, ownPath))
      ? ownPath
      : undefined;
  await assertCanDelete(base.snapshot, vault.mount, path);
  const users = await findRemovalUsers(context, {
    object: filePlan.object,
    keys: request.keys,
    path: ownPath,
  });
  const plan = {
    ...filePlan,
    notes: [
      ...filePlan.notes,
      ...users.notes,
      ...(await holderNotes(context, filePlan, path)),
      ...vaultNotes(request, isWhole ? path : ownPath, readingClusters),
    ],
  };
  const { category, reason } = request;
  const keys = request.keys.map((key) => ({ key }));
  const facts: Facts = { change: 'remove', target, category, plan, keys, path, reason };
  return { state: stateForChange(context, facts, base.commit), users: users.names };
}

/**
 * After the merge, the path is deleted only if a search of the whole repository finds no reference to it. Throws
 * manifest-refused if that search could never finish.
 */
async function assertCanDelete(
  { repository }: RepositorySnapshot,
  mount: string,
  path: VaultPath | undefined,
): Promise<void> {
  if (path === undefined || (await isSearchable(repository))) return;
  const where = `${mount}/${path}`;
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: 'planning a removal',
    problem: `the repository has more than ${maxFilesSearched} YAML files, so Chatelaine can’t verify that nothing else uses ${where}`,
    next: `Remove the manifest in your own pull request. Once nothing refers to ${where}, delete it in Vault yourself.`,
  });
}

/**
 * Lists the other clusters in which an ExternalSecret reads the path, so that the plan can leave it in Vault.
 * `softDelete` checks every cluster again after the merge.
 */
function otherClustersReading(
  { secretSync, view }: RequestContext,
  { keys }: RemovalRequest,
  path: VaultPath | undefined,
): readonly string[] {
  const readers = path === undefined || keys.length > 0 ? [] : secretSync.readersOf(path);
  return [
    ...new Set(
      readers.filter((each) => !isInFocus(view, each)).flatMap((each) => locate(view, each).cluster ?? []),
    ),
  ];
}

interface ParsedRequest {
  readonly target: PlainObjectName;
  readonly request: RemovalRequest;
}

/**
 * Returns the secret's own Vault path, based on its ExternalSecret in the cluster. If that is unknown or unclear,
 * returns undefined, and nothing is deleted from Vault.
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
  if (request.keys.length > 0)
    return vaultPathOf(secret, configured, request.path ?? pathReadFor(secret, request.keys));
  const paths = pathsOf(secret);
  if (paths.length === 1) return paths[0];
  return paths.includes(configured) ? configured : undefined;
}

/** Returns the path from which the secret reads these keys by name, if there is exactly one. */
function pathReadFor({ reads }: SyncedSecret, keys: readonly KeyName[]): VaultPath | undefined {
  const paths = new Set(
    reads.filter(({ property }) => keys.some((each) => each === property)).map(({ path }) => path),
  );
  const [path] = paths;
  return paths.size === 1 ? path : undefined;
}

/**
 * Whether the manifest in Git names this path, or contains a variable that may expand to it. Threat: someone who can
 * edit the ExternalSecret only in the cluster points it at another team's path, so that the removal deletes that
 * path.
 */
async function isReadInGit(
  { repository }: RepositorySnapshot,
  { object }: ManifestChange,
  path: VaultPath,
): Promise<boolean> {
  const text = (await repository.readFile(object.path)) ?? '';
  return mentions(text, path) || text.includes('${');
}

async function planFiles(
  context: ProposalContext,
  snapshot: RepositorySnapshot,
  { target, request, path }: ParsedRequest & { readonly path: VaultPath | undefined },
): Promise<ManifestChange> {
  const { manifests } = requireProposalServices(context.gitops);
  const { category, keys } = request;
  if (keys.length === 0) return manifests.remove(snapshot, { kind: kindByCategory[category], target });
  const secret = path === undefined ? undefined : context.secretSync.externalSecret(target);
  assertNotAgeKey(await context.deployer.deployments(context.call), formatObjectName(target), {
    secrets: [{ namespace: target.namespace, name: secret?.targetSecret ?? target.name }],
    keys: [],
  });
  if (kindByCategory[category] !== 'ExternalSecret')
    throw refused(
      'keys can only be removed from an ExternalSecret. A certificate or an encrypted file must be removed as a whole',
    );
  if (path === undefined || secret === undefined)
    throw refused(
      `the ExternalSecret ${formatObjectName(target)} doesn’t exist, or the cluster is unreachable`,
    );
  return manifests.removeKeys(snapshot, {
    target,
    path,
    keys: keys.map((key) => ({ key })),
    existing: await keysRead(context, secret),
  });
}

function refused(problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: 'planning a removal',
    problem,
    next: say`See ${suggest('secret remove', { help: true })} for what the command supports, or make the change in your own pull request.`,
  });
}

/**
 * Names the other objects that have the value: those that get it from the Secret, and those that read the path and
 * would therefore stop its deletion. Objects that the requester may not see are only counted.
 */
async function holderNotes(
  context: ProposalContext,
  { object: { target, secret } }: ManifestChange,
  path: VaultPath | undefined,
): Promise<readonly string[]> {
  const { cluster, secretSync, permissions, actor } = context;
  if (!cluster.health().ready) return [];
  const secrets = [{ namespace: target.namespace, name: secret, keys: undefined }];
  const others = await findOtherHolders(context, { secrets, paths: path === undefined ? [] : [path] });
  const readers =
    path === undefined
      ? []
      : [...secretSync.readersOf(path), ...secretSync.foreignReadersOf({ path, keys: undefined })];
  const holders = [
    ...readers
      .filter((each) => formatObjectName(each) !== formatObjectName(target))
      .map(({ namespace, name }) => ({ kind: 'ExternalSecret', namespace, name })),
    ...others.flatMap(({ kind, namespace, name }) =>
      namespace === undefined ? [] : { kind, namespace, name },
    ),
  ].filter((each) => each.kind !== 'Secret' || each.namespace !== target.namespace || each.name !== secret);
  const canSee = visibleNamespaces(permissions, actor);
  const visible = holders.filter(({ namespace }) => namespace === target.namespace || canSee(namespace));
  const names = visible.slice(0, 3).map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`);
  if (holders.length > names.length) names.push(count(holders.length - names.length, 'other resource'));
  const kept = path === undefined ? '' : ' Nothing is deleted from Vault while anything else reads the path.';
  return names.length === 0 ? [] : [`${listInProse(names)} may also use this secret.${kept}`];
}

function vaultNotes(
  { keys, category }: RemovalRequest,
  ownPath: VaultPath | undefined,
  readingClusters: readonly string[],
): readonly string[] {
  if (readingClusters.length > 0)
    return [
      `The values will not be deleted from Vault, because they are also used in ${plural(readingClusters.length, 'cluster', 'clusters')} ${listInProse(readingClusters)}.`,
    ];
  if (kindByCategory[category] !== 'ExternalSecret') return [];
  if (keys.length > 0)
    return [
      `The value will not be deleted from Vault. To delete it, ask someone with write access to ${ownPath ?? 'its path'}.`,
    ];
  return ownPath === undefined
    ? [
        'Nothing will be deleted from Vault, because Chatelaine can’t identify a path that only this secret uses.',
      ]
    : [];
}
