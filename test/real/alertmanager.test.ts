/** Tests what reaches the receiver of a real Alertmanager, with the sample routes. Vault and the cluster are mocks. */

import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { hashSync } from 'bcryptjs';
import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import { parse } from 'yaml';
import { freePort } from '../../playground/free-port.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { makeCertificate } from '../unit/adapters/clients/vault/make-certificate.ts';
import { type HomelabOptions, startHomelab } from './alertmanager-world.ts';
import {
  checkWithAmtool,
  type Notification,
  sampleRoutes,
  startAlertmanager,
  whyNoAlertmanager,
} from './servers/alertmanager.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';

let processes: Processes;
let bundle: Bundle;

const textOf = ({ annotations }) => `${annotations.summary}\n${annotations.description}`;

const isSeal = (severity?: string) => (each) =>
  each.labels.alertname === 'ChatelaineVault' && each.labels.severity === (severity ?? each.labels.severity);

const saying = (pattern: RegExp) => (each) => pattern.test(textOf(each));

async function open({ onTestFinished }: TestContext, options?: HomelabOptions, web?: object) {
  const alertmanager = await startAlertmanager(processes, { web });
  const lab = await startHomelab(bundle, alertmanager.url, options);
  onTestFinished(async () => {
    if (process.env['SHOW_CHAT'])
      console.log(
        alertmanager.received.map((each) => `[${each.status} ${each.receiver}] ${textOf(each)}`).join('\n\n'),
      );
    await Promise.all([lab.close(), alertmanager.close()]);
  });
  const all = (status: Notification['status'], holds: (each: Notification) => boolean) =>
    alertmanager.received.filter((each) => each.status === status && holds(each));
  const first = (status: Notification['status'], holds: (each: Notification) => boolean) =>
    until(async () => all(status, holds)[0] ?? expect.fail(alertmanager.received.map(textOf).join('\n\n')), {
      what: `a ${status} alert`,
      deadlineMs: 75_000,
    });
  /** Waits until a bot has sent the seal again. */
  async function refreshed() {
    const endOf = async () => (await alertmanager.firing()).find(isSeal('critical'))?.endsAt;
    const before = await endOf();
    await until(async () => (await endOf()) !== before, { what: 'the alert to be refreshed', pollMs: 500 });
  }
  return { alertmanager, lab, all, first, refreshed };
}

