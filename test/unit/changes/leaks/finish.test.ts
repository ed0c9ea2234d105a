/** The deletion of leaked versions by a later command, and the test that `mark-revoked` makes. */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { enterValue, openWithLogins } from '../../../support/fake-logins.ts';
import { canary, type Harness, openHarness, syncPerson } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/jellyfin';

/** A vendor's token has leaked, and a person has entered a new one. The vendor still accepts both. */
async function afterLeak() {
  const { harness, logins } = openWithLogins('ignores', { page: true });
  onTestFinished(() => harness.operations.close());
  logins.checks = logins.checks.map((each) => ({ ...each, isExternal: true }));
  await harness.ask(`secret policy ${path} api-key --location external`);
  await harness.ask(`secret leaked ${path} --confirm`);
  logins.valid.add('second');
  await enterValue(harness, 'second');
  async function todo() {
    const { facts } = await harness.run(harness.read('secret todo'));
    return facts().todo.flatMap((each) => (each.path === path ? `${each.kind} ${each.next}` : []));
  }
  const isReadable = () => harness.vault.store.read(path, 7).deleted !== true;
  return { harness, logins, todo, isReadable };
}

describe('mark-revoked', () => {
  const markRevoked = `secret mark-revoked ${path} api-key`;

  test('keeps the leak open if the server still accepts the value', async () => {
    const { harness, todo } = await afterLeak();
    const card = await harness.ask(markRevoked);
    expect(card.state).toBe('warning');
    expect(card.title).toContain('still accepts api-key (v7)');
    expect(await todo()).toEqual(['leaked revoke']);
  });

  test('says so if a login confirms it, and leaves the deletion to do', async () => {
    const { harness, logins, todo } = await afterLeak();
    logins.valid.delete(canary);
    expect(wordsOf(await harness.ask(markRevoked))).toContain('A login test confirmed this');
    expect(await todo()).toEqual(['leaked-versions delete']);
  });

  test('closes no other value if it is repeated', async () => {
    const { harness } = await afterLeak();
    const { custom } = harness.vault.secrets.get(path);
    custom['chatelaine-values'] += ',api-key=5-5|replacedIn:6|revoked:2026-01-01';
    const before = custom['chatelaine-values'];
    expect((await harness.ask(`${markRevoked} --version 5`)).title).toContain('No revocation was recorded');
    expect(harness.vault.secrets.get(path).custom['chatelaine-values']).toBe(before);
  });

  test('accepts the person’s confirmation if the server doesn’t answer', async () => {
    const { harness, logins, todo } = await afterLeak();
    logins.nextAnswers.push('unreachable');
    expect(wordsOf(await harness.ask(markRevoked))).toContain('can’t verify this');
    expect(await todo()).toEqual(['leaked-versions delete']);
  });
});

