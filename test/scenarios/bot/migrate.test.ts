import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { channels, people } from '../../../playground/slack/seed.ts';
import { recordChecks } from '../../../src/app/doctor/record-checks.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { silentLog } from '../../../src/core/log.ts';
import { runMigrate } from '../../../src/features/migrate/cli.ts';
import { exitCodes } from '../../../src/interfaces/terminal/result.ts';
import { readConfiguration } from '../../../src/setup/config/load.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { timeoutSignal } from '../../support/fast-clock.ts';
import { waitFor } from '../../support/until.ts';
import {
  acceptAll,
  capturedAt,
  oldLeases,
  oldPulls,
  scriptedTerminal,
} from '../../unit/features/migrate/old-release.ts';
import { ask } from './ask.ts';

/* An upgrade from d520297 with the whole bot: its records are migrated, and the running bot then acts on them. */

let world: BotWorld;
const earlyValue = { 'api-key': 'written-before-approval' };

async function post(url: string, token: string | undefined, body: object): Promise<{ ts: string }> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  expect(response.ok).toBe(true);
  return (await response.json()) as { ts: string };
}

beforeAll(async () => {
  world = await startBotWorld();
  const { gitHost, kubernetes, slack, env } = world;
  world.vault.write('media/jellyseerr', earlyValue, 'old release');
  for (const { branch, files, message, title, body } of oldPulls) {
    await gitHost.as('chatelaine-bot').push(branch, files, message);
    const pull = { title, body, head: branch, base: 'main' };
    await post(`${gitHost.url}/api/v3/repos/${gitHost.repository}/pulls`, gitHost.botToken, pull);
  }
  const ageMs = Date.now() - capturedAt;
  for (const lease of oldLeases.filter(({ metadata }) => metadata.name !== 'leader')) {
    const { name, labels, annotations } = lease.metadata;
    const card = { channel: channels.platform, text: `old card of ${name}` };
    const ts = name.startsWith('proposal-')
      ? (await post(`${slack.apiUrl}chat.postMessage`, env['SLACK_BOT_TOKEN'], card)).ts
      : '1.1';
    const current = JSON.stringify(annotations)
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (at) => new Date(Date.parse(at) + ageMs).toISOString())
      .replaceAll(/\d{10}\.\d{6}/g, ts);
    const metadata = { name, namespace: 'chatelaine', labels, annotations: JSON.parse(current) };
    kubernetes.put({ ...lease, apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
  }
});
afterAll(() => world.close());

async function migrate({ isTTY = true, configuration = {} } = {}) {
  const loaded = readConfiguration(stringify({ ...world.configuration, ...configuration }), world.config, {
    env: world.env,
    readFile: (path) => readFileSync(path, 'utf8'),
  });
  const terminal = scriptedTerminal(acceptAll);
  terminal.input.isTTY = isTTY;
  const code = await runMigrate(
    { loaded, clock: systemClock, log: silentLog, version: 'test' },
    { ...terminal, isDryRun: false, checks: recordChecks(undefined), signal: timeoutSignal(60_000) },
  );
  return { code, text: terminal.printed() };
}

function untilShown(pattern: RegExp): Promise<unknown> {
  const isShown = () => world.slack.history.some(({ versions }) => pattern.test(versions.at(-1)?.text ?? ''));
  return world.slack.until(isShown, String(pattern), 50_000);
}

test('the doctor shows the old records as unverified, and points to the command', async () => {
  const { text } = await world.say('/vault doctor --all');
  expect(text).toMatch(/unverified: Freeze .*grafana is moved/);
  expect(text).toContain('chatelaine migrate');
});

test('the command refuses to run without a terminal, or with only the terminal key', async () => {
  await expect(migrate({ isTTY: false })).rejects.toThrow('standard input is not a terminal');
  const signing = { terminalKeys: { env: 'SIGNING_KEYS' } };
  await expect(migrate({ configuration: { signing } })).rejects.toThrow('the bot’s own key is required');
});

test('after the migration, only the old scope is frozen and the old confirmation counts', async () => {
  world.slack.openHome(people.admin);
  await waitFor(
    () => world.kubernetes.object('Lease', 'chatelaine', 'open-homes') !== undefined,
    'a signed record',
    10_000,
  );
  const { code, text } = await migrate();
  expect(code, text).toBe(exitCodes.done);
  // The messages of the migrated pull requests are updated meanwhile.
  expect((await ask(world, '/vault status')).text).toMatch(
    /Changes to secrets in observability\S* have been frozen by/,
  );
  expect((await ask(world, '/vault readiness')).text).toMatch(/Age key: confirmed .*in the safe/);
});

test('a migrated addition gets its value only after someone else approves it', async () => {
  await world.gitHost.as('robin').merge(2);
  await untilShown(/EXTRA_KEY.*merged, but not approved/);
  expect(world.vault.read('prowlarr')?.data).not.toHaveProperty('EXTRA_KEY');
  const before = world.vault.read('prowlarr')?.data;
  const head = world.gitHost.pulls().find(({ number }) => number === 2)?.head;
  world.gitHost.as('ada').comment(2, `/approve ${head}`);
  await untilShown(/EXTRA_KEY.* has been added/);
  expect(world.vault.read('prowlarr')?.data).toEqual({
    ...before,
    EXTRA_KEY: expect.stringMatching(/^\w{32}$/),
  });
});

test('a migrated new secret goes live with the value that the old release wrote', async () => {
  world.gitHost.as('ada').review(1, 'approve');
  await world.gitHost.as('ada').merge(1);
  await untilShown(/media\/jellyseerr has been created/);
  expect(world.vault.versions('media/jellyseerr')).toHaveLength(1);
  expect(world.vault.read('media/jellyseerr')?.data).toEqual(earlyValue);
});

test('a migrated removal is completed after approval', async () => {
  world.gitHost.as('ada').review(3, 'approve');
  await world.gitHost.as('ada').merge(3);
  await untilShown(/media\/tautulli has been removed/);
  expect(world.kubernetes.object('ExternalSecret', 'media', 'tautulli')).toBeUndefined();
});
