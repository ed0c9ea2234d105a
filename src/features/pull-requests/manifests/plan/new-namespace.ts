/** Finds out whether a namespace that is missing in the cluster will exist when a new object is applied. */

import { fallBackOn } from '../../../../core/errors.ts';
import {
  configuredPath,
  type ManifestSettings,
  type NewObject,
  type RepositorySnapshot,
} from '../../../../repository/manifests.ts';
import { createsNamespace } from '../../../../repository/survey.ts';
import { choosePlacement } from '../place.ts';

export async function isNamespaceCreated(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  object: NewObject,
): Promise<boolean> {
  const { category, target } = object;
  const path = configuredPath(settings, category, target);
  if (await createsNamespace(snapshot.repository, path, target.namespace)) return true;
  const placement = await choosePlacement(settings, snapshot, object).catch(
    fallBackOn(['manifest-refused'], undefined),
  );
  const covering = placement?.survey.covering;
  return covering?.createsNamespace === true && covering.defaultNamespace === target.namespace;
}
