/** `status`, `list`, `sync` and the Home tab report a workload's health from its pods. */

import { describe, expect, test, vi } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { type Actor, VaultPath } from '../../../../src/core/names/names.ts';
import type { Container } from '../../../../src/core/ports/pods.ts';
import { isFailing } from '../../../../src/interfaces/terminal/exit-code-flag.ts';
import { exitCodeOf, type Report, reportAnswer } from '../../../../src/interfaces/terminal/result.ts';
import { readVerifiedVersion } from '../../../../src/keys/metadata/versions.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, type Harness, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';

const ago = (seconds: number): number => Date.now() - seconds * 1000;

const crashed = (): Partial<Container> => ({
  restartCount: 3,
  lastExit: { exitCode: 7, isOutOfMemory: false, startedAt: ago(660), finishedAt: ago(600) },
});

const backingOff = (): Partial<Container> => ({ ...crashed(), runningSince: undefined });

/** Runs an app whose container started after its secret's newest version was synced. */
function withApp(
  state: Partial<Container>,
  name = 'media/sonarr',
  options: Parameters<typeof openHarness>[0] = {},
): Harness {
  const harness = openHarness(options);
  harness.cluster.run(workload(name));
  harness.cluster.containers.set(name, { runningSince: ago(600), ...state });
  return harness;
}

async function report(harness: Harness, line: string, actor: Actor = admin): Promise<Report> {
  const parsed = harness.read(line, actor);
  if (parsed.kind !== 'ready') throw new Error(`/${line} was not accepted`);
  return reportAnswer(parsed.command, await harness.run(parsed, actor));
}

function home({ dispatcher }: Harness, actor: Actor): Promise<readonly Card[]> {
  return dispatcher.homes.cards(actor, { signal: new AbortController().signal, requestId: 'test', actor });
}

async function verifiedVersion({ vault }: Harness): Promise<number | undefined> {
  return readVerifiedVersion(await vault.metadata(VaultPath.parse('media/sonarr')));
}

const forbidden = fault('kubernetes-denied', 'listing pods is forbidden');

const failingSonarr = [{ kind: 'Deployment', name: 'media/sonarr', state: 'failing' }];

test.each([
  ['secret todo media', backingOff, true],
  ['secret todo media', crashed, false],
  ['secret todo media --kind leaked', backingOff, false],
])('%s --exit-code, case %#, fails only while an app crashes', async (line, state, fails) => {
  const answer = await report(withApp(state()), line);
  expect(answer.result.todo).toEqual([]);
  expect(isFailing(answer)).toBe(fails);
  expect(exitCodeOf(answer)).toBe(0);
});

describe('secret status', () => {
  test.each([
    ['while it backs off', backingOff],
    ['between two crashes', () => ({ ...crashed(), runningSince: ago(1) })],
  ])('is red for a crashing app %s', async (_when, state) => {
    const answer = await report(withApp(state()), 'secret status media/sonarr');
    expect(answer).toMatchObject({ state: 'failure', result: { upToDate: false, workloads: failingSonarr } });
    expect(shownText(answer)).toMatch(/media\/sonarr is failing[^]*exit code 7/);
    expect(exitCodeOf(answer)).toBe(1);
  });

  test('is green for an app that has recovered from a crash', async () => {
    expect((await report(withApp(crashed()), 'secret status media/sonarr')).state).toBe('success');
  });

  test('is unverified if the pods can’t be listed, even for a verified version', async () => {
    const harness = withApp({});
    await harness.ask('secret sync media/sonarr');
    expect(await verifiedVersion(harness)).toBe(7);
    harness.cluster.fails.set('pods', forbidden);
    expect(await report(harness, 'secret status media/sonarr')).toMatchObject({
      state: 'info',
      result: { upToDate: false, unchecked: ['pods'], workloads: [{ state: 'unverifiable' }] },
    });
  });

  test('is unverified if the workload has no pods', async () => {
    const harness = withApp({});
    vi.spyOn(harness.cluster, 'pods').mockResolvedValue([]);
    expect(shownText(await harness.ask('secret status media/sonarr'))).toContain('has no running pods');
  });

  test('doesn’t name a failing workload that the user may not see', async () => {
    const answer = await report(
      withApp(backingOff(), 'home/homarr'),
      'secret status media/jellyfin',
      mediaPerson,
    );
    expect(answer.state).toBe('failure');
    expect(JSON.stringify(answer)).not.toContain('homarr');
  });
});

