/** Chooses where the file for a new object goes. */

import { basename, dirname, join } from 'node:path/posix';
import type { ObjectName } from '../../core/names.ts';
import { ResourceName } from '../../core/names.ts';
import type { DeployUnit } from '../../ports/deployer.ts';
import { planRefused } from './errors.ts';
import { isSameObject } from './find-object.ts';
import type { Category, ManifestSettings, RepositorySnapshot } from './manifests.ts';
import { bootstrapFolder, configuredPath } from './manifests.ts';
import { otherClusterNotes } from './other-clusters.ts';
import type { Survey } from './survey.ts';
import { checkPlace, surveyAround } from './survey.ts';

/** The location chosen for a new object's file. */
export interface Placement {
  readonly survey: Survey;
  readonly path: string;
  readonly notes: readonly string[];
}

/**
 * Chooses the location for a new object. Throws manifest-refused if the object would get a different name or
 * namespace there.
 */
export async function choosePlacement(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { category, target }: { readonly category: Category; readonly target: ObjectName },
): Promise<Placement> {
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
  'Flux needs this Secret before it can apply anything, so you must apply the file manually. Chatelaine shows the command after the merge.';

/** The names that `flux bootstrap` and common cluster templates give to the keys that Flux needs to start. */
const fluxKeyNames = /^(?:.+-)?(?:deploy-key|sops-age|sops-gpg)$/;

async function isNeededByFlux(snapshot: RepositorySnapshot, target: ObjectName): Promise<boolean> {
  if (target.namespace === 'flux-system' && fluxKeyNames.test(target.name)) return true;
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
  for (const app of namePrefixes(target)) {
    const configured = dirname(configuredPath(settings, category, app));
    const isThere = (await snapshot.repository.listFolder(configured)) !== undefined;
    const found = isThere ? { folder: configured } : await folderOfApp(snapshot, app);
    if (found === undefined) continue;
    const isOwn = app.name === target.name;
    return {
      ...found,
      notes: isOwn
        ? []
        : [
            `${target.name} has no directory of its own, so the file goes in the directory of ${app.name}: ${found.folder}.`,
          ],
    };
  }
  return { folder: dirname(configuredPath(settings, category, target)), notes: [] };
}

/** Returns a name's prefixes, longest first: `jellyfin-db-backup`, `jellyfin-db`, `jellyfin`. */
function namePrefixes({ namespace, name }: ObjectName): readonly ObjectName[] {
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
  readonly builtBy?: DeployUnit;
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
    doing: `choosing a file name in ${survey.folder}`,
    wrong: `${preferred} and its alternative names already exist`,
    next: 'Set gitops.paths in the configuration to a different location.',
  });
}
