/** Who is asked, skipped or only warned if a read that a safeguard needs gets no answer. */

import { describe, expect, test } from 'vitest';
import { dataRecord } from '../../../../src/workflows/lost-data/record.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { mediaPerson, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { failListsOf } from '../../../support/records.ts';
import { waitFor } from '../../../support/until.ts';
import { failPodLists, failProbes } from './findings.ts';
import { app, flatText, openWorld, routes, type World } from './world.ts';

const versionOf = ({ vault }: World): number => vault.store.entry(app)?.current ?? 0;

type Arrange = (world: World) => Promise<void> | void;

/** Runs `arrange` between the plan and the start of the operation. */
function arrangeAfterPlan(world: World, arrange: Arrange): void {
  const start = world.operations.start.bind(world.operations);
  world.operations.start = async (request) => {
    await arrange(world);
    return start(request);
  };
}

async function confirmIfAsked(world: World, line: string): Promise<void> {
  const reply = await inSlack(world.harness, line);
  if (reply.actions?.some(({ confirms }) => confirms)) await world.press(reply);
}

describe.each<[string, Arrange, string]>([
  ['the list of pods', failPodLists, 'didn’t report the state of Deployment media/plex'],
  ['the probe for lost data', failProbes, 'couldn’t confirm that Vault still has its newest data'],
])('if %s gets no answer', (_what, arrange, warning) => {
  async function open(name: string): Promise<World> {
    const world = await openWorld(routes[name]);
    await arrange(world);
    return world;
  }

  test('a rotation that was already planned writes nothing', async () => {
    const world = await openWorld(routes['rotate']);
    arrangeAfterPlan(world, arrange);
    await world.ask(await world.line(), shell);
    expect(world.lastText()).toContain(warning);
    expect(world.lastText()).toContain('Nothing was written');
    expect(versionOf(world)).toBe(7);
  });

  test('the schedule skips the key, and says why', async () => {
    const world = await open('schedule');
    await world.night();
    expect(world.lastText()).toContain(warning);
    expect(versionOf(world)).toBe(7);
  });

  test('an entered value is written, with a warning', async () => {
    const world = await openWorld(routes['set by page']);
    const link = await inSlack(world.harness, await world.line());
    await arrange(world);
    await world.submit(link);
    await waitFor(
      () => world.messages.at(-1)?.at(-1)?.state !== 'working' && versionOf(world) > 7,
      'the result',
    );
    expect(world.lastText()).toContain(warning);
  });

  test('a leaked value is replaced, with a warning', async () => {
    const world = await openWorld(routes['leaked']);
    const plan = await inSlack(world.harness, await world.line());
    await arrange(world);
    await world.press(plan);
    expect(world.lastText()).toContain(warning);
    expect(versionOf(world)).toBe(8);
  });

  test('an undo from Slack restores the value, with a warning', async () => {
    const world = await open('undo by the worker');
    await confirmIfAsked(world, await world.line());
    expect(world.lastText()).toContain(warning);
    expect(versionOf(world)).toBe(8);
  });

  test.each(['static role', 'user pair'])('Slack asks before it rotates a %s', async (name) => {
    const world = await open(name);
    const question = await inSlack(world.harness, await world.line());
    expect(flatText(question)).toContain(warning);
    expect(world.effects()).toBe(7);
    await world.press(question);
    expect(world.cluster.restarted).toHaveLength(1);
  });

  test.each(['static role', 'user pair'])('a %s that was already planned stays as it is', async (name) => {
    const world = await openWorld(routes[name]);
    arrangeAfterPlan(world, arrange);
    await confirmIfAsked(world, await world.line());
    expect(world.lastText()).toContain(warning);
    expect(world.effects()).toBe(7);
    expect(world.vault.writes).toEqual([]);
  });

  test.each(['static role', 'user pair'])('a leaked %s is replaced, with a warning', async (name) => {
    const world = await openWorld(routes[name]);
    const plan = await inSlack(world.harness, `secret leaked ${app}`);
    await arrange(world);
    await world.press(plan);
    expect(world.lastText()).toContain(warning);
    expect(world.cluster.restarted).toHaveLength(1);
  });

  test('a user pair switches back, with a warning', async () => {
    const world = await openWorld(routes['user pair']);
    await confirmIfAsked(world, await world.line());
    arrangeAfterPlan(world, arrange);
    await confirmIfAsked(world, `secret undo ${app}`);
    expect(world.lastText()).toContain(warning);
    expect(world.cluster.restarted).toHaveLength(2);
  });

  test.each([
    ['asks if a rotation also replaces a key', 'SESSION_SECRET COOKIE_SECRET', true],
    ['doesn’t ask about that if a rotation only creates one', 'COOKIE_SECRET', false],
  ])('Slack %s', async (_what, keys, isAsked) => {
    const world = await openWorld(routes['rotate']);
    world.cluster.add(externalSecret(app, [`${app}#${world.key}`, `${app}#COOKIE_SECRET`]));
    await arrange(world);
    const reply = await inSlack(world.harness, `secret rotate ${app} ${keys}`);
    expect(flatText(reply).includes(warning)).toBe(isAsked);
    if (reply.actions?.some(({ confirms }) => confirms)) await world.press(reply);
    expect(versionOf(world)).toBe(8);
  });
});

