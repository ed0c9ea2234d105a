/** Scores a site by how many of the existing apps would be where they are, if they had been placed in the same way. */

import type { Score } from '../../../core/leave-one-out.ts';
import { templatePattern } from '../../../core/names/path-templates.ts';
import { releaseName } from '../../../setup/release.ts';
import { isApplication, isWorkload } from './applied.ts';
import type { Site } from './site.ts';
import { type ClassifiedUnit, isInfrastructure } from './unit-roles.ts';

export function scoreSite({ path, namespace }: Site, units: readonly ClassifiedUnit[]): Score {
  const isFile = /\.ya?ml$/.test(path);
  const apps = isFile ? applicationFiles(units) : workloadFolders(units);
  const segments = path.split('/');
  const at = segments.findIndex((each) => each.includes(releaseName) || each === namespace);
  if (at < 0 || apps.length === 0) return { matches: 0, total: 0 };
  // Apps differ in what is inside their directories, so only the path up to the first name is compared.
  const start = templatePattern([...segments.slice(0, at), '{app}'].join('/'));
  const isAlike = (place: string): boolean => start.test(place.split('/', at + 1).join('/'));
  // The bot belongs with the apps, unless the repository only has infrastructure.
  const others = apps.filter((places) => !places.some(isInfrastructure));
  const compared = others.length > 1 ? others : apps;
  return { matches: compared.filter((places) => places.some(isAlike)).length, total: compared.length };
}

/** An app has several places if it is built from a base. */
type Places = readonly string[];

function applicationFiles(units: readonly ClassifiedUnit[]): readonly Places[] {
  return units.flatMap(({ objects }) => objects.filter(isApplication).map(({ path }) => [path]));
}

function workloadFolders(units: readonly ClassifiedUnit[]): readonly Places[] {
  return units.flatMap(({ unit, role, objects, files }): readonly Places[] => {
    if (role === 'app') return objects.some(isWorkload) || unit.id.kind !== undefined ? [[unit.path]] : [];
    const paths = new Set(
      objects.filter((each) => isWorkload(each) && each.namespace !== 'flux-system').map(({ path }) => path),
    );
    return files
      .filter(({ path }) => paths.has(path))
      .map(({ path, via = [] }) => [path, ...via.map((each) => `${each}/_`)]);
  });
}
