/** Tries the answers that a person can give for good, from the question to the night. */

import { describe, expect, test } from 'vitest';
import { localActor } from '../../../../src/interfaces/terminal/local-actor.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, shell } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';
import { findings, limitVersions } from '../../workflows/gate/findings.ts';
import {
  app,
  changeSecret,
  flatText,
  mediaAdmin,
  openWorld,
  routes,
  situations,
  type World,
} from '../../workflows/gate/world.ts';

const version = ({ vault }: World): number => vault.store.entry(app).current;
const schedule = ({ key }: World): string => `secret policy ${app} ${key} --every 30d --auto`;
const stored = async ({ vault }: World) => (await vault.metadata(app)).custom['chatelaine-answers'];
const todo = async ({ ask }: World): Promise<string> => flatText(await ask('secret todo'));

function annotate({ vault }: World, entries: object): Promise<void> {
  return vault.annotate(app, entries);
}

async function isRotatedAtNight(world: World): Promise<boolean> {
  const before = version(world);
  await world.night();
  return version(world) > before;
}

/** As a release that stored no answer left it. */
async function openScheduled(key: string): Promise<World> {
  const world = await openWorld(routes.rotate, key);
  await annotate(world, { 'chatelaine-every': `${key}=30d|${admin.id}` });
  return world;
}

async function openAccepted(): Promise<World> {
  const world = await openWorld(routes.rotate, 'GITHUB_TOKEN');
  await world.press(await inSlack(world.harness, schedule(world)));
  return world;
}

function addOtherTeam({ cluster }: World): void {
  cluster.add(externalSecret('home/reader', [app]));
  cluster.run(workload('home/reader'));
}

describe('a schedule without a stored answer', () => {
  test('rotates an ordinary key', async () => {
    const world = await openScheduled('SESSION_SECRET');
    expect(await todo(world)).not.toContain('The schedule skips');
    expect(await isRotatedAtNight(world)).toBe(true);
  });

  test('skips a vendor’s token, says so once, and runs once the to-do item is answered', async () => {
    const world = await openScheduled('GITHUB_TOKEN');
    const list = await world.ask('secret todo');
    expect(flatText(list)).toContain('The schedule skips GITHUB_TOKEN');
    expect(await isRotatedAtNight(world)).toBe(false);
    expect(world.lastText()).toContain('--every 30d --auto');
    const posted = world.messages.length;
    await world.night();
    expect(world.messages).toHaveLength(posted);
    const { command } = list.actions.find(({ label }) => label.startsWith('Review the schedule'));
    expect((await world.press(await inSlack(world.harness, command.line))).state).toBe('success');
    expect(await todo(world)).not.toContain('The schedule skips');
    expect(await isRotatedAtNight(world)).toBe(true);
  });

  test('skips a key that a template has since made a vendor’s token', async () => {
    const world = await openWorld(routes.rotate, 'password');
    expect((await inSlack(world.harness, schedule(world))).state).toBe('success');
    changeSecret(world, { renamedInTemplate: [{ from: 'password', to: 'GITHUB_TOKEN' }] });
    expect(await todo(world)).toContain('The schedule skips password');
    expect(await isRotatedAtNight(world)).toBe(false);
  });

  test('skips a chart’s password until that is accepted', async () => {
    const world = await openScheduled('password');
    const { cluster } = world;
    const find = cluster.passwordsSetAtStart.bind(cluster);
    cluster.passwordsSetAtStart = async () => ({ ...(await find()), inLikelyChart: ['password'] });
    for (const each of cluster.workloads) Object.assign(each.workload, { likelyChartKeys: ['password'] });
    expect(await todo(world)).toContain('A HelmRelease may pass password');
    expect(await isRotatedAtNight(world)).toBe(false);
    await world.press(await inSlack(world.harness, schedule(world)));
    expect(await isRotatedAtNight(world)).toBe(true);
  });
});

