/** Checks a new object against what already exists in the cluster. */

import { ChatelaineError } from '../core/errors.ts';
import type { Namespace, ObjectName, ResourceName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { closestMatch } from '../core/text.ts';
import type {
  Category,
  ManifestKind,
  ManifestName,
  PlannedObject,
  RepositorySnapshot,
} from './manifests/manifests.ts';
import { appliedObject } from './manifests/manifests.ts';
import type { ProposalContext, ProposalServices } from './services.ts';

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
  if (object.category === 'bootstrap' && namespace === 'talos') throw talosSecretError(object.target);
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
function talosSecretError({ namespace, name }: ObjectName): ChatelaineError {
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
export async function assertNoFileDefinesSecret(
  { manifests }: Pick<ProposalServices, 'manifests'>,
  snapshot: RepositorySnapshot,
  target: ObjectName,
): Promise<void> {
  const found = await manifests.find(snapshot, { kind: 'Secret', target });
  if (found !== undefined) throw alreadyExists(`${found.path} has it already`, { kind: 'Secret', target });
}

/** Whether the cluster has an object of this name already. Throws manifest-exists. */
export async function assertNameIsFree(
  context: CollisionContext,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<void> {
  const { kind, target } = name;
  const label = `${kind} ${formatObjectName(target)}`;
  if (await isInCluster(context, name)) throw alreadyExists(`the cluster has the ${label} already`, name);
  const applied = await snapshot.appliedBy(appliedObject(name));
  if (applied !== undefined)
    throw alreadyExists(
      `the ${applied.kind} ${formatObjectName(applied)} applies the ${label} already`,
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
  throw alreadyExists(`the Secret ${namespace}/${secret} is there already: ${reason}`, { kind, target });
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
export function overwriteWarnings(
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

function alreadyExists(wrong: string, { kind, target }: ManifestName): ChatelaineError {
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