describe('a sync', () => {
  test.each([
    ['True', true],
    ['False', false],
  ])('is only offered for the deletion if the secret can sync: Ready=%s', async (status, isOffered) => {
    const { harness, logins } = await afterLeak();
    logins.valid.delete(canary);
    await harness.ask(`secret mark-revoked ${path} api-key`);
    harness.cluster.add(externalSecret(path, [`${path}#api-key`], { ready: { status } }));
    const { actions = [] } = await harness.ask('secret todo --kind leaked-versions');
    expect(actions.some(({ command }) => command.line.includes('--delete-leaked'))).toBe(isOffered);
  });

  test('deletes the leaked versions only once the server refuses the value, and its plan says so', async () => {
    const { harness, logins, todo, isReadable } = await afterLeak();
    await harness.ask(`secret sync ${path}`);
    expect(isReadable()).toBe(true);
    logins.valid.delete(canary);
    const { facts } = await harness.run(harness.read(`secret sync ${path} --dry-run`));
    expect(facts().plan.steps.map(({ action }) => action)).toContain('delete-versions');
    expect(wordsOf(await harness.ask(`secret sync ${path}`))).toContain('Deleted the leaked version');
    expect(isReadable()).toBe(false);
    expect(await todo()).toEqual([]);
  });

  test('needs a flag and the rotate permission for a leak that an earlier release has recorded', async () => {
    const { harness, logins, todo, isReadable } = await afterLeak();
    const { custom } = harness.vault.secrets.get(path);
    custom['chatelaine-leaked-moved'] = custom['chatelaine-leaked-moved'].replace(':delete', '');
    logins.valid.delete(canary);
    await harness.ask(`secret sync ${path}`);
    expect(await todo()).toEqual(['leaked-versions delete']);
    expect((await harness.ask(`secret sync ${path} --delete-leaked`, syncPerson)).state).toBe('failure');
    expect(isReadable()).toBe(true);
    expect((await harness.ask(`secret sync ${path} --delete-leaked`)).state).toBe('success');
    expect(isReadable()).toBe(false);
  });

  /** Runs `meanwhile` once the delivery is recorded as verified, while the bot checks the pods again. */
  async function syncWith(meanwhile: (harness: Harness) => void) {
    const opened = await afterLeak();
    const { harness, logins } = opened;
    logins.valid.delete(canary);
    const versionKeys = harness.vault.versionKeys.bind(harness.vault);
    vi.spyOn(harness.vault, 'versionKeys').mockImplementation((...given) => {
      meanwhile(harness);
      return versionKeys(...given);
    });
    await harness.ask(`secret sync ${path}`);
    return opened;
  }

  test('deletes nothing if the report is withdrawn while it checks the pods', async () => {
    const { isReadable } = await syncWith(({ vault }) => {
      const { custom } = vault.secrets.get(path);
      custom['chatelaine-leaked-moved'] = custom['chatelaine-leaked-moved'].replace(':delete', '');
    });
    expect(isReadable()).toBe(true);
  });

  test('isn’t green if it was asked to delete a version that is still needed', async () => {
    const { harness, isReadable } = await afterLeak();
    expect((await harness.ask(`secret sync ${path} --delete-leaked`)).state).toBe('warning');
    expect(isReadable()).toBe(true);
  });
});

test('a refused password after a leak is one line, and comes first', async () => {
  const { harness } = openWithLogins('ignores');
  onTestFinished(() => harness.operations.close());
  await harness.ask(`secret leaked ${path} --confirm`);
  const { card, facts } = await harness.run(harness.read('secret todo media'));
  const kinds = facts().todo.flatMap((each) => (each.path === path ? each.kind : []));
  expect(kinds).toEqual(['leaked', 'login-refused', 'undelivered']);
  expect(card.lines.filter((line) => JSON.stringify(line).includes(path))).toHaveLength(1);
  expect(card.actions[0].command.name).toBe('secret set');
});

test('once the last leaked version is deleted, no write outside the bot reopens the leak', async () => {
  const { harness } = openWithLogins('replaces');
  onTestFinished(() => harness.operations.close());
  expect((await harness.ask(`secret leaked ${path} --confirm`)).state).toBe('success');
  // Vault drops the deleted version, and with it the time of its deletion.
  harness.vault.store.config.maxVersions = 0;
  harness.vault.store.entry(path).maxVersions = 2;
  harness.vault.overwrite(path, { 'api-key': 'third' });
  const { facts } = await harness.run(harness.read('secret todo --kind leaked'));
  expect(facts().todo).toEqual([]);
});

test('each command that works on a leak names the next step of its path, and the deletion only at the end', async () => {
  const harness = openHarness({ page: true });
  onTestFinished(() => harness.operations.close());
  const shop = 'media/shop';
  const locations = { 'chatelaine-locations': 'a=shared,b=shared,token=external' };
  harness.vault.put(shop, { a: canary, b: canary, token: canary }, locations);
  harness.cluster.add(externalSecret(shop, [shop]));
  harness.cluster.run(workload(shop));
  const set = async (key: string) =>
    wordsOf(await enterValue(harness, 'new', undefined, { path: shop, key }));
  await harness.ask(`secret leaked ${shop} --confirm`);
  expect(await set('a')).toContain('still has the leaked “token”. Revoke it');
  await set('b');
  expect(await set('token')).not.toContain('Delete');
  expect(wordsOf(await harness.ask(`secret mark-revoked ${shop} token`))).toContain(
    'Delete the leaked versions',
  );
});
