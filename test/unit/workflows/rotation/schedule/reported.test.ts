/** The schedule reports a problem once. Each night has a new context, as it would after a restart. */

import { expect, test } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { startDueRotations } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, objectName } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, nightContext, openHarness, shownText } from '../../../../support/harness.ts';

function withApp(locations = 'a=vault-only,b=vault-only') {
  const harness = openHarness();
  const path = 'apps/web';
  harness.vault.put(path, { a: canary, b: canary }, { 'chatelaine-locations': locations }, 1);
  const declare = (more = {}) => harness.cluster.add(externalSecret(path, [path], more));
  declare();
  /** Returns what the night posts. */
  async function night(number: number, keys = ['a']): Promise<string> {
    const due = keys.map((key) => ({ path, key, names: [path], days: 30, last: '', due: '' }));
    const before = harness.messages.length;
    await startDueRotations(nightContext(harness, number), due);
    return harness.messages
      .slice(before)
      .map((each) => shownText({ ...each.at(-1)!, steps: [] }))
      .join();
  }
  return { harness, declare, night, versions: () => harness.vault.store.entry(path)!.versions.size };
}

test('a refusal is reported once, and the key is rotated as soon as it is lifted', async () => {
  const { declare, night, versions } = withApp();
  declare({ updateBlocker: { code: 'immutable' } });
  expect(await night(1)).toContain('immutable');
  expect([await night(2), await night(30)]).toEqual(['', '']);
  declare();
  await night(31);
  expect(versions()).toBe(2);
});

test('refusals come first, then the paths that an outage hides, then the rotations', async () => {
  const { harness } = withApp('a=shared');
  const { vault, cluster } = harness;
  const others = ['apps/fine', 'apps/hidden'];
  for (const path of others) {
    vault.put(path, { a: canary }, { 'chatelaine-locations': 'a=vault-only' }, 1);
    cluster.add(externalSecret(path, [path]));
  }
  const metadata = vault.metadata.bind(vault);
  vault.metadata = (path) =>
    path === 'apps/hidden' ? Promise.reject(fault('vault-sealed')) : metadata(path);
  const due = [...others, 'apps/web'].map((path) => ({
    path,
    key: 'a',
    names: [path],
    days: 30,
    last: '',
    due: '',
  }));
  await startDueRotations(nightContext(harness, 1), due);
  expect(JSON.stringify(harness.messages[0][0].steps)).toMatch(/apps\/web.*apps\/hidden.*apps\/fine/);
});

test('another cause is news', async () => {
  const { declare, night } = withApp('a=shared');
  expect(await night(1)).toContain('apps/web');
  declare({ updateBlocker: { code: 'immutable' } });
  expect(await night(2)).toContain('immutable');
});

test('a refused key doesn’t hold up the rest of its path', async () => {
  const { night, versions } = withApp('a=shared,b=vault-only');
  expect(await night(1, ['a', 'b'])).toContain('Rotated 1 of 2');
  expect(versions()).toBe(2);
  expect(await night(2)).toBe('');
});

test.each(['', 'apps'])('the schedule waits silently during a freeze of “%s”', async (scope) => {
  const { harness, night, versions } = withApp();
  await harness.ask(`secret freeze ${scope} --reason holidays`);
  expect(await night(2, ['a', 'b'])).toBe('');
  await harness.ask(`secret thaw ${scope}`);
  await night(3, ['a', 'b']);
  expect(versions()).toBe(2);
});

test('during an outage, the whole path waits silently, even a key that nothing reads', async () => {
  const { harness, night, versions } = withApp();
  harness.cluster.add(externalSecret('apps/web', ['apps/web#a']));
  harness.cluster.outages = [{ problem: { code: 'controller-down' }, secrets: [objectName('apps/web')] }];
  expect([await night(1, ['a', 'b']), versions()]).toEqual(['', 1]);
  harness.cluster.outages = [];
  await night(2, ['a', 'b']);
  expect(versions()).toBe(2);
});

test('a rotation that an outage interrupted is retried the next night', async () => {
  const { harness, night, versions } = withApp();
  const details = { activity: 'writing', problem: 'no connection', state: '', next: '' };
  harness.vault.fails.set('patch', new ChatelaineError({ code: 'vault-no-answer', ...details }));
  await night(1);
  expect(versions()).toBe(1);
  harness.vault.fails.clear();
  await night(2);
  expect(versions()).toBe(2);
});

test('a failure that no plan shows is retried after one week, and then after two', async () => {
  const { harness, night } = withApp();
  const denied = { activity: 'writing', problem: 'permission denied', state: '', next: '' };
  harness.vault.fails.set('patch', new ChatelaineError({ code: 'vault-denied', ...denied }));
  const posted = [];
  for (const number of [1, 2, 7, 8, 15, 21, 22]) if ((await night(number)) !== '') posted.push(number);
  expect(posted).toEqual([1, 8, 22]);
});

test.each(['apps/web a', 'apps/* --confirm'])(
  'policy %s --auto saves the schedule, but doesn’t promise a refused rotation',
  async (words) => {
    const { harness, declare } = withApp();
    declare({ updateBlocker: { code: 'immutable' } });
    const text = shownText(await harness.ask(`secret policy ${words} --every 30d --auto`));
    expect(text).toMatch(/can’t be rotated yet.*immutable/s);
    expect(text).not.toContain('automatically');
    expect(JSON.stringify(harness.vault.store.entry('apps/web'))).toContain('a=30d|U');
  },
);
