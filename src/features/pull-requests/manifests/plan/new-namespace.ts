/** Finds out whether a namespace that is missing in the cluster will exist when a new object is applied. */

import { isKnownError } from '../../../../core/errors.ts';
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
  try {
    const { covering } = (await choosePlacement(settings, snapshot, object)).survey;
    return covering?.createsNamespace === true && covering.defaultNamespace === target.namespace;
  } catch (error) {
    if (!isKnownError(error, 'manifest-refused')) throw error;
    return false;
  }
}
