/** Chooses the directory and the file name for new ExternalSecrets, by how well they predict the existing ones. */

import { dirname } from 'node:path/posix';
import type { Score } from '../../../core/leave-one-out.ts';
import { templatePattern } from '../../../core/names/path-templates.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import {
  directoryPattern,
  isRepeatedName,
  learnDirectories,
  learnFileNames,
  type SecretFile,
} from '../../../repository/naming/files.ts';
import { objectsIn } from '../../../repository/survey.ts';
import { objectsOfKind } from './applied.ts';
import type { SiteContext } from './site.ts';

export interface SecretFiles {
  /** A directory pattern. Undefined if neither the apps nor the secrets show one. */
  readonly appDirectory: string | undefined;
  /** A file name, which may contain `{app}`. */
  readonly secretFile: string;
  /** How many ExternalSecrets are in such a directory. */
  readonly score: Score;
}

/** `ofApps` is the pattern of the apps' own directories. It is kept unless far more secrets are somewhere else. */
export function learnSecretFiles(context: SiteContext, ofApps: string | undefined): SecretFiles {
  const secrets = deployedSecrets(context);
  const matching = (pattern: string | undefined): readonly SecretFile[] => {
    const expression = templatePattern(pattern ?? '');
    return secrets.filter(({ path }) => pattern !== undefined && expression.test(dirname(path)));
  };
  const [learned] = learnDirectories(secrets, (each) => [directoryPattern(each)]).rank([]);
  const isShared = ({ path }: SecretFile): boolean => dirname(path) === learned;
  const support = (found: readonly SecretFile[]): number =>
    uniqueBy(found, ({ path, namespace }) => `${namespace}:${dirname(path)}`).length;
  // `apps/{app}` also matches a shared `apps/secrets`, which is no evidence for it.
  const withApps = support(matching(ofApps).filter((each) => !isShared(each)));
  const isElsewhere = context.units.length > 0 && support(matching(learned)) > Math.max(1, 2 * withApps);
  const appDirectory = isElsewhere ? learned : ofApps;
  const inPlace = matching(appDirectory);
  return {
    appDirectory,
    secretFile: usualName(context, inPlace.length > 0 ? inPlace : secrets, appDirectory),
    score: { matches: inPlace.length, total: secrets.length },
  };
}

/** Returns all ExternalSecrets in the repository if it isn't known which ones this cluster gets. */
function deployedSecrets({ checkout, units }: SiteContext): readonly SecretFile[] {
  const namespaces = new Map(
    units.flatMap(({ files, unit }) =>
      files
        .filter(({ component }) => component === undefined)
        .map(({ path, namespace }) => [path, { namespace, default: unit.defaultNamespace }] as const),
    ),
  );
  return objectsOfKind(checkout.files, 'ExternalSecret')
    .filter(({ path }) => units.length === 0 || namespaces.has(path))
    .map(({ path, name, namespace }) => {
      const built = namespaces.get(path);
      return { path, name, namespace: built?.namespace ?? namespace ?? built?.default ?? '' };
    });
}

function usualName({ checkout }: SiteContext, secrets: readonly SecretFile[], directory = '{app}'): string {
  const isAlone = ({ path }: SecretFile): boolean =>
    objectsIn(checkout.files.get(path) ?? '').every(({ kind }) => kind === 'ExternalSecret');
  const alone = secrets.filter(isAlone);
  const isUsable = (name: string): boolean => {
    // An app's other manifests could have the app's name too.
    if (name.includes('{')) return !directory.includes('{') || !/^\{app\}\.ya?ml$/.test(name);
    return /^(?:es|(?:external-?)?secrets?)\.ya?ml$/i.test(name) || isRepeatedName(name, alone);
  };
  const names = learnFileNames(alone).rank([]);
  return names.map((name) => name.replace(/\{\w+\}/, '{app}')).find(isUsable) ?? 'externalsecret.yaml';
}
