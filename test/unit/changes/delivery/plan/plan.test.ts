import { expect, test } from 'vitest';
import { waitUntil } from '../../../../../src/core/async/poll.ts';
import { startDueRotations } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { openWithApp } from '../../../../support/fake-app-issuer.ts';
import type { FakeCluster } from '../../../../support/fake-cluster.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { admin, nightContext, openHarness, shell } from '../../../../support/harness.ts';

const options = { settings: { endsOutagesEarly: true, rolloutSeconds: 600 } };

/** As fast as the harness's clock. */
const clock = fastClock(20);

/** The app used to be ready at once. Its new pod takes a minute, which is twice what an outage may last. */
function slowDownStart(cluster: FakeCluster): void {
  const [pods, awaitRollout] = [cluster.pods.bind(cluster), cluster.awaitRollout.bind(cluster)];
  let firstSeen: number | undefined;
  const hasStarted = () => firstSeen !== undefined && clock.monotonic() - firstSeen > 60_000;
  cluster.pods = async (scope) =>
    (await pods(scope)).map((pod) => {
      if (pod.restartMark === undefined || pod.owner?.name !== 'jellyfin') return pod;
      firstSeen ??= clock.monotonic();
      return { ...pod, isReady: hasStarted() };
    });
  cluster.awaitRollout = async (baseline, call) => {
    if (baseline.workload.name === 'jellyfin')
      await waitUntil({ clock, call }, { intervalMs: 1_000 }, hasStarted);
    return awaitRollout(baseline, call);
  };
}

test.concurrent.each([
  ['in Slack gives up on', () => openHarness(options), admin, 'failure'],
  ['in a terminal waits for', () => openHarness(options), shell, 'success'],
  ['through an issuer waits for', () => openWithApp(options).harness, admin, 'success'],
])('a rotation %s an app that starts far more slowly than before', async (_where, open, actor, state) => {
  const harness = open();
  slowDownStart(harness.cluster);
  expect((await harness.ask('secret rotate media/jellyfin api-key', actor)).state).toBe(state);
});

test.concurrent('a schedule that the CLI has set gives up as early as any other', async () => {
  const harness = openHarness(options);
  slowDownStart(harness.cluster);
  const night = nightContext(harness);
  const settings = { ...night.settings, ...options.settings };
  const due = [
    { path: 'media/jellyfin', key: 'api-key', names: ['media/jellyfin'], days: 30, last: '', due: '' },
  ];
  expect(await startDueRotations({ ...night, settings, actor: shell }, due)).toBe('stopped');
});
