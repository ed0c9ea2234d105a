/** Finds the file in the repository where an object belongs. */

import { basename, dirname, join } from 'node:path/posix';
import { isFault } from '../../core/errors.ts';
import { formatObjectName, type ObjectName, ResourceName } from '../../core/names.ts';
import {
  type ApplyingKustomization,
  appliedObject,
  bootstrapFolder,
  type Category,
  type CoveringKustomization,
  configuredPath,
  type ManifestSettings,
  type ObjectInGit,
  planRefused,
  type RepositorySnapshot,
} from './manifests.ts';
import { otherClusterNotes } from './references.ts';
import {
  checkPlace,
  cleanPath,
  isSameObject,
  type LocatedObject,
  requireObject,
  type Survey,
  sharedWith,
  surveyAround,
} from './survey.ts';
import { isRecord, plainDocuments } from './yaml.ts';

/*
 * The location chosen for a new object's file.
 */

export interface Site {
  readonly survey: Survey;
  readonly path: string;
  readonly notes: readonly string[];
}

/**
 * Chooses the location for a new object. Throws manifest-refused if the object would get a different name or
 * namespace there.
 */
export async function findSite(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { category, target }: { readonly category: Category; readonly target: ObjectName },
): Promise<Site> {
  const isForFlux = category === 'bootstrap' && (await isNeededByFlux(snapshot, target));
  const { folder, builtBy, notes } = isForFlux
    ? { folder: bootstrapFolder, notes: [appliedByHandNote] }
    : await chooseFolder(settings, snapshot, { category, target });
  const file = isForFlux ? `${target.name}.sops.yaml` : basename(configuredPath(settings, category, target));
  const preferred = join(folder, file);
  const survey = await surveyAround(snapshot, preferred, target, builtBy);
  checkPlace(survey, target);
  const path = await freePath(survey, preferred, target);
  return { survey, path, notes: [...notes, ...(await otherClusterNotes(snapshot, path))] };
}

const appliedByHandNote =
  'Flux needs this Secret before it can apply anything, so a person applies the file. How is shown after the merge.';

/** The names that `flux bootstrap` and common cluster templates give to the keys that Flux needs to start. */
const firstKeys = /^(?:.+-)?(?:deploy-key|sops-age|sops-gpg)$/;

async function isNeededByFlux(snapshot: RepositorySnapshot, target: ObjectName): Promise<boolean> {
  if (target.namespace === 'flux-system' && firstKeys.test(target.name)) return true;
  return (await snapshot.neededBy(target)).length > 0;
}

/**
 * Chooses the configured directory if it exists, or else the directory of the app that the name starts with:
 * `jellyfin-db` goes next to the files of `jellyfin`. If several apps match, the longest name wins.
 */
async function chooseFolder(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { category, target }: { readonly category: Category; readonly target: ObjectName },
): Promise<AppFolder & { readonly notes: readonly string[] }> {
  for (const app of beginningsOf(target)) {
    const configured = dirname(configuredPath(settings, category, app));
    const isThere = (await snapshot.repository.listFolder(configured)) !== undefined;
    const found = isThere ? { folder: configured } : await folderOfApp(snapshot, app);
    if (found === undefined) continue;
    const isOwn = app.name === target.name;
    return {
      ...found,
      notes: isOwn
        ? []
        : [`${target.name} has no folder of its own, so this goes to that of ${app.name}: ${found.folder}.`],
    };
  }
  return { folder: dirname(configuredPath(settings, category, target)), notes: [] };
}

/** Returns a name's prefixes, longest first: `jellyfin-db-backup`, `jellyfin-db`, `jellyfin`. */
function beginningsOf({ namespace, name }: ObjectName): readonly ObjectName[] {
  const parts = name.split('-');
  return parts
    .map((_, at) => ResourceName.safeParse(parts.slice(0, parts.length - at).join('-')).data)
    .flatMap((each) => (each === undefined ? [] : [{ namespace, name: each }]));
}

/** The kinds of object that define an app. Those most likely to have the app's exact name come first. */
const appKinds = [
  { kind: 'HelmRelease', group: 'helm.toolkit.fluxcd.io' },
  { kind: 'Deployment', group: 'apps' },
  { kind: 'StatefulSet', group: 'apps' },
  { kind: 'Cluster', group: 'postgresql.cnpg.io' },
];

interface AppFolder {
  readonly folder: string;
  /** The Flux Kustomization known to build the directory. Its own path may be elsewhere, if clusters share a base. */
  readonly builtBy?: CoveringKustomization;
}

/** Finds the directory of the file from which Flux applied the app with this name. */
async function folderOfApp(snapshot: RepositorySnapshot, app: ObjectName): Promise<AppFolder | undefined> {
  for (const { kind, group } of appKinds) {
    const applied = await snapshot.appliedBy({ kind, group, ...app });
    if (applied?.covering === undefined) continue;
    const survey = await surveyAround(snapshot, join(applied.covering.path, '_'), app, applied.covering);
    const file = survey.files.find(
      ({ component, objects }) =>
        component === undefined && objects.some((each) => isSameObject(survey, each, kind, app)),
    );
    if (file !== undefined) return { folder: dirname(file.path), builtBy: applied.covering };
  }
  return undefined;
}

