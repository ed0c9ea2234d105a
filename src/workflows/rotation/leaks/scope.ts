/** Finds the values in the scope of a leak that don't come from the Vault paths and roles that a batch rotates. */

import { type OtherHolder, unverifiableHolder } from '../../../changes/delivery/state.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { commandExample } from '../../../core/cards/message.ts';
import {
  formatFullName,
  isInFocus,
  locate,
  locateName,
  noFocus,
  qualifiedNamespace,
} from '../../../core/names/locate.ts';
import {
  formatObjectName,
  type KeyName,
  Namespace,
  type QualifiedNamespace,
  ResourceName,
} from '../../../core/names/names.ts';
import { deployerOf } from '../../../core/ports/deployer.ts';
import { clusterViews } from '../../../core/ports/fleet.ts';
import type { SecretOwner } from '../../../core/ports/secret-sync.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { type FreezeScope, scopeParts } from '../../../engine/permissions/freeze-scope.ts';
import { mountViews } from '../../../engine/views.ts';
import {
  type LeakedObject,
  type LeakedObjectName,
  namespaceOfLeak,
} from '../../../keys/leaks/leaked-objects.ts';
import { type CatalogSource, describeGap, readCatalog } from '../../bootstrap/catalog.ts';
import { encryptedSuffix } from '../../bootstrap/files.ts';
import { unreadGap } from '../../bootstrap/unread.ts';
import { suppliesAllValues } from '../batch/mounts.ts';
import { isInScopeCluster, patternOf, userOfScope } from '../batch/selection.ts';
import type { PlannedManualStep } from '../batch/state.ts';
import { type LeakedFiles, selectLeakedFiles } from './sops-files.ts';

export interface UnmanagedValues {
  /** The values that another command can replace. */
  readonly left: readonly PlannedManualStep[];
  /** The objects that the actor may see. */
  readonly objects: readonly LeakedObjectName[];
  /** The values that the bot can't replace, and the sources that it couldn't check. */
  readonly others: readonly OtherHolder[];
  /** The scopes that select something that the actor may see. */
  readonly matched: ReadonlySet<FreezeScope>;
  /** The number of selected objects that the actor may not see. */
  readonly hidden: number;
}

export interface UnmanagedScope extends UnmanagedValues {
  /** The part of it that is in SOPS files. It is limited to the keys of the report. */
  readonly files: LeakedFiles;
  /** Says why some SOPS files may be missing. */
  readonly gap: string | undefined;
}

/** An object that puts a value into a Kubernetes Secret. */
interface Source {
  readonly namespace: QualifiedNamespace;
  readonly name: string;
  readonly secret: ResourceName | undefined;
  readonly kind: LeakedObjectName['kind'];
  readonly entry: PlannedManualStep | OtherHolder;
}

/**
 * Finds the certificates, Secrets from Git and ExternalSecrets with other sources that the scopes select. Changes
 * nothing. If the bot can't list one of these kinds, it reports that in `others`.
 */
export async function findUnmanagedValues(
  context: RequestContext & CatalogSource,
  scopes: readonly FreezeScope[],
  keys?: readonly KeyName[],
): Promise<UnmanagedScope> {
  const catalog = await readCatalog(context);
  const files = selectLeakedFiles(context, catalog, { scopes, keys });
  const all = await Promise.all(
    clustersToSearch(context, scopes).map((each) => findInCluster(each, scopes, files.secrets)),
  );
  const gap = catalog.gaps.find(({ source }) => source === 'files') ?? unreadGap(context, catalog);
  const unchecked = gap && {
    kind: '',
    name: 'SOPS files',
    reason: { code: 'sources-unchecked', error: gap.problem } as const,
  };
  return {
    files,
    gap: gap && describeGap(gap),
    left: [...files.steps, ...all.flatMap(({ left }) => left)],
    objects: all.flatMap(({ objects }) => objects),
    others: [...all.flatMap(({ others }) => others), ...(unchecked ? [unverifiableHolder(unchecked)] : [])],
    matched: new Set([...files.matched.keys(), ...all.flatMap(({ matched }) => [...matched])]),
    hidden: all.reduce((sum, { hidden }) => sum + hidden, files.hidden),
  };
}

