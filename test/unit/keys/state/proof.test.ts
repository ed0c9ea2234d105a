/** What proves a value, and what the bot says and deletes until then, in an installation without the worker. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { enterValue } from '../../../support/fake-logins.ts';
import { canary, openHarness, shell } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/shop';

/** The path starts at v7. */
function open(locations: Record<string, string | undefined>, app: object | null = {}) {
  const harness = openHarness({ page: true, settings: { rotationsPerDay: 50 } });
  onTestFinished(() => harness.operations.close());
  const known = Object.entries(locations).flatMap(([key, location]) =>
    location ? `${key}=${location}` : [],
  );
  const data = Object.fromEntries(Object.keys(locations).map((key) => [key, canary]));
  harness.vault.put(path, data, known.length === 0 ? {} : { 'chatelaine-locations': known.join() });
  harness.cluster.add(externalSecret(path, [path]));
  if (app !== null) harness.cluster.run(workload(path, app));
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
    expect(preview.title).toContain('Delete the leaked versions?');
    expect(wordsOf(preview)).toMatch(/Undo will no longer work once the leaked .*v7 (is|are) deleted/);
    expect(isReadable(7)).toBe(true);
    expect(preview.fields.map(({ label }) => label)).toEqual(['Delete old versions']);
    expect(await harness.ask(preview.actions[0].command)).toMatchObject({
      state: 'success',
      title: expect.stringMatching(/^Deleted the leaked .*v7 of /),
      lines: expect.not.arrayContaining([expect.stringContaining('Deleted')]),
    });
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
    expect(wordsOf(await leak())).toContain('Older versions of kv/media/shop are still in Vault');
    expect([7, 8].map(isReadable)).toEqual([true, false]);
  });
});

test('running pods prove a generated value that is only in Vault', async () => {
  const { leak, set, isReadable } = open({ cookie: 'vault-only' });
  await set('cookie');
  expect((await leak()).state).toBe('success');
  expect([7, 8].map(isReadable)).toEqual([false, false]);
});

describe('a generated value that no pod has run with', () => {
  const idle = { replicas: 0, ready: 0 };

  function openIdle(app: object = idle) {
    const opened = open({ cookie: 'vault-only' }, app);
    const { cluster } = opened.harness;
    cluster.rollout = { state: 'ready', replicas: 0 };
    return {
      ...opened,
      history: async () => wordsOf(await opened.harness.ask(`secret history ${path}`)),
      scaleUp() {
        Object.assign(cluster.workloads.at(-1).workload, { replicas: 1, ready: 1 });
        cluster.rollout = { state: 'ready', replicas: 1 };
      },
    };
  }

  test.each([
    ['zero replicas', idle],
    ['a CronJob', { kind: 'CronJob', ...idle }],
  ])('keeps the leaked version with %s, until a person deletes it', async (_name, app) => {
    const { harness, leak, isReadable, todo } = openIdle(app);
    expect(wordsOf(await leak())).toContain('Nothing has tested the current “cookie”');
    await harness.ask(`secret sync ${path}`);
    expect(isReadable(7)).toBe(true);
    expect(await todo()).toEqual(['leaked-versions delete']);
    await harness.runAnyway(`secret sync ${path} --delete-leaked`);
    expect(isReadable(7)).toBe(false);
  });

  test('keeps the leaked version if no workload uses its Secret', async () => {
    const { harness, leak, isReadable } = open({ cookie: 'vault-only' }, null);
    await leak();
    await harness.ask(`secret sync ${path} --delete-leaked`);
    expect(isReadable(7)).toBe(true);
    await harness.ask(`secret mark-revoked ${path} cookie --unused`);
    await harness.ask(`secret sync ${path}`);
    expect(isReadable(7)).toBe(true);
    await harness.runAnyway(`secret sync ${path} --delete-leaked`);
    expect(isReadable(7)).toBe(false);
  });

  test('is proven by a sync once the app runs', async () => {
    const { harness, leak, isReadable, history, scaleUp } = openIdle();
    await leak();
    expect(await history()).toContain('Delivered, but no pod was seen to run with it.');
    expect(await history()).not.toMatch(/verified/i);
    scaleUp();
    await harness.ask(`secret sync ${path}`);
    expect(isReadable(7)).toBe(false);
    expect(await history()).toContain('Verified in the cluster.');
  });

  test('isn’t proven by a sync while only its server’s client runs', async () => {
    const { harness, leak, isReadable } = openIdle({ ...idle, isServerFor: () => true });
    await leak();
    harness.cluster.run(workload(`${path}-client`), path.split('/')[1]);
    await harness.ask(`secret sync ${path}`);
    await harness.ask(`secret sync ${path}`);
    expect(isReadable(7)).toBe(true);
  });

  test('isn’t proven by the pods of another key, whose own value is', async () => {
    const references = [{ use: 'env', keys: ['cookie'] }];
    const { harness, leak, isReadable } = open({ cookie: 'vault-only', spare: 'vault-only' }, { references });
    await leak();
    await harness.ask(`secret mark-revoked ${path} spare --unused`);
    expect(wordsOf(await harness.ask(`secret sync ${path}`))).toContain(
      'Nothing has tested the current “spare”,',
    );
    expect(isReadable(7)).toBe(true);
  });

  test('isn’t proven by a sync that delivers it after the app was scaled down', async () => {
    const { harness, isReadable } = open({ cookie: 'vault-only', other: 'vault-only' });
    await harness.ask(`secret rotate ${path} cookie --no-restart`);
    Object.assign(harness.cluster.workloads.at(-1).workload, idle);
    await harness.ask(`secret sync ${path}`);
    expect(wordsOf(await harness.ask(`secret history ${path}`))).toContain('no pod was seen');
    expect(isReadable(7)).toBe(true);
  });

  test('doesn’t prove the undelivered value before it', async () => {
    const { harness, leak, isReadable } = open({ cookie: 'vault-only' });
    await harness.ask(`secret rotate ${path} --no-restart`);
    Object.assign(harness.cluster.workloads.at(-1).workload, idle);
    harness.cluster.rollout = { state: 'ready', replicas: 0 };
    await leak();
    expect(isReadable(9)).toBe(true);
    expect(isReadable(7)).toBe(true);
  });
});

