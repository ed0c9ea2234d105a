/** Generalises the paths of existing apps, so that new files can follow them. */

import { basename, dirname, join } from 'node:path/posix';
import { mostCommon } from '../../core/majority.ts';
import type { Namespace } from '../../core/names/names.ts';
import { objectsIn } from '../../proposals/manifests/survey.ts';
import { releaseName } from '../release.ts';
import { type BuiltObject, type Files, objectsOfKind } from './applied.ts';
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

/** Returns the usual name of the files that hold only ExternalSecrets: `vault.yaml` or `{app}-secret.yaml`. */
export function secretFilePattern(files: Files): string {
  const names = [...new Map(objectsOfKind(files, 'ExternalSecret').map(({ path, name }) => [path, name]))]
    .filter(([path]) => objectsIn(files.get(path) ?? '').every(({ kind }) => kind === 'ExternalSecret'))
    .map(([path, name]) => fileTemplate(path, name))
    // An app's other manifests could have that name too.
    .filter((name) => !/^\{app\}\.ya?ml$/.test(name));
  const isUsual = (name: string): boolean =>
    names.indexOf(name) !== names.lastIndexOf(name) || /^(?:es|(?:external-?)?secrets?)\.ya?ml$/i.test(name);
  return mostCommon(names.filter(isUsual)) ?? 'externalsecret.yaml';
}

/** A file can be named after its object, or start with the name of its app's directory. */
function fileTemplate(path: string, name: string): string {
  const [file, app] = [basename(path), basename(dirname(path))];
  return file.includes(name) || !file.startsWith(`${app}-`)
    ? file.replace(name, '{app}')
    : file.replace(app, '{app}');
}
