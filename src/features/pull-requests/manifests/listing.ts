/** Keeps the kustomization file consistent with a file that a plan adds or removes. */

import { basename, dirname, join, relative } from 'node:path/posix';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import { describeUnit, isFluxUnit } from '../../../repository/build-tool.ts';
import {
  addResource,
  openKustomization,
  removeResource,
  type TextFile,
} from '../../../repository/kustomization.ts';
import type { PlannedFile } from '../../../repository/manifests.ts';
import type { Survey } from '../../../repository/survey.ts';

export interface Listing {
  readonly files: readonly PlannedFile[];
  readonly notes: readonly string[];
}

/** Ensures that the deployer builds a new file, by adding it to the kustomization file if there is one. */
export function listFile(survey: Survey, path: string): Listing {
  const { kustomization, covering, folder, isInChart } = survey;
  if (isInChart && covering === undefined) return { files: [], notes: [] };
  if (kustomization !== undefined) {
    const text = addResource(kustomization, resourceEntry(kustomization, path));
    return {
      files: text === kustomization.text ? [] : [{ path: kustomization.path, text }],
      notes: dirname(kustomization.path) === folder ? [] : [listedAboveNote(survey, kustomization)],
    };
  }
  if (covering !== undefined) return newDirectoryListing(survey, covering, path);
  return {
    files: [],
    notes: [
      `${folder} has no kustomization.yaml and doesn’t appear to be deployed. Make sure that the new file gets applied.`,
    ],
  };
}

/** The kustomization file of a new directory that an ApplicationSet picks up. */
export function generatedKustomization(file: string): TextFile {
  const text = `apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources:\n  - ${basename(file)}\n`;
  return { path: join(dirname(file), 'kustomization.yaml'), text };
}

function newDirectoryListing({ tool }: Survey, unit: DeployUnit, path: string): Listing {
  if (unit.id.kind !== 'ApplicationSet') return { files: [], notes: [] };
  // Tell the reviewer if Argo CD will create the namespace, because it would create a misspelled one too.
  const namespace =
    unit.createsNamespace === true && unit.defaultNamespace !== undefined
      ? ` The Application will create the namespace ${unit.defaultNamespace} if it doesn’t exist.`
      : '';
  return {
    files: tool === 'kustomize' ? [generatedKustomization(path)] : [],
    notes: [`${describeUnit(unit)} will generate a new Application for ${unit.path}.${namespace}`],
  };
}

/**
 * Warns that a file is listed in the kustomization file of a parent directory. Threat: if the file's own directory
 * later gets its own deploy unit, two units would apply the same object and keep overwriting each other.
 */
function listedAboveNote({ folder, covering }: Survey, { path }: TextFile): string {
  const unit = covering && (isFluxUnit(covering) ? 'Flux Kustomization' : 'Application');
  const change =
    unit === undefined ? 'deploy the directory separately' : `give the directory its own ${unit}`;
  return `${folder} has no kustomization.yaml, so an entry for the new manifest was added to ${path}. Remove that entry if you later ${change}.`;
}

/** Returns a file's path relative to the kustomization file's directory. */
export function resourceEntry(kustomization: TextFile, path: string): string {
  return relative(dirname(kustomization.path), path);
}

/** The kustomization fields, besides `resources`, that produce objects. */
const otherSources = [
  'components',
  'configMapGenerator',
  'secretGenerator',
  'helmCharts',
  'generators',
  'bases',
  'crds',
];

/**
 * Removes a file from its kustomization file. Returns undefined if nothing would be left to build, because
 * Flux and Argo CD don't apply an empty build, and so would never delete the object.
 */
export function unlistFile(survey: Survey, path: string, hasDependencies: boolean): Listing | undefined {
  const { kustomization, built, files, tool } = survey;
  // A chart has no list of files to update. It only must not become empty, so it needs another template or a
  // dependency.
  if (tool === 'helm' && (built.length > 1 || hasDependencies)) return { files: [], notes: [] };
  if (kustomization === undefined) {
    const others = files.filter((each) => each.path !== path && each.objects.length > 0);
    return others.length === 0 ? undefined : { files: [], notes: [] };
  }
  const { entries, plain } = openKustomization(kustomization);
  const text = removeResource(kustomization, resourceEntry(kustomization, path));
  if (text === kustomization.text) {
    return {
      files: [],
      notes: [`${kustomization.path} doesn’t list ${path}. Check whether another kustomization does.`],
    };
  }
  if (entries.length === 1 && !otherSources.some((each) => each in plain)) return undefined;
  return { files: [{ path: kustomization.path, text }], notes: [] };
}
