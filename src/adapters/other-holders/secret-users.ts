/** Finds the well-known resources that refer to a Secret that no workload uses. */

import pLimit from 'p-limit';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { QualifiedNamespace, ResourceName } from '../../core/names/names.ts';
import type { SecretLocation, UnverifiableHolder } from '../../core/ports/other-holders.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { UserAdvice } from '../../core/reasons/secret-users.ts';
import { findSimilarSecret } from '../../core/similar-secret.ts';
import type { ResourceKind } from '../clients/kubernetes/resources.ts';
import { maxConcurrentRequests } from '../clients/kubernetes/self-review.ts';
import type { HoldersContext } from './context.ts';
import type { HolderSource } from './list-holders.ts';
import { findSecretReferences } from './secret-references.ts';

interface UserKind {
  readonly kind: ResourceKind;
  /** Absent if the controller reads the Secret each time it needs it. */
  readonly advice?: UserAdvice;
  /** For a cluster-scoped kind: whether a reference without a namespace means this one. */
  readonly defaultsTo?: (namespace: QualifiedNamespace, context: HoldersContext) => boolean;
  /** The field that names a database user's password. The search for database users accounts for that Secret. */
  readonly passwordField?: string;
}

const userKinds: readonly UserKind[] = [
  { kind: 'Issuer' },
  { kind: 'ClusterIssuer', defaultsTo: runsCertManager },
  { kind: 'GitRepository' },
  { kind: 'HelmRepository' },
  { kind: 'OCIRepository' },
  { kind: 'Kustomization' },
  { kind: 'ApplicationSet' },
  { kind: 'SecretStore' },
  { kind: 'ClusterSecretStore', defaultsTo: () => false },
  { kind: 'ReplicationSource' },
  { kind: 'ObjectStore' },
  { kind: 'Ingress' },
  { kind: 'Cluster', advice: 'cloudnative-pg', passwordField: 'passwordSecret' },
  { kind: 'DatabaseRole', advice: 'cloudnative-pg', passwordField: 'passwordSecret' },
  { kind: 'MariaDB User', advice: 'other', passwordField: 'passwordSecretKeyRef' },
  { kind: 'RabbitMQ User', advice: 'other', passwordField: 'importCredentialsSecret' },
  { kind: 'Pod', advice: 'pod' },
];

/** By default, cert-manager looks for a ClusterIssuer's Secrets in its own namespace. */
function runsCertManager(namespace: QualifiedNamespace, { workloads }: HoldersContext): boolean {
  const name = 'cert-manager' as ResourceName;
  return (
    namespace === 'cert-manager' || workloads.summary({ kind: 'Deployment', namespace, name }) !== undefined
  );
}

/** The Secrets that a tool reads by their name, without any reference. */
const fixedNames = new Map<string, Reason>([
  ['argocd-secret', { code: 'read-by-resource', user: 'Argo CD', advice: 'argo-cd' }],
  ['argocd-notifications-secret', { code: 'read-on-demand', users: ['Argo CD Notifications'] }],
]);

const maxNamedUsers = 3;

type ListHolders = (source: HolderSource, call: Call) => Promise<readonly UnverifiableHolder[]>;

interface Reference {
  readonly secret: SecretLocation;
  readonly user: string;
  readonly advice: UserAdvice | undefined;
  readonly isPassword: boolean;
}

/** Implements `Workloads.explainUnusedSecrets`. */
export async function explainUnusedSecrets(
  context: HoldersContext,
  list: ListHolders,
  secrets: readonly SecretLocation[],
  call: Call,
): Promise<readonly UnverifiableHolder[]> {
  const references: Reference[] = [];
  const unlisted = new Set<string>();
  const namespaces = [...new Set(secrets.map(({ namespace }) => namespace))];
  const searches = userKinds.flatMap((row) =>
    (row.defaultsTo === undefined ? namespaces : [undefined]).map((namespace) => ({ row, namespace })),
  );
  await pLimit(maxConcurrentRequests).map(searches, async ({ row, namespace }) => {
    const inspect: HolderSource['inspect'] = (object) =>
      void references.push(...referencesIn(context, row, object, secrets));
    const problems = await list({ kind: row.kind, namespace, inspect }, call);
    if (problems.length > 0) unlisted.add(row.kind);
  });
  // The order of the responses must not change the result, because a confirmation covers an exact plan.
  references.sort((a, b) => a.user.localeCompare(b.user));
  return secrets.flatMap((secret) => {
    const own = references.filter((each) => each.secret === secret);
    if (own.some(({ isPassword }) => isPassword)) return [];
    const reason = explain(context, secret, own) ?? {
      code: 'no-workload-found',
      ...(unlisted.size > 0 && { unlisted: [...unlisted].toSorted() }),
      ...similarReference(context, secret),
    };
    return { kind: 'Secret', namespace: secret.namespace, name: secret.name, reason };
  });
}

/** Finds a workload that may be meant to use the Secret, because it names a similar one that no ExternalSecret writes to. */
function similarReference(
  { workloads, secrets }: HoldersContext,
  { namespace, name }: SecretLocation,
): Pick<Extract<Reason, { code: 'no-workload-found' }>, 'similar'> {
  // A workload may use the Secret's other keys.
  if (workloads.using(namespace, name).length > 0) return {};
  const made = new Set(secrets.targetsIn(namespace));
  const others = workloads.secretsIn(namespace).filter((each) => !made.has(each));
  const secret = findSimilarSecret(name, others, (each) => [each]);
  const [user] = secret === undefined ? [] : workloads.using(namespace, secret);
  return secret && user ? { similar: { secret, workload: `${user.kind} ${user.name}` } } : {};
}

function explain(
  { secrets }: HoldersContext,
  { namespace, name }: SecretLocation,
  references: readonly Reference[],
): Reason | undefined {
  const named = fixedNames.get(name);
  if (named !== undefined) return named;
  const manual = references.find(({ advice }) => advice !== undefined);
  if (manual?.advice !== undefined)
    return { code: 'read-by-resource', user: manual.user, advice: manual.advice };
  const users = [...new Set(references.map(({ user }) => user))];
  if (secrets.isArgoCdCredential(namespace, name)) users.unshift('Argo CD');
  if (users.length === 0) return undefined;
  const more = users.length - maxNamedUsers;
  return {
    code: 'read-on-demand',
    users: [...users.slice(0, maxNamedUsers), ...(more > 0 ? [`${more} more`] : [])],
  };
}

const Resource = z.object({
  metadata: z.object({ name: z.string().max(253), namespace: z.string().max(63).optional() }),
  spec: z.unknown().optional(),
});

function referencesIn(
  context: HoldersContext,
  { kind, advice, defaultsTo, passwordField }: UserKind,
  object: unknown,
  secrets: readonly SecretLocation[],
): readonly Reference[] {
  const { metadata, spec } = Resource.parse(object);
  const user = `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`;
  return findSecretReferences(spec).flatMap(({ field, name, key, namespace = metadata.namespace }) =>
    secrets
      .filter(({ ignoresPods }) => kind !== 'Pod' || !ignoresPods)
      .filter((secret) => secret.name === name && (key === undefined || (secret.keys?.includes(key) ?? true)))
      .filter((secret) =>
        namespace === undefined
          ? defaultsTo?.(secret.namespace, context) === true
          : namespace === secret.namespace,
      )
      .map((secret) => ({ secret, user, advice, isPassword: field === passwordField })),
  );
}
