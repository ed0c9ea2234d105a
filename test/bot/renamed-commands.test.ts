import { afterAll, beforeAll, expect, test } from 'vitest';
import { homelab, people } from '../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../support/bot-world.ts';
import { ask, askForForm, buttonsOf, formText, pressAndSee } from './ask.ts';

const commands = { secret: '/keys', vault: '/bao' };

const defaultName = /(?<![\w/.-])\/(?:secret|vault) /;

let world: BotWorld;

beforeAll(async () => {
  const registered = Object.values(commands).map((command) => ({ command, description: '', usageHint: '' }));
  world = await startBotWorld({
    slackSeed: { ...homelab, app: { ...homelab.app, commands: registered } },
    slackCommands: commands,
  });
});

afterAll(() => world.close());

test.each([
  ['/keys help', 'What /keys can do'],
  ['/bao help', '/bao status'],
  ['/keys list --help', '/keys list --overdue'],
  ['/keys rotate --nonsense', '/keys rotate was not run'],
  ['/keys statsu', 'There is no command “/keys statsu”'],
  ['/keys status nothing/there', '`/keys list` shows what there is.'],
  ['/bao doctor', '/bao doctor --all'],
])('the answer to %s uses the configured names', async (line, expected) => {
  const { text } = await ask(world, line);
  expect(text.replaceAll('`', '')).toContain(expected.replaceAll('`', ''));
  expect(text).not.toMatch(defaultName);
});

test('the card of an operation uses the configured names', async () => {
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

test('"Vault is sealed" names the status command, and has a button that runs it', async () => {
  for (const { name } of world.vault.replicas) world.vault.seal(name);
  const { text, entry } = await ask(world, '/keys history media/jellyfin');
  expect(text).toContain('what unseals them, with /bao status.');
  expect(buttonsOf(entry).map(({ value }) => value)).toEqual([
    'secret history media/jellyfin',
    'vault status',
  ]);
  const status = await pressAndSee(world, entry, 'Vault status');
  expect(status.text).toContain('Vault is sealed');
  expect(status.text).not.toMatch(defaultName);
});
