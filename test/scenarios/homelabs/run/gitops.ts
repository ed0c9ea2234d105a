/** Starts the mock Git host with a generated repository. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { accounts, gitHostSeed } from '../../../../playground/git-host/seed.ts';
import { type GitHostStandIn, startGitHost } from '../../../../playground/git-host/stand-in.ts';
import type { ReadTree } from '../../../../playground/kubernetes/flux/build.ts';
import { people } from '../../../../playground/slack/seed.ts';
import { treesOf } from '../../../../playground/world.ts';
import { type Repository, repositoryName } from '../generate/repository.ts';
import { clock } from './time.ts';

export interface GitOps {
  readonly host: GitHostStandIn;
  readonly trees: ReadTree;
  /** The bot's sections `git` and `gitops`. */
  readonly configuration: object;
}

/** `owners` has each Slack user's accounts on the host. The token's file goes into `folder`. */
export async function startGitOps(
  { files, paths }: Repository,
  owners: Readonly<Record<string, readonly string[]>>,
  folder: string,
): Promise<GitOps> {
  const host = await startGitHost({
    now: clock.now,
    seed: { ...gitHostSeed, repository: repositoryName, files },
  });
  const file = join(folder, 'git-token');
  await writeFile(file, host.botToken);
  const git = {
    host: 'github',
    address: host.url,
    repository: host.repository,
    pollSeconds: 2,
    auth: { token: { file } },
    people: { [people.admin]: [accounts.admin], ...owners },
  };
  return { host, trees: treesOf(host), configuration: { git, gitops: { paths } } };
}
