/** What a batch does if an app's pods change after they were verified. */

import { describe, expect, test } from 'vitest';
import type { Pod } from '../../../../../src/core/ports/pods.ts';
import { exitCodeOf, reportAnswer } from '../../../../../src/interfaces/terminal/result.ts';
import { startDueRotations } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, type Harness, mediaPerson, nightContext, openHarness } from '../../../../support/harness.ts';
import { container, pod } from '../../../../support/pods.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { addUsersInTurn } from '../../../../support/users-in-turn.ts';

const paths = ['media/a', 'media/b', 'media/c'];

const settings = {
  rotationsPerDay: 5,
  pauseSeconds: 0,
  syncSeconds: 5,
  rolloutSeconds: 5,
  settleSeconds: 0,
  watchSeconds: 600,
};

function withApps(options: Parameters<typeof openHarness>[0] = {}): Harness {
  const harness = openHarness({ settings, ...options });
  for (const path of paths) {
    harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret(path, [`${path}#token`]));
    harness.cluster.run(workload(path));
  }
  return harness;
}

const scopes = paths.join(' ');

const versionCounts = ({ vault }: Harness) => paths.map((path) => vault.store.entry(path)?.versions.size);

const isOldReadable = ({ vault }: Harness) => vault.store.read('media/a', 1)?.data['token'] === canary;

function crash(pods: readonly Pod[]): readonly Pod[] {
  const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: 0, finishedAt: 0 };
  const containers = [container({ runningSince: undefined, restartCount: 1, lastExit })];
  return pods.map((each) => ({ ...each, isReady: false, containers }));
}

/** Changes the pods of the workloads named `name` for as long as `when` holds. */
function changePods({ cluster }: Harness, name: string, when: () => boolean, change = crash): void {
  const pods = cluster.pods.bind(cluster);
  cluster.pods = async (scope) => {
    const found = await pods(scope);
    return 'name' in scope && scope.name === name && when() ? change(found) : found;
  };
}

const isVerified =
  ({ vault }: Harness) =>
  () =>
    vault.store.entry('media/a')?.custom['chatelaine-proven'] === 'v2';

describe('a leaked version is kept if, after the new one was verified,', () => {
  test.each([
    ['the app crashes', crash, 'crashes with the new value'],
    [
      'an old pod is terminating',
      (pods: readonly Pod[]) => [...pods, pod({ name: 'old', phase: 'terminating' })],
      'Pod old is still terminating',
    ],
  ])('%s', async (_what, change, text) => {
    const harness = withApps();
    changePods(harness, 'a', isVerified(harness), change);
    const card = await harness.ask(`secret leaked ${scopes} --confirm`);
    expect(isOldReadable(harness)).toBe(true);
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(text);
  });
});

test('a user pair’s old password isn’t revoked if the app crashes after the switch was verified', async () => {
  const harness = openHarness();
  addUsersInTurn(harness);
  const login = () => harness.vault.store.entry('home/wallabag')?.custom['chatelaine-login'] ?? '';
  changePods(harness, 'wallabag', () => /^b\|.*\|proven$/.test(login()));
  expect((await harness.ask('secret leaked home/wallabag --confirm')).state).toBe('failure');
  expect([...harness.vault.rotations.keys()]).toEqual(['wallabag-b']);
});

test('a pod that is briefly unready delays the deletion of a leaked version', async () => {
  const harness = withApps();
  let looks = 0;
  const starting = (pods: readonly Pod[]) =>
    pods.map((each) => ({ ...each, isReady: false, readinessSince: Date.now() }));
  changePods(harness, 'a', () => isVerified(harness)() && looks++ < 1, starting);
  expect((await harness.ask('secret leaked media/a --confirm')).state).toBe('success');
  expect(looks).toBe(2);
  expect(isOldReadable(harness)).toBe(false);
});

