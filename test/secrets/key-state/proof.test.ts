/** Which leaked versions the bot deletes by itself, in an installation without the worker. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { externalSecret, workload } from '../../support/fake-cluster.ts';
import { enterValue } from '../../support/fake-logins.ts';
import { canary, openHarness, shell } from '../../support/harness.ts';
import { wordsOf } from '../../support/read-card.ts';

const path = 'media/shop';

/** The path starts at v7. */
function open(locations: Record<string, string | undefined>) {
  const harness = openHarness({ page: true, settings: { rotationsPerDay: 50 } });
  onTestFinished(() => harness.operations.close());
  const known = Object.entries(locations).flatMap(([key, location]) =>
    location ? `${key}=${location}` : [],
  );
  const data = Object.fromEntries(Object.keys(locations).map((key) => [key, canary]));
  harness.vault.put(path, data, known.length === 0 ? {} : { 'chatelaine-locations': known.join() });
  harness.cluster.add(externalSecret(path, [path]));
  harness.cluster.run(workload(path));
  return {
    harness,
    leak: () => harness.ask(`secret leaked ${path} --confirm`),
    set: (key, flags = '') => enterValue(harness, 'typo', undefined, { path, key, flags }),
    isReadable: (version) => harness.vault.store.read(path, version).deleted !== true,
    async todo() {
      const { facts } = await harness.run(harness.read('secret todo'));
      return facts().todo.flatMap((each) => (each.path === path ? `${each.kind} ${each.next}` : []));
    },
  };
}

describe('an entered value without a check', () => {
  test.each(['shared', 'vault-only'])('leaves the leaked version readable if it is %s', async (location) => {
    const { harness, set, isReadable, todo } = open({ password: 'shared' });
    await harness.ask(`secret leaked ${path} --confirm`);
    await harness.ask(`secret policy ${path} password --location ${location}`);
    const card = await set('password');
    expect(card.state).toBe('success');
    expect(wordsOf(card)).toContain('Nothing has tested the current password');
    expect(wordsOf(card)).toContain('once you have seen the app work');
    expect(isReadable(7)).toBe(true);
    expect(await todo()).toEqual(['leaked-versions delete']);
  });

  test('offers the deletion as a preview, and not as the first button', async () => {
    const { harness, leak, set, isReadable } = open({ password: 'shared' });
    await leak();
    const { actions } = await set('password');
    expect(actions[0].command.name).toBe('secret todo');
    const preview = await harness.ask(actions.at(-1).command);
    expect(wordsOf(preview)).toMatch(/Undo will no longer work once the leaked .*v7 (is|are) deleted/);
    expect(isReadable(7)).toBe(true);
    expect((await harness.ask(preview.actions[0].command)).state).toBe('success');
    expect(isReadable(7)).toBe(false);
  });

  test('isn’t deleted by a preview from before a later change', async () => {
    const { harness, leak, set, isReadable } = open({ password: 'shared' });
    await leak();
    await set('password');
    const preview = await harness.ask(`secret sync ${path} --delete-leaked --dry-run`);
    await set('password');
    await harness.ask(preview.actions[0].command);
    expect(isReadable(7)).toBe(true);
  });

  test('isn’t proven by a sync, or by a second entered value', async () => {
    const { harness, leak, set, isReadable } = open({ password: 'shared' });
    await leak();
    await set('password');
    await set('password');
    expect((await harness.ask(`secret sync ${path}`)).state).toBe('success');
    expect(isReadable(7)).toBe(true);
  });

  test('loses its old version once a person has called that value revoked', async () => {
    const { harness, leak, set, isReadable } = open({ token: 'external' });
    await leak();
    await set('token');
    expect(isReadable(7)).toBe(true);
    await harness.ask(`secret mark-revoked ${path} token`);
    await harness.ask(`secret sync ${path}`);
    expect(isReadable(7)).toBe(false);
  });

  test('is proven by the operator that sets it', async () => {
    const { harness, leak, set, isReadable } = open({ password: 'shared' });
    await leak();
    const reader = { namespace: 'media', name: 'shop' };
    const user = { kind: 'Cluster', user: 'web', operator: 'CloudNativePG', server: 'PostgreSQL' };
    harness.cluster.databases.push({ ...reader, ...user, reader, password: ['password'], username: [] });
    expect(wordsOf(await set('password'))).toContain('Deleted the leaked version');
    expect(isReadable(7)).toBe(false);
  });

  test('keeps its last working version through the leak of a generated key', async () => {
    const { leak, set, isReadable } = open({ cookie: 'vault-only', password: 'shared' });
    await set('password');
    expect(wordsOf(await leak())).toContain('Nothing has tested the current password');
    expect([7, 8].map(isReadable)).toEqual([true, false]);
  });
});

test('running pods prove a generated value that is only in Vault', async () => {
  const { leak, set, isReadable } = open({ cookie: 'vault-only' });
  await set('cookie');
  expect((await leak()).state).toBe('success');
  expect([7, 8].map(isReadable)).toEqual([false, false]);
});

test('someone else’s write needs proof too', async () => {
  const { harness, leak, isReadable } = open({ cookie: 'vault-only', smtp: 'shared' });
  harness.vault.overwrite(path, { cookie: canary, smtp: 'typo' });
  await leak();
  expect([7, 8].map(isReadable)).toEqual([true, false]);
});

describe.each([
  ['marked', 'key', 'encryption-key'],
  ['suspected', 'ENCRYPTION_KEY', undefined],
])('the last copy of a %s encryption key', (_name, key, location) => {
  test('is only deleted by a person, who is told of backups', async () => {
    const { harness, leak, set, isReadable } = open({ [key]: undefined });
    if (location) await harness.ask(`secret policy ${path} ${key} --location ${location}`);
    await leak();
    await harness.ask(`secret mark-revoked ${path} ${key}`);
    expect(wordsOf(await set(key, '--replace-encryption-key'))).toContain('Backups');
    expect(isReadable(7)).toBe(true);
    expect(wordsOf(await harness.ask(`secret sync ${path} --delete-leaked --dry-run`))).toContain('Backups');
    const card = await harness.ask(`secret sync ${path} --delete-leaked`, { ...shell, id: 'U0ADMIN' });
    expect(wordsOf(card)).toContain('Backups');
    expect(isReadable(7)).toBe(false);
  });
});