/**
 * Returns a context that focuses on each cluster that the scopes cover. Clusters for which the bot has no current data
 * are left out, because the batch already reports each of them as unchecked.
 */
function clustersToSearch(
  context: RequestContext,
  scopes: readonly FreezeScope[],
): readonly RequestContext[] {
  const { fleet } = context;
  return clusterViews(fleet)
    .filter(({ focus }) => scopes.some((scope) => isInScopeCluster(scope, focus)))
    .map((name) => ({ ...context, ...fleet.viewOf(name) }))
    .filter(({ cluster, view }) => !(cluster.health().unreachable ?? []).some((name) => name === view.focus));
}

/** `inFiles` names the Secrets that are recorded with their file instead. */
async function findInCluster(
  context: RequestContext,
  scopes: readonly FreezeScope[],
  inFiles: ReadonlySet<string>,
): Promise<UnmanagedValues> {
  const { permissions, actor, call, view } = context;
  const unchecked: OtherHolder[] = [];
  const orUnchecked = (name: string, sources: Promise<readonly Source[]>): Promise<readonly Source[]> =>
    attempt(call, () => sources).recover((error) => {
      unchecked.push(
        unverifiableHolder({ kind: '', name, reason: { code: 'sources-unchecked', error: error.problem } }),
      );
      return [];
    });
  const [certificates, fromGit, namespaces] = await Promise.all([
    orUnchecked('Certificates', listCertificates(context)),
    orUnchecked('Secrets in Git', listAppliedSecrets(context)),
    context.cluster.namespaces(call),
  ]);
  if (namespaces === undefined && scopes.some((scope) => literalNamespace(scope) === undefined))
    unchecked.push(namespacesUnknown);
  const withoutFile = fromGit.filter(
    ({ namespace, name }) => !inFiles.has(formatFullName(view, { namespace, name: name as ResourceName })),
  );
  const all = [...certificates, ...withoutFile, ...listOtherStores(context, scopes, namespaces)];
  const selected = scopes.map((scope) => [scope, all.filter(selectorOf(context, scope))] as const);
  const isVisible = ({ namespace }: Source): boolean => permissions.allows(actor, 'read', { namespace });
  const matching = selected.filter(([, sources]) => sources.some(isVisible));
  const sources = [...new Set(selected.flatMap(([, each]) => each))];
  const entries = sources
    .filter(isVisible)
    .map(({ entry }) =>
      'state' in entry && entry.namespace !== undefined
        ? { ...entry, namespace: qualifiedNamespace(locate(view, { namespace: entry.namespace })) }
        : entry,
    );
  return {
    left: entries.filter((entry) => 'next' in entry),
    objects: sources.filter(isVisible).map(({ kind, namespace, name }) => ({
      kind,
      target: `${qualifiedNamespace(locate(view, { namespace }))}/${name}`,
    })),
    others: [...entries.filter((entry) => 'state' in entry), ...unchecked],
    matched: new Set(matching.map(([scope]) => scope)),
    hidden: sources.length - entries.length,
  };
}

/** Goes by the record alone, because the object may have been deleted since its leak was reported. */
export function isObjectInScope(
  leak: Pick<LeakedObject, 'target' | 'scopes' | 'namespace' | 'file'>,
  scope: FreezeScope,
): boolean {
  const { target, scopes, file } = leak;
  const { cluster, name } = locateName(noFocus, target);
  const { namespace } = locate(noFocus, { namespace: namespaceOfLeak(leak) });
  const pattern = patternOf(scope);
  const paths = file === undefined ? [] : [file, file.replace(encryptedSuffix, '')];
  const isNamed = [name, namespace, ...paths].some((each) => pattern.test(each));
  return scopes.includes(scope) || (isNamed && isInScopeCluster(scope, cluster));
}

