/** Runs every finding on every route. Wherever a person is asked, nobody else changes Vault or a pod. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { rules } from '../../../../src/workflows/gate/rules.ts';
import { surprises } from '../../../../src/workflows/gate/surprises.ts';
import { externalSecret, reads, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, clock, shell } from '../../../support/harness.ts';
import { findings, limitVersions } from './findings.ts';
import { agent, send } from './send.ts';
import { app, changeSecret, flatText, openWorld, routes, situations, type World } from './world.ts';

test('every question has a row', () => {
  const questions = Object.entries({ ...rules, ...surprises }).filter(([, { is }]) => is !== 'remark');
  // It needs several clusters: see scenarios/bot/plans.test.ts.
  const rows = [...Object.keys(findings), 'other-clusters'];
  expect(rows.toSorted()).toEqual(questions.map(([code]) => code).toSorted());
});

describe.each(Object.entries(findings))('%s', (code, { route, key, arrange, notAtNight }) => {
  async function open() {
    const world = await openWorld(route, key);
    await arrange?.(world);
    return { world, line: await world.line() };
  }

  test.for([
    ['Slack', admin],
    ['a script', shell],
  ])('is a question for %s, whose only answer is the plan’s ID', async ([, actor]) => {
    const { world, line } = await open();
    const question = await send(world, line, actor);
    expect(question.result.plan?.findings, question.text).toContain(code);
    const takesConfirm = 'confirm' in world.read(line).command.args.shape && !line.includes('--confirm');
    for (const flag of ['', ' --plan 0123456789ab', ...(takesConfirm ? [' --confirm'] : [])]) {
      const { hasActed, exitCode, text } = await send(world, line + flag, actor);
      expect({ hasActed, exitCode }, text).toEqual({ hasActed: false, exitCode: 1 });
    }
    const { command } = question.actions.find(({ confirms }) => confirms);
    expect(command.args.plan).toBe(question.result.plan.id);
    vi.spyOn(world.operations, 'start').mockResolvedValue({ state: 'info', title: 'Started' });
    const answered = await send(world, command.line, actor);
    expect(answered.hasActed, answered.text).toBe(true);
  });

  test('can’t be answered by an agent', async () => {
    const { world, line } = await open();
    const { id } = (await send(world, `${line} --dry-run`)).result.plan;
    for (const flag of ['', ` --plan ${id}`]) {
      const { hasActed, exitCode, text } = await send(world, line + flag, agent);
      expect({ hasActed, exitCode }, text).toEqual({ hasActed: false, exitCode: 1 });
      expect(text).toMatch(/your user|Ask the user/);
    }
  });

  if (notAtNight !== undefined) return;

  test('stops the schedule', async () => {
    const { world } = await open();
    const before = world.effects();
    // Without the record of losses, the night doesn't begin.
    const night = () =>
      code === 'last-copies-unchecked' ? expect(world.night()).rejects.toThrow() : world.night();
    await night();
    const posted = world.messages.length;
    await night();
    expect(world.effects(), world.lastText()).toBe(before);
    expect(world.messages, 'it is said once').toHaveLength(posted);
  });

  // A leak can't wait for these.
  if (rules[code]?.is === 'unanswered' || code === 'undeliverable') return;

  test('holds back the rotation of a leak, which is recorded anyway', async () => {
    const { world } = await open();
    const before = world.effects();
    const { text, result } = await send(world, `secret leaked ${app} ${world.key} --confirm`);
    expect(result.plan, text).toBeUndefined();
    expect(world.effects(), text).toBe(before);
    expect(JSON.stringify(world.vault.store.entry(app).custom)).toContain('chatelaine-leaked');
  });
});

test('without a finding, each route rotates the key with no flag', async () => {
  const world = await openWorld(routes.rotate);
  for (const actor of [admin, shell, agent])
    expect((await send(world, await world.line(), actor)).exitCode).toBe(0);
  const night = await openWorld(routes.rotate);
  await night.night();
  expect(night.vault.store.entry(app).current).toBe(8);
});

test.for([
  ['a guard’s finding', situations.removedKey],
  ['a finding of the plan', findings.undeliverable.arrange],
])('a clean plan’s ID doesn’t answer %s that appears later', async ([, arrange]) => {
  const world = await openWorld(routes.rotate);
  const line = await world.line();
  const { id } = (await send(world, `${line} --dry-run`)).result.plan;
  await arrange(world);
  expect((await send(world, `${line} --plan ${id}`)).hasActed).toBe(false);
});

describe.each(['removed-key', 'read-by-vault'])('a leak of two apps, one of them with %s', (code) => {
  async function open() {
    const world = await openWorld(routes.rotate);
    world.vault.put('media/plus', { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
    world.cluster.add(externalSecret('media/plus', ['media/plus#token']));
    world.cluster.run(workload('media/plus'));
    const versions = () => [app, 'media/plus'].map((path) => world.vault.store.entry(path).current);
    return { world, versions, arrange: () => findings[code].arrange(world) };
  }

  test('rotates the other app', async () => {
    const { world, versions, arrange } = await open();
    await arrange();
    await send(world, 'secret leaked media/pl* --confirm');
    expect(versions()).toEqual([7, 8]);
  });

  test('rotates both once its preview is confirmed', async () => {
    const { world, versions, arrange } = await open();
    await arrange();
    await world.press(await send(world, 'secret leaked media/pl*'));
    expect(versions()).toEqual([8, 8]);
  });

  // A removed key also changes the plan's steps, which are then shown again.
  if (code === 'removed-key') return;

  test('is recorded if the finding appears after its preview', async () => {
    const { world, versions, arrange } = await open();
    const preview = await send(world, 'secret leaked media/pl*');
    await arrange();
    const card = await world.press(preview);
    expect(versions(), flatText(card)).toEqual([7, 8]);
  });
});

describe('a finding that appears after the plan', () => {
  function afterPlan(world: World, arrange: (world: World) => unknown) {
    const start = world.operations.start.bind(world.operations);
    world.operations.start = async (request) => {
      await arrange(world);
      return start(request);
    };
  }

  test.for([
    ['a lower limit on versions', (world) => limitVersions(world, 1), 'keeps only one version'],
    ['a workload that couldn’t start again', situations.missingKey, 'DROPPED'],
  ])('stops a rotation: %s', async ([, arrange, says]) => {
    const world = await openWorld(routes.rotate);
    afterPlan(world, arrange);
    expect(flatText(await world.ask(await world.line(), shell))).toContain(says);
    expect(world.vault.store.entry(app).current).toBe(7);
  });

  test('stops an entered value that would now destroy the only version', async () => {
    const world = await openWorld(routes['set by page']);
    const link = await world.ask(await world.line());
    limitVersions(world, 1);
    expect((await world.submit(link)).state).toBe('refused');
    expect(world.vault.store.entry(app).current).toBe(7);
  });

  test('doesn’t keep a value that is already written from the apps', async () => {
    const world = await openWorld(routes.rotate);
    const patch = world.vault.patch.bind(world.vault);
    world.vault.patch = async (...args) => {
      situations.missingKey(world);
      const now = clock.monotonic();
      vi.spyOn(clock, 'monotonic').mockReturnValue(now + 31_000);
      onTestFinished(() => vi.mocked(clock.monotonic).mockRestore());
      return patch(...args);
    };
    await world.ask(await world.line());
    expect(world.cluster.restarted).toEqual([app]);
  });

  test('isn’t covered by the answer about another cause', async () => {
    const world = await openWorld(routes.batch);
    findings.undeliverable.arrange(world);
    afterPlan(world, ({ cluster }) => {
      cluster.outages = [{ ...cluster.outages[0], problem: { code: 'webhook-down' } }];
    });
    expect(flatText(await world.runAnyway(await world.line()))).toContain('Nobody has confirmed that');
    expect(world.vault.store.entry(app).current).toBe(7);
  });

  test('doesn’t discard an entered value, if no value would be lost', async () => {
    const world = await openWorld(routes['set by page']);
    const link = await world.ask(await world.line());
    situations.missingKey(world);
    await world.submit(link);
    await expect.poll(() => world.vault.store.entry(app).current).toBe(8);
  });
});

test.for([
  ['keys-unchecked', 'vault-denied'],
  ['pods-unlisted', 'kubernetes-denied'],
])('%s is only a remark after a denial', async ([code, denial]) => {
  const world = await openWorld(findings[code].route);
  findings[code].arrange(world, denial);
  const { text, result } = await send(world, `${await world.line()} --dry-run`);
  expect(text).toContain('couldn’t');
  expect(result.plan.findings ?? []).not.toContain(code);
});

test('putting a lost half of a TLS pair back asks nothing', async () => {
  const world = await openWorld(routes['set a missing key by page']);
  changeSecret(world, { templateUses: [{ as: 'tls.key', path: [world.key] }] });
  expect((await send(world, await world.line())).hasActed).toBe(true);
});

test('a new key beside half of a TLS pair doesn’t hide the question', async () => {
  const world = await openWorld(routes['set by page']);
  changeSecret(world, {
    templateUses: [{ as: 'tls.key', path: [world.key] }],
    reads: [app, `${app}#added`].map(reads),
  });
  const { result, text } = await send(world, `${await world.line()} added`);
  expect(result.plan?.findings, text).toContain('half-of-tls-pair');
});
