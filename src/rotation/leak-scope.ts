/** Finds the values in the scope of a leak that don't come from the Vault paths and roles that a batch rotates. */

import { isRecoverable } from '../core/interruption.ts';
import { commandExample } from '../core/message.ts';
import { formatObjectName, Namespace, ResourceName } from '../core/names.ts';
import type { OtherHolder } from '../delivery/state.ts';
import type { RequestContext } from '../engine/operation.ts';
import type { FreezeScope } from '../permissions/freeze-scope.ts';
import { compilePattern } from '../permissions/patterns.ts';
import { deployerOf } from '../ports/deployer.ts';
import type { SecretOwner } from '../ports/secret-sync.ts';
import { userOfScope } from './batch-selection.ts';
import type { ManualStep } from './batch-state.ts';

export interface UnmanagedValues {
  /** The values that another command can replace. */
  readonly left: readonly ManualStep[];
  /** The values that the bot can't replace, and the sources that it couldn't check. */
  readonly others: readonly OtherHolder[];
  /** The scopes that select something that the actor may see. */
  readonly matched: ReadonlySet<FreezeScope>;
  /** The number of selected objects that the actor may not see. */
  readonly hidden: number;
}

/** An object that puts a value into a Kubernetes Secret. */
interface Source {
  readonly namespace: Namespace;
  readonly name: string;
  readonly secret: ResourceName | undefined;
  readonly entry: ManualStep | OtherHolder;
}

/** Changes nothing. A list that can't be read is reported in `others`. */
export async function findUnmanagedValues(
  context: RequestContext,
  scopes: readonly FreezeScope[],
): Promise<UnmanagedValues> {
  const { permissions, actor, call } = context;
  const unchecked: OtherHolder[] = [];
  const orUnchecked = (name: string, sources: Promise<readonly Source[]>): Promise<readonly Source[]> =>
    sources.catch((error: unknown) => {
      if (!isRecoverable(error, call)) throw error;
      unchecked.push({ kind: '', name, state: 'unverifiable', why: `Couldn’t check them: ${error.wrong}.` });
      return [];
    });
  const [certificates, fromGit, namespaces] = await Promise.all([
    orUnchecked('Certificates', listCertificates(context)),
    orUnchecked('Secrets in Git', listAppliedSecrets(context)),
    context.cluster.namespaces(call),
  ]);
  if (namespaces === undefined && scopes.some((scope) => literalNamespace(scope) === undefined))
    unchecked.push(namespacesUnknown);
  const all = [...certificates, ...fromGit, ...listOtherStores(context, scopes, namespaces)];
  const selected = scopes.map((scope) => [scope, all.filter(selectorOf(context, scope))] as const);
  const isVisible = ({ namespace }: Source): boolean => permissions.allows(actor, 'read', { namespace });
  const matching = selected.filter(([, sources]) => sources.some(isVisible));
  const sources = [...new Set(selected.flatMap(([, each]) => each))];
  const entries = sources.filter(isVisible).map(({ entry }) => entry);
  return {
    left: entries.filter((entry) => 'next' in entry),
    others: [...entries.filter((entry) => 'why' in entry), ...unchecked],
    matched: new Set(matching.map(([scope]) => scope)),
    hidden: sources.length - entries.length,
  };
}

const namespacesUnknown: OtherHolder = {
  kind: '',
  name: 'ExternalSecrets of other stores',
  state: 'unverifiable',
  why: 'Couldn’t list the namespaces, so some may be missing here.',
};

function literalNamespace(scope: FreezeScope): Namespace | undefined {
  return Namespace.safeParse(scope.split('/')[0]).data;
}

function selectorOf(
  { permissions, workloads }: RequestContext,
  scope: FreezeScope,
): (source: Source) => boolean {
  const user = userOfScope(scope);
  if (user !== undefined) return ({ namespace }) => permissions.allows(user, 'read', { namespace });
  const pattern = compilePattern(scope);
  return ({ namespace, name, secret }) => {
    const users = secret === undefined ? [] : workloads.workloadsUsing(namespace, secret);
    return [namespace, `${namespace}/${name}`, ...users.map(formatObjectName)].some((each) =>
      pattern.test(each),
    );
  };
}

async function listCertificates({ certificates, call }: RequestContext): Promise<readonly Source[]> {
  const list = await certificates.list(call);
  return (list.state === 'installed' ? list.certificates : []).map((certificate) => {
    const name = formatObjectName(certificate);
    const next = `Check that its \`privateKey.rotationPolicy\` is \`Always\`, then run ${commandExample(`/secret rotate ${name}`)}. The old certificate stays valid until it expires or its issuer revokes it.`;
    return { ...certificate, entry: { what: `the private key of Certificate ${name}`, next } };
  });
}

async function listAppliedSecrets({ deployer, call }: RequestContext): Promise<readonly Source[]> {
  return (await deployer.deployments(call)).appliedSecrets().flatMap(({ name, unit, ...rest }) => {
    const namespace = Namespace.safeParse(rest.namespace).data;
    if (namespace === undefined) return [];
    const file = unit.decrypts === true ? 'its SOPS file' : 'its manifest';
    const why = `${deployerOf(unit.id)} applies it through ${formatObjectName(unit.id)}. Replace the values in ${file}, then restart its workloads.`;
    const entry = { kind: 'Secret', namespace, name, state: 'stale', why } as const;
    return { namespace, name, secret: ResourceName.safeParse(name).data, entry };
  });
}

function listOtherStores(
  { secretSync }: RequestContext,
  scopes: readonly FreezeScope[],
  namespaces: readonly string[] = secretSync.externalSecrets().map(({ namespace }) => namespace),
): readonly Source[] {
  const searched = scopes.flatMap((scope) => literalNamespace(scope) ?? namespaces);
  const hasOtherSources = (owner: SecretOwner): boolean =>
    owner.hasOtherSources === true || secretSync.externalSecret(owner) === undefined;
  const why =
    'It gets values from another store, a generator or a path that Chatelaine can’t manage. Replace them at their source, then restart its workloads.';
  return [...new Set(searched)]
    .flatMap((namespace) => Namespace.safeParse(namespace).data ?? [])
    .flatMap((namespace) => secretSync.secretOwners(namespace).filter(hasOtherSources))
    .map(({ namespace, name, secret }) => ({
      namespace,
      name,
      secret,
      entry: { kind: 'ExternalSecret', namespace, name, state: 'stale', why },
    }));
}