test.each<[string, string, Arrange]>([
  [
    'only the read of a rollout',
    '',
    ({ cluster }) => {
      cluster.workloads.length = 0;
      cluster.run(workload(app, { restartedBy: { who: 'reloader' } }));
      cluster.watchRollout = () => Promise.reject(fault('deadline-passed'));
    },
  ],
  ['the list of pods that aren’t restarted', ' --no-restart', failPodLists],
])('a person can continue if %s gets no answer', async (_what, flag, arrange) => {
  const world = await openWorld(routes['rotate']);
  await arrange(world);
  const question = await inSlack(world.harness, `${await world.line()}${flag}`);
  expect(flatText(question)).toContain('didn’t report the state of Deployment media/plex');
  await world.press(question);
  expect(versionOf(world)).toBe(8);
});

test('a denied list of pods is no reason to ask, because waiting wouldn’t help', async () => {
  const world = await openWorld(routes['rotate']);
  failPodLists(world, 'kubernetes-denied');
  await inSlack(world.harness, await world.line());
  expect(versionOf(world)).toBe(8);
});

test.each([
  ['stops a rotation', 'rotate', 'kubernetes-unreachable', 0],
  ['doesn’t stop it if it is denied', 'rotate', 'kubernetes-denied', 1],
  ['doesn’t stop a sync, which overwrites nothing', 'sync', 'kubernetes-unreachable', 1],
] as const)('a list of incidents that fails after the plan %s', async (_what, route, code, restarts) => {
  const world = await openWorld(routes[route]);
  arrangeAfterPlan(world, ({ leases }) => failListsOf(leases, dataRecord, code));
  await inSlack(world.harness, await world.line());
  expect(world.lastText()).toContain('couldn’t check whether running pods');
  expect(world.cluster.restarted).toHaveLength(restarts);
});

test('the question names no workload that the requester may not see', async () => {
  const world = await openWorld(routes['rotate']);
  world.cluster.add(externalSecret('private/ledger', [`${app}#${world.key}`]));
  world.cluster.run(workload('private/ledger', { restartedBy: { who: 'reloader' } }));
  failPodLists(world);
  const text = flatText(await inSlack(world.harness, await world.line(), mediaPerson));
  expect(text).toContain('a workload in another namespace');
  expect(text).not.toContain('ledger');
});

test('an answered probe ends the doubt about lost data', async () => {
  const world = await openWorld(routes['rotate']);
  const { metadata } = world.vault;
  await failProbes(world);
  world.vault.metadata = metadata;
  await inSlack(world.harness, await world.line());
  expect(versionOf(world)).toBe(8);
});
