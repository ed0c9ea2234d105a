/** Scenarios in which new apps wait for values that Vault doesn't have yet. */

import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { findLeaks } from '../../scenarios/bot/find-leaks.ts';
import { bringByHand, bringByPage, pageLinkIn } from '../bring-value.ts';
import { runCopy } from '../copy-secret.ts';
import { bot as botAccount } from '../servers/cluster.ts';
import { applyManifests } from '../servers/manifests.ts';
import { until } from '../servers/until.ts';
import { workloadManifest } from './app-manifests.ts';
import { alertSeat, type Chat, openChat, type Shown } from './chat.ts';
import type { Installation } from './install-bot.ts';
import { applyNewApp, appNameIn, type NewApp, type NewAppOptions } from './new-app.ts';
import { containersOf, isReady, isWaiting, listPods, signal, valueIn } from './pod.ts';
import { type Scene, scenario } from './scenario.ts';

/*
 * No scenario's keys may all be among another's. Once that one has ended, the bot would rightly ask whether the app was
 * moved from its path. Neighbouring concurrent groups overlap, so either may end first.
 */

export function firstValuesByCommand(): void {
  const cases = [
    ['data', 'DB_USER', 'Chatelaine will then generate JWT_SECRET', 2],
    // Any first version would sync, so it must have every key.
    ['extract', 'DB_USERNAME', 'It also generates JWT_SECRET', 1],
  ] as const;
  for (const [reads, setting, words, version] of cases) {
    scenario(`the printed line gives first values to an app that uses ${reads}`, (scene) =>
      followMessage(scene, { reads, setting, version }, async (app, entered) => {
        const { text } = await app.message('Run this command');
        expect(text).toContain(words);
        expect(await app.stored()).toBeUndefined();
        await bringByHand(scene.bot.cluster, text, entered);
      }),
    );
  }
}

/** Changes the bot's configuration, so it must run after the scenarios that need the first one. */
export function firstValuesByPage(): void {
  scenario('the one-time page gives first values to an app', async (scene) => {
    await scene.bot.reconfigure();
    await followMessage(
      scene,
      { reads: 'data', setting: 'DATABASE_USER', version: 1 },
      async (app, entered) => {
        const url = new URL(pageLinkIn((await app.message('Open the one-time page')).text));
        expect(await app.stored()).toBeUndefined();
        // The cluster has no Ingress.
        const [pod] = await listPods(scene.bot.cluster, botAccount.namespace);
        url.hostname = pod!.status.podIP!;
        expect((await bringByPage(url.href, ...entered)).given).toContain('Wrote');
      },
    );
  });
}

export function movingApp(): void {
  const keys = ['SMTP_USER', 'JWT_SECRET', 'OPENAI_API_KEY'];
  scenario('an app moves in from a hand-made Secret, and keeps its values', async ({ bot, apps }) => {
    const running = Object.fromEntries(keys.map((key) => [key, `${randomHex()} é "$HOME"`]));
    const app = await applyNewApp(bot, apps.namespace, { keys, running });
    const offer = await app.message('Pods have already started');
    await openChat(bot.slack, alertSeat).press(offer, 'Copy its values into Vault');
    const { text: instructions } = await app.message('chatelaine write');
    expect(await runCopy(bot.cluster, instructions)).toMatchObject({ status: 0 });
    const { state, text } = await app.result(offer);
    expect(state, text).toBe('success');
    expect(await app.stored()).toEqual({ version: 1, values: running });
    const served = await Promise.all((await app.pods()).filter(isReady).map(valueIn));
    expect(served).toEqual([Object.values(running).join('\n')]);
  });
}

export function slowDatabase(): void {
  scenario('a new app that exits until its database is ready is never red', async ({ bot, apps }) => {
    const { cluster } = bot;
    const database = workloadManifest(apps.namespace, {
      name: 'store',
      script: 'await_signal; serve; idle',
      probe: true,
      container: { envFrom: [{ secretRef: { name: appNameIn(apps.namespace) } }] },
    });
    await applyManifests(cluster.adminApi, [database]);
    // The database becomes ready during the back-off after the fourth exit.
    const prelude = 'echo >>/state/runs; [ "$(wc -l </state/runs)" -gt 4 ] || exit 1; ';
    const app = await applyNewApp(bot, apps.namespace, { keys: ['SESSION_SECRET'], prelude });
    const offer = await app.message(`needs 1 value at kv/${app.id}`);
    await app.provide(offer);
    const starting = await until(
      async () => {
        const hasExited = (await app.pods())
          .flatMap(containersOf)
          .some(({ restartCount, state }) => restartCount + (state.running ? 0 : 1) > 3);
        return (
          hasExited &&
          (await listPods(cluster, apps.namespace, 'store')).find(
            (pod) => containersOf(pod)[0]?.state.running,
          )
        );
      },
      { what: `${app.id} to exit four times`, deadlineMs: 300_000 },
    );
    await signal(starting);
    const { state, states, text } = await app.result(offer);
    expect(state, text).toBe('success');
    expect(states).not.toContain('failure');
  });
}

