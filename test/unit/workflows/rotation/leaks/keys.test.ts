/** The report of a leak can name single keys, and then leaves the others alone. */

import { describe, expect, test } from 'vitest';
import type { KeyName, RoleName, VaultMount, VaultPath } from '../../../../../src/core/names/names.ts';
import { keyStateOf } from '../../../../../src/keys/state/read.ts';
import { findHazards } from '../../../../../src/keys/state/restore.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, type Harness, openHarness, shownText } from '../../../../support/harness.ts';

const path = 'apps/shop' as VaultPath;

function openShop(custom = {}): Harness {
  const harness = openHarness();
  harness.vault.put(
    path,
    { API_KEY: canary, SESSION: canary, home: canary },
    { 'chatelaine-locations': 'API_KEY=vault-only,SESSION=vault-only,home=external', ...custom },
    2,
  );
  harness.cluster.add(externalSecret(path, [path]));
  harness.cluster.run(workload(path));
  return harness;
}

async function leaks(harness: Harness): Promise<readonly string[]> {
  const parsed = harness.read('secret todo --kind leaked');
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  const { todo = [] } = (await harness.run(parsed)).facts!();
  return todo.map(({ secret, key }) => `${secret} ${key}`).toSorted();
}

/** A freeze keeps the bot from replacing anything. */
async function onlyReport(harness: Harness, words: string) {
  await harness.ask('secret freeze --reason investigating');
  const card = await harness.ask(`secret leaked ${words} --confirm`);
  await harness.ask('secret thaw');
  return card;
}

async function history({ vault }: Harness) {
  const metadata = await vault.metadata(path);
  return { hasLeaked: (version: number, key: KeyName) => keyStateOf({}, metadata, key).hasLeakedIn(version) };
}

const changed = ({ vault }: Harness) =>
  [...vault.secrets.get(path)!.versions.at(-1)!].flatMap(([key, value]) => (value === canary ? [] : key));

describe('the words after a secret', () => {
  test('name the only key to rotate, and its old versions are deleted', async () => {
    const harness = openShop();
    const preview = await harness.ask('secret leaked apps/shop API_KEY');
    expect(shownText(preview)).not.toContain('SESSION');
    expect((await harness.ask(preview.actions![0]!.command)).state).toBe('success');
    expect(changed(harness)).toEqual(['API_KEY']);
    expect(await leaks(harness)).toEqual([]);
    // Someone else wrote v2, so v1 may have the vendor key's last working value.
    const { versions } = await harness.vault.metadata(path);
    expect(versions.filter(({ state }) => state === 'live').map(({ version }) => version)).toEqual([1, 3]);
  });

  test.each([
    ['apps/shop API_KEY SESSION', ['apps/shop API_KEY', 'apps/shop SESSION']],
    ['apps/shop --key home', ['apps/shop home']],
    ['media/sonarr home/sonarr --key token', ['home/sonarr token', 'media/sonarr token']],
    ['media token', ['media/sonarr token']],
  ])('“%s” puts only those keys on the list', async (words, expected) => {
    const harness = openShop();
    await onlyReport(harness, words);
    expect(await leaks(harness)).toEqual(expected);
  });

  test('still name a scope, even if the secret has such a key', async () => {
    const harness = openShop();
    await onlyReport(harness, 'apps/shop home');
    expect(await leaks(harness)).toEqual(expect.arrayContaining(['apps/shop SESSION', 'home/sonarr token']));
  });

  test.each([
    ['apps/shop API_KYE', 'has no key of that name'],
    ['apps/shop --key API_KYE', 'no key named'],
    ['apps/shop API_KYE', 'Did you mean API_KEY?'],
    ['apps/shop --key API_KYE', 'Did you mean API_KEY?'],
    ['apps/shop PASSWORD', 'Available keys: API_KEY, “SESSION”'],
    ['apps/shop API_KEY media', 'unclear what has leaked'],
    ['apps/shop media --key API_KEY', 'no key named'],
    ['apps/shop --key API_KEY --replaced', 'can’t be combined'],
  ])('“%s” is refused', async (words, problem) => {
    const harness = openShop();
    const card = await harness.ask(`secret leaked ${words} --confirm`);
    expect(shownText(card).replace(/\s+/g, ' ')).toContain(problem);
    expect(harness.vault.writes).toEqual([]);
  });

  test('leave a database password alone, unless they name its role', async () => {
    const harness = openShop();
    const role = { mount: 'database' as VaultMount, name: 'shop-db' as RoleName };
    harness.cluster.add(externalSecret(path, [path], { staticRoles: [role] }));
    await onlyReport(harness, 'apps/shop API_KEY');
    expect(await leaks(harness)).toEqual(['apps/shop API_KEY']);
    await onlyReport(harness, 'apps/shop shop-db');
    expect(await leaks(harness)).toEqual(['apps/shop API_KEY', 'apps/shop shop-db']);
  });
});

