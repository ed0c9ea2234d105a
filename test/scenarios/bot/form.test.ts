import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import type { OpenView } from '../../../playground/slack/shapes.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { withApps } from './apps.ts';
import { ask, askForForm, buttonsOf, formText, nextCard, press, pressAndSee } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld(
    withApps([{ name: 'formed', keys: { first: 'vault-only', second: 'vault-only' } }]),
  );
});

afterAll(() => world.close());

async function search(view: OpenView, actionId: string, value: string): Promise<readonly string[]> {
  const found = await world.slack.suggest({ user: view.user, viewId: view.id, actionId, value });
  expect(found.kind).toBe('options');
  return found.options.map((option) => option.value);
}

/** Selects an option as a user would, keeping the other input, and waits for the form to update. */
async function choose(key: string, value?: string, values: Record<string, string> = {}): Promise<OpenView> {
  const { hash, id } = world.slack.modal(people.admin) ?? {};
  const pressed = { user: people.admin, actionId: `field:${key}`, value, values };
  await world.slack.press({ ...pressed, ...(id === undefined ? {} : { viewId: id }) });
  return world.slack.until(() => {
    const view = world.slack.modal(people.admin);
    return view !== undefined && view.hash !== hash && view;
  }, 'the form to follow');
}

test('shows a typed option without "More options", so that it isn’t lost', async () => {
  const text = formText(world, await askForForm(world, '/secret rotate --no-restart'));
  expect(text).toContain('Restart (optional): No');
  expect(text).toContain('Kind · Length · Alphabet');
  world.slack.closeView(people.admin);
});

test('opens a form for /secret rotate without arguments, validates it and rotates', async () => {
  const opened = await askForForm(world, '/secret rotate');
  expect(formText(world, opened)).toContain('Required: Secret.');
  expect(await search(opened, 'field:target', 'FORM')).toEqual(['media/formed']);
  expect(await search(opened, 'field:target', 'no such thing')).toEqual([]);

  expect(formText(world, opened)).not.toContain('Length (optional)');
  const expanded = await choose('more-options');

  // Choosing a target updates the form immediately with that target's keys.
  await world.slack.press({
    user: people.admin,
    viewId: opened.id,
    actionId: 'field:target',
    value: 'media/formed',
  });
  const narrowed = await world.slack.until(() => {
    const view = world.slack.modal(people.admin);
    return view !== undefined && view.hash !== expanded.hash && view;
  }, 'the form to follow');
  expect(await search(narrowed, 'field:properties', '')).toEqual(['first', 'second']);

  const values = { 'field:target': 'media/formed', 'field:properties': ['second'] };
  const wrong = await world.slack.submit({
    user: people.admin,
    values: { ...values, 'field:length': '3000' },
  });
  expect(wrong.kind).toBe('incomplete');
  const short = await world.slack.submit({ user: people.admin, values: { ...values, 'field:length': '4' } });
  expect(Object.keys(short.view?.errors ?? {})).toEqual(['field:length']);

  const before = world.vault.read('media/formed');
  const answer = nextCard(world, { about: '“second” in media/formed' });
  await world.slack.submit({
    user: people.admin,
    values: { 'field:length': '24' },
  });
  const card = await answer('the form');
  expect(card.text).toContain('✅ Rotated “second” in media/formed');
  expect(world.vault.read('media/formed')?.data['first']).toBe(before?.data['first']);
  expect(world.vault.read('media/formed')?.data['second']).toMatch(/^[A-Za-z0-9]{24}$/);
  expect(world.slack.modal(people.admin)).toBeUndefined();
});

test('offers a button for each secret that matches an ambiguous name', async () => {
  const { entry } = await ask(world, '/secret rotate plex --length 40');
  expect(buttonsOf(entry).map(({ value }) => value)).toEqual([
    'secret rotate home/plex --length 40',
    'secret rotate media/plex --length 40',
    'Nothing was changed.',
  ]);
  expect((await pressAndSee(world, entry, 'home/plex')).text).toContain('Rotated api-key in home/plex');
});

test('shows an error next to an invalid field', async () => {
  const opened = await askForForm(world, '/secret policy plex');
  expect(await search(opened, 'field:target', '')).toEqual(['home/plex', 'media/plex']);
  const seen = await world.slack
    .submit({
      user: people.admin,
      values: { 'field:target': 'plex', 'field:every': '90d' },
    })
    .catch((error: Error) => error.message);
  // The bare name is still filled in. It is still ambiguous, so its field shows an error.
  const view = world.slack.modal(people.admin);
  expect(typeof seen).toBe('object');
  expect(Object.values(view?.errors ?? {}).join()).toContain(
    '2 secrets have that name (home/plex, media/plex)',
  );
  world.slack.closeView(people.admin);
});

test('refuses a read-only user without opening the form', async () => {
  const { text } = await ask(world, '/secret rotate', { as: people.viewer });
  expect(text).toContain('You don’t have permission to rotate secrets');
  expect(world.slack.modal(people.viewer)).toBeUndefined();
});

