/** Finds the source commit behind a rendered commit that a merge or a squash has promoted. */

import { join } from 'node:path/posix';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { parseYaml } from '../../core/formats/yaml.ts';
import { RepoPath } from '../../core/names/git.ts';
import { CommitId } from '../../core/names/names.ts';
import type { CommitToApply } from '../../core/ports/deployer.ts';
import type { Application, ApplicationSource } from './objects.ts';

/** The file that the hydrator writes next to the rendered manifests. */
const HydratorMetadata = z.object({ drySha: CommitId });

export type ResolveSources = (application: Application) => Promise<readonly ApplicationSource[]>;

/** Returns a function that fills in the commits that the status can't tell. One that Git can't tell stays unknown. */
export function promotedSources({ readFile }: CommitToApply, call: Call): ResolveSources {
  const known = new Map<string, CommitId | undefined>();
  async function sourceOf(directory: string, rendered: CommitId | undefined): Promise<CommitId | undefined> {
    const path = RepoPath.safeParse(join(directory, 'hydrator.metadata')).data;
    if (rendered === undefined || path === undefined || readFile === undefined) return undefined;
    const key = `${rendered} ${path}`;
    try {
      if (!known.has(key)) known.set(key, parseSourceCommit(await readFile(path, rendered, call)));
    } catch (error) {
      if (!isRecoverable(error, call)) throw error;
    }
    return known.get(key);
  }
  return async ({ sources, promotion }) => {
    const [source] = sources;
    if (promotion === undefined || source === undefined) return sources;
    const compared = source.compared ?? (await sourceOf(promotion.path, promotion.compared));
    const attempted = source.attempted ?? (await sourceOf(promotion.path, promotion.attempted));
    return [{ ...source, compared, attempted }];
  };
}

function parseSourceCommit(text = ''): CommitId | undefined {
  return HydratorMetadata.safeParse(parseYaml(text).documents[0]?.value).data?.drySha;
}
