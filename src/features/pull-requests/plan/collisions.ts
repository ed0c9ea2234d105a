/**
 * Checks a new object against what already exists in the cluster.
 *
 * Looking in the expected directory of the repository is not enough: in public GitOps repositories, nine in ten
 * encrypted Secrets are not in the directory that their name suggests.
 *
 * Threat: an object in a missing namespace stops its Flux Kustomization from applying anything.
 *
 * Threat: if two Kustomizations apply the same Secret, it loses the first one's keys, and they keep overwriting each
 * other.
 */

import { commandExample } from '../../../core/cards/message.ts';
import { closestMatch } from '../../../core/closest-match.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { formatObjectName, type Namespace, type PlainObjectName } from '../../../core/names/names.ts';
import { listInProse } from '../../../core/text.ts';
import {
  appliedObject,
  type ManifestKind,
  type ManifestName,
  type NewObject,
  type PlannedObject,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import type { Note } from '../../../repository/notes.ts';
import type { ProposalContext, ProposalServices } from '../../../workflows/proposals/services.ts';
import { assertRulesNotLeaked } from './bootstrap-support.ts';

export type CollisionContext = Pick<
  ProposalContext,
  'actor' | 'call' | 'permissions' | 'cluster' | 'secretSync' | 'workloads' | 'certificates'
>;

/** What Flux or Argo CD knows about existing objects. */
export type Deployed = Pick<RepositorySnapshot, 'appliedBy' | 'neededBy'>;

/**
 * Throws manifest-refused unless the object's namespace exists in the cluster, or will be created from the
 * repository.
 */
export async function assertNamespaceExists(
  {
    actor,
    call,
    permissions,
    cluster,
    deployer,
    vault,
    records,
  }: CollisionContext & Pick<ProposalContext, 'deployer' | 'vault' | 'records'>,
  { manifests, encrypter }: Pick<ProposalServices, 'manifests' | 'encrypter'>,
  snapshot: RepositorySnapshot,
  object: NewObject,
): Promise<void> {
  const { namespace } = object.target;
  const existing = await cluster.namespaces(call);
  if (existing?.includes(namespace) === true) return;
  const inventoried = { kind: 'Namespace', group: '', namespace: '', name: namespace };
  if ((await snapshot.appliedBy(inventoried)) !== undefined) return;
  if (await manifests.createsNamespace(snapshot, object)) return;
  if (object.category === 'bootstrap' && namespace === 'talos') {
    const file = `${namespace}/${object.target.name}.sops.yaml`;
    await assertRulesNotLeaked({ records, call }, encrypter, snapshot, file);
    throw talosSecretError(file);
  }
  const visible = (existing ?? []).filter((each) =>
    permissions.allows(actor, 'propose', { namespace: each as Namespace }),
  );
  const similar = similarNames(namespace, visible);
  throw errorBeforeChange({
    code: 'manifest-refused',
    activity: 'planning a new secret',
    problem: `namespace ${namespace} doesn’t exist, so ${deployer.name} wouldn’t be able to apply the secret`,
    next: `${similar.length === 0 ? '' : `Did you mean ${similar.join(' or ')}? `}To use a new namespace, add it to Git first.`,
    // `kv/myapp` looks like a new secret's name, but may be the path of an existing one.
    ...([vault.mount, 'data'].includes(namespace) && {
      unknownNames: { words: [formatObjectName(object.target)], form: 'manifest' },
    }),
  });
}

/**
 * The error for a new secret in the pseudo-namespace `talos`. Talos secrets are not Kubernetes Secrets, and must be
 * generated with talhelper.
 */
function talosSecretError(file: string): ChatelaineError {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: 'planning a new secret',
    problem: 'Talos secrets are not Kubernetes Secrets, and must be generated with talhelper',
    next: `Create the file with \`talhelper gensecret | sops encrypt --filename-override ${file} /dev/stdin > ${file}\`. Once the file is in Git, you can use Chatelaine to request changes to it.`,
  });
}

/** Suggests names that differ by a typo or two, or that start alike, such as `games` for `gaming`. */
function similarNames(typed: string, names: readonly string[]): readonly string[] {
  const beginning = typed.slice(0, 3);
  const closest = closestMatch(typed, names);
  const others = names.filter(
    (each) => each !== closest && beginning.length === 3 && each.startsWith(beginning),
  );
  return [...(closest === undefined ? [] : [closest]), ...others].slice(0, 3);
}

/** Throws manifest-exists if an encrypted file already defines the Secret, even one that the deployer doesn't apply. */
export async function assertNoFileDefinesSecret(
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  target: PlainObjectName,
): Promise<void> {
  const found = await manifests.find(snapshot, { kind: 'Secret', target });
  if (found !== undefined)
    throw alreadyExists(`a Secret with this name is already defined in ${found.path}`, {
      kind: 'Secret',
      target,
    });
}