describe('an accepted caution', () => {
  test('is shown by status, and also answers for a command', async () => {
    const world = await openAccepted();
    expect(await stored(world)).toBe('GITHUB_TOKEN=accepts:issued:GitHub');
    expect(flatText(await world.ask(`secret status ${app}`))).toContain('a value from GitHub');
    await world.ask(await world.line(), shell);
    expect(version(world)).toBe(8);
  });

  test('is saved for a pattern too', async () => {
    const world = await openWorld(routes.rotate, 'GITHUB_TOKEN');
    const saved = await world.press(await inSlack(world.harness, `secret policy ${app}* --every 30d --auto`));
    expect(saved.state).toBe('success');
    expect(await isRotatedAtNight(world)).toBe(true);
  });

  test('isn’t saved by the question alone, or by running a rotation anyway', async () => {
    const world = await openScheduled('GITHUB_TOKEN');
    await inSlack(world.harness, schedule(world));
    await world.runAnyway(await world.line());
    expect(await stored(world)).toBeUndefined();
  });

  test.each(['accepts:issued:GitLab', 'accepts:file:GitHub', 'accepts:issued'])(
    'of the form %s doesn’t answer for a GitHub token',
    async (statement) => {
      const world = await openScheduled('GITHUB_TOKEN');
      await annotate(world, { 'chatelaine-answers': `GITHUB_TOKEN=${statement}` });
      expect(await isRotatedAtNight(world)).toBe(false);
    },
  );

  test.each(['--no-auto', '--every never', '--every 60d', '--forget-answers'])(
    'goes with %s',
    async (flags) => {
      const world = await openAccepted();
      expect((await world.ask(`secret policy ${app} GITHUB_TOKEN ${flags}`)).state).toBe('success');
      expect(await stored(world)).toBeUndefined();
    },
  );

  test('counts for nothing once an earlier release has removed its schedule', async () => {
    const world = await openAccepted();
    await annotate(world, { 'chatelaine-every': null });
    for (const line of [await world.line(), schedule(world)])
      expect(flatText(await inSlack(world.harness, line))).toContain('Run it anyway?');
  });

  test.each([`${app} GITHUB_TOKEN`, `${app}* --confirm`])(
    'needs the permission in every reader’s namespace (%s)',
    async (target) => {
      const world = await openWorld(routes.rotate, 'GITHUB_TOKEN');
      addOtherTeam(world);
      const card = await world.ask(`secret policy ${target} --every 30d --auto`, mediaAdmin);
      expect(flatText(card)).toMatch(/you don’t have permission to (accept|rotate)/i);
      expect(await stored(world)).toBeUndefined();
    },
  );

  test('can be neither given nor removed by an agent', async () => {
    const world = await openAccepted();
    for (const line of [schedule(world), `secret policy ${app} --forget-answers`])
      expect((await world.ask(line, localActor('agent'))).state).not.toBe('success');
    expect(await stored(world)).toBeDefined();
  });
});

describe('policy --auto isn’t green if the night would skip the key', () => {
  const obstacles = { ...situations, undeliverable: findings.undeliverable.arrange };
  const targets = [`${app} SESSION_SECRET`, `${app}* --confirm`];

  test.for(['removedKey', 'lastCopyInPods', 'undeliverable'])('because of %s', async (name) => {
    const world = await openWorld(routes.rotate);
    await obstacles[name](world);
    for (const target of targets)
      expect((await world.ask(`secret policy ${target} --every 30d --auto`)).state).toBe('warning');
    expect(await isRotatedAtNight(world)).toBe(false);
  });
});

