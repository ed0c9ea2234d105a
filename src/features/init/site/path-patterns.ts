/** Generalises the paths of existing apps, so that new files can follow them. */

import { basename, dirname, join } from 'node:path/posix';
import { mostCommon } from '../../../core/majority.ts';
import type { Namespace } from '../../../core/names/names.ts';
import { releaseName } from '../../../setup/release.ts';
import type { BuiltObject } from './applied.ts';
import { type ClassifiedUnit, isInfrastructure } from './unit-roles.ts';

/** Returns the bot's path for a pattern such as `apps/{namespace}/{app}`. */
export function fillPattern(pattern: string, namespace: Namespace): string {
  return pattern.replaceAll('{namespace}', namespace).replaceAll('{app}', releaseName);
}

/**
 * Generalises the path of a file that defines an app's Flux Kustomization or Argo CD Application:
 * `clusters/home/{app}.yaml` or `apps/{app}/ks.yaml`. If neither the file nor a directory is named after the app, the
 * pattern is `{app}.yaml` in the same directory.
 */
export function declarationPattern({ path, name }: BuiltObject, namespace: string | undefined): string {
  const folders = dirname(path).split('/');
  const at = folders.lastIndexOf(name);
  const folder = folders
    .map((segment, index) => (index === at ? '{app}' : segment === namespace ? '{namespace}' : segment))
    .join('/');
  const file = basename(path);
  if (file.includes(name)) return join(folder, file.replace(name, '{app}'));
  return join(folder, at < 0 ? '{app}.yaml' : file);
}

/**
 * Returns the most common directory pattern among the apps that have their own Flux Kustomization or Argo CD
 * Application. Patterns in infrastructure directories are a last resort. Undefined if no app shows a pattern.
 */
export function appDirectoryPattern(units: readonly ClassifiedUnit[]): string | undefined {
  const patterns = units.flatMap(({ pattern, tool }) =>
    pattern === undefined ? [] : join(pattern, tool === 'helm' ? 'templates' : ''),
  );
  return mostCommon(patterns.filter((each) => !isInfrastructure(each))) ?? mostCommon(patterns);
}
