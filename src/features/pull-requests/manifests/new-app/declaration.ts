/**
 * Builds a new app's Flux Kustomization or Argo CD Application from those of its siblings.
 *
 * Threat: a sibling's patches, components, plugin or second source deploy more than the requester asked for. Only the
 * fields named here are copied, and the directory and the namespace always come from the request.
 */

import { majorityValue } from '../../../../core/majority.ts';
import type { Namespace } from '../../../../core/names/names.ts';
import type { DeployUnit, UnitName } from '../../../../core/ports/deployer.ts';
import { cleanPath } from '../../../../repository/built-paths.ts';
import { inOrderOf } from '../../../../repository/formatting.ts';
import { isRecord, mapsIn, type PlainMap, textOf, valueAt } from '../../../../repository/yaml.ts';
import type { DeclaredSibling } from './siblings.ts';

interface NewUnit {
  readonly id: UnitName;
  readonly folder: string;
  readonly namespace: Namespace;
}

interface Declared {
  readonly manifest: PlainMap;
  readonly unit: DeployUnit;
}

/** `model` is one of `peers`, which all have the same permissions. */
export function buildDeclaration(
  model: DeclaredSibling,
  peers: readonly DeclaredSibling[],
  wanted: NewUnit,
): Declared {
  const common = majorityValue(peers.map(({ manifest }) => manifest));
  const build = wanted.id.kind === undefined ? fluxKustomization : argoApplication;
  const { manifest, unit } = build(model, valueAt(common, 'spec'), wanted, peers);
  const metadata = {
    name: wanted.id.name,
    ...(valueAt(model.manifest, 'metadata', 'namespace') !== undefined && { namespace: wanted.id.namespace }),
    ...pick(valueAt(common, 'metadata'), 'finalizers'),
  };
  const whole = { ...pick(model.manifest, 'apiVersion', 'kind'), metadata, ...manifest };
  return { unit, manifest: inOrderOf(model.manifest, whole) };
}

function fluxKustomization(
  { manifest: { spec: own } }: DeclaredSibling,
  common: unknown,
  { id, folder, namespace }: NewUnit,
): Declared {
  const target = valueAt(own, 'targetNamespace') === undefined ? {} : { targetNamespace: namespace };
  const nameLabel = 'app.kubernetes.io/name';
  const spec = {
    ...pick(own, 'interval', 'prune', 'sourceRef', 'serviceAccountName'),
    ...pick(common, 'interval', 'retryInterval', 'timeout', 'prune', 'wait'),
    ...(valueAt(own, 'commonMetadata', 'labels', nameLabel) !== undefined && {
      commonMetadata: { labels: { [nameLabel]: id.name } },
    }),
    ...target,
    path: textOf(valueAt(own, 'path')).startsWith('./') ? `./${folder}` : folder,
  };
  return { manifest: { spec }, unit: { id, path: folder, ...target } };
}

function argoApplication(
  { manifest: { spec: own }, unit }: DeclaredSibling,
  common: unknown,
  { id, folder, namespace }: NewUnit,
  peers: readonly DeclaredSibling[],
): Declared {
  const source = mapsIn(valueAt(own, 'sources') ?? [valueAt(own, 'source')]).find(
    ({ path }) => cleanPath(textOf(path)) === unit.path,
  );
  // managedNamespaceMetadata is left out, because it would relabel a namespace that other apps use.
  const syncOptions = usualSyncOptions(peers);
  const syncPolicy = {
    ...pick(valueAt(common, 'syncPolicy'), 'automated', 'retry'),
    ...(syncOptions.length > 0 && { syncOptions }),
  };
  const spec = {
    ...pick(own, 'project'),
    source: { ...pick(source, 'repoURL', 'targetRevision'), path: folder },
    destination: { ...pick(valueAt(own, 'destination'), 'server', 'name'), namespace },
    ...(Object.keys(syncPolicy).length > 0 && { syncPolicy }),
  };
  const createsNamespace = syncOptions.includes('CreateNamespace=true');
  return {
    manifest: { spec },
    unit: { id, path: folder, tool: 'auto', defaultNamespace: namespace, createsNamespace },
  };
}

/** Each option is counted by itself, because apps add their own to those that all have. */
function usualSyncOptions(peers: readonly DeclaredSibling[]): readonly string[] {
  const lists = peers.map(({ manifest }) =>
    [valueAt(manifest, 'spec', 'syncPolicy', 'syncOptions')].flat().map(textOf),
  );
  return [...new Set(lists.flat())].filter(
    (option) =>
      /^\w+=\w+$/.test(option) && lists.filter((list) => list.includes(option)).length > peers.length / 2,
  );
}

function pick(map: unknown, ...keys: readonly string[]): PlainMap {
  return Object.fromEntries(Object.entries(isRecord(map) ? map : {}).filter(([key]) => keys.includes(key)));
}