describe('/secret new', () => {
  /** The labels of the visible fields, in order. */
  const labels = (view: OpenView): readonly string[] =>
    formText(world, view)
      .split('\n')
      .flatMap((line) => /^ {2}([A-Z][\w ]+?)(?: \(optional\))?:/.exec(line)?.[1] ?? [])
      .filter((label) => label !== 'Choose');

  test('has the category under "More options", and asks for that category’s fields', async () => {
    const usual = ['Name', 'Keys', 'Kind', 'Location', 'Reason'];
    expect(labels(await askForForm(world, '/secret new'))).toEqual(usual);
    const opened = await choose('more-options');
    const last = ['Additional key names', 'Path in Vault', 'Directory', 'Store'];
    const ofApplication = [...usual, 'Category', 'Length', 'Alphabet', ...last];
    expect(labels(opened)).toEqual(ofApplication);
    expect(formText(world, opened)).toContain('Category (optional): application');
    const category = opened.definition.blocks.find(({ block_id: id }) => id === 'field:category');
    expect(JSON.stringify(category)).toContain('"type":"radio_buttons"');
    expect(JSON.stringify(category)).toMatch(
      /SOPS-encrypted Secret in Git.*secret in Vault.*generated by cert-manager/,
    );
    const typed = { 'field:target': 'media/jellyseerr', 'field:reason': 'the new app' };
    const certificate = await choose('category', 'certificate', typed);
    expect(labels(certificate)).toEqual(['Name', 'DNS names', 'Reason', 'Category']);
    const application = await choose('category', 'application');
    expect(labels(application)).toEqual(ofApplication);
    expect(formText(world, application)).toContain('Kind (optional): password');
    // Earlier input is preserved.
    expect(formText(world, application)).toContain('Name: media/jellyseerr');
    expect(formText(world, application)).toContain('Reason (optional): the new app');
    expect(labels(await choose('kind', 'uuid'))).toEqual([...usual, 'Category', ...last]);
    await choose('kind', 'hex');

    const without = await world.slack.submit({ user: people.admin });
    expect(without.kind).toBe('incomplete');
    const answer = nextCard(world, { about: 'waiting for approval', deadlineMs: 60_000 });
    await world.slack.submit({ user: people.admin, values: { 'field:properties': 'api-key' } });
    expect((await answer('the form')).text).toContain('New secret media/jellyseerr');
    expect(world.gitHost.pulls()[0]?.body).toMatch(/`api-key` \| hex, 64 characters/);
  }, 90_000);

  test('prefills the known values', async () => {
    const opened = await askForForm(world, '/secret new home/vikunja --reason new');
    expect(formText(world, opened)).toContain('Required: Keys.');
    expect(formText(world, opened)).toContain('Name: home/vikunja');
    expect(formText(world, opened)).toContain('Reason (optional): new');
    const typed = { 'field:properties': 'api-key' };
    const chosen = await choose('more-options', undefined, typed);
    expect(formText(world, chosen)).toMatch(/Name: home\/vikunja\n.*Keys: api-key/);
    world.slack.closeView(people.admin);
  });

  test('removes a field that no longer applies', async () => {
    await askForForm(world, '/secret new home/vikunja --category application');
    const certificate = await choose('category', 'certificate');
    expect(labels(certificate)).toEqual(['Name', 'DNS names', 'Reason', 'Category']);
    const sent = await world.slack.submit({
      user: people.admin,
      values: { 'field:dns': 'not a name', 'field:target': 'home/vikunja' },
    });
    expect(sent.view?.errors['field:dns']).toContain('“not” is not a fully qualified domain name');
    world.slack.closeView(people.admin);
  });
});

test('prompts for missing arguments in other commands, and replies privately', async () => {
  for (const line of ['/secret status', '/secret uses', '/secret sync', '/secret policy media/formed']) {
    const view = await askForForm(world, line, people.requester);
    expect(formText(world, view)).toContain(`[${line.split(' ').slice(0, 2).join(' ')}]`);
    world.slack.closeView(people.requester);
  }
  const { entry } = await ask(world, '/secret status media/formed', { as: people.requester });
  expect(entry.ephemeral).toBe(true);
});

test('opens the checklist before a slow Vault answers, and saves no suggestion that wasn’t checked', async () => {
  const user = people.admin;
  const locations = () => world.vault.custom('observability/grafana')['chatelaine-locations'];
  const { entry } = await ask(world, '/secret classify observability');
  // This write makes the form read the path again.
  await ask(world, '/secret policy observability/grafana --every 90d');
  world.vault.faults.slow = 1_200;
  await press(world, entry, 'Open checklist');
  const { id: viewId } = await world.slack.until(() => {
    const view = world.slack.modal(user);
    return view !== undefined && formText(world, view).includes('admin-user in') && view;
  }, 'the checklist');
  world.vault.faults.slow = 0;
  await world.slack.submit({ user, viewId, values: {} });
  expect(world.slack.modal(user)?.errors).toHaveProperty('review');
  await world.slack.submit({ user, viewId, values: { review: 'yes' } });
  await expect.poll(locations).toContain('admin-user=not-secret');
});
