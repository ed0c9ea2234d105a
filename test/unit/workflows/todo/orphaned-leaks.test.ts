/** A leak stays on the to-do list after its secret is gone. */

import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { alphabets, recipeKey } from '../../../../src/keys/values/generate.ts';
import { updateLeakedPaths } from '../../../../src/workflows/todo/orphaned-leaks.ts';
import { readAllWork } from '../../../../src/workflows/todo/read.ts';
import { leaveReceipt } from '../../../support/by-hand.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { enterValue } from '../../../support/fake-logins.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import {
  admin,
  canary,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
  syncPerson,
} from '../../../support/harness.ts';
import { contentOf, putSigned, recordsIn } from '../../../support/records.ts';
import { until } from '../../../support/until.ts';
import { app, openNewApp } from '../../features/first-values/new-app.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

async function leaks(harness: Harness, actor = admin): Promise<readonly string[]> {
  const parsed = harness.read('secret todo --kind leaked', actor);
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  const { todo = [] } = (await harness.run(parsed, actor)).facts!();
  return todo.map(({ path, key, next }) => `${path} ${key} ${next}`);
}

const leakRecords = ({ leases }: Harness) =>
  [...leases.stored.keys()].filter((name) => name.startsWith('leak-'));

async function onlyReport(harness: Harness, name: string): Promise<void> {
  await harness.ask('secret freeze --reason investigating');
  await harness.ask(`secret leaked ${name} --confirm`);
  await harness.ask('secret thaw');
}

async function orphaned(location = 'external'): Promise<Harness> {
  const harness = openHarness();
  harness.vault.put('home/sonarr', { token: canary }, { 'chatelaine-locations': `token=${location}` });
  await onlyReport(harness, 'home/sonarr');
  harness.cluster.external.delete('home/sonarr');
  return harness;
}

async function confirmRevocation(harness: Harness) {
  const { actions = [] } = await harness.ask('secret todo --kind leaked');
  return harness.ask(actions[0]!.command);
}

const question = ['home/sonarr token confirm'];

const open = ['home/sonarr token revoke'];