/** The summary would take in the new app of any other scenario, so this one must run alone. */
export function emptyVault(): void {
  scenario('many apps without values get one summary, and nothing is generated', async (scene) => {
    const { bot, apps, chat } = scene;
    const apply = (name: string) =>
      applyNewApp(bot, apps.namespace, { name, keys: ['JWT_SECRET'], replicas: 0 });
    const all = await Promise.all(['blog', 'chat', 'notes', 'photos', 'wiki'].map(apply));
    const first = all[0]!;
    const summary = await first.message('5 apps lack their values');
    expect(summary).toMatchObject({ state: 'failure', text: expect.stringContaining('runbooks/restore.md') });

    await chat.press(await chat.ask(`/secret new ${first.id}`), 'Provide the values');
    await chat.message('a question', ({ text }) => text.includes('Vault may be empty'));
    // On a busy machine, the first app may get a message of its own before the fifth has failed.
    const open = messagesAbout(openChat(bot.slack, alertSeat), apps.namespace).filter(
      ({ text }) => !text.includes('which a later message covers'),
    );
    expect(open.map(({ text }) => text)).toEqual([summary.text]);
    expect(summary.text).not.toContain('Provide the values');
    expect(await Promise.all(all.map((app) => app.stored()))).toEqual(all.map(() => undefined));
  });
}

interface Case extends Required<Pick<NewAppOptions, 'reads'>> {
  /** Each scenario needs its own. */
  readonly setting: string;
  /** The number of writes that the path should get. */
  readonly version: number;
}

async function followMessage(
  { bot, apps }: Scene,
  { reads, setting, version }: Case,
  enter: (app: NewApp, values: readonly string[]) => Promise<void>,
): Promise<void> {
  const alerts = openChat(bot.slack, alertSeat);
  // A setting, a generated key and a vendor's key.
  const keys = [setting, 'JWT_SECRET', 'OPENAI_API_KEY'];
  const app = await applyNewApp(bot, apps.namespace, { keys, reads });
  const offer = await app.message(`needs 3 values at kv/${app.id}`);
  expect(offer.text).toMatch(
    /_USER(?:NAME)?: a setting.*JWT_SECRET: will be generated.*OPENAI_API_KEY: get one from/s,
  );
  const waiting = await until(
    async () => (await app.pods()).find((pod) => isWaiting(pod, 'CreateContainerConfigError')),
    { what: `${app.id} to wait for its Secret`, deadlineMs: 90_000 },
  );

  // Neither the shell nor the Vault CLI may interpret these characters.
  const [user, apiKey] = [`@${randomHex()}`, `sk-${randomHex()} $HOME "a" 'b' \\n=&`];
  await app.provide(offer);
  await enter(app, [user, apiKey]);
  const result = await app.result(offer);
  expect(result).toMatchObject({ state: 'success', text: expect.stringContaining('Created') });
  expect(result.states).not.toContain('failure');

  const stored = await app.stored();
  const values = { [setting]: user, JWT_SECRET: expect.stringMatching(/^\S{32,}$/), OPENAI_API_KEY: apiKey };
  expect(stored).toEqual({ version, values });
  const pods = await app.pods();
  expect(await Promise.all(pods.map(valueIn))).toEqual([keys.map((key) => stored?.values[key]).join('\n')]);
  expect(pods.map(({ metadata }) => metadata.name)).toEqual([waiting.metadata.name]);
  expect(pods.flatMap(containersOf).map(({ restartCount }) => restartCount)).toEqual([0]);
  expect(messagesAbout(alerts, app.id).map(({ text }) => text)).toEqual([result.text]);

  const searched = Object.entries(stored?.values ?? {}).map(([name, value]) => ({ name, value }));
  const places = [
    { at: 'Slack', text: JSON.stringify(bot.sentToSlack) + alerts.transcript() },
    { at: 'the cluster', text: await readBotOutput(bot, apps.namespace) },
  ];
  expect(findLeaks(searched, places)).toEqual([]);
}

function randomHex(): string {
  return randomBytes(12).toString('hex');
}

/** The messages that everyone in the alerts channel sees. */
function messagesAbout(alerts: Chat, name: string): readonly Shown[] {
  return alerts
    .messages()
    .filter(
      ({ entry, text }) => entry.channel === alertSeat.channel && !entry.ephemeral && text.includes(name),
    );
}

/** The bot's logs and Leases, and the app's Events and ExternalSecret. */
async function readBotOutput({ cluster }: Installation, namespace: string): Promise<string> {
  const own = `namespaces/${botAccount.namespace}`;
  const pods = await listPods(cluster, botAccount.namespace);
  const urls = [
    ...pods.map(({ metadata }) => `/api/v1/${own}/pods/${metadata.name}/log`),
    `/apis/coordination.k8s.io/v1/${own}/leases`,
    `/api/v1/namespaces/${namespace}/events`,
    `/apis/external-secrets.io/v1/namespaces/${namespace}/externalsecrets`,
  ];
  return JSON.stringify(await Promise.all(urls.map((url) => cluster.adminApi.need('GET', url))));
}
