/** Predicts the Application that an ApplicationSet will generate for a new directory. */

import { isInside } from '../../core/directories.ts';
import { matchesSegments } from '../../core/directory-filter.ts';
import type { DeployUnit, GitLocation } from '../../core/ports/deployer.ts';
import type { Application, ApplicationSet, ApplicationSpec, Destination, GitGenerator } from './objects.ts';
import { tracksBranch, unitsOf } from './units.ts';

export interface LocalObjects {
  /** Only the Applications that deploy to this cluster. */
  readonly applications: readonly Application[];
  readonly sets: readonly ApplicationSet[];
  readonly isLocal: (destination: Destination) => boolean;
}

/**
 * Predicts the Application sources that will build a path once its directory exists in Git. An ApplicationSet is
 * skipped if the bot can't predict what it generates.
 */
export function futureUnits(objects: LocalObjects, location: GitLocation): readonly DeployUnit[] {
  return objects.sets.flatMap((set) =>
    set.generators
      .filter((generator) => tracksBranch(generator, location))
      .flatMap((generator) => {
        const folders = foldersOf(location.path).filter((folder) => isGenerated(generator, folder));
        if (folders.length === 0 || !isPredictable(objects, set, generator)) return [];
        const id = { kind: 'ApplicationSet', namespace: set.namespace, name: set.name } as const;
        return folders.flatMap((folder) => unitsOf(id, render(set.template, folder), location));
      })
      .filter(({ path }) => !path.includes('{{') && isInside(path, location.path)),
  );
}

/**
 * Lists the directories on a path, outermost first. The last segment is treated as a directory unless it looks like a
 * file name.
 */
function foldersOf(path: string): readonly string[] {
  const segments = path.split('/');
  const count = /^[A-Za-z0-9][\w-]*$/.test(segments.at(-1) ?? '') ? segments.length : segments.length - 1;
  return Array.from({ length: count }, (_, index) => segments.slice(0, index + 1).join('/'));
}

/**
 * Whether a Git generator creates an Application for this directory. A matching `exclude` pattern always prevents
 * that, wherever it is in the list.
 */
function isGenerated({ directories }: GitGenerator, folder: string): boolean {
  const matching = directories.filter(({ path }) => matchesSegments(path, folder));
  return matching.length > 0 && matching.every(({ exclude }) => !exclude);
}

/**
 * Whether the bot can predict the Application that the ApplicationSet will generate for a new directory. It never can
 * if several sources have a templated path or value file. Otherwise, one of these must hold:
 * - The template targets this cluster, and no other setting (such as a `templatePatch`) affects the result.
 * - The set has already generated an Application for this cluster, with a path that matches the template.
 */
function isPredictable(
  { applications, isLocal }: LocalObjects,
  { namespace, name, template, isPatched }: ApplicationSet,
  generator: GitGenerator,
): boolean {
  if (needsSeveralPaths(template)) return false;
  if (!generator.isCombined && !isPatched && isLocal(template.destination)) return true;
  return applications
    .filter((each) => each.namespace === namespace && each.generatedBy === name)
    .flatMap(({ sources }) => sources.flatMap(({ path }) => path ?? []))
    .some((path) =>
      foldersOf(`${path}/_`).some(
        (folder) =>
          isGenerated(generator, folder) &&
          render(template, folder).sources.some((each) => each.path === path),
      ),
    );
}

/**
 * Whether more than one of the template's sources has a templated path or value file. The bot makes no prediction for
 * such a template: if it added files for only one of those sources, the generated Application would fail to build.
 */
function needsSeveralPaths({ sources }: ApplicationSpec): boolean {
  const varying = sources.filter(({ path = '', valueFiles }) =>
    [path, ...valueFiles].some((each) => each.includes('{{')),
  );
  return varying.length > 1;
}

/**
 * Fills in the template's path parameters for one directory, as the Git generator would. Any other `{{…}}` expression
 * is left in place, so the bot can't use a field that contains one.
 */
function render(template: ApplicationSpec, folder: string): ApplicationSpec {
  const fill = (text: string | undefined): string | undefined =>
    text?.replaceAll(/\{\{([^{}]*)\}\}/g, (whole, name: string) => parameter(name.trim(), folder) ?? whole);
  return {
    ...template,
    destination: { ...template.destination, namespace: fill(template.destination.namespace) },
    sources: template.sources.map((source) => ({
      ...source,
      path: fill(source.path),
      kustomizeNamespace: fill(source.kustomizeNamespace),
      releaseName: fill(source.releaseName),
      valueFiles: source.valueFiles.map((file) => fill(file) ?? file),
    })),
  };
}

/**
 * Returns the value of a Git generator's path parameter for a directory, or undefined for any other expression.
 * Supports both of Argo CD's template syntaxes: `path.basename` and `path[1]`, or `.path.basename` and `index
 * .path.segments 1`.
 */
function parameter(name: string, folder: string): string | undefined {
  const segments = folder.split('/');
  const [, plain, indexed] = /^(?:path\[(\d+)\]|index +\.path\.segments +(\d+))$/.exec(name) ?? [];
  if ((plain ?? indexed) !== undefined) return segments[Number(plain ?? indexed)];
  if (name === 'path' || name === '.path.path') return folder;
  if (/^\.?path\.basename$/.test(name)) return segments.at(-1);
  if (!/^\.?path\.basenameNormalized$/.test(name)) return undefined;
  return segments
    .at(-1)
    ?.toLowerCase()
    .replaceAll(/[^a-z0-9.-]/g, '-');
}
