import { basename, dirname } from 'node:path/posix';
import pLimit from 'p-limit';
import type { Call } from '../core/call.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { CommitId, Namespace, ObjectName, ResourceName } from '../core/names.ts';
import { formatObjectName, RepoPath } from '../core/names.ts';
import { closestMatch } from '../core/text.ts';
import type { Context } from '../engine/operation.ts';
import { rejectedError } from '../engine/rejected-record.ts';
import type { Deployer, Deployments } from '../ports/deployer.ts';
import type { GitHost } from '../ports/git-host.ts';
import type {
  Category,
  ManifestKind,
  ManifestName,
  Plan,
  PlannedObject,
  RepositorySnapshot,
  RepositoryView,
} from './manifests/manifests.ts';
import { appliedObject } from './manifests/manifests.ts';
import type { ProposalContext, ProposalServices } from './proposal.ts';
import { requireGitHost } from './proposal.ts';
import { pullRequestFor } from './rejected-proposals.ts';

/**
 * The newest commit of the base branch, to plan on. Throws manifest-exists if this name already has an open proposal,
 * and forge-missing.
 */
export async function readBase(
  context: Pick<Context, 'call' | 'deployer' | 'gitHost'>,
  { proposals }: Pick<ProposalServices, 'proposals'>,
  target: ObjectName,
): Promise<{ readonly commit: CommitId; readonly snapshot: RepositorySnapshot }> {
  const { call, deployer } = context;
  const host = requireGitHost(context);
  await assertNotProposed(context, proposals, formatObjectName(target));
  const commit = await host.head(host.base, call);
  if (commit !== undefined) return { commit, snapshot: snapshotAt(host, deployer, commit, call) };
  throw new ChatelaineError({
    code: 'forge-missing',
    doing: `reading ${host.repository}`,
    wrong: `the repository has no branch ${host.base}`,
    state: 'Nothing changed.',
    next: 'Check `git.base` in the configuration.',
  });
}

/**
 * Throws manifest-exists if a secret has an open proposal, or record-rejected if that proposal can't be read.
 * `ownId` is that of the proposal that asks.
 */
export async function assertNotProposed(
  context: Pick<Context, 'call' | 'gitHost'>,
  proposals: Pick<ProposalServices['proposals'], 'scan'>,
  name: string,
  ownId?: string,
): Promise<void> {
  const host = requireGitHost(context);
  const { readable, rejected } = await proposals.scan(context.call);
  for (const each of rejected) {
    const number = pullRequestFor(each, name);
    if (number !== undefined && (await host.proposal(number, context.call)).state === 'open')
      throw rejectedError(each, `checking pull request #${number}, which also changes ${name}`);
  }
  for (const { record } of readable) {
    const { proposal } = record.progress;
    // An edit that nobody has pushed is not there yet.
    if (record.progress.target !== name || record.merged !== undefined || proposal === undefined) continue;
    // One that was merged is in Git already, and one that was closed won't be: we hear of both a little later.
    if (record.id === ownId || (await host.proposal(proposal.number, context.call)).state !== 'open')
      continue;
    throw new ChatelaineError({
      code: 'manifest-exists',
      doing: `planning a change of ${name}`,
      wrong: `@${record.actor.name} has proposed ${name} already: pull request #${proposal.number}`,
      state: 'Nothing changed.',
      next: `See ${proposal.url}`,
    });
  }
}

/** The repository at one commit, with the units that deploy it. The deployer is asked once, when first needed. */
export function snapshotAt(
  host: GitHost,
  deployer: Pick<Deployer, 'deployments'>,
  commit: CommitId,
  call: Call,
): RepositorySnapshot {
  let requested: Promise<Deployments> | undefined;
  const read = async () => {
    requested ??= deployer.deployments(call);
    const [deployments, { url }] = await Promise.all([requested, host.info(call)]);
    return { deployments, base: { url, branch: host.base } };
  };
  return {
    repository: repositoryView(host, commit, call),
    async covering(path) {
      const { deployments, base } = await read();
      const coverage = deployments.coverageOf({ ...base, path });
      return coverage.state === 'covered' ? coverage.unit : undefined;
    },
    async buildersOf(path) {
      const { deployments, base } = await read();
      return deployments.unitsBuilding({ ...base, path }).map(({ id }) => formatObjectName(id));
    },
    async neededBy(secret, which) {
      return (await read()).deployments.usersOfSecret(secret, which);
    },
    async appliedBy(object) {
      const { deployments, base } = await read();
      return deployments.applierOf(object, base);
    },
  };
}

