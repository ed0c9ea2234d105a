/** Uses an installation without Slack, and without any mock: OpenBao, External Secrets, Gitea, Flux and Alertmanager. */

import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isWaiting, listPods, valueIn } from '../pods/pod.ts';
import { startAlertmanager } from '../servers/alertmanager.ts';
import { makeBareRepository } from '../servers/bare-repository.ts';
import { readChartFiles } from '../servers/chart.ts';
import { podNetwork, scratch } from '../servers/pods/isolate.ts';
import { until } from '../servers/until.ts';
import { commandIn, enterKeys } from './instructions.ts';
import { startBase } from './platform.ts';
import { findRoles, nodes, restart, urlOf } from './vault.ts';
import { makeVaultCa } from './vault-tls.ts';
import { botFolder, untilRunning } from './whole-loop/install.ts';
import { appFiles } from './whole-loop/repository.ts';
import { deployFromGit, push, pushApps } from './whole-loop/setup.ts';

async function startSite() {
  const base = await startBase(await makeVaultCa(), 'bao');
  const [deployed, alertmanager] = await Promise.all([
    deployFromGit(base),
    startAlertmanager(base.processes, { host: podNetwork.gateway }),
  ]);
  const { gitea } = deployed;
  const source = await makeBareRepository(join(base.processes.folder, 'chatelaine.git'));
  const chartRevision = await source.commit('main', 'This release', await readChartFiles());
  const { path, url: chart } = await gitea.push('chatelaine', source.folder);
  await gitea.admin.need('PATCH', `repos/${path}`, { private: false });
  return { ...base, ...deployed, alertmanager, release: { chart, chartRevision, image: base.answers.image } };
}

// The setup changes the network, so it must only run in the sandbox of `npm run test:reference`.
describe.runIf(tmpdir() === scratch)('without Slack', () => {
  let site: Awaited<ReturnType<typeof startSite>>;
  /** The CLI in the bot's pod, as `init` printed it. */
  let chatelaine: string;
  beforeAll(async () => {
    site = await startSite();
  });
  afterAll(() => Promise.all([site.alertmanager.close(), site.adminApi.close()]));

  const received = (status: string, holds: (alert) => boolean) =>
    until(
      async () =>
        site.alertmanager.received.find((each) => each.status === status && holds(each)) ??
        expect.fail(JSON.stringify(site.alertmanager.received)),
      { what: `a ${status} alert`, deadlineMs: 60_000 },
    );

  test('Flux installs what init wrote, which has no Slack ID', async () => {
    const { person, gitea, alertmanager, release } = site;
    const git = { gitToken: { env: 'GIT_TOKEN' }, gitAccounts: [gitea.admin.name, gitea.reviewer.name] };
    const answers = { ...site.answers, ...release, ...git, alertmanager: alertmanager.url };
    await person.write('answers.yaml', JSON.stringify(answers));
    const output = await person.type('chatelaine init --yes --answers answers.yaml');
    expect(output).not.toContain('Slack');
    expect(await person.type(`cat ${botFolder}/*.yaml`)).not.toMatch(/bot-token|\b[UC]0\w+/);
    await push(site, 'Add Chatelaine');
    await untilRunning(site, release);
    chatelaine = commandIn(output, /kubectl exec/).replace(/ doctor$/, '');
    // The doctor warns about this build of OpenBao, and exits with 3.
    const doctor = () => person.type(`${chatelaine} doctor --all || [ $? = 3 ]`);
    const report = await until(doctor, { what: 'a report without errors', pollMs: 3_000 });
    expect(report).toContain('Alertmanager answers');
  });

  test('a rotation from the CLI is verified', async () => {
    const { person, web } = site;
    const before = await web.runningValues();
    expect(await person.type(`${chatelaine} secret rotate ${web.id} TOKEN --location vault-only`)).toMatch(
      /^✓/m,
    );
    expect(await web.runningValues()).toEqual([await web.valueInVault()]);
    expect(await web.runningValues()).not.toEqual(before);
  });

  test('a pull request from the CLI gets two approvals, and is verified', async () => {
    const { person, homelab, gitea } = site;
    await pushApps(site, { notes: appFiles('notes', { externalSecret: false }) });
    const pods = () => listPods(site, 'apps', 'notes');
    await until(async () => (await pods()).some((pod) => isWaiting(pod, 'CreateContainerConfigError')), {
      what: 'the app to wait for its Secret',
      deadlineMs: 60_000,
    });
    const output = await person.type(`${chatelaine} secret new apps/notes TOKEN --source TOKEN=generate`);
    expect(output).toContain(`Both ${gitea.admin.name} and ${gitea.reviewer.name} must approve`);
    const number = Number(/#(\d+)/.exec(output)?.[1]);
    await homelab.reviewer.review(number, 'approve');
    await gitea.admin.need('POST', `repos/${homelab.repository.path}/pulls/${number}/reviews`, {
      event: 'APPROVED',
    });
    await received('firing', ({ annotations }) => annotations.summary.includes('ready to merge'));
    await until(() => homelab.reviewer.merge(number, 'squash').then(() => true), {
      what: 'the merge',
      pollMs: 1_000,
    });
    const isVerified = async () =>
      (await person.type(`${chatelaine} secret status apps/notes --exit-code`)).startsWith('✓');
    await until(isVerified, { what: 'the secret to be verified', deadlineMs: 60_000, pollMs: 3_000 });
    const stored = await person.type('bao kv get -field=TOKEN kv/apps/notes');
    expect(await Promise.all((await pods()).map(valueIn))).toEqual([stored]);
    const isDone = async () =>
      (await person.type(`${chatelaine} secret todo --exit-code`)).includes('No open items');
    await until(isDone, { what: 'the to-do list to be empty', pollMs: 3_000 });
  });

  test('a seal reaches the receiver with its unseal command, and is resolved after the unseal', async () => {
    const isSeal = ({ labels }) => labels.alertname === 'ChatelaineVault' && labels.severity === 'critical';
    const began = performance.now();
    // The nodes are unreachable first, and then sealed.
    await Promise.all(nodes.map((node) => restart(site, node)));
    await Promise.all(nodes.map((node) => urlOf(site, node)));
    const { annotations } = await received(
      'firing',
      (alert) => isSeal(alert) && alert.labels.step === 'unseal',
    );
    const [command] = annotations.description.split('\n');
    expect(command).toMatch(/^kubectl exec .* bao operator unseal/);
    const [first] = /vault-\d/.exec(command);
    for (const node of nodes) await enterKeys(site, command.replaceAll(first, node));
    await findRoles(site);
    await until(
      async () =>
        !(await site.alertmanager.firing()).some(({ labels }) => labels['alertname'] === 'ChatelaineVault'),
      {
        what: 'the alert to end',
      },
    );
    await received(
      'resolved',
      ({ annotations, at }) => at > began && annotations.summary.includes('Vault has recovered'),
    );
    expect(JSON.stringify(site.alertmanager.received)).not.toContain('Slack');
  });
});
