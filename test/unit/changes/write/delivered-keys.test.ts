/** The delivery of one key says nothing about another. */

import { expect, onTestFinished, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { enterValue, openWithLogins } from '../../../support/fake-logins.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = 'media/shop';

/** media/shop reads `cookie`, and media/mailer reads `token`. */
function open(mailer = {}) {
  const harness = openHarness({ settings: { rotationsPerDay: 50 } });
  onTestFinished(() => harness.operations.close());
  const custom = { 'chatelaine-locations': 'cookie=vault-only,token=vault-only' };
  harness.vault.put(path, { cookie: canary, token: canary }, custom);
  harness.cluster.add(
    externalSecret(path, [`${path}#cookie`]),
    externalSecret('media/mailer', [`${path}#token`]),
  );
  harness.cluster.run(workload(path));
  harness.cluster.run(workload('media/mailer', mailer));
  async function leaks() {
    const { facts } = await harness.run(harness.read('secret todo'));
    return facts().todo.flatMap((each) => (each.path === path && each.kind === 'leaked' ? each.key : []));
  }
  return { harness, leaks, custom: () => harness.vault.secrets.get(path).custom };
}

const paused = { restartedBy: { who: 'no', reason: { code: 'paused' } } };

test('a holder that keeps its old value leaves only its own key’s leak open', async () => {
  const { harness, leaks, custom } = open(paused);
  await harness.ask(`secret leaked ${path} --confirm`);
  expect(await leaks()).toEqual(['token']);
  expect(custom()['chatelaine-proven']).toBeUndefined();
});

test('a sync closes the leak of the key that it delivers', async () => {
  const { harness, leaks } = open(paused);
  harness.cluster.rollout = { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } };
  await harness.ask(`secret leaked ${path} --confirm`);
  expect(new Set(await leaks())).toEqual(new Set(['cookie', 'token']));
  harness.cluster.rollout = { state: 'ready', replicas: 1 };
  await harness.ask(`secret sync ${path} --restart`);
  expect(await leaks()).toEqual(['token']);
});

test('a holder that can’t be traced to a key counts for all of them', async () => {
  const { harness, leaks } = open();
  const reason = { code: 'store-missing', storeKind: 'SecretStore' };
  harness.cluster.unverifiable = [{ kind: 'Secret', namespace: 'home', name: 'copy', reason }];
  await harness.ask(`secret leaked ${path} --confirm`);
  expect(new Set(await leaks())).toEqual(new Set(['cookie', 'token']));
});

test('rotating another key doesn’t verify a generated hash', async () => {
  const { harness, custom } = open();
  const keys = { cookie: canary, PASSWORD_HASH: canary };
  harness.vault.put(path, keys, { 'chatelaine-locations': 'cookie=vault-only,PASSWORD_HASH=vault-only' });
  harness.cluster.add(externalSecret(path, [path]));
  expect((await harness.runAnyway(`secret rotate ${path} PASSWORD_HASH`)).state).toBe('warning');
  expect((await harness.ask(`secret rotate ${path} cookie`)).state).toBe('success');
  expect(custom()['chatelaine-proven']).toBeUndefined();
});

test.each(['bot', 'reloader'])(
  'another key’s rotation doesn’t let %s restart an app with a value that its server has refused',
  async (who) => {
    const { harness, logins } = openWithLogins('ignores', { page: true, isRollbackAutomatic: false });
    onTestFinished(() => harness.operations.close());
    logins.checks = logins.checks.map((each) => ({ ...each, isExternal: true }));
    harness.vault.put('media/extra', { cookie: canary }, { 'chatelaine-locations': 'cookie=vault-only' });
    harness.cluster.add(externalSecret('media/extra', ['media/extra#cookie']));
    harness.cluster.run(workload('media/jellyfin', { restartedBy: { who } }), 'extra');
    await enterValue(harness, 'typo');
    const card = await harness.ask('secret rotate media/extra cookie --confirm');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('it would also get the new api-key');
    expect(harness.cluster.generations.has('media/jellyfin')).toBe(false);
  },
);

test.each([
  ['vault-unreachable', 'failure', []],
  ['vault-denied', 'success', [path]],
])('if another path of the app is %s, a rotation ends as a %s', async (code, state, restarted) => {
  const { harness } = open();
  harness.cluster.add(externalSecret('media/extra', ['media/extra#password']));
  harness.cluster.run(workload(path), 'extra');
  const metadata = harness.vault.metadata.bind(harness.vault);
  harness.vault.metadata = (each) => (each === 'media/extra' ? Promise.reject(fault(code)) : metadata(each));
  expect((await harness.ask(`secret rotate ${path} cookie`)).state).toBe(state);
  expect(harness.cluster.restarted).toEqual(restarted);
});