test('Continue rotates only the reported key', async () => {
  const harness = openShop();
  const { actions = [] } = await onlyReport(harness, 'apps/shop API_KEY');
  await harness.ask(actions.find(({ label }) => label === 'Continue')!.command);
  expect(changed(harness)).toEqual(['API_KEY']);
  expect(await leaks(harness)).toEqual([]);
});

describe('the mark on the versions', () => {
  test('still tells earlier releases that they have leaked', async () => {
    const harness = openShop();
    await onlyReport(harness, 'apps/shop API_KEY');
    expect(harness.vault.secrets.get(path)!.custom['chatelaine-leaked']).toBe('v2');
  });

  test('doesn’t keep another key’s rotation from being undone', async () => {
    const harness = openShop();
    await onlyReport(harness, 'apps/shop --key home');
    await harness.ask('secret rotate apps/shop SESSION');
    expect(findHazards(await harness.vault.metadata(path), 2, Date.now()).isLeaked).toBe(false);
    expect((await history(harness)).hasLeaked(2, 'SESSION' as KeyName)).toBe(false);
  });

  test('makes an undo name the key that it would bring back, also from an older version', async () => {
    const harness = openShop();
    await harness.ask('secret rotate apps/shop API_KEY');
    await onlyReport(harness, 'apps/shop API_KEY');
    expect(findHazards(await harness.vault.metadata(path), 2, Date.now()).leakedKeys).toEqual(['API_KEY']);
  });

  test('keeps covering every key up to an earlier report of the whole path', async () => {
    const harness = openShop({ 'chatelaine-leaked': 'v1' });
    await onlyReport(harness, 'apps/shop API_KEY');
    const { hasLeaked } = await history(harness);
    expect([1, 2].map((version) => hasLeaked(version, 'SESSION' as KeyName))).toEqual([true, false]);
  });

  test('covers every key after a later report of the whole path', async () => {
    const harness = openShop();
    await harness.ask('secret rotate apps/shop SESSION');
    await onlyReport(harness, 'apps/shop API_KEY');
    await onlyReport(harness, 'apps/shop');
    expect((await history(harness)).hasLeaked(1, 'SESSION' as KeyName)).toBe(true);
  });
});

describe('a withdrawal', () => {
  test.each([
    ['API_KEY', 'SESSION'],
    ['SESSION', 'API_KEY'],
  ])('of %s leaves the report of %s', async (first, second) => {
    const harness = openShop();
    const before = { ...harness.vault.secrets.get(path)!.custom };
    await onlyReport(harness, 'apps/shop API_KEY');
    await onlyReport(harness, 'apps/shop SESSION');
    await harness.ask(`secret leaked apps/shop ${first} --withdraw --confirm`);
    expect(await leaks(harness)).toEqual([`apps/shop ${second}`]);
    const { hasLeaked } = await history(harness);
    expect([first, second].map((key) => hasLeaked(1, key as KeyName))).toEqual([false, true]);
    await harness.ask(`secret leaked apps/shop ${second} --withdraw --confirm`);
    expect(harness.vault.secrets.get(path)!.custom).toEqual(before);
  });

  test('of one key from a report of the whole path leaves the old versions marked', async () => {
    const harness = openShop();
    await harness.ask('secret rotate apps/shop SESSION');
    await onlyReport(harness, 'apps/shop');
    await harness.ask('secret leaked apps/shop API_KEY --withdraw --confirm');
    expect(await leaks(harness)).toEqual(['apps/shop SESSION', 'apps/shop home']);
    expect((await history(harness)).hasLeaked(1, 'SESSION' as KeyName)).toBe(true);
  });

  test('with the button of an earlier report leaves a later one', async () => {
    const harness = openShop();
    const { actions = [] } = await harness.ask('secret leaked apps/shop --key home --confirm');
    await onlyReport(harness, 'apps/shop SESSION');
    const question = await harness.ask(actions.find(({ label }) => label === 'It didn’t leak')!.command);
    await harness.ask(question.actions![0]!.command);
    expect(await leaks(harness)).toEqual(['apps/shop SESSION']);
  });
});
