import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { homelabFiles } from '../../../../playground/git-host/seed.ts';
import { app, channels } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { type Laptop, openLaptop } from './run-init.ts';

let world: World;

beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
});

afterAll(() => world.close());

const url = 'http://alertmanager-operated.monitoring.svc:9093';

async function open(): Promise<Laptop> {
  const recipient = await identityToRecipient(await generateIdentity());
  const laptop = await openLaptop(world, { files: homelabFiles({ recipient }) });
  onTestFinished(() => laptop.remove());
  return laptop;
}

async function readResult(laptop: Laptop) {
  const files = await laptop.files();
  const read = (name: string) => parse(files.get(`kubernetes/apps/chatelaine/chatelaine/app/${name}`));
  return { ...read('helmrelease.yaml').spec.values, keys: Object.keys(read('secret.sops.yaml').stringData) };
}

test('a person who skips the Slack token installs the bot with Alertmanager, and no Slack ID', async () => {
  const laptop = await open();
  const replies = {
    'Where should Flux get': 'Somebody',
    Alertmanager: `alertmanager:9093|${url}`,
    'token of the bot account': world.gitHost.botToken,
    'may approve': 'ada, robin',
    'pull requests now': 'yes',
  };
  const { code, text, asked } = await laptop.init(replies, { isTerminal: true });
  expect(code, text).toBe(0);
  expect(asked.join('\n')).not.toMatch(/the admins|Slack channel/);
  const { config, slack, keys } = await readResult(laptop);
  expect(slack).toEqual({ enabled: false });
  expect(keys).toEqual(['git-token', 'signing-keys', 'terminal-keys']);
  expect(config).toMatchObject({ alerts: { alertmanager: { url } }, grants: [{ to: ['terminal'] }] });
  expect(config.git).toMatchObject({ people: { ada: ['ada'], robin: ['robin'] } });
  expect([config.git.approval, config.groups, config.slack]).toEqual([undefined, undefined, undefined]);

  const before = await laptop.files();
  const again = await laptop.answer({});
  expect(again.code, again.text).toBe(0);
  expect(again.text).not.toContain('Slack');
  expect(await laptop.files()).toEqual(before);
});

test('a sole admin without Slack approves by merging', async () => {
  const laptop = await open();
  const answers = { chart: 'Somebody', alertmanager: url, gitToken: { env: 'GIT' } };
  const { code, text } = await laptop.answer(answers, { env: { GIT: world.gitHost.botToken } });
  expect(code, text).toBe(0);
  expect((await readResult(laptop)).config.git.approval).toBe('anybody');
});

test('with Slack tokens, Alertmanager is a second route', async () => {
  const laptop = await open();
  const tokens = { botToken: { env: 'BOT' }, appToken: { env: 'APP' } };
  const answers = { ...tokens, chart: 'Somebody', administrators: 'ada', alerts: channels.platform };
  const env = { BOT: app.botToken, APP: app.appToken };
  const { code, text } = await laptop.answer({ ...answers, alertmanager: [url, `${url}/2`] }, { env });
  expect(code, text).toBe(0);
  const { config, slack } = await readResult(laptop);
  expect(slack).toBeUndefined();
  expect(config.alerts).toMatchObject({
    channel: channels.platform,
    alertmanager: { url: [url, `${url}/2`] },
  });
});