describe('a leak whose ExternalSecret was deleted', () => {
  test.each(['external', 'vault-only'])(
    'is listed until its %s value is revoked, and then asks where it went',
    async (location) => {
      const harness = await orphaned(location);
      expect(await leaks(harness)).toEqual(open);
      const result = await confirmRevocation(harness);
      expect(shownText(result)).toContain('Where did');
      expect(await leaks(harness)).toEqual(question);
      expect((await confirmRevocation(harness)).state).toBe('success');
      expect(await leaks(harness)).toEqual([]);
      await harness.ask(result.actions!.find(({ label }) => label === 'It isn’t revoked')!.command);
      expect(await leaks(harness)).toEqual(open);
    },
  );

  test('is listed once while its path is read', async () => {
    const harness = await orphaned();
    harness.cluster.add(externalSecret('home/other', ['home/sonarr#token']));
    expect(await leaks(harness)).toEqual(open);
  });

  test('can be closed after the ExternalSecret has switched to a path without that key', async () => {
    const harness = await orphaned();
    harness.vault.put('home/other', { url: 'https://example.org' });
    const other = externalSecret('home/sonarr', ['home/other#url']);
    harness.cluster.add({ ...other, reads: [{ path: 'home/other', how: 'extract' }] });
    await confirmRevocation(harness);
    expect((await confirmRevocation(harness)).state).toBe('success');
    expect(await leaks(harness)).toEqual([]);
  });

  test('outlives its path in Vault', async () => {
    const harness = await orphaned();
    harness.vault.store.remove('home/sonarr', 'somebody');
    expect(await leaks(harness)).toEqual(open);
    expect((await harness.ask('secret mark-revoked home/sonarr token --unused')).state).toBe('failure');
    expect((await harness.ask('secret mark-revoked home/sonarr token')).state).toBe('warning');
    expect((await harness.ask('secret mark-revoked home/sonarr token --unused')).state).toBe('success');
    expect(leakRecords(harness)).toEqual([]);
  });

  test('can be withdrawn', async () => {
    const harness = await orphaned();
    await harness.ask('secret leaked home/sonarr --withdraw --confirm');
    expect(await leaks(harness)).toEqual([]);
    expect(leakRecords(harness)).toEqual([]);
  });

  test('stays closed if release 0.6.0 has closed it, but kept its record', async () => {
    const harness = await orphaned();
    await confirmRevocation(harness);
    const [name] = leakRecords(harness);
    putSigned(harness.leases, name, 'leak', {
      ...contentOf(harness.leases.stored.get(name)),
      unused: undefined,
    });
    expect(await leaks(harness)).toEqual([]);
  });

  test('isn’t called closed if the list can’t be read', async () => {
    const harness = await orphaned();
    await confirmRevocation(harness);
    putSigned(harness.leases, 'leak-other', 'leak', {});
    expect((await confirmRevocation(harness)).state).toBe('warning');
  });

  test.each(['', ' --unused'])(
    'is hidden from other teams, and mark-revoked%s needs the permission and no freeze',
    async (flag) => {
      const harness = openHarness({
        grants: [
          grant(3, mediaPerson.id, ['set'], ['media'], ['media/**']),
          grant(4, mediaPerson.id, ['read'], ['home'], ['home/**']),
        ],
      });
      await onlyReport(harness, 'home/sonarr');
      harness.cluster.external.delete('home/sonarr');
      harness.cluster.add(externalSecret('media/tv', ['media/sonarr#token']));
      if (flag) await confirmRevocation(harness);
      expect(await leaks(harness, syncPerson)).toEqual([]);
      await harness.ask(`secret mark-revoked kv/home/sonarr token${flag}`, mediaPerson);
      await harness.ask(`secret mark-revoked media/tv token --path home/sonarr${flag}`, mediaPerson);
      await harness.ask('secret freeze home --reason investigating');
      expect(shownText(await harness.ask(`secret mark-revoked home/sonarr token${flag}`))).toContain(
        'frozen',
      );
      expect(await leaks(harness)).toEqual(flag ? question : open);
    },
  );
});

test('a leak outlives a path that is still read, even if someone copies its value back', async () => {
  const harness = await orphaned();
  harness.cluster.add(externalSecret('home/sonarr', ['home/sonarr#token']));
  harness.vault.store.remove('home/sonarr', 'somebody');
  expect(await leaks(harness)).toEqual(open);
  const at = Date.now() + 1000;
  harness.vault.store.write('home/sonarr', { data: { token: canary }, cas: 0, who: 'somebody', at });
  await onlyReport(harness, 'home/sonarr');
  await harness.ask('secret leaked home/sonarr --withdraw --confirm');
  expect(await leaks(harness)).toEqual(open);
  expect((await confirmRevocation(harness)).state).toBe('warning');
  expect(await leaks(harness)).toEqual(['home/sonarr token set']);
});

