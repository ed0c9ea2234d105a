/** Follows docs/install.md in a new cluster, with the page's commands and the files that `init` generates. */

import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { app, channels, people } from '../../../playground/slack/seed.ts';
import { startSlack } from '../../../playground/slack/stand-in.ts';
import { readInstallPage } from '../../real/new-user.ts';
import { serviceAddress } from '../../servers/control-plane.ts';
import { openPodCluster } from '../../servers/pods/pod-cluster.ts';
import { openProcesses } from '../../servers/processes.ts';
import { openApps } from '../apps.ts';
import { importBotImage } from '../bot-image.ts';
import { openChat } from '../chat.ts';
import { whySkipped } from '../why-skipped.ts';
import { lookFirst } from './look-first.ts';
import { chartUrl, mockSlackValues, provideShell, provideVault } from './prerequisites.ts';

test('the tutorial leads to a green doctor and a verified rotation', async ({ skip }) => {
  skip(whySkipped !== false, String(whySkipped));
  const cluster = openPodCluster();
  const processes = await openProcesses();
  const slack = await startSlack({ host: serviceAddress, rateLimits: false, timeScale: 20 });
  onTestFinished(async () => {
    await Promise.all([slack.close(), processes.stop(), cluster.adminApi.close()]);
  });
  const [{ commands }, { vault, login }, image] = await Promise.all([
    readInstallPage(),
    provideVault(cluster, processes),
    importBotImage(),
  ]);
  const apps = await openApps({ ...cluster, vault });
  const [{ person, commit }, web] = await Promise.all([
    provideShell(processes.folder, { ...login, KUBECONFIG: cluster.adminFile, SLACK_API_URL: slack.apiUrl }),
    apps.start({ probe: true }),
  ]);

  await lookFirst(person, cluster, vault, web.id);

  // In the order of the questions. An empty reply accepts the default.
  const replies = {
    namespace: '',
    chart: chartUrl,
    image: `${image.repository}:${image.tag}`,
    chartRevision: commit,
    createSecret: '',
    botToken: app.botToken,
    appToken: app.appToken,
    administrators: 'ada',
    alerts: channels.platform,
    worker: '',
    pullRequests: '',
    write: '',
    setUpVault: '',
    vaultWrite: 'yes',
  };
  const output = await person.type(commands.init, `${Object.values(replies).join('\n')}\n`);
  const [clone, install] = output.match(/(?:git clone|helm install) .*/g) ?? expect.fail(output);
  await person.write('mock-slack.json', JSON.stringify(mockSlackValues(slack)));
  await person.type(`${clone} && ${install} --values mock-slack.json`);

  const chat = openChat(slack, { user: people.admin, channel: channels.platform });
  expect((await chat.notification(/Chatelaine is running/)).text).toContain(
    '✅ Chatelaine is running. No problems found',
  );
  const ask = async (command: string): Promise<string> =>
    (await chat.ask(command.replace('media/sonarr', web.id).replace('SONARR_API_KEY', 'TOKEN'))).text;
  expect(await ask(commands.list)).toContain(web.id);
  expect(await ask(commands.uses)).toContain('Deployment');
  expect(await ask(commands.rotate)).toContain('✅ Rotated');
  const value = (await web.valueInVault(2)) ?? expect.fail('Vault has no second version');
  await expect.poll(() => web.runningValues()).toEqual([value]);
  expect(await ask(commands.doctor)).toContain('✅ No problems found');
  expect(output + chat.transcript()).not.toContain(value);

  // The CLI in the image needs no further setup.
  const [, cli] = /^alias chatelaine='(.*)'$/m.exec(await readFile('docs/interfaces.md', 'utf8')) ?? [];
  expect(await person.type(`${cli} secret history web -n ${apps.namespace}`)).toMatch(/v2: .* UTC, @ada /i);
  expect(await person.type(`${cli} __complete -- secret status ''`)).toBe(`${web.id}\n`);
  expect(await person.type(`${cli} docs install`)).toContain('# Getting started');

  const history = () => ask(`/secret history ${web.id}`);
  await expect.poll(history, { interval: 3_000, timeout: 180_000 }).toMatch(/v2: .*last verified version/);
  if (process.env['SHOW_CHAT']) console.log(chat.transcript());
});
