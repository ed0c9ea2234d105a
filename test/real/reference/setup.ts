/** Builds the reference setup, and installs the bot with the values that `init` writes. The worker stays off. */

import { join } from 'node:path';
import type { NewUser } from '../new-user.ts';
import type { App } from '../pods/apps.ts';
import { chartUrl, provideShell } from '../pods/tutorial/prerequisites.ts';
import { chart } from '../servers/chart.ts';
import { applyManifests, readManifests } from '../servers/manifests.ts';
import { type Platform, startPlatform, testConfig } from './platform.ts';
import { write } from './vault.ts';

export interface Setup extends Platform {
  /** The admin's shell, which is logged in to Vault. Like a laptop, it can't resolve the cluster's names. */
  readonly person: NewUser;
  readonly web: App;
  /** An app whose value never changes. */
  readonly wiki: App;
  readonly initOutput: string;
}

export async function startSetup(): Promise<Setup> {
  const platform = await startPlatform();
  const { adminApi, apps, vault } = platform;
  await applyManifests(adminApi, await readManifests(join(import.meta.dirname, 'external-secrets.yaml')));
  const [web, wiki] = await Promise.all([
    apps.start({ probe: true, values: { OTHER: 'a key that is never rotated' } }),
    apps.start({ name: 'wiki' }),
  ]);
  // The bot limits a day's rotations to half of a path's history.
  await write(vault.address, vault.rootToken, `kv/metadata/${web.id}`, { max_versions: 100 });

  const { person, commit } = await provideShell(platform.processes.folder, platform.env);
  const answers = { ...platform.answers, chart: chartUrl, chartRevision: commit, createSecret: true };
  await person.write('answers.yaml', JSON.stringify(answers));
  const initOutput = await person.type('chatelaine init --yes --answers answers.yaml');
  await person.type(
    'kubectl label namespace chatelaine --overwrite pod-security.kubernetes.io/enforce=restricted',
  );
  const setup = { ...platform, person, web, wiki, initOutput };
  await deployBot(setup);
  return setup;
}

export async function deployBot(setup: Setup): Promise<void> {
  await setup.person.type(
    `helm upgrade --install chatelaine '${chart}' -n chatelaine -f chatelaine-values.yaml -f - --wait`,
    JSON.stringify({ config: testConfig(setup) }),
  );
}
