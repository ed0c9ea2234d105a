import { expect, onTestFinished, test } from 'vitest';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, reads } from '../../../support/fake-cluster.ts';
import { canary, nightContext, openHarness, shownText } from '../../../support/harness.ts';
import { inSlack } from '../../../support/in-slack.ts';

const path = 'apps/web';

/** Vault keeps ten versions. If the key is replaced, v1 has its old value. */
function withKey({ isReplaced = true, key = 'DATA_KEY', isMarked = true } = {}) {
  const harness = openHarness();
  onTestFinished(() => harness.operations.close());
  const custom = {
    'chatelaine-locations': 'a=vault-only',
    ...(isMarked && { 'chatelaine-encryption-keys': `${key}=yes` }),
  };
  harness.vault.put(path, { a: canary, [key]: 'old' }, custom, 1);
  if (isReplaced) harness.vault.overwrite(path, { a: canary, [key]: 'new' });
  harness.cluster.add(externalSecret(path, [path]));
  const entry = () => harness.vault.store.entry(path)!;
  let night = 0;
  /** Returns what the nights post. */
  async function nights(count: number): Promise<string[]> {
    const before = harness.messages.length;
    const due = [{ path, key: 'a', names: [path], days: 30, last: '', due: '' }];
    for (const end = night + count; night < end; night += 1) {
      const context = nightContext(harness, night + 1);
      // The daily limit counts by the harness's clock.
      entry().custom['chatelaine-versions'] &&= entry().custom['chatelaine-versions'].replaceAll(
        /20\d\d-/g,
        '2020-',
      );
      await startDueRotations(context, due);
    }
    return harness.messages.slice(before).map((each) => shownText(each.at(-1)!));
  }
  return { harness, entry, nights };
}

test.each([{}, { key: 'N8N_ENCRYPTION_KEY', isMarked: false }])(
  'the schedule stops before Vault drops an old encryption key, and says so once: %j',
  async (options) => {
    const { entry, nights } = withKey(options);
    const posts = await nights(11);
    expect(entry().current).toBe(9);
    expect(posts.filter((text) => text.includes('bao kv metadata patch -max-versions=500'))).toHaveLength(1);
  },
);

test.each([
  ['the path’s limit is raised', ({ entry }) => (entry().maxVersions = 500)],
  ['the mount keeps more', ({ harness }) => (harness.vault.mountLimit = 500)],
  ['the version is deleted', ({ entry }) => (entry().versions.get(1).deletedAt = 1)],
])('it goes on once %s', async (_, change) => {
  const world = withKey();
  await world.nights(8);
  change(world);
  await world.nights(1);
  expect(world.entry().current).toBe(10);
});

test('it doesn’t stop for an encryption key that never changed', async () => {
  const { entry, nights } = withKey({ isReplaced: false });
  await nights(11);
  expect(entry().current).toBe(12);
});

test('Slack asks before a person’s write drops it', async () => {
  const { harness, entry } = withKey();
  entry().maxVersions = 2;
  expect(shownText(await inSlack(harness, `secret rotate ${path} a`))).toContain('an old encryption key');
  expect(entry().current).toBe(2);
});

/** The path has seven versions and a limit of three, and its mount keeps 500. */
function withOwnLimit(version: string) {
  const { harness, entry } = withKey();
  for (let count = 0; count < 5; count += 1) harness.vault.overwrite(path, { a: canary, DATA_KEY: 'new' });
  entry().maxVersions = 3;
  harness.vault.mountLimit = 500;
  harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, version }));
  return harness;
}

test.each([
  ['2.7.2', false],
  ['2.7.3', true],
])('on OpenBao %s, a path’s own limit threatens an old encryption key: %s', async (version, isDropped) => {
  const card = await inSlack(withOwnLimit(version), `secret rotate ${path} a`);
  expect(shownText(card).includes('an old encryption key')).toBe(isDropped);
});

test.each([
  ['2.7.2', 8],
  ['2.7.3', 7],
])('on OpenBao %s, a path with its own limit and a pinned version ends at v%d', async (version, current) => {
  const harness = withOwnLimit(version);
  harness.cluster.add(
    externalSecret('apps/old', [], { reads: [{ ...reads(`${path}#DATA_KEY`), version: '4' }] }),
  );
  await harness.ask(`secret rotate ${path} a`);
  expect(harness.vault.store.entry(path).current).toBe(current);
});

test.each([
  [6, true],
  [1, false],
])(
  'an undo to v%d, which pushes out v1, threatens the old encryption key: %s',
  async (version, isDropped) => {
    const harness = withOwnLimit('2.7.3');
    harness.vault.store.entry(path).maxVersions = 7;
    const card = await harness.ask(`secret undo ${path} --version ${version} --dry-run`);
    expect(shownText(card).includes('an old encryption key')).toBe(isDropped);
  },
);