describe('a revoked value that was copied', () => {
  const revoke = (harness: Harness) => harness.ask('secret mark-revoked home/sonarr token');
  const remove = ({ vault }: Harness) => vault.store.remove('home/sonarr', 'somebody');
  const copyTo = (path: string) => (harness: Harness) => {
    harness.vault.store.write(path, { data: { token: canary }, cas: 0, who: 'somebody', at: Date.now() + 1 });
    harness.cluster.add(externalSecret('home/sonarr', [`${path}#token`]));
  };

  async function after(steps: readonly ((harness: Harness) => unknown)[]): Promise<Harness> {
    const harness = await orphaned();
    harness.cluster.add(externalSecret('home/sonarr', ['home/sonarr#token']));
    for (const step of steps) await step(harness);
    return harness;
  }

  test.each([
    ['back before its revocation', 'home/sonarr', [remove, copyTo('home/sonarr'), revoke]],
    ['back after its revocation', 'home/sonarr', [remove, revoke, copyTo('home/sonarr')]],
    ['back after a later deletion', 'home/sonarr', [revoke, remove, copyTo('home/sonarr')]],
    ['to another path', 'home/moved', [copyTo('home/moved'), confirmRevocation]],
    ['to another path, from a deleted one', 'home/moved', [copyTo('home/moved'), remove, confirmRevocation]],
  ])('%s is listed until it is replaced', async (_case, path, steps) => {
    const harness = await after(steps);
    expect(shownText(await harness.ask('secret status home/sonarr'))).toContain(
      'still have the revoked value',
    );
    expect(await leaks(harness)).toEqual([`${path} token set`]);
    await harness.ask('secret rotate home/sonarr token --location vault-only');
    expect(await leaks(harness)).toEqual([]);
  });

  /** The metadata after the bot has written the key. */
  const write =
    (action: string, more = {}) =>
    ({ vault }: Harness) => {
      vault.overwrite('home/sonarr', { token: canary });
      const entry = vault.store.entry('home/sonarr');
      const [at, version] = [new Date(Date.now() + 60_000).toISOString(), `v${entry.current}`];
      entry.custom = {
        ...entry.custom,
        'chatelaine-versions': `${version}=U1|r1|${at}`,
        'chatelaine-rotated': `token=${at}|U1`,
        'chatelaine-changes': `${version}=action=${action}&keyCount=1&keys=token`,
        'chatelaine-proven': version,
        ...more,
      };
    };

  test.each([
    ['with set', [remove, copyTo('home/sonarr'), revoke, write('set')]],
    ['as a first value', [remove, copyTo('home/sonarr'), write('create'), revoke]],
    ['as a new key of the same path', [write('create'), revoke]],
  ])('or entered %s is listed until a person calls it new', async (_case, steps) => {
    const harness = await after(steps);
    expect(await leaks(harness)).toEqual(question);
    expect((await confirmRevocation(harness)).state).toBe('success');
    expect(await leaks(harness)).toEqual([]);
  });

  test('is named before a value is entered', async () => {
    const harness = await after([]);
    const plan = async () => shownText(await harness.ask('secret set home/sonarr token --dry-run'));
    expect(await plan()).not.toContain('An earlier value');
    for (const step of [remove, copyTo('home/sonarr')]) step(harness);
    expect(await plan()).toContain('An earlier value');
  });

  test('is closed by a generated first value', async () => {
    const generated = write('create', { [recipeKey]: `token=password:32:${alphabets[0]}` });
    expect(await leaks(await after([remove, copyTo('home/sonarr'), generated, revoke]))).toEqual([]);
  });

  test('can be dismissed, and then loses its record', async () => {
    const harness = await after([remove, copyTo('home/sonarr'), revoke]);
    await harness.ask('secret dismiss home/sonarr --kind leaked --reason replaced');
    expect(await leaks(harness)).toEqual([]);
    const records = recordsIn(harness.leases, { clock: systemClock });
    const { leakedPaths } = new MetadataCache({ vault: harness.vault, clock: systemClock, records });
    await updateLeakedPaths({ records, leakedPaths }, [], {
      secretSync: harness.cluster,
      clock: systemClock,
      call,
    });
    expect(leakRecords(harness)).toEqual([]);
  });
});

test.each([
  ['a removed key on the page', true, {}, question],
  ['a removed key with the pasted command', false, {}, question],
  ['a key that Vault still has', true, { token: canary }, []],
])('setting %s only closes its leak if that replaces a value', async (_case, page, kept, expected) => {
  const [harness, path] = [openHarness({ page }), 'home/sonarr'];
  harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=external' });
  harness.cluster.run(workload(path));
  await onlyReport(harness, path);
  await harness.ask(`secret mark-revoked ${path} token`);
  harness.vault.overwrite(path, { url: 'https://example.org', ...kept });
  if (page) await enterValue(harness, canary, admin, { path, key: 'token' });
  else {
    const asked = harness.ask(`secret set ${path} token`);
    const last = () => harness.messages.at(-1)?.at(-1);
    await until('the command is shown', () => JSON.stringify(last() ?? '').includes('chatelaine write'));
    harness.vault.overwrite(path, { url: 'https://example.org', token: canary });
    leaveReceipt(harness, path);
    await asked;
    await until(
      'the value is delivered',
      () => 'chatelaine-proven' in harness.vault.store.entry(path).custom,
    );
  }
  expect(await leaks(harness)).toEqual(expected);
  await harness.ask(`secret mark-revoked ${path} token --unused`);
  expect(await leaks(harness)).toEqual([]);
});

