/** Follows docs/install.md in a new cluster, with the page's commands, and the files and commands that `init` generates. */

import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { app, channels, people } from '../../../../playground/slack/seed.ts';
import { startSlack } from '../../../../playground/slack/stand-in.ts';
import { heightOf } from '../../../../src/features/init/screen.ts';
import { rowNumbers } from '../../../unit/features/init/row-numbers.ts';
import { readInstallPage } from '../../new-user.ts';
import { serviceAddress } from '../../servers/control-plane.ts';
import { openPodCluster } from '../../servers/pods/pod-cluster.ts';
import { openProcesses } from '../../servers/processes.ts';
import type { Vault } from '../../servers/vault.ts';
import { vaultCall } from '../../support.ts';
import { openApps } from '../apps.ts';
import { importBotImage } from '../bot-image.ts';
import { type Chat, openChat } from '../chat.ts';
import { whySkipped } from '../why-skipped.ts';
import { lookFirst } from './look-first.ts';
import { prepareOwnLogin } from './own-login.ts';
import { chartUrl, mockSlackValues, provideShell, provideVault } from './prerequisites.ts';
import { deployServers, type ProvableSecret } from './servers.ts';

test('the tutorial leads to a green doctor, and to rotations that five real servers confirm', {
  timeout: 1_200_000,
}, async ({ skip }) => {
  skip(whySkipped !== false, String(whySkipped));
  const cluster = openPodCluster();
  const processes = await openProcesses();
  const slack = await startSlack({ host: serviceAddress, rateLimits: false, timeScale: 20 });
  onTestFinished(async () => {
    await Promise.all([slack.close(), processes.stop(), cluster.adminApi.close()]);
  });
  const [{ commands }, { vault, login }] = await Promise.all([
    readInstallPage(),
    provideVault(cluster, processes),
  ]);
  const apps = await openApps({ ...cluster, vault });
  const [{ person, commit }, web, secrets, ownLogin] = await Promise.all([
    provideShell(processes.folder, { ...login, KUBECONFIG: cluster.adminFile, SLACK_API_URL: slack.apiUrl }),
    apps.start({ probe: true }),
    deployServers({ ...cluster, vault }),
    prepareOwnLogin({ ...cluster, vault }, processes.folder, login),
  ]);

  const [image] = await Promise.all([
    importBotImage(commit),
    lookFirst(person, cluster, vault, web.id).then(() => ownLogin.beforeTheBot(person)),
  ]);

  // By the start of the question. Any other question gets its default.
  const replies = {
    'Where should Helm': chartUrl,
    'Which Chatelaine image': `${image.repository}:${image.tag}`,
    'Slack bot token': app.botToken,
    'Slack app-level token': app.appToken,
    'Who are the admins': 'ada',
    'Which Slack channel': channels.platform,
    'Install the worker': 'yes',
    'Apply the changes': 'yes',
  };
  const asked: string[] = [];
  const output = await person.converse(commands.init, (question, shown) => {
    const isList = question.startsWith('Review the list');
    // This Enter accepts the ticks. The list counts as one question.
    if (isList && asked.at(-1)?.startsWith('Review the list')) return '';
    asked.push(question);
    if (isList) return rowNumbers(shown, / in kv\//);
    return Object.entries(replies).find(([start]) => question.startsWith(start))?.[1] ?? '';
  });
  if (process.env['SHOW_CHAT']) console.log(output);
  expect.soft(asked.length, asked.join('\n')).toBeLessThanOrEqual(12);
  const lastScreen = output.slice(output.lastIndexOf('✓ Wrote')).trimEnd().split('\n');
  expect.soft(heightOf(lastScreen)).toBeLessThan(24);
  expect.soft(lastScreen).toContain('✓ Recorded 1 key as not secret.');
  expect.soft(lastScreen.at(-1)).toContain('.git/chatelaine-next-steps.txt');
  const steps = await person.type('cat .git/chatelaine-next-steps.txt');
  expect(output.match(/(?<=\[ \] Change )\S+/g)?.toSorted()).toEqual([
    'db-password',
    'password',
    'rabbitmq-password',
    'secret-access-key',
  ]);
  const [clone, install] = output.match(/(?:git clone|helm install) .*/g) ?? expect.fail(output);
  await person.write('mock-slack.json', JSON.stringify(mockSlackValues(slack)));
  await person.type(`${clone} && ${install} --values mock-slack.json`);

  const chat = openChat(slack, { user: people.admin, channel: channels.platform });
  onTestFinished(() => void (process.env['SHOW_CHAT'] && console.log(chat.transcript())));
  const reports = () => chat.transcript().match(/Tested \d+ new or changed entries.*/g);
  const patiently = { interval: 1_000, timeout: 300_000 };
  // Every check works without an admin Secret, and the doctor isn't green.
  await expect.poll(reports, patiently).toEqual([expect.stringMatching(/Tested 10 .*: 2 failed/)]);
  expect(chat.transcript()).toMatch(
    /the issuer garage failed, because the issuer’s admin Secret doesn’t exist/,
  );
  expect((await chat.notification(/Chatelaine is running/)).state).not.toBe('success');
  const adminCommands = steps.match(/(?<=its admin login\. Run:\n)(?: {5}.*\n)+/g) ?? [];
  expect(adminCommands).toHaveLength(2);
  for (const command of adminCommands) await person.type(command);
  await expect.poll(reports, patiently).toEqual([expect.stringContaining('no problems')]);

  const ask = async (command: string): Promise<string> => (await chat.ask(command)).text;
  // The page's own example, Valkey, follows below.
  const forWeb = (command: string): string =>
    command.replace('cache/valkey', web.id).replace('valkey-password', 'TOKEN');
  expect(await ask(commands.list)).toContain(web.id);
  expect(await ask(forWeb(commands.uses))).toContain('Deployment');
  expect(await ask(forWeb(commands.rotate))).toContain('✅ Rotated');
  const value = (await web.valueInVault(2)) ?? expect.fail('Vault has no second version');
  await expect.poll(() => web.runningValues()).toEqual([value]);
  expect(await ask(commands.doctor)).toContain('✅ No problems found');
  expect(output + chat.transcript()).not.toContain(value);

  expect(await ask(commands.proven)).toMatch(
    /✅ Rotated.*accepted the new password, and refused the old one/s,
  );
  // Valkey has no issuer, so its password gets a location at its first rotation.
  expect(await ask(commands.rotate)).toContain('✅ Rotated');
  await replaceLeaked(chat, vault, secrets);
  expect(await person.converse(commands.init, () => '')).toContain('All files are up to date');

  // The CLI in the image needs no further setup.
  const [, cli] = /^alias chatelaine='(.*)'$/m.exec(await readFile('docs/interfaces.md', 'utf8')) ?? [];
  expect(await person.type(`${cli} secret history web -n ${apps.namespace}`)).toMatch(/v2: .* UTC, @ada /i);
  expect(await person.type(`${cli} __complete -- secret status ''`)).toContain(`${web.id}\n`);
  expect(await person.type(`${cli} docs install`)).toContain('# Getting started');

  expect(steps).toContain(cli);
  await ownLogin.withTheBot(person);

  const history = () => ask(`/secret history ${web.id}`);
  await expect.poll(history, { interval: 3_000, timeout: 180_000 }).toMatch(/v2: .*last delivered version/);
});

async function replaceLeaked(chat: Chat, vault: Vault, secrets: readonly ProvableSecret[]): Promise<void> {
  const stored = async (id: string): Promise<Record<string, string>> =>
    (await vaultCall(vault.address, vault.rootToken)('GET', `kv/data/${id}`)).body.data.data;
  const leaks = [];
  for (const secret of secrets) {
    const old = await stored(secret.id);
    expect(await secret.accepts(old), secret.id).toBe(true);
    const answer = await chat.send(`/secret leaked ${secret.id} --confirm`);
    await answer.until('its message', () => true);
    leaks.push({ ...secret, old, answer });
  }
  for (const { id, old, answer, accepts } of leaks) {
    const { state, text } = await answer.result();
    expect.soft(state, text).toBe('success');
    expect.soft([await accepts(old), await accepts(await stored(id))], id).toEqual([false, true]);
  }
}
