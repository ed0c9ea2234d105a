/** Starts a chart for a new app, if an ApplicationSet deploys one chart from each directory. */

import { basename, dirname, join } from 'node:path/posix';
import { isInside } from './built-paths.ts';
import type { TextFile } from './kustomization.ts';
import type { RepositorySnapshot } from './manifests.ts';

/** Returns the files that make `folder` the `templates` directory of a chart. Empty unless that is needed and enough. */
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
  // Helm fails if a value file is missing. Only those in the chart's own directory are created.
  const own = valueFiles.filter((path) => isInside(root, path) && !path.includes('{{'));
  const shared = valueFiles.filter((path) => !own.includes(path));
  const texts = await Promise.all(shared.map((path) => snapshot.repository.readFile(path)));
  if (texts.includes(undefined)) return [];
  return [
    {
      path: join(root, 'Chart.yaml'),
      text: `apiVersion: v2\nname: ${JSON.stringify(basename(root))}\nversion: 0.1.0\n`,
    },
    ...own.map((path) => ({ path, text: '{}\n' })),
  ];
}