test.each([true, false])(
  'an entered first value closes no leak, although the key once had a recipe (page: %s)',
  async (page) => {
    const key = 'GITHUB_TOKEN';
    const { harness, provide, enter, lastCard } = openNewApp([`#${key}`], { page });
    const custom = {
      'chatelaine-locations': `${key}=external`,
      [recipeKey]: `${key}=password:32:${alphabets[0]}`,
    };
    harness.vault.put(app, { [key]: canary }, custom);
    await onlyReport(harness, app);
    await harness.ask(`secret mark-revoked ${app} ${key}`);
    harness.vault.overwrite(app, {});
    const asked = provide();
    if (page) await enter(await asked);
    else {
      await until('the command is shown', () =>
        JSON.stringify(lastCard() ?? '').includes('chatelaine write'),
      );
      harness.vault.overwrite(app, { [key]: canary });
      leaveReceipt(harness, app);
    }
    await until('the value is delivered', () => 'chatelaine-proven' in harness.vault.store.entry(app).custom);
    expect(await leaks(harness)).toEqual([`${app} ${key} ${page ? 'confirm' : 'set'}`]);
  },
);

test('a leak that its own batch closes leaves no record', async () => {
  const harness = openHarness();
  await harness.ask('secret leaked media/jellyfin --confirm');
  expect(leakRecords(harness)).toEqual([]);
});

test('the daily pass adds the record for an earlier release’s report, and removes that of a closed leak', async () => {
  const harness = openHarness();
  const records = recordsIn(harness.leases, { clock: systemClock });
  const metadataCache = new MetadataCache({ vault: harness.vault, clock: systemClock, records });
  const source = {
    todoSources: [],
    metadataCache,
    records,
    secretSync: harness.cluster,
    workloads: harness.cluster,
    readFailures: async () => [],
    clock: systemClock,
  };
  await onlyReport(harness, 'home/sonarr');
  for (const name of leakRecords(harness)) harness.leases.stored.delete(name);
  await onlyReport(harness, 'media/jellyfin');
  await harness.ask('secret rotate media/jellyfin');
  const { open: items } = await readAllWork(source, call);
  await updateLeakedPaths({ records, leakedPaths: metadataCache.leakedPaths }, items, { ...source, call });
  harness.cluster.external.delete('home/sonarr');
  expect(leakRecords(harness)).toHaveLength(1);
  expect((await readAllWork(source, call)).open.filter(({ kind }) => kind === 'leaked')).toMatchObject([
    { path: 'home/sonarr', isOrphaned: true },
  ]);
});

test('remove says that the leak stays, but not in the pull request', async () => {
  const harness = openGitHarness();
  expect(shownText(await harness.ask('secret remove media/jellyfin'))).not.toContain('leak');
  await onlyReport(harness, 'media/jellyfin');
  for (const name of leakRecords(harness)) harness.leases.stored.delete(name);
  const preview = await harness.ask('secret remove media/jellyfin');
  expect(shownText(preview)).toContain('doesn’t revoke it');
  expect(leakRecords(harness)).toEqual([]);
  expect(shownText(await harness.ask(preview.actions![0]!.command))).toContain('doesn’t revoke it');
  expect(leakRecords(harness)).toHaveLength(1);
  expect(harness.gitHost.texts.join()).not.toContain('leak');
});
