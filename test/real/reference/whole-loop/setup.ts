/** Builds a cluster that Flux deploys from Gitea, and runs `init` in the user's clone. Nothing is committed yet. */

import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Document, parseDocument } from 'yaml';
import { giveFluxAgeKey, type HostedRepository, hostRepository } from '../../gitops-world.ts';
import { startNewUser } from '../../new-user.ts';
import { type Gitea, startGitea, withToken } from '../../servers/gitea.ts';
import { applyManifests } from '../../servers/manifests.ts';
import { podNetwork } from '../../servers/pods/isolate.ts';
import { type Base, startPlatform } from '../platform.ts';
import type { Setup } from '../setup.ts';
import { write } from '../vault.ts';
import { makeVaultCa } from '../vault-tls.ts';
import { paths, reconcile, startControllers, untilReady } from './flux.ts';
import { buildCommit } from './previous-build.ts';
import { previousCommit, publishReleases, type Release } from './releases.ts';
import {
  appFiles,
  bootstrapObjects,
  externalSecretsFiles,
  type Files,
  namespaceFiles,
} from './repository.ts';

export interface Loop extends Setup {
  readonly gitea: Gitea;
  readonly homelab: HostedRepository;
  readonly releases: { readonly previous: Release; readonly current: Release };
  /** The CLI of the previous release. */
  readonly previousProgram: string;
}

export async function startLoop(): Promise<Loop> {
  // This blocks the process, so it must come before the mock Slack starts.
  const previousProgram = buildCommit(previousCommit);
  const platform = await startPlatform(await makeVaultCa());
  const deployed = await deployFromGit(platform);
  const releases = await publishReleases(platform, deployed.gitea, previousProgram);
  await writeAnswers({ ...platform, ...deployed }, releases.current);
  const initOutput = await deployed.person.type('chatelaine init --yes --answers answers.yaml');
  return { ...platform, ...deployed, initOutput, releases, previousProgram };
}

/** Starts Gitea and Flux, which deploy External Secrets and two apps, and gives the user a clone. */
export async function deployFromGit(platform: Base) {
  const { vaultCa, adminApi, apps, processes, vault } = platform;
  const { folder } = processes;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'flux-system' } });
  const [gitea, ageKey, web, wiki] = await Promise.all([
    startGitea(processes, { host: podNetwork.gateway }),
    giveFluxAgeKey(platform),
    apps.declare('web'),
    apps.declare('wiki'),
    startControllers(platform),
  ]);
  // The bot limits a day's rotations to half of a path's history.
  await write(vault.address, vault.rootToken, `kv/metadata/${web.id}`, { max_versions: 100 });
  const homelab = await hostRepository(
    { gitea, folder },
    {
      ...ageKey.files,
      ...(await externalSecretsFiles(vaultCa!.cert)),
      ...namespaceFiles('apps', ['web', 'wiki']),
      ...appFiles('web'),
      ...appFiles('wiki', { release: false }),
    },
  );
  const { repository } = homelab;
  await gitea.admin.need('PATCH', `repos/${repository.path}/branch_protections/main`, {
    enable_push: true,
    enable_push_whitelist: true,
    push_whitelist_usernames: [gitea.admin.name],
    enable_merge_whitelist: true,
    merge_whitelist_usernames: [gitea.admin.name, gitea.reviewer.name],
  });
  await adminApi.need('POST', '/api/v1/namespaces/flux-system/secrets', {
    metadata: { name: 'flux-system' },
    stringData: { username: gitea.admin.name, password: gitea.admin.token },
  });
  await applyManifests(adminApi, bootstrapObjects(repository.url));
  const [person] = await Promise.all([
    startNewUser({
      home: join(folder, 'home'),
      repository,
      gitEnv: withToken(gitea.admin.token),
      env: { ...platform.env, GIT_TOKEN: gitea.bot.token },
    }),
    web.untilServing(),
    wiki.untilServing(),
  ]);
  await person.type('git config user.name Ada && git config user.email ada@example.org');
  return { person, web, wiki, gitea, homelab };
}

export function writeAnswers(
  { person, gitea, answers }: Pick<Loop, 'person' | 'gitea' | 'answers'>,
  release: Release,
): Promise<void> {
  const git = {
    administrators: ['ada', 'robin'],
    gitAccounts: [gitea.admin.name, gitea.reviewer.name],
    gitToken: { env: 'GIT_TOKEN' },
  };
  return person.write('answers.yaml', JSON.stringify({ ...answers, ...git, ...release }));
}

/** Pushes the clone's manifests, notifies Flux as a webhook would, and waits until its top Kustomization has them. */
export async function push(loop: Loop, message: string): Promise<void> {
  await loop.person.type(
    `git add --all kubernetes charts && git commit -m '${message}' && git pull --rebase && git push`,
  );
  const commit = await loop.homelab.bare.resolve('main');
  await reconcile(loop, paths.source);
  await untilReady(loop, paths.kustomization('cluster'), (status) =>
    status.lastAppliedRevision.endsWith(commit),
  );
}

export async function editYaml(
  { person }: Loop,
  path: string,
  change: (file: Document) => void,
): Promise<void> {
  const file = parseDocument(await readFile(join(person.clone, path), 'utf8'));
  change(file);
  await person.write(path, file.toString());
}

/** Commits apps from `appFiles`, by their names. */
export async function pushApps(loop: Loop, apps: Readonly<Record<string, Files>>): Promise<void> {
  const { person } = loop;
  for (const [path, text] of Object.values(apps).flatMap((files) => Object.entries(files))) {
    await mkdir(dirname(join(person.clone, path)), { recursive: true });
    await person.write(path, text);
  }
  await editYaml(loop, 'kubernetes/apps/apps/kustomization.yaml', (file) => {
    for (const name of Object.keys(apps)) file.addIn(['resources'], `./${name}/ks.yaml`);
  });
  await push(loop, `Add ${Object.keys(apps).join(', ')}`);
}