describe.skipIf(whyNoAlertmanager()).concurrent('with a real Alertmanager', () => {
  beforeAll(async () => {
    [processes, bundle] = await Promise.all([openProcesses(), buildBundle()]);
  });
  afterAll(() => processes.stop());

  test('the sample routes are valid', async () => {
    const file = join(processes.folder, 'sample.yaml');
    const route = { ...sampleRoutes.route, receiver: 'chatelaine-duplicates' };
    await writeFile(file, JSON.stringify({ ...sampleRoutes, route }));
    await expect(checkWithAmtool(file)).resolves.toBeUndefined();
  });

  test('the sample AlertmanagerConfig has the same route', async () => {
    const file = join(import.meta.dirname, '../../manifests/alertmanager/alertmanager-config.yaml');
    const convert = ({ matchers, routes, receiver, groupBy, groupWait, groupInterval }) => ({
      matchers: matchers.map(({ name, matchType, value }) => `${name} ${matchType} ${value}`),
      routes: routes?.map(convert),
      receiver,
      group_by: groupBy,
      group_wait: groupWait,
      group_interval: groupInterval,
    });
    expect(convert(parse(await readFile(file, 'utf8')).spec.route)).toEqual(sampleRoutes.route.routes[0]);
  });

  test('with a URL from the browser, the doctor names the receivers, and its command finds the route of a seal', async (context) => {
    const { alertmanager, lab, first } = await open(context);
    lab.configuration.alerts.alertmanager = {
      url: `${alertmanager.url}/#/alerts`,
      labels: { site: 'my home' },
    };
    await lab.startBot();
    await first('firing', saying(/mealie/));
    const { text } = await lab.cli('doctor --all');
    expect(text.replace(/\s+/g, ' ')).toMatch(/goes to \S?chatelaine-warnings/);
    const { stdout } = await promisify(execFile)('sh', ['-c', /amtool config.*/.exec(text)[0]]);
    expect(stdout.trim()).toBe('chatelaine-critical');
  });

  test('with two replicas, a seal rings once, and ends once', async ({ onTestFinished }) => {
    // Gossip also uses UDP, which `freePort` keeps as its lock. The next port is reserved too.
    const peers = [(await freePort()) + 1, (await freePort()) + 1];
    const replicas = await Promise.all(
      peers.map((port) => startAlertmanager(processes, { cluster: { port, peers } })),
    );
    const lab = await startHomelab(
      bundle,
      replicas.map(({ url }) => url),
    );
    onTestFinished(() => Promise.all([lab, ...replicas].map((each) => each.close())));
    const heard = () =>
      replicas.flatMap(({ received }) => received.filter(isSeal('critical'))).toSorted((a, b) => a.at - b.at);
    const hasAll = (path: string, holds: (body) => boolean, what: string) =>
      until(
        async () =>
          (await Promise.all(replicas.map(async ({ url }) => (await fetch(`${url}${path}`)).text()))).every(
            holds,
          ),
        { what, pollMs: 500, deadlineMs: 90_000 },
      );
    await hasAll('/api/v2/status', (body) => JSON.parse(body).cluster.status === 'ready', 'the cluster');
    await lab.startBot();
    await hasAll('/api/v2/alerts', (body) => body.includes('mealie'), 'the app without a value');
    lab.sealAll();
    await until(async () => heard().length > 0, { what: 'the seal' });
    lab.unsealAll();
    await until(async () => heard().length > 1, { what: 'the resolution', deadlineMs: 90_000 });
    // A replica drops a group once it has handled its resolution. Only the app without a value remains.
    await hasAll(
      '/metrics',
      (body) => /^alertmanager_dispatcher_aggregation_groups 1$/m.test(body),
      'the end',
    );
    expect(heard().map(({ status }) => status)).toEqual(['firing', 'resolved']);
  });

  test('without Slack, a seal is one alert, which outlives the bot and ends with the unseal', async (context) => {
    const { alertmanager, lab, all, first, refreshed } = await open(context);
    const bot = await lab.startBot();
    // The homelab has an app without a value.
    await first('firing', saying(/mealie/));
    lab.sealAll();
    const alert = await first('firing', isSeal('critical'));
    expect(alert.receiver).toBe('chatelaine-critical');
    expect(alert.annotations.description).toMatch(/^[^\n]*operator unseal/);
    expect(textOf(alert)).not.toMatch(/(^|\s)\/(vault|secret) |Slack/);
    const metrics = await bot.metrics();
    expect(metrics).toMatch(/^chatelaine_alert_routes 1$/m);
    expect(metrics).not.toMatch(/^chatelaine_slack_connections /m);
    await bot.kill();
    const left = (await alertmanager.firing()).find(isSeal('critical'));
    expect(Date.parse(left.endsAt) - Date.now()).toBeGreaterThan(7 * 86_400_000);
    await Promise.all([lab.startBot(), refreshed()]);
    expect(all('resolved', () => true)).toEqual([]);
    lab.unsealAll();
    expect(textOf(await first('resolved', isSeal('critical')))).toContain('Vault has recovered');
    expect(all('firing', isSeal('critical'))).toHaveLength(1);
    const values = lab.vault.list().flatMap((path) => Object.values(lab.vault.read(path)?.data ?? {}));
    const secrets = [...lab.vault.unsealKeys, ...values].filter((each) => each.length >= 20);
    expect(secrets.length).toBeGreaterThan(10);
    expect(secrets.filter((each) => JSON.stringify(alertmanager.received).includes(each))).toEqual([]);
  });

  test('while Slack is down, a seal arrives, survives a restart of Alertmanager, and doesn’t stay behind', async (context) => {
    const { alertmanager, lab, all, first } = await open(context, { hasSlack: true });
    const bots = [await lab.startBot(), await lab.startBot()];
    await first('firing', saying(/mealie/));
    lab.slack.faults.down = true;
    lab.vault.seal('vault-2');
    await first('firing', isSeal('warning'));
    lab.sealAll();
    expect(textOf(await first('firing', isSeal('critical')))).not.toMatch(/@|\bU0\w{6}/);
    await alertmanager.stop();
    await alertmanager.start();
    await until(async () => (await alertmanager.firing()).some(isSeal('critical')), { what: 'the seal' });
    await Promise.all(bots.map((each) => each.kill()));
    expect(all('resolved', () => true)).toEqual([]);
    lab.unsealAll();
    await lab.startBot();
    await until(async () => !(await alertmanager.firing()).some(isSeal()), { what: 'the seal to end' });
  });

  test('a token that Slack rejects still keeps a pod from starting', async (context) => {
    const { lab } = await open(context, { hasSlack: true });
    lab.configuration.slack = { ...lab.configuration.slack, botToken: lab.configuration.slack.appToken };
    await expect(lab.startBot()).rejects.toThrow('Slack');
  });

  test('two installations with default settings leave each other’s alerts alone', async (context) => {
    const { alertmanager, lab, all, first, refreshed } = await open(context);
    const other = await startHomelab(bundle, alertmanager.url);
    context.onTestFinished(() => other.close());
    const [bot] = await Promise.all([lab.startBot(), other.startBot()]);
    lab.sealAll();
    const { labels } = await first('firing', isSeal('critical'));
    await refreshed();
    // Nobody refreshes the first alert now, and the other installation ends an incident of the same kind.
    await bot.kill();
    other.sealAll();
    await first('firing', (each) => isSeal('critical')(each) && each.labels.incident !== labels.incident);
    other.unsealAll();
    await first('resolved', isSeal('critical'));
    expect(all('resolved', (each) => each.labels.installation === labels.installation)).toEqual([]);
    expect((await alertmanager.firing()).filter(isSeal('critical'))).toMatchObject([{ labels }]);
  });

  test('two pods send a failing secret, a lost API server, a seal and lost data once each', async (context) => {
    const { alertmanager, lab, all, first } = await open(context);
    const { vault, kubernetes } = lab;
    await Promise.all([lab.startBot(), lab.startBot()]);
    const startsAt = new Date(Date.now() - 61 * 60_000).toISOString();
    const notice = { alertname: 'ChatelaineNotice', job: 'chatelaine', incident: 'old' };
    await alertmanager.post([{ labels: notice, annotations: { summary: 'An hour old' }, startsAt }]);
    const saved = vault.read('media/plex').data;
    for (const [data, status] of [
      [{ other: 'x' }, 'firing'],
      [saved, 'resolved'],
    ] as const) {
      vault.write('media/plex', data, 'someone');
      const secret = kubernetes.object('ExternalSecret', 'media', 'plex');
      const annotations = { ...secret.metadata.annotations, 'force-sync': status };
      kubernetes.put({ ...secret, metadata: { ...secret.metadata, annotations } });
      await first(status, saying(/media\/plex/));
    }
    const hasNotice = async () =>
      (await alertmanager.firing()).some(({ labels }) => labels.incident === 'old');
    await until(async () => !(await hasNotice()), { what: 'the old notice to end' });

    const isApiServer = ({ labels }) => labels.alertname === 'ChatelaineApiServer';
    kubernetes.faults.down = true;
    await first('firing', isApiServer);
    // The follower joins after a minute, at which the alert's end moves more often than every 30 seconds.
    const ends = new Set<string>();
    const seeEnds = async () => ends.add((await alertmanager.firing()).find(isApiServer).endsAt).size > 3;
    await until(seeEnds, { what: 'both pods to report', pollMs: 1_000, deadlineMs: 60_000 });
    lab.sealAll();
    await first('firing', isSeal('critical'));
    lab.unsealAll();
    await first('resolved', isSeal('critical'));
    kubernetes.faults.down = false;
    await first('resolved', isApiServer);

    const headers = { 'x-vault-token': vault.rootToken };
    for (const path of vault.list())
      await fetch(`${vault.url}/v1/kv/metadata/${path}`, { method: 'DELETE', headers });
    const lost = await first('firing', ({ labels }) => labels.alertname === 'ChatelaineVaultData');
    expect(lost.receiver).toBe('chatelaine-critical');
    const counts = [isSeal('critical'), isApiServer, saying(/^media\/plex/)].map(
      (each) => all('firing', each).length,
    );
    expect(counts).toEqual([1, 1, 1]);
  });

  test('without Slack, the CLI sets a schedule, and whatever needs a person becomes a notice', async (context) => {
    const limits = {
      pauseSeconds: 0,
      syncSeconds: 30,
      rolloutSeconds: 20,
      settleSeconds: 0,
      watchSeconds: 60,
    };
    const alerts = { autoRotation: { from: 0, to: 24 }, reminders: { day: 'monday' } };
    const { lab, all, first } = await open(context, { alerts, configuration: { limits } });
    const newest = (path: string): number => lab.vault.versions(path)[0]?.version ?? 0;
    const noticeAbout = (pattern: RegExp) =>
      first('firing', (each) => each.receiver === 'chatelaine-notices' && saying(pattern)(each));
    // Tautulli's version is pinned, so it can't be rotated.
    const question = await lab.cli('secret policy media/tautulli api-key --every 1d --auto');
    expect(await lab.cli(/Run anyway: chatelaine (.*)/.exec(question.text)[1])).toMatchObject({ code: 0 });
    expect(await lab.cli('secret policy home/plex api-key --every 1d --auto')).toMatchObject({ code: 0 });
    const before = newest('home/plex');
    const bot = await lab.startBot();
    await noticeAbout(/tautulli/);
    expect(newest('home/plex')).toBe(before + 1);

    const { text } = await lab.cli('secret new media/mail smtp-password --kind typed');
    await lab.gitHost.as('ada').merge(Number(/(?:#|pull\/)(\d+)/.exec(text)?.[1]));
    const request = await noticeAbout(/chatelaine secret set media\/mail/);
    expect(request.annotations.description).toMatch(/^[^\n]*chatelaine secret set/);

    lab.kubernetes.setBehavior('media/jellyfin', { crashes: 'on new value', crashAfterMs: 12_000 });
    expect(await lab.cli('secret rotate media/jellyfin api-key')).toMatchObject({ code: 0 });
    expect((await noticeAbout(/^[^\n]*jellyfin/)).annotations.description).toMatch(/^[^\n]*(undo|rollback)/);

    await bot.stop();
    alerts.reminders.day = 'friday';
    await lab.startBot();
    await noticeAbout(/^\d+ items need attention/);
    expect(all('resolved', () => true)).toEqual([]);
  });

  test('the doctor tests a private CA and a login', async (context) => {
    const { cert, key } = makeCertificate('127.0.0.1');
    const [caFile, keyFile, file] = ['ca.pem', 'key.pem', 'login'].map((name) =>
      join(processes.folder, name),
    );
    await Promise.all([
      writeFile(caFile, cert),
      writeFile(keyFile, key),
      writeFile(file, `Basic ${btoa('bot:test')}\n`),
    ]);
    const web = {
      tls_server_config: { cert_file: caFile, key_file: keyFile },
      basic_auth_users: { bot: hashSync('test', 4) },
    };
    const { lab, first } = await open(context, {}, web);
    const settings = lab.configuration.alerts.alertmanager;
    const doctor = async () => (await lab.cli('doctor --all')).text.replace(/\s+/g, ' ');
    expect(await doctor()).toMatch(/Alertmanager at \S+ .{0,40}certificate/);
    settings.caFile = caFile;
    expect(await doctor()).toContain('status 401');
    settings.authorization = { file };
    expect(await doctor()).toContain('Alertmanager answers');
    await lab.startBot();
    await first('firing', saying(/mealie/));
  });
});