const namespacesUnknown: OtherHolder = {
  kind: '',
  name: 'ExternalSecrets of other stores',
  state: 'unverifiable',
  reason: { code: 'namespaces-unlisted' },
};

function literalNamespace(scope: FreezeScope): Namespace | undefined {
  return Namespace.safeParse(scopeParts(scope).pattern.split('/')[0]).data;
}

function selectorOf(
  { permissions, workloads, view }: RequestContext,
  scope: FreezeScope,
): (source: Source) => boolean {
  const user = userOfScope(scope);
  if (user !== undefined) return ({ namespace }) => permissions.allows(user, 'read', { namespace });
  const pattern = patternOf(scope);
  return ({ namespace, name, secret }) => {
    if (!isInScopeCluster(scope, locate(view, { namespace }).cluster)) return false;
    const users = secret === undefined ? [] : workloads.workloadsUsing(namespace, secret);
    return [namespace, `${namespace}/${name}`, ...users.map(formatObjectName)].some((each) =>
      pattern.test(each),
    );
  };
}

async function listCertificates({ certificates, call, view }: RequestContext): Promise<readonly Source[]> {
  const list = await certificates.list(call);
  const all = list.state === 'installed' ? list.certificates : [];
  return all
    .filter((each) => isInFocus(view, each))
    .map((certificate) => {
      const name = formatFullName(view, certificate);
      const next = `Check that its \`privateKey.rotationPolicy\` is \`Always\`, then run ${commandExample('secret rotate', { target: name })}. The old certificate stays valid until it expires or is revoked.`;
      const what = `The private key of Certificate ${name}`;
      return { ...certificate, kind: 'certificate', entry: { cause: 'certificate', what, next } };
    });
}

async function listAppliedSecrets({ deployer, call }: RequestContext): Promise<readonly Source[]> {
  return (await deployer.deployments(call)).appliedSecrets().flatMap(({ name, unit, ...rest }) => {
    const namespace = Namespace.safeParse(rest.namespace).data;
    if (namespace === undefined) return [];
    const reason: Reason = {
      code: 'applied-from-git',
      deployer: deployerOf(unit.id),
      unit: formatObjectName(unit.id),
      isEncrypted: unit.decrypts === true,
    };
    const entry = { kind: 'Secret', namespace, name, state: 'stale', reason } as const;
    const kind = unit.decrypts === true ? 'sops-file' : 'manifest';
    return { kind, namespace, name, secret: ResourceName.safeParse(name).data, entry };
  });
}

function listOtherStores(
  context: RequestContext,
  scopes: readonly FreezeScope[],
  namespaces: readonly string[] = context.secretSync.externalSecrets().map(({ namespace }) => namespace),
): readonly Source[] {
  const { secretSync, view } = context;
  const mounts = mountViews(context.fleet);
  const searched = scopes.flatMap((scope) => literalNamespace(scope) ?? namespaces);
  // An ExternalSecret has other sources unless one configured mount supplies all its values. Every mount must be
  // asked, because each regards the other mounts as other sources.
  const hasOtherSources = ({ namespace, name }: SecretOwner): boolean =>
    !mounts.some((mount) =>
      suppliesAllValues(mount, { namespace: qualifiedNamespace(locate(view, { namespace })), name }),
    );
  return [...new Set(searched)]
    .flatMap((namespace) => Namespace.safeParse(namespace).data ?? [])
    .flatMap((namespace) => secretSync.secretOwners(namespace).filter(hasOtherSources))
    .map(({ namespace, name, secret }) => ({
      namespace,
      name,
      secret,
      kind: 'other-store',
      entry: {
        kind: 'ExternalSecret',
        namespace,
        name,
        state: 'stale',
        reason: { code: 'other-sources' },
      },
    }));
}
