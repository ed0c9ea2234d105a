/** The steps that all installation rehearsals share. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parse, parseDocument, stringify } from 'yaml';
import { app, channels, people } from '../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../playground/slack/stand-in.ts';
import { converse } from '../../playground/text-client.ts';
import type { Bundle } from '../support/bundle.ts';
import { numberIn } from './follow-cards.ts';
import { personOn } from './gitea-person.ts';
import { type NewUser, readInstallPage, startNewUser } from './new-user.ts';
import { type Changes, makeBareRepository } from './servers/bare-repository.ts';
import { renderChart } from './servers/chart.ts';
import type { ClusterWith, RealCluster } from './servers/cluster.ts';
import { type ForgeRepository, withToken } from './servers/gitea.ts';
import { applyManifests, parseManifests } from './servers/manifests.ts';
import { until } from './servers/until.ts';
import { vaultCall } from './support.ts';

export type HostedCluster = ClusterWith<{ gitea: true }>;

/** A cluster with the repository that it is deployed from. */
export interface Hosted {
  readonly cluster: HostedCluster;
  readonly repository: ForgeRepository;
}

/** Vault has the mount and the logins that External Secrets needs, but nothing for the bot. */
export async function forgetChatelaine({ vault }: Pick<RealCluster, 'vault'>): Promise<void> {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const headers = ['Actor', 'Request'].map(
    (name) => `sys/config/auditing/request-headers/X-Chatelaine-${name}`,
  );
  for (const path of ['sys/policies/acl/chatelaine', 'auth/kubernetes/role/chatelaine', ...headers])
    expect((await asRoot('DELETE', path)).status).toBe(204);
}

/** Stores the first value of the app sonarr in a namespace. */
export async function seedSonarr({ vault }: RealCluster, namespace: string): Promise<void> {
  const body = { options: { cas: 0 }, data: { api_key: 'the-first' } };
  await vaultCall(vault.address, vault.rootToken)('POST', `kv/data/${namespace}/sonarr`, body);
}

/** Creates a repository in Gitea that the bot's account can write to. */
export async function hostRepository({ folder, gitea }: HostedCluster, name: string, files: Changes) {
  const seed = await makeBareRepository(join(folder, `${name}.git`));
  const commit = await seed.commit('main', 'Begin', files);
  const repository = await gitea.push(name, seed.folder);
  await gitea.admin.need('PUT', `repos/${repository.path}/collaborators/${gitea.bot.name}`, {
    permission: 'write',
  });
  return { repository, commit };
}

export function personAt(
  { cluster, repository }: Hosted,
  slack: SlackStandIn,
  bundle?: Bundle,
): Promise<NewUser> {
  const { folder, gitea, vault } = cluster;
  return startNewUser({
    home: join(folder, repository.path.replace('/', '-')),
    repository,
    gitEnv: withToken(gitea.admin.token),
    program: bundle?.program,
    env: {
      ...bundle?.env,
      KUBECONFIG: join(folder, 'admin.kubeconfig'),
      SLACK_API_URL: slack.apiUrl,
      SLACK_BOT_TOKEN: app.botToken,
      SLACK_APP_TOKEN: app.appToken,
      GIT_TOKEN: gitea.bot.token,
      BAO_ADDR: vault.address,
      BAO_TOKEN: vault.rootToken,
    },
  });
}

/** Runs `init` as docs/install.md shows it, with the page's answers and the user's own. Returns the output. */
export async function generateManifests(person: NewUser, own: object): Promise<string> {
  const { commands, answers } = await readInstallPage();
  const all = { ...parse(answers), administrators: ['robin'], alerts: channels.random, ...own };
  await person.write('answers.yaml', stringify(all));
  const written = await person.type(commands.withAnswers);
  expect(written).not.toContain('✗');
  await person.type('rm answers.yaml');
  return written;
}

/** The steps of docs/install.md, with its own commands, up to the push. */
export async function followThePage(person: NewUser, own: object): Promise<string> {
  const { commands } = await readInstallPage();
  const written = await generateManifests(person, own);
  expect(await person.type(commands.vault, 'yes\n')).toContain('✓ role chatelaine');
  await pollOften(person, written);
  await commitAndPush(person, 'Add Chatelaine');
  return written;
}

/** Shortens the polling interval, so that a merge is noticed at once. */
async function pollOften(person: NewUser, output: string): Promise<void> {
  const [, path] = /under `config` in (\S+)\. /.exec(output) ?? expect.fail(`no values file in:\n${output}`);
  const manifest = parseDocument(await readFile(join(person.clone, path), 'utf8'));
  const places = [['spec', 'values'], ['spec', 'source', 'helm', 'valuesObject'], ['chatelaine']];
  const keys = places.find((each) => manifest.hasIn(each)) ?? [];
  manifest.setIn([...keys, 'config', 'git', 'pollSeconds'], 0.5);
  await person.write(path, manifest.toString());
}

export async function commitAndPush(person: NewUser, message: string): Promise<void> {
  const asRobin = 'git -c user.name=robin -c user.email=robin@example.org';
  await person.type(`git add --all && ${asRobin} commit --quiet --message '${message}' && git push --quiet`);
}

/** Replaces helm-controller and the registry, using this repository's chart. */
export async function installRelease(
  { adminApi }: RealCluster,
  namespace: string,
  name = 'chatelaine',
): Promise<void> {
  const find = (group: string, plural: string) => async () =>
    (await adminApi.call('GET', `/apis/${group}/namespaces/${namespace}/${plural}/${name}`)).body?.spec;
  const waiting = { what: 'Flux to apply what was pushed', deadlineMs: 60_000 };
  const { chartRef, values } = await until(find('helm.toolkit.fluxcd.io/v2', 'helmreleases'), waiting);
  expect(chartRef).toEqual({ kind: 'OCIRepository', name });
  const { url } = await until(find('source.toolkit.fluxcd.io/v1', 'ocirepositories'), waiting);
  expect(url).toBe('oci://ghcr.io/example-org/charts/chatelaine');
  const objects = parseManifests(await renderChart({ name, namespace, values }));
  await applyManifests(adminApi, objects);
}

export async function awaitDeployment({ adminApi }: RealCluster, namespace: string): Promise<void> {
  const deployment = `/apis/apps/v1/namespaces/${namespace}/deployments/chatelaine`;
  const isAvailable = async (): Promise<boolean> =>
    (await adminApi.need('GET', deployment)).status?.availableReplicas === 2;
  await until(isAvailable, { what: 'the API server to admit the bot’s pods', deadlineMs: 90_000 });
}

/** Sends a command as the admin, and returns the replies. */
export async function sayIn(slack: SlackStandIn, text: string): Promise<string> {
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  await converse({ slack, user: people.requester, channel: channels.platform, write }, text);
  return lines.join('\n');
}

/** Merges the pull request that a message names. */
export async function mergeProposal({ cluster, repository }: Hosted, message: string): Promise<void> {
  const owner = personOn(`repos/${repository.path}`, cluster.gitea.admin);
  const merged = (): Promise<boolean> => owner.merge(numberIn(message), 'squash').then(() => true);
  await until(merged, { what: 'the pull request to be merged', deadlineMs: 60_000, pollMs: 200 });
}

/** Waits for the direct message with which a new bot greets its admin. */
export async function awaitGreeting(slack: SlackStandIn): Promise<void> {
  const isGreeted = (): boolean =>
    slack
      .channelsOf(people.requester)
      .flatMap(({ id }) => slack.conversation(people.requester, id))
      .some(({ text }) => text.includes('Chatelaine is running'));
  await slack.until(isGreeted, 'the greeting', 150_000);
}
