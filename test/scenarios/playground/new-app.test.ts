import { expect, onTestFinished, test } from 'vitest';
import { newAppSwitch } from '../../../playground/new-app.ts';
import { startWorld } from '../../../playground/world.ts';

test.each(['flux', 'argocd'] as const)('%s deploys the new app, and removes it again', async (deployer) => {
  const world = await startWorld({ deployer, timing: { reconcileMs: 10 } });
  onTestFinished(() => world.close());
  const deployed = () =>
    ['ExternalSecret', 'Deployment'].filter((kind) => world.kubernetes.object(kind, 'home', 'notebook'));
  const before = await world.gitHost.tree('main');
  const app = newAppSwitch(world);
  await app.set(true);
  await expect.poll(deployed).toEqual(['ExternalSecret', 'Deployment']);
  await app.set(false);
  await expect.poll(deployed).toEqual([]);
  expect((await world.gitHost.tree('main')).files).toEqual(before.files);
});
