/** Exits that must not cause a rollback, through the whole bot and the worker. */

import { expect, onTestFinished, test } from 'vitest';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { withApps } from './apps.ts';
import { ask, cardsOf } from './ask.ts';

const rotate = '/secret rotate media/web api-key';

/** Starts a bot with the app media/web. `change` returns the Deployments that replace the app's own. */
async function open(change = (web) => [web], options = {}) {
  const apps = withApps([{ name: 'web' }]);
  const objects = apps.seed.objects.flatMap((each) =>
    each.kind === 'Deployment' && each.metadata.name === 'web' ? change(structuredClone(each)) : [each],
  );
  const limits = { rolloutSeconds: 600, syncSeconds: 120, watchSeconds: 3600 };
  const world = await startBotWorld({ ...apps, seed: { objects }, worker: true, limits, ...options });
  onTestFinished(() => world.close());
  const textOf = (entry) => showEntry(entry, namesOf(world.slack));
  return {
    world,
    version: () => world.vault.read('media/web')?.version,
    pods: (name) =>
      world.kubernetes.objects('Pod', 'media').filter(({ metadata }) => metadata.name.startsWith(`${name}-`)),
    showing: (text) =>
      world.slack.until(
        () => cardsOf(world).find((entry) => entry.threadTs === undefined && textOf(entry).includes(text)),
        text,
        120_000,
      ),
    replies: () => cardsOf(world).filter(({ threadTs }) => threadTs !== undefined),
    watching: () =>
      waitFor(
        () => world.transcript.some(({ url, body }) => url.includes('/op-') && body.includes('until')),
        'the watch',
        60_000,
      ),
  };
}

test('a sidecar’s restart is mentioned, and a real crash after it is still rolled back', async () => {
  const { world, version, pods, showing, replies, watching } = await open((web) => {
    web.spec.template.spec.containers.push({ name: 'logs', image: 'registry.example/logs:1' });
    return [web];
  });
  const first = world.kubernetes.secretValue('media', 'web-secret', 'api-key');
  expect((await ask(world, rotate)).state).toBe('success');
  await watching();
  const pod = structuredClone(pods('web')[0]);
  const logs = pod.status.containerStatuses[1];
  const { startedAt } = logs.state.running;
  const finishedAt = new Date(Date.now() + 3_600_000).toISOString();
  logs.restartCount = 1;
  logs.lastState = { terminated: { exitCode: 137, reason: 'OOMKilled', startedAt, finishedAt } };
  world.kubernetes.put(pod);
  expect(stateOf((await showing('that container doesn’t read it')).text)).toBe('success');
  expect([version(), world.vault.custom('media/web')['chatelaine-proven']]).toEqual([
    2,
    expect.stringContaining('v2'),
  ]);

  world.kubernetes.setBehavior('media/web', { crashes: (values) => values['api-key'] !== first });
  await showing('Undid');
  expect(replies().map(({ text }) => stateOf(text))).not.toContain('success');
});

test('clients that exit until their cache has restarted keep the new value, even if they fill the queue', async () => {
  const clients = Array.from({ length: 8 }, (_, index) => `client${index}`);
  const { world, version, pods } = await open((web) => {
    return [...clients, 'zcache'].map((name) => {
      const copy = structuredClone(web);
      copy.metadata.name = name;
      copy.spec.selector.matchLabels = copy.spec.template.metadata.labels = { app: name };
      return copy;
    });
  });
  const { kubernetes } = world;
  const first = kubernetes.secretValue('media', 'web-secret', 'api-key');
  const [oldCache] = pods('zcache').map(({ metadata }) => metadata.name);
  const hasOldCache = () => pods('zcache').some(({ metadata }) => metadata.name === oldCache);
  kubernetes.faults.stuckRollouts.add('media/zcache');
  for (const name of clients)
    kubernetes.setBehavior(`media/${name}`, {
      crashes: (values) => values['api-key'] !== first && hasOldCache(),
    });
  const answer = ask(world, rotate, { deadlineMs: 120_000 });
  await world.slack.until(
    () =>
      cardsOf(world).find((entry) =>
        showEntry(entry, namesOf(world.slack)).includes('crashed with exit code'),
      ),
    'the crash to be shown',
    60_000,
  );
  kubernetes.faults.stuckRollouts.delete('media/zcache');
  expect([(await answer).state, version()]).toEqual(['success', 2]);
});

test('an error after a reboot isn’t blamed on the value', async () => {
  const { world, version, pods, showing, watching } = await open();
  await ask(world, rotate);
  await watching();
  const pod = structuredClone(pods('web')[0]);
  const [app] = pod.status.containerStatuses;
  const at = new Date(Date.now() + 3_600_000).toISOString();
  app.restartCount = 2;
  app.lastState = { terminated: { exitCode: 1, reason: 'Error', startedAt: at, finishedAt: at } };
  pod.status.conditions.push({ type: 'PodReadyToStartContainers', status: 'True', lastTransitionTime: at });
  world.kubernetes.put(pod);
  expect([stateOf((await showing('its node was restarted')).text), version()]).toEqual(['success', 2]);
});

test.each([
  ['a batch', '/secret rotate media/we* --confirm --no-rollback'],
  ['a rollback that couldn’t start', rotate],
])('the red message of %s turns orange when the app recovers', async (_what, command) => {
  const { world, showing } = await open();
  world.kubernetes.remove('CronJob', 'chatelaine-worker', 'restore');
  world.kubernetes.setBehavior('media/web', { crashes: 'on new value' });
  expect((await ask(world, command, { deadlineMs: 120_000 })).state).toBe('failure');
  world.kubernetes.setBehavior('media/web', {});
  expect(stateOf((await showing('has recovered')).text)).toBe('warning');
});

test.each([
  ['a rotation', ' --no-rollback'],
  ['a rollback', ''],
])('the red message of %s turns orange when the app recovers', async (_what, flag) => {
  const { world, showing, replies } = await open();
  // The app also fails with the restored value, so the rollback ends in red too.
  world.kubernetes.setBehavior('media/web', { crashes: () => world.vault.read('media/web')?.version > 1 });
  expect((await ask(world, `${rotate}${flag}`, { deadlineMs: 120_000 })).state).toBe('failure');
  world.kubernetes.setBehavior('media/web', {});
  expect(stateOf((await showing('running again')).text)).toBe('warning');
  await world.slack.until(() => replies().find(({ text }) => stateOf(text) === 'warning'), 'a reply', 60_000);
});