describe('secret sync', () => {
  test('neither reports nor records success for a failing app that needs no restart', async () => {
    const harness = withApp(backingOff());
    const answer = await report(harness, 'secret sync media/sonarr');
    expect(answer).toMatchObject({ state: 'failure', result: { workloads: failingSonarr } });
    expect([harness.cluster.restarted, await verifiedVersion(harness)]).toEqual([[], undefined]);
  });

  test('waits for a container that has just started before it records the version', async () => {
    const harness = withApp({ runningSince: Date.now() }, 'media/sonarr', {
      settings: { settleSeconds: 600 },
    });
    const pods = vi.spyOn(harness.cluster, 'pods');
    const answer = harness.ask('secret sync media/sonarr');
    await expect.poll(() => pods.mock.calls.length).toBeGreaterThan(2);
    harness.cluster.containers.set('media/sonarr', backingOff());
    expect([(await answer).state, await verifiedVersion(harness)]).toEqual(['failure', undefined]);
  });
});

describe('secret list', () => {
  test('marks the secret of a failing app, and fails with --exit-code', async () => {
    const answer = await report(withApp(backingOff()), 'secret list media --failing');
    expect([...(answer.table?.rows ?? [])]).toEqual([
      ['media/sonarr !', '0d', '–', 'no', '1', 'workload failing'],
    ]);
    expect(answer.result).toMatchObject({ workloads: failingSonarr, skippedWorkloads: 0 });
    expect([exitCodeOf(answer), isFailing(answer)]).toEqual([0, true]);
    expect(isFailing(await report(withApp({}), 'secret list media'))).toBe(false);
  });

  test('says so if it can’t list the pods', async () => {
    const harness = withApp({});
    harness.cluster.fails.set('pods', forbidden);
    const answer = await report(harness, 'secret list media');
    expect(shownText(answer)).toContain('Couldn’t check the pods of 2 workloads');
    expect(isFailing(answer)).toBe(true);
    expect(answer.result.unchecked).toEqual(['pods', 'apps']);
    const todo = await report(harness, 'secret todo media');
    expect([todo.result.unchecked, isFailing(todo)]).toEqual([['apps'], false]);
  });

  test.each([
    ['one request for a small namespace', 100, 0, { requests: 1, skippedWorkloads: 0, unchecked: [] }],
    [
      'requests only for the unready workloads of a large one',
      600,
      3,
      { requests: 3, skippedWorkloads: 597, unchecked: [] },
    ],
    [
      'at most 20 requests during a large outage',
      600,
      600,
      { requests: 20, skippedWorkloads: 0, unchecked: ['pods', 'apps'] },
    ],
  ])('makes %s', async (_what, apps, unready, expected) => {
    const harness = openHarness();
    for (let index = 0; index < apps; index += 1) {
      harness.cluster.add(externalSecret(`shop/app-${index}`, [`shop/app-${index}`]));
      harness.cluster.run(workload(`shop/app-${index}`, { ready: index < unready ? 0 : 1 }));
    }
    const pods = vi.spyOn(harness.cluster, 'pods');
    const answer = await report(harness, 'secret list shop');
    expect({ ...answer.result, requests: pods.mock.calls.length }).toMatchObject(expected);
    expect(shownText(answer).includes('were skipped')).toBe(expected.skippedWorkloads > 0);
  });
});

test('the Home tab names a failing app only to users who can see its secret', async () => {
  const harness = withApp(backingOff(), 'home/paperless');
  expect(await home(harness, admin)).toContainEqual(
    expect.objectContaining({ state: 'failure', title: 'Deployment home/paperless is failing' }),
  );
  expect(JSON.stringify(await home(harness, mediaPerson))).not.toContain('paperless');
});

test('status names the cause of refused pods', async () => {
  const harness = openHarness();
  harness.cluster.run({ ...workload('media/sonarr'), creationRefusal: 'quota' });
  harness.cluster.pods = async () => [];
  expect(shownText(await harness.ask('secret status media/sonarr'))).toMatch(/ResourceQuota\s+is\s+full/);
});

test('a Job that Reloader runs again is named in the plan, and leaves the rotation green', async () => {
  const harness = openHarness();
  const job = { kind: 'Job', namespace: 'media', name: 'seed', reason: { code: 'rerun-by-reloader' } };
  harness.cluster.otherHolders = async ({ includesReloadedJobs }) => (includesReloadedJobs ? [job] : []);
  const line = 'secret rotate media/jellyfin api-key';
  expect(shownText(await harness.ask(`${line} --dry-run`))).toMatch(/media\/seed[^]*runs\s+it\s+again/);
  expect((await harness.ask(line)).state).toBe('success');
});

test('a sync waits for the next start of an app that crashed before it', async () => {
  const before = backingOff();
  const harness = withApp(before);
  const pods = harness.cluster.pods.bind(harness.cluster);
  let looks = 0;
  harness.cluster.pods = (scope) => {
    // The plan has the first look.
    if (harness.cluster.marks.length > 0 && ++looks > 1)
      harness.cluster.containers.set('media/sonarr', { ...before, runningSince: ago(590) });
    return pods(scope);
  };
  expect((await harness.ask('secret sync media/sonarr')).state).toBe('success');
});