/** The same with files that are planned already, to plan more. */
export function withPlanned(snapshot: RepositorySnapshot, files: Plan['files']): RepositorySnapshot {
  const { repository } = snapshot;
  const texts = new Map(files.flatMap((file) => ('text' in file ? [[file.path, file.text] as const] : [])));
  return {
    ...snapshot,
    repository: {
      readFile: async (path) => texts.get(path) ?? repository.readFile(path),
      async listFolder(folder) {
        const entries = await repository.listFolder(folder);
        const added = [...texts.keys()]
          .filter((path) => dirname(path) === folder)
          .map((path) => ({ name: basename(path), kind: 'file' as const }))
          .filter(({ name }) => entries?.every((each) => each.name !== name) ?? true);
        return added.length === 0 ? entries : [...(entries ?? []), ...added];
      },
    },
  };
}

const maxConcurrentRequests = 8;

/**
 * Paths that must not reach a URL of the Git host, such as one with a space, count as missing, so that a plan doesn't
 * fail because of them. Each path is read once, and only a few at a time.
 */
function repositoryView(host: GitHost, commit: CommitId, call: Call): RepositoryView {
  const limit = pLimit(maxConcurrentRequests);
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
    listFolder: readOnce(async (path) => {
      const parsed = RepoPath.safeParse(path);
      if (path !== '' && !parsed.success) return undefined;
      return host.listFolder(parsed.data ?? '', commit, call);
    }),
  };
}

/*
 * What a new object would collide with in the cluster, whoever made that and wherever it is in Git. The repository alone
 * doesn't show it: nine of ten encrypted Secrets of public repositories aren't where their name would put them.
 *
 * Threats: an object in a namespace that doesn't exist stops its Kustomization of Flux, and nothing else of it is applied.
 * A Secret that two Kustomizations apply loses the keys of the first, and they overwrite each other from then on.
 */

type CollisionContext = Pick<
  ProposalContext,
  'actor' | 'call' | 'permissions' | 'cluster' | 'secretSync' | 'workloads' | 'certificates'
>;

/** One that the repository is about to create counts as well. Throws manifest-refused. */
export async function assertNamespaceExists(
  { actor, call, permissions, cluster }: CollisionContext,
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  object: { readonly target: ObjectName; readonly category: Category },
): Promise<void> {
  const { namespace } = object.target;
  const existing = await cluster.namespaces(call);
  if (existing?.includes(namespace) === true) return;
  const inventoried = { kind: 'Namespace', group: '', namespace: '', name: namespace };
  if ((await snapshot.appliedBy(inventoried)) !== undefined) return;
  if (await manifests.createsNamespace(snapshot.repository, object)) return;
  if (object.category === 'bootstrap' && namespace === 'talos') throw madeByTalos(object.target);
  const visible = (existing ?? []).filter((each) =>
    permissions.allows(actor, 'propose', { namespace: each as Namespace }),
  );
  const similar = similarNames(namespace, visible);
  throw new ChatelaineError({
    code: 'manifest-refused',
    doing: 'planning a new secret',
    wrong: `there is no namespace ${namespace}, so Flux couldn’t apply it`,
    state: 'Nothing changed.',
    next: `${similar.length === 0 ? '' : `Did you mean ${similar.join(' or ')}? `}Add a new namespace to Git first.`,
  });
}

/** Talos makes its own secrets, and Kubernetes doesn't know them. */
function madeByTalos({ namespace, name }: ObjectName): ChatelaineError {
  const file = `${namespace}/${name}.sops.yaml`;
  return new ChatelaineError({
    code: 'manifest-refused',
    doing: 'planning a new secret',
    wrong: 'talhelper makes the secrets of Talos, not Kubernetes',
    state: 'Nothing changed.',
    next: `Make the file with \`talhelper gensecret | sops encrypt --filename-override ${file} /dev/stdin > ${file}\`. Once it is merged, ask here to change it.`,
  });
}

/** Names that a person may have meant: a typo or two away, or with the same beginning, as `games` for `gaming`. */
function similarNames(typed: string, names: readonly string[]): readonly string[] {
  const beginning = typed.slice(0, 3);
  const closest = closestMatch(typed, names);
  const others = names.filter(
    (each) => each !== closest && beginning.length === 3 && each.startsWith(beginning),
  );
  return [...(closest === undefined ? [] : [closest]), ...others].slice(0, 3);
}

/** Whether an encrypted file has a Secret already, also one that Flux doesn't apply. Throws manifest-exists. */
export async function assertNoFileHasIt(
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  target: ObjectName,
): Promise<void> {
  const found = await manifests.find(snapshot, { kind: 'Secret', target });
  if (found !== undefined) throw taken(`${found.path} has it already`, { kind: 'Secret', target });
}

