import { expect, test } from 'vitest';
import { workload } from '../../../support/fake-cluster.ts';
import { canary } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { app, openNewApp } from './new-app.ts';

const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: 1_000, finishedAt: 1_000 };
const crashed = { runningSince: undefined, restartCount: 3, lastExit };

/** The app has crashed four times. `databaseAt` gives its database's pod for each look at it. */
function withDatabase(databaseAt: (look: number, recover: () => void) => object, keys?: string[]) {
  const world = openNewApp(['#SESSION_SECRET', '#JWT_SECRET'], { started: crashed });
  const { cluster } = world.harness;
  cluster.run(workload('home/store', { ready: 0 }), 'notebook');
  cluster.containers.set('home/store', { runningSince: undefined, startError: 'config-error' });
  const references = [{ secret: 'notebook', readAt: 'container-start', keys }];
  const recover = () => cluster.containers.set(app, { ...crashed, runningSince: 9_000 });
  const pods = cluster.pods.bind(cluster);
  let looks = 0;
  cluster.pods = async (scope) => {
    if (scope.name !== 'store' || world.stored() === undefined) return pods(scope);
    cluster.containers.set('home/store', { runningSince: 500, references });
    looks += 1;
    return (await pods(scope)).map((pod) => ({ ...pod, ...databaseAt(looks, recover) }));
  };
  return world;
}

const again = ({ actions }) => actions.find(({ label }) => label.startsWith('Generate again'))?.command.line;

test('exits from before the database was ready don’t count', async () => {
  const { provide } = withDatabase((look, recover) => {
    if (look === 4) recover();
    return { isReady: look > 1, readinessSince: 5_000 };
  });
  expect((await provide()).state).toBe('success');
});

test('a database that never gets ready is named instead of its app', async () => {
  const card = await withDatabase(() => ({ isReady: false })).provide();
  expect(card.title).toBe('Deployment home/store is not ready with the new values');
});

test('an app that comes up while another workload is awaited is judged again', async () => {
  const { provide } = withDatabase((look, recover) => {
    if (look === 4) recover();
    // The second look is the one on the app's behalf.
    return { isReady: look === 2 || look > 3 };
  });
  expect((await provide()).state).toBe('success');
});

test.each([
  [['JWT_SECRET'], `secret rotate ${app} SESSION_SECRET --path ${app} --kind base64`],
  [['URL'], undefined],
  [undefined, undefined],
])('an app that crashes beside a container that runs with %j is offered %s', async (keys, line) => {
  const card = await withDatabase(() => ({}), keys).provide();
  expect(card.title).toBe(`Deployment ${app} crashes with the new values`);
  expect(again(card)).toBe(line);
});

test('a refused value can be generated again', async () => {
  const { provide, press, stored } = openNewApp(['#SESSION_SECRET'], { started: crashed });
  // The first value's location was only a guess, so the rotation asks for it.
  await press(await press(await provide(), 'Generate again'), 'Any');
  expect(Buffer.from(stored().SESSION_SECRET, 'base64')).toHaveLength(32);
});

test('a value that someone has replaced isn’t offered again', async () => {
  const world = withDatabase(() => {
    world.harness.vault.overwrite(app, { SESSION_SECRET: canary });
    return {};
  }, ['JWT_SECRET']);
  expect(again(await world.provide())).toBeUndefined();
});

test('a refused encryption key only gets the command that sets it', async () => {
  const { provide, press } = openNewApp(['#N8N_ENCRYPTION_KEY'], { started: crashed });
  const card = await press(await provide(), 'No');
  expect(again(card)).toBeUndefined();
  expect(wordsOf(card)).toMatch(
    /\d+ characters.*secret set .* N8N_ENCRYPTION_KEY .*--replace-encryption-key/,
  );
});
