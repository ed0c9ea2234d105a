import { describe, expect, onTestFinished, test } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import type { RestoreOutcome } from '../../../../src/core/ports/worker.ts';
import { readRotationPolicies } from '../../../../src/keys/metadata/rotation-policy.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { crashedContainer, FakeWorker, newestValue, rejectNewValues } from '../../../support/fake-worker.ts';
import { canary, type Harness, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';
import { container, pod } from '../../../support/pods.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { until } from '../../../support/until.ts';

const path = VaultPath.parse('media/jellyfin');
const rotate = `secret rotate ${path} api-key`;
const rolledBack = `Undid the rotation of api-key in ${path}, because the new value broke Deployment ${path}`;
const manualCommand = `bao kv rollback -mount=kv -version=7 ${path}`;

function open(options: Parameters<typeof openHarness>[0] = {}) {
  const worker = new FakeWorker();
  const harness = openHarness({ worker, ...options });
  onTestFinished(() => harness.operations.close());
  rejectNewValues(harness);
  const secret = () => harness.vault.secrets.get(path)!;
  return { harness, worker, secret, lastCard: (): Card => harness.messages.at(-1)!.at(-1)! };
}

/** Runs `change` when the app first crashes, which is just before the bot decides. */
function atFirstCrash({ cluster }: Harness, change: () => void): void {
  const { onRollOut } = cluster;
  cluster.onRollOut = (name) => {
    cluster.onRollOut = onRollOut;
    onRollOut(name);
    change();
  };
}

async function answer(harness: Harness, line: string) {
  const parsed = harness.read(line);
  if (parsed.kind !== 'ready') throw new Error(wordsOf(parsed.card));
  return harness.run(parsed);
}

describe('if no pod has run on the previous version, a rollback', () => {
  const app = 'media/app';
  const rotateKey = (key: string) => `secret rotate ${app} ${key} --location vault-only`;

  /** The app runs on v7, and crashes if a-token changes. */
  function openApp(reads = [app]) {
    const { harness, worker } = open();
    harness.vault.put(app, { 'a-token': canary, 'b-token': canary }, { 'chatelaine-proven': 'v7' });
    harness.cluster.add(externalSecret(app, reads));
    harness.cluster.run(workload(app));
    rejectNewValues(harness, app, 'a-token');
    return { harness, worker };
  }

  test('goes to the version that worked, if that reverts only the rotated key', async () => {
    const { harness } = openApp();
    await harness.ask(`${rotateKey('a-token')} --no-restart`);
    const { facts } = await answer(harness, rotateKey('a-token'));
    expect(facts?.().rollbacks).toMatchObject([{ state: 'recovered', failedVersion: 9, restoredVersion: 7 }]);
    expect(newestValue(harness, app, 'a-token')).toBe(canary);
  });

  test('doesn’t go to that version if its value has leaked', async () => {
    const { harness, worker } = openApp();
    await harness.ask(`${rotateKey('a-token')} --no-restart`);
    Object.assign(harness.vault.secrets.get(app)!.custom, { 'chatelaine-leaked': 'v7' });
    expect(wordsOf(await harness.ask(rotateKey('a-token')))).toContain('reported as leaked');
    expect(worker.jobs.size).toBe(0);
  });

  test.each<[string, (harness: Harness) => unknown]>([
    ['the bot', (harness) => harness.ask(`${rotateKey('a-token')} --no-restart`)],
    ['someone else', ({ vault }) => vault.overwrite(app, { 'a-token': 'theirs', 'b-token': canary })],
  ])('leaves the choice to the user if %s has changed another of the app’s keys', async (_, change) => {
    const { harness, worker } = openApp();
    await change(harness);
    const card = await harness.ask(rotateKey('b-token'));
    expect([card.state, worker.jobs.size]).toEqual(['failure', 0]);
    expect(wordsOf(card)).toMatch(/would revert other changes too.*--version 8/s);
    expect(wordsOf(await harness.ask(`secret undo ${app}`))).toContain('v7');
  });

  test('keeps a change to a key that only another app reads', async () => {
    const { harness } = openApp([`${app}#a-token`]);
    harness.cluster.add(externalSecret('media/other', [`${app}#b-token`]));
    harness.cluster.run(workload('media/other'));
    await harness.ask('secret rotate media/other b-token --location vault-only --no-restart');
    const { facts } = await answer(harness, rotateKey('a-token'));
    expect(facts?.().rollbacks).toMatchObject([{ restoredVersion: 8, version: 10 }]);
  });
});

describe('a rotation that breaks a healthy app', () => {
  test('gives the downtime as a minimum if no pod shows that it began before the bot noticed', async () => {
    const { harness } = open();
    const pods = harness.cluster.pods.bind(harness.cluster);
    harness.cluster.pods = async (...given) =>
      (await pods(...given)).map((each) =>
        each.containers[0]?.lastExit ? { ...each, readinessSince: Date.now() } : each,
      );
    expect(wordsOf((await answer(harness, rotate)).operationCard!)).toContain('It was down for at least');
  });

  test('is rolled back in the same message, which is never green', async () => {
    const { harness, secret } = open();
    const { operationCard, facts } = await answer(harness, rotate);
    expect(operationCard).toMatchObject({ state: 'warning', title: rolledBack });
    expect(wordsOf(operationCard!)).toMatch(
      /It was down for at least \d+.* crashed with exit code 1.*healthy again/s,
    );
    expect(harness.messages).toHaveLength(1);
    expect(harness.messages.flat().map(({ state }) => state)).not.toContain('success');
    expect(secret().versions).toHaveLength(9);
    expect(newestValue(harness, path)).toBe(canary);
    expect(harness.cluster.restarted).toEqual([path, path]);
    expect(secret().custom['chatelaine-proven']).toBe('v9');
    expect([...harness.replies.values()].map(({ title }) => plainText(title))).toEqual([
      expect.stringContaining(rolledBack),
    ]);
    expect(facts?.()).toMatchObject({
      operation: 'rotate',
      workloads: expect.arrayContaining([expect.objectContaining({ name: path, state: 'verified' })]),
      rollbacks: [{ state: 'recovered', failedVersion: 8, restoredVersion: 7, version: 9 }],
    });
  });

  test('leaves nothing for an undo to restore', async () => {
    const { harness, secret } = open();
    secret().custom['chatelaine-proven'] = 'v7';
    await harness.ask(rotate);
    expect(wordsOf(await harness.ask(`secret undo ${path}`))).toContain('v9 is already a copy of v7');
  });

  test('needs no permission beyond that for the rotation', async () => {
    const { harness } = open();
    harness.cluster.external.delete('home/homarr');
    expect((await harness.ask(rotate, mediaPerson)).title).toBe(rolledBack);
  });

  test('pauses that key’s schedule in a way that older releases obey, until the policy is set again', async () => {
    const { harness, secret } = open();
    const policy = `secret policy ${path} api-key --path ${path} --every 90d --auto`;
    await harness.ask(policy);
    const schedule = async () => readRotationPolicies(await harness.vault.metadata(path))[0];
    const before = await schedule();
    expect(shownText(await harness.ask(rotate))).toMatch(new RegExp(`is paused.*/${policy}`));
    // Every release takes an entry with a third field for a manual policy.
    expect(secret().custom['chatelaine-every']).toBe('api-key=90d|U0ADMIN|paused');
    expect(await schedule()).toMatchObject({ autoBy: undefined, isPaused: true });
    expect(Date.parse((await schedule())!.due)).toBeLessThanOrEqual(Date.parse(before!.due));
    await harness.ask(policy);
    expect((await schedule())?.autoBy).toBe('U0ADMIN');
  });

  test('pauses the schedule even if the rotation couldn’t be recorded', async () => {
    const { harness, secret } = open();
    secret().custom['chatelaine-every'] = 'api-key=90d|U0ADMIN';
    harness.vault.fails.set('annotate', fault('vault-denied'));
    atFirstCrash(harness, () => harness.vault.fails.clear());
    expect(wordsOf(await harness.ask(rotate))).toContain('is paused');
    expect(secret().custom['chatelaine-every']).toBe('api-key=90d|U0ADMIN|paused');
  });

  test('never records the failed version as one to return to', async () => {
    const { harness, secret } = open();
    const { cluster, vault } = harness;
    atFirstCrash(harness, () => Object.assign(secret().custom, { 'chatelaine-proven': 'v8' }));
    // The app is between two crashes when the rollback is planned.
    const versionKeys = vault.versionKeys.bind(vault);
    vault.versionKeys = (...given) => {
      cluster.restartedContainers.set(path, { runningSince: Date.now() });
      return versionKeys(...given);
    };
    expect((await harness.ask(rotate)).title).toBe(rolledBack);
    expect(Object.values(secret().custom)).not.toContain('v8');
  });

  test('is rolled back only once if the app stays broken', async () => {
    const { harness, worker, secret } = open();
    harness.cluster.onRollOut = (name) => harness.cluster.restartedContainers.set(name, crashedContainer());
    secret().custom['chatelaine-proven'] = 'v7';
    const card = await harness.ask(rotate);
    expect(card).toMatchObject({
      state: 'failure',
      title: `Undid the changes to ${path} since v7, but Deployment ${path} doesn’t work`,
    });
    expect(wordsOf(card)).toMatch(/won’t undo anything else.*secret undo .* --version N/s);
    expect([worker.jobs.size, secret().versions.length]).toEqual([1, 9]);
    expect(secret().custom['chatelaine-proven']).toBe('v7');
  });

  test('waits for the database to take the old password before the restart', async () => {
    const { harness } = open();
    const reader = harness.cluster.external.get(path)!;
    harness.cluster.databases.push({
      kind: 'Cluster',
      namespace: reader.namespace,
      name: reader.name,
      user: 'app',
      reader,
      operator: 'CloudNativePG',
      server: 'PostgreSQL',
      password: ['api-key'],
      username: [],
    } as never);
    const events: string[] = [];
    harness.cluster.awaitPassword = async () => {
      events.push(`database has the ${newestValue(harness, path) === canary ? 'old' : 'new'} password`);
      return { state: 'set' };
    };
    const { onRollOut } = harness.cluster;
    harness.cluster.onRollOut = (name) => [events.push('restart'), onRollOut(name)];
    const card = await harness.ask(rotate);
    expect(card.title).toBe(rolledBack);
    expect(shownText(card)).toContain('The PostgreSQL password for app was set back');
    expect(events).toEqual([
      'database has the new password',
      'restart',
      'database has the old password',
      'restart',
    ]);
  });
});

describe('a failure during the watch', () => {
  const watching = { watches: true, settings: { watchSeconds: 600 } };

  test('is rolled back too', async () => {
    const { harness, lastCard } = open(watching);
    const { cluster } = harness;
    const { onRollOut } = cluster;
    cluster.onRollOut = () => undefined;
    expect((await harness.ask(rotate)).state).toBe('success');
    cluster.onRollOut = onRollOut;
    cluster.restartedContainers.set(path, crashedContainer());
    await until('the reply', () => harness.replies.size > 0);
    expect(lastCard().title).toBe(rolledBack);
    expect(harness.messages).toHaveLength(1);
    expect(newestValue(harness, path)).toBe(canary);
  });

  test.each([
    [`secret undo ${path} --confirm`, 'undone'],
    [rotate, 'replaced'],
  ])('loses its colour and its buttons after “%s”', async (line, outcome) => {
    const { harness } = open({ ...watching, isRollbackAutomatic: false });
    expect((await harness.ask(rotate)).state).toBe('failure');
    if (line === rotate) {
      harness.cluster.onRollOut = () => undefined;
      harness.cluster.restartedContainers.clear();
    }
    expect((await (line === rotate ? harness.runAnyway(line) : harness.ask(line))).state).toBe('success');
    const first = () => harness.messages[0].at(-1);
    await until('the correction', () => first().state === 'info');
    expect(first().title).toBe(`The failed change of api-key in ${path} was ${outcome}`);
    expect(first().actions).toBeUndefined();
    expect(wordsOf(first())).not.toContain('automatically');
  });

  test('takes back the verification, so that an undo never returns to that version', async () => {
    const { harness, secret } = open({ ...watching, isRollbackAutomatic: false });
    harness.cluster.onRollOut = () => undefined;
    await harness.ask(rotate);
    expect(secret().custom['chatelaine-proven']).toBe('v8');
    harness.cluster.restartedContainers.set(path, crashedContainer());
    await until('the reply', () => harness.replies.size > 0);
    await harness.ask(rotate);
    expect((await harness.ask(`secret undo ${path}`)).title).toBe(`Undo the changes to ${path} since v7?`);
  });

  test('restarts a workload that only mounts the value', async () => {
    const { harness, lastCard } = open(watching);
    harness.cluster.onRollOut = () => undefined;
    await harness.ask(rotate);
    harness.cluster.containers.set('home/homarr', crashedContainer());
    await until('the reply', () => harness.replies.size > 0);
    expect(lastCard().title).toContain('because the new value broke Deployment home/homarr');
    expect(harness.cluster.restarted).toContain('home/homarr');
  });
});

test('a key that had no value is not rolled back, because its ExternalSecret needs it', async () => {
  const { harness } = open();
  harness.vault.overwrite(path, { other: canary });
  const card = await harness.ask(rotate);
  expect(card.state).toBe('failure');
  expect(wordsOf(card)).toMatch(/automatically, because there is no earlier value/);
  expect(card.actions.map(({ label }) => label)).not.toContain('Undo');
});

describe('there is no automatic rollback, but a button and a reason,', () => {
  type Setup = (harness: Harness) => void;
  const later =
    (change: Setup): Setup =>
    (harness) =>
      atFirstCrash(harness, () => change(harness));

  test.each<[string, string, Setup, string?]>([
    ['with the flag', 'you specified --no-rollback', () => undefined, ' --no-rollback'],
    [
      'if the app was already failing',
      'isn’t known to have been healthy',
      ({ cluster }) => cluster.containers.set(path, crashedContainer()),
    ],
    [
      'if someone has written another key since',
      'a newer version has been written since',
      later(({ vault }) => vault.overwrite(path, { 'api-key': 'new', other: 'newer' })),
    ],
    [
      'if the old value has leaked',
      'reported as leaked',
      later(({ vault }) => Object.assign(vault.secrets.get(path)!.custom, { 'chatelaine-leaked': 'v7' })),
    ],
    [
      'if the old version is deleted',
      'has been deleted or has expired',
      later(({ vault }) => vault.store.mark(path, [7], 'deleted', 'somebody')),
    ],
    [
      'if someone else may have written the version',
      'can’t confirm that it wrote the new version',
      ({ vault }) => {
        vault.patch = async () => {
          vault.overwrite(path, { 'api-key': 'theirs' });
          throw fault('vault-no-answer');
        };
      },
    ],
  ])('%s', async (_, reason, setUp, flags = '') => {
    const { harness, worker } = open();
    setUp(harness);
    const card = await harness.ask(rotate + flags);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toMatch(
      new RegExp(`didn’t undo the rotation of ${path} automatically, because .*${reason}`),
    );
    expect(card.actions?.[0]).toEqual({ label: 'Undo', command: `secret undo ${path} --path ${path}` });
    expect(worker.jobs.size).toBe(0);
  });

  test('with the setting, unless the flag overrides it', async () => {
    const off = open({ isRollbackAutomatic: false });
    expect(wordsOf(await off.harness.ask(rotate))).toContain('rollback.automatic is switched off');
    expect(off.worker.jobs.size).toBe(0);
    const { harness } = open({ isRollbackAutomatic: false });
    expect((await harness.ask(`${rotate} --rollback`)).title).toBe(rolledBack);
  });

  test('for a value that a person wrote', async () => {
    const { harness, worker } = open();
    const setting = harness.ask(`secret set ${path} api-key`);
    await until('the command', () => harness.messages.length > 0);
    harness.vault.overwrite(path, { 'api-key': 'typed' });
    leaveReceipt(harness, path);
    expect(wordsOf(await setting)).toContain('it didn’t generate this value');
    expect(worker.jobs.size).toBe(0);
  });

  test('after a leak, which gets no button either', async () => {
    const { harness, worker } = open();
    harness.vault.fails.set('annotate', fault('vault-denied'));
    const card = await harness.ask(`secret leaked ${path} --confirm`);
    expect(shownText(card)).toContain('because the old value was reported as leaked');
    expect([worker.jobs.size, card.actions?.map(({ label }) => label)]).toEqual([0, ['Show the to-do list']]);
  });

  function freezeAtRestart(harness: Harness, scope: string): void {
    const pods = harness.cluster.pods.bind(harness.cluster);
    let freezing: Promise<unknown> | undefined;
    harness.cluster.pods = async (name) => {
      if (harness.cluster.restarted.length > 0)
        await (freezing ??= harness.ask(`secret freeze ${scope} --reason release`));
      return pods(name);
    };
  }

  test('a freeze is explained to the person who started it, with a time that Slack can show', async () => {
    const { harness } = open();
    freezeAtRestart(harness, 'media');
    const card = await harness.ask(rotate);
    expect(wordsOf(card)).toContain('To lift the freeze, run');
    expect(wordsOf(card)).not.toContain('Check with');
    expect(
      card.lines
        .flat()
        .filter((part) => typeof part === 'string')
        .join(),
    ).not.toMatch(/T\d\d:/);
    expect(card.lines.flat()).toContainEqual({ time: expect.any(String) });
  });

  test('a freeze is no longer mentioned after the thaw and an undo', async () => {
    const { harness } = open({ watches: true, settings: { watchSeconds: 600 } });
    freezeAtRestart(harness, 'media');
    await harness.ask(rotate);
    const [versions] = harness.messages;
    await harness.ask('secret thaw media');
    await harness.runAnyway(`secret undo ${path}`);
    await until('the card is corrected', () => wordsOf(versions.at(-1)).includes('was undone'));
    expect(wordsOf(versions.at(-1))).not.toMatch(/thaw|frozen/);
  });

  test.each(['*', 'media'])('during a freeze of %s', async (scope) => {
    const { harness, worker } = open();
    freezeAtRestart(harness, scope);
    const card = await harness.ask(rotate);
    expect(wordsOf(card)).toMatch(
      /didn’t undo the rotation of media\/jellyfin automatically, because .*frozen/,
    );
    expect([card.state, worker.jobs.size]).toEqual(['failure', 0]);
  });
});

describe('a fault during the rollback', () => {
  test.each<[RestoreOutcome, string]>([
    [{ state: 'not-written', reason: 'unschedulable' }, 'couldn’t be scheduled'],
    [{ state: 'not-written', reason: 'image-pull' }, 'image couldn’t be pulled'],
    [{ state: 'not-written', reason: 'vault-sealed' }, 'Vault is sealed'],
    [{ state: 'unconfirmed', reason: 'killed' }, 'was stopped before it finished'],
    [{ state: 'running' }, 'may have been undone, or may still be'],
  ])('%o ends with the cause and the manual command', async (outcome, cause) => {
    const { harness, worker, secret } = open();
    worker.run = () => outcome;
    const card = await harness.ask(rotate);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(cause);
    expect(wordsOf(card)).toContain(manualCommand);
    expect([worker.jobs.size, secret().versions.length, harness.cluster.restarted.length]).toEqual([1, 8, 1]);
  });

  test('leaves a version alone that someone wrote in between', async () => {
    const { harness, worker } = open();
    worker.run = (restore) => {
      harness.vault.overwrite(path, { 'api-key': 'theirs' });
      return restore();
    };
    const words = wordsOf(await harness.ask(rotate));
    expect(words).toMatch(/someone else wrote a newer version first.*This also reverts the newer version/s);
    expect([newestValue(harness, path), harness.cluster.restarted.length]).toEqual(['theirs', 1]);
  });

  test('delivers the version of a worker that was killed after its write, without vouching for it', async () => {
    const { harness, worker, secret } = open();
    worker.run = (restore) => ({ ...restore(), state: 'unconfirmed', reason: 'killed' });
    const card = await harness.ask(rotate);
    expect(card).toMatchObject({
      state: 'warning',
      title: `Couldn’t confirm that v9 of ${path} is a copy of v7`,
    });
    expect(wordsOf(card)).toMatch(/ended without a result.*secret undo .* --version 7/s);
    expect([secret().versions.length, harness.cluster.restarted.length]).toEqual([9, 2]);
  });

  test('gives the manual command if Vault is sealed before the Job starts', async () => {
    const { harness, worker } = open();
    atFirstCrash(harness, () =>
      harness.vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed')),
    );
    expect(wordsOf(await harness.ask(rotate))).toMatch(/because Vault is sealed.*kv rollback/s);
    expect(worker.jobs.size).toBe(0);
  });
});

describe('a batch', () => {
  function openBatch(options: Parameters<typeof open>[0] = {}) {
    const opened = open(options);
    const { vault, cluster } = opened.harness;
    for (const name of ['apps/a', 'apps/b', 'apps/c']) {
      vault.put(name, { 'api-key': canary }, { 'chatelaine-locations': 'api-key=vault-only' });
      cluster.add(externalSecret(name, [`${name}#api-key`]));
      cluster.run(workload(name));
    }
    rejectNewValues(opened.harness, 'apps/b');
    const isOld = () =>
      ['apps/a', 'apps/b', 'apps/c'].map((name) => newestValue(opened.harness, name) === canary);
    return { ...opened, isOld };
  }

  test('rolls back only the value that broke an app, and stops', async () => {
    const { harness, isOld } = openBatch();
    const { operationCard: card, facts } = await answer(harness, 'secret rotate apps/* --confirm');
    expect(card?.title).toContain('Undid the rotation of api-key in apps/b');
    expect(wordsOf(card!)).toMatch(/Rotated 1 of 3 values.*1 secret wasn’t started/);
    expect(isOld()).toEqual([false, true, true]);
    expect(facts?.().batch?.items.map(({ state }) => state)).toEqual(['verified', 'failed', 'not-started']);
    // A restored value doesn't count as replaced.
    harness.cluster.onRollOut = () => undefined;
    await harness.runAnyway(card!.actions!.find(({ label }) => label === 'Continue')!.command);
    expect(isOld()).toEqual([false, false, false]);
  });

  test('keeps watching the other apps, and rolls back each at most once', async () => {
    const { harness, worker, isOld, lastCard } = openBatch({
      watches: true,
      settings: { watchSeconds: 600 },
    });
    await harness.ask('secret rotate apps/* --confirm');
    rejectNewValues(harness, 'apps/a');
    harness.cluster.restartedContainers.set('apps/a', crashedContainer());
    await until('the second reply', () => harness.replies.size === 2);
    expect(wordsOf(lastCard())).toMatch(
      /Undid the rotation of api-key in apps\/b.*Undid the rotation of api-key in apps\/a/s,
    );
    harness.cluster.restartedContainers.set('apps/a', crashedContainer());
    await until('the correction', () => harness.replies.size === 3);
    expect(lastCard().title).toBe('Undid the changes to apps/a since v7, but Deployment apps/a doesn’t work');
    expect([worker.jobs.size, ...isOld()]).toEqual([2, true, true, true]);
  });

  test('passes --no-rollback from its preview to its rotations', async () => {
    const { harness, worker } = openBatch();
    const preview = await harness.ask('secret rotate apps/* --no-rollback');
    const card = await harness.ask(preview.actions![0]!.command);
    expect(card.actions?.[0]?.label).toBe('Undo apps/b');
    expect(worker.jobs.size).toBe(0);
  });
});

test('a sync that restarts an app into a crash is not rolled back, because it wrote nothing', async () => {
  const { harness, worker } = open();
  harness.vault.overwrite(path, { 'api-key': 'written by someone else' });
  const card = await harness.ask(`secret sync ${path} --restart`);
  expect(wordsOf(card)).toContain('crashed with exit code 1');
  expect(wordsOf(card)).not.toContain('automatically');
  expect(worker.jobs.size).toBe(0);
});

test('a rollback that waits for a pod’s back-off shows the command that ends the wait', async () => {
  const { harness, lastCard } = open();
  const { cluster } = harness;
  const entry = cluster.workloads.find((each) => each.workload.name === 'jellyfin')!;
  Object.assign(entry.workload, { kind: 'StatefulSet' });
  const [pods, awaitRollout] = [cluster.pods.bind(cluster), cluster.awaitRollout.bind(cluster)];
  const deleted = Promise.withResolvers<void>();
  let isDeleted = false;
  const isWaiting = () => !isDeleted && cluster.restarted.filter((each) => each === path).length > 1;
  const containers = [container({ ...crashedContainer(), isInBackOff: true })];
  cluster.pods = async (scope) =>
    isWaiting() && scope.name === 'jellyfin'
      ? [pod({ name: 'jellyfin-0', isReady: false, containers })]
      : pods(scope);
  cluster.awaitRollout = async (...given) => {
    if (isWaiting()) await deleted.promise;
    return awaitRollout(...given);
  };
  const result = harness.ask(rotate);
  await until(
    'the command',
    () => isWaiting() && wordsOf(lastCard()).includes('kubectl delete pod -n media jellyfin-0'),
  );
  isDeleted = true;
  deleted.resolve();
  expect(wordsOf(await result)).toContain('Undid the rotation');
});