/** Throws manifest-exists if the cluster already has an object with this kind and name. */
export async function assertNameIsFree(
  context: CollisionContext,
  snapshot: Deployed,
  name: ManifestName,
): Promise<void> {
  const { kind, target } = name;
  const label = `${kind} ${formatObjectName(target)}`;
  if (await isInCluster(context, name))
    throw alreadyExists(`the ${label} already exists in the cluster`, name);
  const applied = await snapshot.appliedBy(appliedObject(name));
  if (applied !== undefined)
    throw alreadyExists(
      `the ${label} is already deployed by ${applied.kind} ${formatObjectName(applied)}`,
      name,
    );
}

async function isInCluster(
  { certificates, call, ...context }: CollisionContext,
  { kind, target }: ManifestName,
) {
  if (kind === 'Certificate') return (await certificates.find(target, call)) !== undefined;
  if (kind === 'Secret') return false;
  return secretOwners(context, kind, target.namespace).some(({ name }) => name === target.name);
}

/**
 * Lists the namespace's ExternalSecrets with the Secrets that they create. If the new object is a Certificate or an
 * encrypted file and the cluster cache isn't ready, this returns an empty list instead of failing. Those two kinds
 * must also work in a cluster without External Secrets.
 */
function secretOwners(
  { cluster, secretSync }: Pick<CollisionContext, 'cluster' | 'secretSync'>,
  kind: ManifestKind,
  namespace: Namespace,
) {
  return kind === 'ExternalSecret' || cluster.health().ready ? secretSync.secretOwners(namespace) : [];
}

/**
 * Throws manifest-exists if the Secret that the planned object would create already exists.
 *
 * Threat: someone replaces Flux's age key or deploy key, which was created by hand when the cluster was set up. Flux
 * then can't apply anything, including the revert.
 */
export async function assertSecretIsFree(
  context: CollisionContext,
  snapshot: Deployed,
  { kind, target, secret }: Omit<PlannedObject, 'path'>,
): Promise<void> {
  const { namespace } = target;
  const owner = await ownerOfSecret(context, snapshot, { kind, target, secret });
  const users = owner === undefined ? await snapshot.neededBy({ namespace, name: secret }, 'working') : [];
  if (owner === undefined && users.length === 0) return;
  const reason = owner === undefined ? `is required by ${listInProse(users)}` : `is managed by ${owner}`;
  throw alreadyExists(`the Secret ${namespace}/${secret} already exists and ${reason}`, { kind, target });
}

/** The kinds of object that create Secrets. Each Secret is named after the object, followed by one of the suffixes. */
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
  snapshot: Deployed,
  { kind, target, secret }: Omit<PlannedObject, 'path'>,
): Promise<string | undefined> {
  const { namespace } = target;
  // After a merge, the cluster may already have the ExternalSecret that is being checked.
  const external = secretOwners(context, kind, namespace).find(
    (each) => each.secret === secret && (kind !== 'ExternalSecret' || each.name !== target.name),
  );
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
        return `${maker.kind} ${name}, which is deployed by ${applied.kind} ${formatObjectName(applied)}`;
    }
  }
  return undefined;
}

/**
 * Warns if pods already run with the Secret. The bot can't read Secrets, so running pods are the only evidence of one
 * that a person or a chart created.
 *
 * Threat: External Secrets empties a Secret that it takes over, and Flux overwrites keys with the same name. The old
 * values are then lost.
 */
export function overwriteWarnings(
  { cluster, workloads }: Pick<CollisionContext, 'cluster' | 'workloads'>,
  { kind, target: { namespace }, secret }: Omit<PlannedObject, 'path'>,
): readonly Note[] {
  if (kind === 'Certificate' || (kind === 'Secret' && !cluster.health().ready)) return [];
  const users = workloads.workloadsUsing(namespace, secret).filter(({ ready }) => ready > 0);
  if (users.length === 0) return [];
  const names = users.map((each) => `${each.kind} ${formatObjectName(each)}`).join(', ');
  return [
    {
      beforeMerge: `A Secret named ${secret} is already used by ${names}. If it still exists, merging will overwrite its contents. In that case, choose another name, or give the new secret the same values.`,
    },
  ];
}

function alreadyExists(problem: string, { kind, target }: ManifestName): ChatelaineError {
  const advice =
    kind === 'Secret'
      ? 'Check the existing Secret'
      : `Inspect it with ${commandExample('secret status', { target: formatObjectName(target) })}`;
  return errorBeforeChange({
    code: 'manifest-exists',
    activity: 'planning a new secret',
    problem,
    next: `${advice}, or choose another name.`,
  });
}
