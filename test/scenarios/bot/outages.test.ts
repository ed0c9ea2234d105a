import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../../playground/free-port.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { switchesOf } from '../../../playground/stand-in-switches.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fetchOnce } from '../../support/fetch-once.ts';
import { ask, buttonsOf, pressAndSee, runAnyway } from './ask.ts';

/* Turns the playground's switches, and checks that every place that shows health agrees with the alert. */

let world: BotWorld;
let port: number;

beforeAll(async () => {
  port = await freePort();
  world = await startBotWorld({
    limits: { syncSeconds: 2 },
    configuration: {
      alerts: { channel: channels.media, mention: ['platform-admins'], calmSeconds: 1, failingSeconds: 3 },
      web: { port: await freePort(), metrics: { port } },
    },
  });
});
afterAll(() => world.close());

const turn = async (id: string, on: boolean) =>
  switchesOf(world)
    .find((each) => each.id === id)
    ?.set(on);

/** The homelab has ExternalSecrets that fail for reasons of their own. */
const alerts = (): string =>
  world.slack
    .conversation(people.admin, channels.media)
    .filter(({ fromApp, threadTs }) => fromApp && threadTs === undefined)
    .map((entry) => showEntry(entry, namesOf(world.slack)))
    .join('\n');

const metrics = async (): Promise<string> => (await fetchOnce(`http://127.0.0.1:${port}/metrics`)).text();

function home(): string {
  world.slack.openHome(people.admin);
  return JSON.stringify(world.slack.home(people.admin) ?? '');
}

test('a controller that is down', async () => {
  const problem = 'External Secrets controller isn’t running';
  await turn('kubernetes-controller', true);
  await expect.poll(alerts).toContain(problem);
  expect(await ask(world, '/vault status', { about: 'Replica' })).toMatchObject({
    state: 'warning',
    text: expect.stringContaining(problem),
  });
  expect((await ask(world, '/vault doctor', { about: 'installation' })).text).toContain(problem);
  await expect.poll(home, { interval: 500 }).toContain(problem);
  expect(await metrics()).toContain('chatelaine_delivery_problems{problem="controller-down"} 1');
  const note = `can’t be delivered while the ${problem}`;
  expect((await ask(world, '/secret status media/jellyfin', { about: 'Version' })).text).toContain(note);
  expect(
    (await ask(world, '/secret rotate media/jellyfin api-key --dry-run', { about: 'api-key' })).text,
  ).toContain(note);

  await turn('kubernetes-controller', false);
  await expect.poll(alerts).toContain('hasn’t synced anything since it was down');
  expect(alerts()).not.toContain('is working again');
  await ask(world, '/secret sync media/jellyfin', { about: 'Asked by' });
  await expect.poll(alerts).toContain('The External Secrets controller is working again');
  expect(await metrics()).toContain('chatelaine_delivery_problems{problem="controller-down"} 0');
});

test('an audit device that can’t write', async () => {
  const problem = 'Vault is failing requests';
  await turn('vault-audit', true);
  await expect.poll(alerts).toContain(problem);
  expect(alerts()).toMatch(/@\S+.* The likely cause is an audit device/);
  expect(await ask(world, '/vault status', { about: 'Replica' })).toMatchObject({
    state: 'failure',
    text: expect.stringContaining(problem),
  });
  expect((await ask(world, '/vault doctor', { about: 'installation' })).text).toContain(problem);
  await expect.poll(home, { interval: 500 }).toContain(problem);
  expect(await metrics()).toMatch(/chatelaine_vault_failing\{vault="\w+",cause="requests-failing"\} 1/);
  expect(await metrics()).toContain('chatelaine_vault_serving 1');

  await turn('vault-audit', false);
  await expect.poll(alerts).toContain('Vault has recovered');
  expect(await metrics()).not.toMatch(/chatelaine_vault_failing\{.*\} 1/);
});

test('an all-clear offers to finish the interrupted changes, except those without a restart', async () => {
  await turn('kubernetes-controller', true);
  await expect.poll(alerts).toContain('controller isn’t running');
  const question = await ask(world, '/secret rotate media/jellyfin api-key', { about: 'Run anyway' });
  await pressAndSee(world, question.entry, 'Run anyway', { about: 'Asked by' });
  const withoutRestart = '/secret rotate media/sonarr SONARR_API_KEY --no-restart';
  expect((await runAnyway(world, withoutRestart, { about: 'is in Vault' })).text).toContain('media/sonarr');
  const before = world.kubernetes.valuesOf('media/jellyfin');

  await turn('kubernetes-controller', false);
  // The waiting syncs may end before the controller's Deployment is available, and only a later one ends the alert.
  const alertsAfterSync = (): string => {
    const plex = world.kubernetes.object('ExternalSecret', 'home', 'plex');
    world.kubernetes.put({
      ...plex,
      metadata: { ...plex.metadata, annotations: { 'force-sync': `${Date.now()}` } },
    });
    return alerts();
  };
  await expect
    .poll(alertsAfterSync, { interval: 1_000 })
    .toContain('a change to media/jellyfin remained unverified.');
  const label = 'Finish the change';
  const allClear = world.slack
    .conversation(people.admin, channels.media)
    .findLast((entry) => buttonsOf(entry).some(({ text }) => text.text === label));
  const preview = await pressAndSee(world, allClear, label, { about: 'Run this plan' });
  expect(world.kubernetes.valuesOf('media/jellyfin')).toEqual(before);
  expect((await pressAndSee(world, preview.entry, 'Run this plan', { about: 'Asked by' })).state).toBe(
    'success',
  );
  expect(world.kubernetes.valuesOf('media/jellyfin')).not.toEqual(before);
});