describe('a vendor’s token without a check', () => {
  const cronJob = { kind: 'CronJob', replicas: 0, ready: 0 };

  test.each([
    ['CronJob', cronJob],
    ['Deployment', {}],
  ])('is only revoked once a person has seen its %s work', async (kind, app) => {
    const { harness, set } = open({ token: 'external' }, app);
    const result = await set('token');
    const lists = await Promise.all(['todo', `status ${path}`].map((line) => harness.ask(`secret ${line}`)));
    for (const text of [result, ...lists].map(wordsOf)) {
      expect(text).toContain(`until you have seen ${kind} ${path} work with the new one`);
      expect(text).toContain('Nothing has tested');
      expect(text).not.toMatch(/can now revoke|is verified|verified version/);
    }
    expect(result.state).toBe('success');
    expect(result.actions.at(-1).label).toBe('I revoked the old token');
    for (const line of [`history ${path}`, 'activity'])
      expect(wordsOf(await harness.ask(`secret ${line}`))).toContain('Delivered, but no');
  });

  test('is only revoked after a restart of a paused app that mounts it', async () => {
    const paused = { uses: ['volume'], restartedBy: { who: 'no', reason: { code: 'paused' } } };
    const { harness, set } = open({ token: 'external' }, paused);
    expect((await set('token')).state).toBe('warning');
    expect(wordsOf(await harness.ask('secret todo'))).toContain('Don’t revoke');
  });

  test('warns of a paused app that is trusted to reread it', async () => {
    const restartedBy = { who: 'no', reason: { code: 'paused' } };
    const { harness, set } = open(
      { token: 'external' },
      { uses: ['volume'], reading: 'continuously', restartedBy },
    );
    await set('token');
    expect(wordsOf(await harness.ask('secret todo'))).toContain('Restart it yourself before you revoke');
  });

  test('is kept after someone else’s write too', async () => {
    const { harness, set } = open({ token: 'external' });
    await set('token');
    harness.vault.overwrite(path, { token: 'typo' });
    expect(wordsOf(await harness.ask('secret todo'))).toMatch(
      /Keep the old value.*unless it has been put back/,
    );
  });

  test('is revoked first if it has leaked', async () => {
    const { harness, leak, set } = open({ token: 'external' }, cronJob);
    await leak();
    expect(wordsOf(await set('token'))).toContain('Revoke it now');
    expect(wordsOf(await harness.ask('secret todo'))).toContain('Revoke the leaked value');
  });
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
    const card = await harness.runAnyway(`secret sync ${path} --delete-leaked`, { ...shell, id: 'U0ADMIN' });
    expect(wordsOf(card)).toContain('Backups');
    expect(isReadable(7)).toBe(false);
  });
});