describe('an encryption key on a path that was patched by hand', () => {
  const label = 'N8N_ENCRYPTION_KEY has never changed';
  const offerIn = ({ actions = [] }) => actions.find((each) => each.label === label)?.command.line;
  const values = { SESSION_SECRET: canary, N8N_ENCRYPTION_KEY: canary };

  function patch({ vault }: World, times: number, data: object = values): void {
    for (let each = 0; each < times; each += 1) vault.overwrite(app, data);
  }

  async function openPatched(versions = 10): Promise<World> {
    const world = await openWorld(routes.rotate);
    limitVersions(world, 10);
    world.vault.store.remove(app, 'somebody');
    world.vault.put(app, values, { 'chatelaine-locations': 'SESSION_SECRET=vault-only' }, 1);
    patch(world, versions - 1);
    return world;
  }

  test('gets no such button if that would answer another question too', async () => {
    const world = await openPatched();
    Object.assign(world.cluster.workloads.at(-1).workload, { isVaultServer: true });
    const card = await inSlack(world.harness, await world.line());
    expect(card.actions.map((each) => each.label)).toEqual(['Run anyway']);
  });

  async function openSettled(): Promise<World> {
    const world = await openPatched();
    await inSlack(world.harness, offerIn(await inSlack(world.harness, await world.line())));
    return world;
  }

  const asks = async (world: World, actor = admin): Promise<boolean> =>
    flatText(await world.ask(`${await world.line()} --dry-run`, actor)).includes('old encryption key');

  test('needs one answer for the schedule and for later rotations', async () => {
    const world = await openSettled();
    expect(version(world)).toBe(11);
    expect(flatText(await world.ask(`secret status ${app}`))).toContain('had never changed up to v10');
    expect((await inSlack(world.harness, schedule(world))).state).toBe('success');
    expect(await isRotatedAtNight(world)).toBe(true);
    expect(await asks(world)).toBe(false);
    await world.ask(`secret policy ${app} --forget-answers`);
    expect(await asks(world)).toBe(true);
  });

  test.each([9, 10])('can be settled in the result of policy --auto, with %i versions', async (versions) => {
    const world = await openPatched(versions);
    const saved = await inSlack(world.harness, schedule(world));
    expect(saved.state).toBe('warning');
    expect(await isRotatedAtNight(world)).toBe(false);
    expect((await inSlack(world.harness, offerIn(saved))).state).toBe('success');
    expect(await isRotatedAtNight(world)).toBe(true);
  });

  test.each(['rotation', 'schedule'])(
    'isn’t settled by a %s’s button from before a later write',
    async (route) => {
      const world = await openPatched();
      const card = await inSlack(world.harness, route === 'rotation' ? await world.line() : schedule(world));
      patch(world, 1);
      await inSlack(world.harness, offerIn(card));
      expect(await stored(world)).toBeUndefined();
    },
  );

  test('is asked about again once a later write could have replaced it', async () => {
    const world = await openSettled();
    patch(world, 8);
    expect(await asks(world)).toBe(false);
    patch(world, 1);
    expect(await asks(world)).toBe(true);
  });

  test('is asked about again if the version that was vouched for is gone', async () => {
    const world = await openPatched();
    await annotate(world, { 'chatelaine-answers': 'N8N_ENCRYPTION_KEY=same-until:9' });
    expect(await asks(world)).toBe(false);
    await world.vault.deleteVersions(app, [9]);
    expect(await asks(world)).toBe(true);
  });

  test('isn’t settled by a statement about a version that doesn’t exist yet', async () => {
    const world = await openPatched();
    await annotate(world, { 'chatelaine-answers': 'N8N_ENCRYPTION_KEY=same-until:11' });
    expect(await asks(world)).toBe(true);
    expect(flatText(await world.ask(`secret status ${app}`))).not.toContain('never changed');
  });

  test('isn’t settled by Run anyway, or by an agent', async () => {
    const world = await openPatched();
    await world.ask(offerIn(await inSlack(world.harness, await world.line())), localActor('agent'));
    expect(version(world)).toBe(10);
    await world.runAnyway(await world.line());
    expect(await stored(world)).toBeUndefined();
  });

  test('can’t be settled without the permission in every reader’s namespace', async () => {
    const world = await openPatched();
    expect(offerIn(await world.ask(await world.line(), mediaAdmin))).toBeDefined();
    addOtherTeam(world);
    expect(offerIn(await world.ask(await world.line(), mediaAdmin))).toBeUndefined();
  });

  test.each([
    ['is missing', async (world: World) => patch(world, 1, { SESSION_SECRET: canary })],
    [
      'was replaced by the bot',
      (world: World) =>
        annotate(world, { 'chatelaine-changes': 'v5=action=set&keyCount=1&keys=N8N_ENCRYPTION_KEY' }),
    ],
  ])('gets no such offer if it %s', async (_, arrange) => {
    const world = await openPatched();
    await arrange(world);
    expect(await asks(world)).toBe(true);
    expect(offerIn(await inSlack(world.harness, await world.line()))).toBeUndefined();
  });

  test('still keeps its old versions after a leak', async () => {
    const world = await openSettled();
    await world.ask(`secret leaked ${app} SESSION_SECRET --confirm`);
    expect(version(world)).toBe(12);
    const { versions } = await world.vault.metadata(app);
    expect(versions.find((each) => each.version === 5).state).toBe('live');
  });
});

describe('a failing reader of a shared path', () => {
  async function openFailing(replicas: number): Promise<World> {
    const world = await openScheduled('SESSION_SECRET');
    const ready = { status: 'False', reason: 'SecretSyncedError' };
    world.cluster.add(externalSecret('media/parked', [`${app}#SESSION_SECRET`, `${app}#GONE`], { ready }));
    world.cluster.failed = [
      { ...objectName('media/parked'), group: 'any', description: 'no such key', hasReadyStore: true },
    ];
    world.cluster.run(workload('media/parked', { replicas }));
    return world;
  }

  test.each([0, 1])('is only a question if its app runs (%i replicas)', async (replicas) => {
    const world = await openFailing(replicas);
    await inSlack(world.harness, await world.line());
    expect(version(world)).toBe(replicas === 0 ? 8 : 7);
  });

  test('is reported by the schedule if its app is stopped', async () => {
    const world = await openFailing(0);
    expect(await isRotatedAtNight(world)).toBe(false);
    expect(world.lastText()).toContain('media/parked is failing to sync');
  });
});
