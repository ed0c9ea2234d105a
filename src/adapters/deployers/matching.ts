/** Matches files and objects to Flux Kustomizations and Argo CD Applications, where both follow the same rules. */

import { isInside } from '../../core/directories.ts';
import type { AppliedObject, Applier, DeployCoverage, DeployUnit } from '../../core/ports/deployer.ts';

type BuiltPaths = Pick<DeployUnit, 'path' | 'components'>;

export function isSameAppliedObject(one: AppliedObject, other: AppliedObject): boolean {
  return (['name', 'namespace', 'kind', 'group'] as const).every((field) => one[field] === other[field]);
}

export function isAppliedSecret({ group, kind }: AppliedObject): boolean {
  return group === '' && kind === 'Secret';
}

/** Whether the directory is the unit's own path, or one of its kustomize components. */
export function buildsDirectory({ path, components = [] }: BuiltPaths, directory: string): boolean {
  return path === directory || components.includes(directory);
}

/** Returns the units with the longest path that contains the file, in their original order. */
export function closestUnits<Unit extends BuiltPaths>(units: readonly Unit[], file: string): readonly Unit[] {
  const containing = units.filter(({ path }) => isInside(path, file));
  const longest = Math.max(...containing.map(({ path }) => path.length));
  return containing.filter(({ path }) => path.length === longest);
}

/** The result for a directory that two units apply, so that the bot can't tell which one to follow. */
export function appliedTwice(first: string, second: string, directory: string): DeployCoverage {
  return { state: 'uncovered', why: `${first} and ${second} both apply ${directory || 'the root'}` };
}

/** Returns the first of an object's appliers, with all the others as its `otherAppliers`. */
export function firstApplier(appliers: readonly Applier[]): Applier | undefined {
  const [first, ...otherAppliers] = appliers.flatMap(({ otherAppliers = [], ...applier }) => [
    applier,
    ...otherAppliers,
  ]);
  return first === undefined || otherAppliers.length === 0 ? first : { ...first, otherAppliers };
}