/** Whether the cluster has an object of this name already. Throws manifest-exists. */
export async function assertNameIsFree(
  context: CollisionContext,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<void> {
  const { kind, target } = name;
  const label = `${kind} ${formatObjectName(target)}`;
  if (await isInCluster(context, name)) throw taken(`the cluster has the ${label} already`, name);
  const applied = await snapshot.appliedBy(appliedObject(name));
  if (applied !== undefined)
    throw taken(`the ${applied.kind} ${formatObjectName(applied)} applies the ${label} already`, name);
}

async function isInCluster(
  { certificates, call, ...context }: CollisionContext,
  { kind, target }: ManifestName,
) {
  if (kind === 'Certificate') return (await certificates.find(target, call)) !== undefined;
  if (kind === 'Secret') return false;
  return secretOwners(context, kind, target.namespace).some(({ name }) => name === target.name);
}

/** A cluster without External Secrets can still have certificates and encrypted files. */
function secretOwners(
  { cluster, secretSync }: Pick<CollisionContext, 'cluster' | 'secretSync'>,
  kind: ManifestKind,
  namespace: Namespace,
) {
  return kind === 'ExternalSecret' || cluster.health().ready ? secretSync.secretOwners(namespace) : [];
}

/**
 * Whether the Secret that a planned object would make is there already. Throws manifest-exists.
 * Threat: the age key or the deploy key of Flux, which somebody made by hand when they set up the cluster. With another one
 * in its place Flux applies nothing any more, the way back included.
 */
export async function assertSecretIsFree(
  context: CollisionContext,
  snapshot: RepositorySnapshot,
  { kind, target, secret }: Omit<PlannedObject, 'path'>,
): Promise<void> {
  const { namespace } = target;
  const owner = await ownerOfSecret(context, snapshot, { kind, namespace, secret });
  const users = owner === undefined ? await snapshot.neededBy({ namespace, name: secret }, 'working') : [];
  if (owner === undefined && users.length === 0) return;
  const reason = owner === undefined ? `${users.join(', ')} can’t work without it` : `${owner} makes it`;
  throw taken(`the Secret ${namespace}/${secret} is there already: ${reason}`, { kind, target });
}

/** Kinds that make Secrets, as Flux's inventories name them, and what they append to their own name. */
const secretKinds: readonly {
  readonly kind: string;
  readonly group: string;
  readonly suffixes: readonly string[];
}[] = [
  { kind: 'Secret', group: '', suffixes: [''] },
  { kind: 'SealedSecret', group: 'bitnami.com', suffixes: [''] },
  { kind: 'OnePasswordItem', group: 'onepassword.com', suffixes: [''] },
  {
    kind: 'Cluster',
    group: 'postgresql.cnpg.io',
    suffixes: ['-app', '-superuser', '-ca', '-server', '-replication'],
  },
];

async function ownerOfSecret(
  context: CollisionContext,
  snapshot: RepositorySnapshot,
  {
    kind,
    namespace,
    secret,
  }: { readonly kind: ManifestKind; readonly namespace: Namespace; readonly secret: ResourceName },
): Promise<string | undefined> {
  const external = secretOwners(context, kind, namespace).find((each) => each.secret === secret);
  if (external !== undefined) return `ExternalSecret ${formatObjectName(external)}`;
  const certificates = await context.certificates.list(context.call);
  const certificate =
    certificates.state === 'installed'
      ? certificates.certificates.find((each) => each.namespace === namespace && each.secret === secret)
      : undefined;
  if (certificate !== undefined) return `Certificate ${formatObjectName(certificate)}`;
  for (const { suffixes, ...maker } of secretKinds) {
    for (const suffix of suffixes.filter((each) => secret.endsWith(each))) {
      const name = secret.slice(0, secret.length - suffix.length);
      const applied = await snapshot.appliedBy({ ...maker, namespace, name });
      if (applied !== undefined)
        return `the ${maker.kind} ${name} of ${applied.kind} ${formatObjectName(applied)}`;
    }
  }
  return undefined;
}

/**
 * A Secret that somebody made by hand, or a chart did, can't be looked for: the bot may read none. But pods that run with
 * it show that it is there. Threat: External Secrets empties a Secret that it takes over, Flux replaces what has the same name
 * in it, and nobody has its values then.
 */
export function takenOverNotes(
  { cluster, workloads }: Pick<CollisionContext, 'cluster' | 'workloads'>,
  { kind, target: { namespace }, secret }: PlannedObject,
): readonly string[] {
  if (kind === 'Certificate' || (kind === 'Secret' && !cluster.health().ready)) return [];
  const users = workloads.workloadsUsing(namespace, secret).filter(({ ready }) => ready > 0);
  if (users.length === 0) return [];
  const names = users.map((each) => `${each.kind} ${formatObjectName(each)}`).join(', ');
  return [
    `${names} runs with a Secret ${secret} already. Whatever that holds is lost when this is merged: choose another name, or give this one the same values.`,
  ];
}

function taken(wrong: string, { kind, target }: ManifestName): ChatelaineError {
  const look =
    kind === 'Secret' ? 'See where it is made' : `Look at it with /secret status ${formatObjectName(target)}`;
  return new ChatelaineError({
    code: 'manifest-exists',
    doing: 'planning a new secret',
    wrong,
    state: 'Nothing changed.',
    next: `${look}, or choose another name.`,
  });
}
