/* The current code obeys the to-do list's fields and the other marks that 85448be8 left in Vault's metadata. */
import { expect, test } from 'vitest';
import { ada } from './support/installation.ts';
import { marks, openMarkedWorld, todoMetadata } from './support/marks.ts';

test('an expiry date and an open leak are on the to-do list', async () => {
  const world = await openMarkedWorld();
  for (const [path, { custom }] of Object.entries(todoMetadata))
    await world.restore({ path, versions: [], custom });
  const { todo } = await world.run('secret todo');
  expect(todo).toContainEqual(expect.objectContaining({ kind: 'leaked', key: 'claim-token' }));
  expect(todo).toContainEqual(
    expect.objectContaining({ kind: expect.stringMatching(/^expir/), key: 'tunnel-token' }),
  );
});

test('a dismissed item stays dismissed, with its date, author, reason and link', async () => {
  const { on, stored } = marks.dismissed;
  const world = await openMarkedWorld();
  await world.restore(stored);
  expect((await world.run(`secret todo ${stored.path}`)).todo).toEqual([]);
  expect((await world.run(`secret todo ${stored.path} --dismissed`)).todo).toMatchObject([
    {
      kind: 'expired',
      dismissal: { on, by: ada, reason: 'account closed, see ticket 12 | café' },
      renewUrl: expect.stringMatching(/^https:\/\/vendor\.example\/tokens\?tab=api(?:,|%2C)keys&page=2$/),
    },
  ]);
});

test('both old spellings of a location are read, and the stricter location wins', async () => {
  const { stored } = marks.natures;
  const world = await openMarkedWorld();
  await world.restore({
    ...stored,
    custom: { ...stored.custom, 'chatelaine-locations': 'mqtt-password=vault-only' },
  });
  const { keys = [] } = await world.run(`secret list ${stored.path}`);
  expect(Object.fromEntries(keys.map(({ key, location }) => [key, location]))).toEqual({
    'mqtt-password': 'shared',
    'recorder-key': 'vault-only',
  });
});

test('a rollback isn’t rolled back again', async () => {
  const world = await openMarkedWorld({ worker: true });
  async function versionsToRestore(...without: readonly string[]): Promise<readonly number[]> {
    // If the bot stops before it has verified the copy, only the mark tells that the copy is a rollback.
    await world.restore(marks.restored.stored, 'chatelaine-proven', ...without);
    const { plan } = await world.run('secret undo home/plex --dry-run');
    return plan?.steps.flatMap(({ restoredVersion }) => restoredVersion ?? []) ?? [];
  }
  expect(await versionsToRestore()).toEqual([]);
  expect(await versionsToRestore('chatelaine-restored')).toEqual([1]);
});

test('a reverted request can be made again', async () => {
  const world = await openMarkedWorld({ deployer: 'argocd' });
  const request = 'secret new home/paperless webhook-token';
  await world.restore(marks.reverted.stored, 'chatelaine-reverted');
  // Without the mark, the bot first asks whether to use the kept value.
  expect((await world.run(request)).outcome).toBe('not-started');
  await world.restore(marks.reverted.stored);
  expect((await world.run(request)).outcome).toBe('waiting');
});
