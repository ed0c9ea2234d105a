import { expect, onTestFinished, test } from 'vitest';
import { startDueRotations } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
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
  ['the mount keeps more', ({ harness }) => (harness.vault.mountMaxVersions = async () => 500)],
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
