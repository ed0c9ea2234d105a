import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { channels, homelab, people } from '../../../playground/slack/seed.ts';
import { labelsFor } from '../../../src/engine/records/records.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask, askForForm, buttonsOf, formText, nextCard, pressAndSee } from './ask.ts';

const commands = { secret: '/keys', vault: '/bao' };

const defaultName = /(?<![\w/.-])\/(?:secret|vault) /;

const registered = Object.values(commands).map((command) => ({ command, description: '', usageHint: '' }));

const renamed = {
  slackSeed: { ...homelab, app: { ...homelab.app, commands: registered } },
  slackCommands: commands,
};

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld(renamed);
});

afterAll(() => world.close());

test.each([
  ['/keys help', '/keys rotate'],
  ['/bao help', '/bao status'],
  ['/keys list --help', '/keys list --overdue'],
  ['/keys rotate --nonsense', '/keys rotate was not run'],
  ['/keys statsu', 'Unknown command “/keys statsu”'],
  ['/keys status nothing/there', 'To see all secrets, run `/keys list`.'],
  ['/bao doctor', '/bao doctor --all'],
])('the answer to %s uses the configured names', async (line, expected) => {
  const { text } = await ask(world, line);
  expect(text.replaceAll('`', '')).toContain(expected.replaceAll('`', ''));
  expect(text).not.toMatch(defaultName);
});

test('an operation’s message uses the configured names', async () => {
  world.kubernetes.faults.storeDenied = true;
  const { text } = await ask(world, '/keys rotate media/jellyfin api-key');
  world.kubernetes.faults.storeDenied = false;
  expect(text).toContain('/keys sync media/jellyfin');
  expect(text).not.toMatch(defaultName);
});

test('a form has the configured name as its title', async () => {
  const view = await askForForm(world, '/keys rotate');
  expect(formText(world, view)).toContain('/keys rotate');
  expect(formText(world, view)).not.toMatch(defaultName);
  world.slack.closeView(people.admin);
});

test('a command in a freeze reason stays as it was typed', async () => {
  const frozen = await ask(world, '/keys freeze home --reason "see /secret status"');
  expect(frozen.text).toContain('“see /secret status”');
  expect(frozen.text).toContain('/keys thaw home');
  await pressAndSee(world, frozen.entry, 'Thaw');
});

test('a command in the reason for a rotation stays as it was typed', async () => {
  const reason = 'see /vault status or `/secret list`';
  // Slack would ask first, because an earlier test has left the ExternalSecret failing.
  await ask(world, '/keys sync media/jellyfin');
  const { text } = await ask(world, `/keys rotate media/jellyfin api-key --reason "${reason}"`);
  expect(text).toContain('see /vault status or ˋ/secret listˋ');
});

test('"Vault is sealed" names the status command, and has a button that runs it', async () => {
  for (const { name } of world.vault.replicas) world.vault.seal(name);
  const { text, entry } = await ask(world, '/keys history media/jellyfin');
  expect(text).toContain('Run /bao status to see which nodes are sealed');
  expect(buttonsOf(entry).map(({ value }) => value)).toEqual([
    'secret history media/jellyfin',
    'vault status',
  ]);
  const status = await pressAndSee(world, entry, 'Vault status');
  expect(status.text).toContain('Vault is sealed');
  expect(status.text).not.toMatch(defaultName);
});

test('App Home and an alert use the configured names', async () => {
  const alerts = { channel: channels.media, pollSeconds: 5, failingSeconds: 1 };
  const broken = await startBotWorld({ ...renamed, configuration: { alerts } });
  onTestFinished(() => broken.close());
  const { kubernetes, slack } = broken;

  kubernetes.put({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { namespace: 'chatelaine', name: 'proposal-empty', labels: labelsFor('proposal') },
    spec: {},
  });
  slack.openHome(people.admin);
  const home = formText(broken, await slack.until(() => slack.home(people.admin), 'App Home'));
  expect(home).toContain('/bao doctor');
  expect(home).not.toMatch(defaultName);

  const alert = nextCard(broken, { about: 'media/orphan' });
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace: 'media', name: 'orphan' },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'missing' },
      data: [{ secretKey: 'key', remoteRef: { key: 'media/orphan', property: 'key' } }],
    },
  });
  const { text } = await alert('the alert');
  expect(text).toContain('/keys sync media/orphan');
  expect(text).not.toMatch(defaultName);
});
