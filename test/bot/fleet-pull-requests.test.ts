import { afterEach, expect, test } from 'vitest';
import { people } from '../../playground/slack/seed.ts';
import type { FleetWorld, FleetWorldOptions, MockCluster } from '../support/fleet-world.ts';
import { startFleetWorld } from '../support/fleet-world.ts';
import { ask, buttonsOf } from './ask.ts';

let world: FleetWorld;

afterEach(() => world.close());

async function open(options: FleetWorldOptions = {}): Promise<void> {
  world = await startFleetWorld(options);
}

/** Waits for a message whose current text matches, and returns its blocks as JSON. */
function shown(title: RegExp): Promise<string> {
  const find = () => {
    const found = world.slack.history
      .map(({ versions }) => versions.at(-1))
      .find((each) => title.test(each?.text ?? ''));
    return found && JSON.stringify(found);
  };
  return world.slack.until(find, String(title), 40_000);
}

/** Returns the number of the pull request. */
async function propose(line: string): Promise<number> {
  const { text } = await world.say(line, people.requester);
  expect(text).toContain('waiting for approval');
  return Number(/Open pull request #(\d+)/.exec(text)?.[1]);
}

async function approveAndMerge(number: number): Promise<void> {
  world.gitHost.as('ada').review(number, 'approve');
  await world.gitHost.as('ada').merge(number, 'squash');
}

function stored({ vault, mount }: MockCluster, path: string) {
  return vault.mount(mount).read(path);
}

test.each(['shared-vault', 'vault-per-cluster', 'mount-per-cluster'] as const)(
  'a new secret reaches only the cluster that was named (%s)',
  async (shape) => {
    await open({ shape });
    const { staging, production } = world;
    const number = await propose('/secret new staging:media/ombi token');
    expect(world.gitHost.pulls()[0]).toMatchObject({ title: 'Add the secret staging:media/ombi' });
    await approveAndMerge(number);
    expect(await shown(/staging:media\/ombi is applied/)).toContain('secret status staging:media/ombi');
    const value = stored(staging, 'media/ombi')?.data['token'];
    expect(value).toBeDefined();
    expect(staging.kubernetes.secretValue('media', 'ombi-secret', 'token')).toBe(value);
    expect(production.kubernetes.object('ExternalSecret', 'media', 'ombi')).toBeUndefined();
    expect(stored(production, 'media/ombi') === undefined).toBe(shape !== 'shared-vault');
  },
);

test('without a cluster, asks for one unless only one cluster has the secret', async () => {
  await open();
  const { entry } = await ask(world, '/secret new media/ombi token');
  expect(buttonsOf(entry).map(({ text }) => text.text)).toEqual([
    'staging:media/ombi',
    'production:media/ombi',
  ]);
  expect((await ask(world, '/secret remove media/jellyfin')).text).toContain(
    'exists in clusters staging, production',
  );
  expect((await ask(world, '/secret remove media/preview')).text).toContain(
    'Remove the secret staging:media/preview?',
  );
  expect((await ask(world, '/secret new stagin:media/ombi token')).text).toContain('Did you mean staging?');
  expect((await ask(world, '/secret new staging:media/ombi token --mount nope')).text).toContain(
    '--mount vault:kv',
  );
  expect((await ask(world, '/secret adopt staging:jellyfin nope')).text).toContain(
    '/secret set staging:media/jellyfin nope',
  );
  expect(world.gitHost.pulls().filter(({ state }) => state === 'open')).toEqual([]);
});

test('writes nothing for a cluster that was removed from the configuration', async () => {
  await open();
  const number = await propose('/secret new staging:media/ombi token');
  await world.restart({ clusters: world.clusterEntries.slice(1) });
  await approveAndMerge(number);
  await shown(/cluster staging or its mount is no longer configured/);
  expect(stored(world.production, 'media/ombi')).toBeUndefined();
  await world.restart({ clusters: world.clusterEntries });
  await shown(/staging:media\/ombi is applied/);
});
