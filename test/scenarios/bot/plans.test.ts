import { afterEach, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { appState, type FleetWorld, startFleetWorld, untilLoaded } from '../../support/fleet-world.ts';
import { releases } from '../compat/support/releases.ts';
import { Restorer } from '../compat/support/restore.ts';
import { ask, askForForm, nextCard, pressAndSee } from './ask.ts';

let world: FleetWorld;

afterEach(() => world.close());

/** The requests that changed something, apart from logins and the renewal of Leases. */
function changes(): readonly string[] {
  return world.transcript
    .filter(({ server, method }) => server !== 'slack' && !['GET', 'LIST'].includes(method))
    .map(({ url }) => url)
    .filter((url) => !/dryRun|\/leases|\/auth\/|selfsubject|capabilities-self|access_tokens/.test(url));
}

test('dry runs change nothing on any server, and a write that reaches another cluster asks once', async () => {
  world = await startFleetWorld();
  await untilLoaded(world);
  for (const [line, shown] of [
    ['rotate jellyfin api-key', /staging:media\/jellyfin.*production:media\/jellyfin/s],
    ['leaked media', /Delete old versions/],
    ['adopt home/home-assistant recorder-key --user hass', /Pull request writes/],
  ] as const) {
    const { text } = await ask(world, `/secret ${line} --dry-run`);
    expect(text).toContain('Dry run: nothing was changed');
    expect(text).toMatch(shown);
  }

  const form = await askForForm(world, '/secret rotate --dry-run');
  // An earlier release finds no command of this name, and refuses the form.
  expect(JSON.stringify(form.definition.private_metadata)).toContain('secret rotate --dry-run');
  const submitted = nextCard(world);
  await world.slack.submit({ user: people.admin, values: { 'field:target': 'staging:media/preview' } });
  expect((await submitted('the form')).text).toContain('Dry run: nothing was changed');

  const text = { type: 'plain_text', text: 'Rotate 4 values' };
  const oldButton = { type: 'button', action_id: 'run:0', text, value: 'secret leaked media --confirm' };
  const channel = channels.platform;
  const blocks = [{ type: 'actions', elements: [oldButton] }];
  const ts = await new Restorer(world, releases[0]!).message({ ts: '', channel, text: 'Rotate?', blocks });
  const pressed = nextCard(world);
  await world.slack.press({ user: people.admin, message: { channel, ts }, actionId: 'run:0' });
  expect((await pressed('an old button')).text).toContain('This is the current plan');

  const question = await ask(world, '/secret rotate staging:media/jellyfin api-key');
  expect(question.text).toContain('You named only staging, but the value in Vault is shared with production');
  expect(changes()).toEqual([]);
  await pressAndSee(world, question.entry, 'Run anyway', { about: 'Asked by' });
  expect([appState(world.staging).restarts, appState(world.production).restarts]).toEqual([1, 0]);
});

test('a confirmation doesn’t cover a cluster that was added after its preview', async () => {
  world = await startFleetWorld({ shape: 'vault-per-cluster' });
  await world.restart({ clusters: world.clusterEntries.slice(1), vaults: undefined });
  await expect.poll(() => world.bot.problems(), { timeout: 30_000 }).toEqual([]);
  const preview = await ask(world, '/secret leaked media/jellyfin');
  await world.restart();
  await untilLoaded(world);
  const again = await pressAndSee(world, preview.entry, 'Rotate 1 value', { about: 'The plan has changed' });
  expect(again.text).toContain('staging:media/jellyfin');

  const sync = await ask(world, '/secret sync jellyfin --dry-run');
  expect(sync.text).toMatch(/staging:media\/jellyfin.*production:media\/jellyfin/s);
  const dry = await ask(world, '/secret rotate jellyfin api-key --dry-run');
  expect(dry.text.match(/Write +kv/g)).toHaveLength(2);
  // The confirmation has only recorded the leak.
  expect([...new Set(changes())]).toEqual(['/v1/kv/metadata/media/jellyfin']);
  expect((await pressAndSee(world, dry.entry, 'Run this plan', { about: 'Rotated' })).state).toBe('success');
});
