/** Starts a chart for a new app, if an ApplicationSet deploys one chart from each directory. */

import { basename, dirname, join } from 'node:path/posix';
import { isInside } from '../../../core/directories.ts';
import type { DeployUnit } from '../../../core/ports/deployer.ts';
import type { TextFile } from '../../../repository/kustomization.ts';
import type { RepositorySnapshot } from '../../../repository/manifests.ts';

/**
 * Returns the Chart.yaml and value files that turn the parent of `folder`, a `templates` directory, into a new chart.
 * Empty if the parent already exists, if no ApplicationSet would deploy it as a chart, or if a required value file
 * outside the chart is missing.
 */
export async function newChartFiles(
  snapshot: RepositorySnapshot,
  folder: string,
): Promise<readonly TextFile[]> {
  const root = dirname(folder);
  if (basename(folder) !== 'templates' || (await snapshot.repository.listFolder(root)) !== undefined)
    return [];
  const unit = await snapshot.covering(join(folder, '_'));
  if (unit?.id.kind !== 'ApplicationSet' || unit.path !== root) return [];
  const { tool, valueFiles = [] } = unit;
  if (tool !== 'auto' && tool !== 'helm') return [];
  // Helm fails if a value file is missing. The bot creates those in the chart's own directory, but all others must
  // already exist.
  const files = chartFiles(unit);
  const shared = valueFiles.filter((path) => files.every((each) => each.path !== path));
  const texts = await Promise.all(shared.map((path) => snapshot.repository.readFile(path)));
  return texts.includes(undefined) ? [] : files;
}

/** The Chart.yaml of a new chart, and the empty value files in its own directory. */
export function chartFiles({ path: root, valueFiles = [] }: DeployUnit): readonly TextFile[] {
  const own = valueFiles.filter((path) => isInside(root, path) && !path.includes('{{'));
  return [chartFile(root), ...own.map((path) => ({ path, text: '{}\n' }))];
}

export function chartFile(root: string): TextFile {
  return {
    path: join(root, 'Chart.yaml'),
    text: `apiVersion: v2\nname: ${JSON.stringify(basename(root))}\nversion: 0.1.0\n`,
  };
}

/** Returns the parent of a `templates` directory, and any other directory unchanged. */
export function chartRootOf(folder: string): string {
  return basename(folder) === 'templates' ? dirname(folder) : folder;
}