/**
 * Returns the configured path or, if that is taken, a free name next to it: `externalsecret-jellyfin.yaml`,
 * `…-2.yaml`.
 */
async function freePath(survey: Survey, preferred: string, { name }: ObjectName): Promise<string> {
  const file = preferred.slice(preferred.lastIndexOf('/') + 1);
  const at = file.search(/(?:\.sops)?\.ya?ml$/);
  const [stem, ending] = [file.slice(0, at), file.slice(at)];
  const names = [
    file,
    `${stem}-${name}${ending}`,
    ...[2, 3, 4, 5].map((each) => `${stem}-${name}-${each}${ending}`),
  ];
  for (const each of names) {
    const path = join(survey.folder, each);
    if ((await survey.repository.readFile(path)) === undefined) return path;
  }
  throw planRefused({
    code: 'manifest-exists',
    doing: `looking for a place in ${survey.folder}`,
    wrong: `${preferred} and the names next to it are taken`,
    next: 'Set gitops.paths in the configuration to another place.',
  });
}

export interface Located {
  readonly survey: Survey;
  readonly found: LocatedObject;
}

const categoriesByKind: Readonly<Record<ObjectInGit['kind'], readonly Category[]>> = {
  Cluster: ['application', 'infrastructure'],
  ExternalSecret: ['application', 'infrastructure'],
  Certificate: ['certificate'],
  Secret: ['bootstrap'],
  File: [],
};

/**
 * Finds the file of an existing object. It searches the Flux Kustomization that applied the object before the
 * configured paths, because few objects are named after their directory. Throws manifest-missing, with the reason.
 */
export async function locate(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ObjectInGit,
): Promise<Located> {
  const { kind, target, path: known } = name;
  const applied = await snapshot.appliedBy(appliedObject(name));
  const configured = new Set(categoriesByKind[kind].map((each) => configuredPath(settings, each, target)));
  if (kind === 'Secret') configured.add(join(bootstrapFolder, '_'));
  const searches = [
    ...(known === undefined ? [] : [() => surveyAround(snapshot, known, target)]),
    ...(applied?.covering === undefined
      ? []
      : [() => surveyAround(snapshot, join(applied.covering?.path ?? '', '_'), target, applied.covering)]),
    ...[...configured].map((path) => () => surveyAround(snapshot, path, target)),
  ];
  let missing: unknown;
  for (const search of searches) {
    const survey = await search();
    try {
      return { survey, found: requireObject(survey, name) };
    } catch (error) {
      if (!isFault(error, 'manifest-missing')) throw error;
      missing ??= error;
    }
  }
  throw applied === undefined ? missing : madeElsewhere(name, applied);
}

/** Like `locate`, but throws manifest-not-editable if the file is shared, because an edit would affect other apps. */
export async function locateOwn(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ObjectInGit,
): Promise<Located> {
  const located = await locate(settings, snapshot, name);
  const { file } = located.found;
  const shared = await sharedWith(snapshot, located.survey, file);
  if (shared === undefined) return located;
  throw planRefused({
    code: 'manifest-not-editable',
    doing: `changing ${file.path}`,
    wrong: `${shared}, and each would change`,
    next: `Change it in a pull request of your own, if all of them should. Otherwise give ${formatObjectName(name.target)} a secret of its own with /secret new.`,
  });
}

/**
 * Finds an encrypted file that isn't a Kubernetes object: the name `talos/talsecret` maps to
 * `talos/talsecret.sops.yaml`.
 */
export async function findEncryptedFile(
  { repository }: RepositorySnapshot,
  { namespace, name }: ObjectName,
): Promise<string | undefined> {
  const path = `${namespace}/${name}.sops.yaml`;
  const text = await repository.readFile(path);
  const [file] = text === undefined ? [] : (plainDocuments(text) ?? []);
  return isRecord(file) && isRecord(file['sops']) && !('kind' in file) ? path : undefined;
}

function madeElsewhere({ kind, target }: ObjectInGit, applied: ApplyingKustomization): Error {
  const { source, covering } = applied;
  const kustomization = `the Kustomization ${formatObjectName(applied)} applies it`;
  const [wrong, next] =
    covering === undefined
      ? [
          `${kustomization} from ${source ?? 'elsewhere'}, which doesn’t follow this branch of this repository`,
          source?.startsWith('OCIRepository ') === true
            ? 'If that is packed from this repository, git.artifacts of the configuration says so. Otherwise change it where it is kept.'
            : 'Change it where that is kept.',
        ]
      : [
          `${kustomization}, and no file that it builds has this name: a generator, a patch or a variable makes it`,
          `Look for those in ${cleanPath(covering.path) || 'the root'}, and change it by hand, in a pull request of your own.`,
        ];
  return planRefused({
    code: 'manifest-missing',
    doing: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    wrong,
    next,
  });
}