describe('an app that crashes after its rotation has finished', () => {
  test('stops the batch before the next secret, and the CLI exits with 3', async () => {
    const harness = withApps();
    changePods(harness, 'a', isVerified(harness));
    const parsed = harness.read(`secret rotate ${paths.join(',')} --confirm`);
    if (parsed.kind !== 'ready') throw new Error('the command is invalid');
    const report = reportAnswer(parsed.command, await harness.run(parsed));
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(report).toMatchObject({
      state: 'failure',
      title: 'Deployment media/a crashes with the new value',
      result: {
        workloads: [{ name: 'media/a', state: 'failing' }],
        batch: { items: [{ state: 'unverified' }, { state: 'not-started' }, { state: 'not-started' }] },
      },
    });
    expect(exitCodeOf(report)).toBe(3);
    const undo = harness.read(report.actions?.[0]?.command.line ?? '');
    expect(undo).toMatchObject({ command: { name: 'secret undo' }, rawArgs: { target: 'media/a' } });
  });

  test('makes the message red without naming an app that the requester may not see', async () => {
    const harness = withApps();
    harness.cluster.add(externalSecret('home/hidden', ['media/a#token']));
    harness.cluster.run(workload('home/hidden', { restartedBy: { who: 'reloader' } }));
    changePods(harness, 'hidden', isVerified(harness));
    const card = await harness.ask(`secret rotate ${paths.join(',')} --confirm`, mediaPerson);
    expect(card.state).toBe('failure');
    expect(JSON.stringify([card, ...harness.replies.values()])).not.toContain('home/hidden');
  });
});

test.each([
  ['at once', (harness: Harness) => () => harness.cluster.restarted.length > 0],
  ['after its rotation has finished', isVerified],
])('an app that crashes %s ends the night’s scheduled rotations with an alert', async (_when, when) => {
  const harness = withApps({ schedule: { hours: { from: 0, to: 0, zone: 'UTC' }, mention: [mediaPerson] } });
  changePods(harness, 'a', when(harness));
  const due = paths.map((path) => ({ path, key: 'token', names: [path], days: 1, last: '', due: '' }));
  expect(await startDueRotations({ ...nightContext(harness), settings }, due)).toBe('stopped');
  expect(versionCounts(harness)).toEqual([2, 1, 1]);
  expect(harness.messages.at(-1)?.at(-1)).toMatchObject({
    state: 'failure',
    title: 'Deployment media/a crashes with the new value',
    actions: [{ label: 'Undo media/a' }],
  });
  expect([...harness.replies.values()].map(wordsOf)).toEqual([
    expect.stringMatching(/@robin @kim .*Deployment media\/a crashes.*exit code 1/s),
  ]);
});

test.each([
  ['at once', (harness: Harness) => () => harness.cluster.restarted.length > 0],
  ['after its rotation has finished', isVerified],
])('an app that crashes %s gets no undo if its path keeps one version', async (_when, when) => {
  const harness = withApps();
  harness.vault.mountLimit = 1;
  changePods(harness, 'a', when(harness));
  const card = await harness.runAnyway(`secret rotate ${paths.join(',')} --confirm`);
  expect(card.title).toBe('Deployment media/a crashes with the new value');
  expect(card.actions.map(({ command }) => command.name)).not.toContain('secret undo');
});

test('the schedule leaves a key that crashed its app alone until it is delivered', async () => {
  const unwatched = { ...settings, watchSeconds: 0 };
  const harness = withApps({ settings: unwatched });
  let isFixed = false;
  changePods(harness, 'a', () => !isFixed && harness.cluster.restarted.length > 0);
  const due = [{ path: 'media/a', key: 'token', names: ['media/a'], days: 1, last: '', due: '' }];
  const night = (number: number) =>
    startDueRotations({ ...nightContext(harness, number), settings: unwatched }, due);
  await night(0);
  const posted = harness.messages.length;
  await night(40);
  expect(harness.messages).toHaveLength(posted);
  expect(versionCounts(harness)).toEqual([2, 1, 1]);
  isFixed = true;
  await harness.ask('secret sync media/a');
  await night(41);
  expect(versionCounts(harness)).toEqual([3, 1, 1]);
});

test('a batch says that a version is no longer the newest if a later pod fails', async () => {
  const harness = withApps();
  changePods(harness, 'a', isVerified(harness), (pods) => {
    if (versionCounts(harness)[0] === 2) harness.vault.overwrite('media/a', { token: 'newer' });
    return crash(pods).map((each) => ({ ...each, createdAt: each.createdAt + 1_000 }));
  });
  const card = await harness.ask(`secret rotate ${paths.join(',')} --confirm`);
  expect(wordsOf(card)).toContain('media/a: This version is no longer the newest');
});
