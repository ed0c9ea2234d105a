/** Publishes two releases of Chatelaine as a user does without a registry: a chart in Git, and an image. */

import { join } from 'node:path';
import { importBotImage } from '../../pods/bot-image.ts';
import { git, makeBareRepository } from '../../servers/bare-repository.ts';
import { readChartFiles } from '../../servers/chart.ts';
import type { Gitea } from '../../servers/gitea.ts';
import type { Platform } from '../platform.ts';

/** The commit of the release that the test upgrades from. */
export const previousCommit = 'd230efe7f';

/** The answers to `init` that select a release. */
export interface Release {
  readonly chart: string;
  readonly chartRevision: string;
  readonly image: string;
}

export async function publishReleases(platform: Platform, gitea: Gitea, previousProgram: string) {
  const source = await makeBareRepository(join(platform.processes.folder, 'chatelaine.git'));
  const oldFiles = await readPreviousChart();
  const oldCommit = await source.commit('main', 'The previous release', oldFiles);
  const newCommit = await source.commit('main', 'This release', {
    ...Object.fromEntries(Object.keys(oldFiles).map((path) => [path, null])),
    ...(await readChartFiles()),
  });
  const { path, url: chart } = await gitea.push('chatelaine', source.folder);
  await gitea.admin.need('PATCH', `repos/${path}`, { private: false });
  const { repository, tag } = await importBotImage(oldCommit, previousProgram);
  const previous: Release = { chart, chartRevision: oldCommit, image: `${repository}:${tag}` };
  const current: Release = { chart, chartRevision: newCommit, image: platform.answers.image };
  return { previous, current };
}

async function readPreviousChart(): Promise<Readonly<Record<string, string>>> {
  const here = (...args: readonly string[]) =>
    git(['-C', join(import.meta.dirname, '../../../..'), '-c', 'safe.directory=*', ...args]);
  const paths = (await here('ls-tree', '-r', '--name-only', previousCommit, 'manifests/chart')).trim();
  const files = paths
    .split('\n')
    .map(async (path) => [path, await here('show', `${previousCommit}:${path}`)]);
  return Object.fromEntries(await Promise.all(files));
}
