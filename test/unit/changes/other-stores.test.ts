/** A second store may override the key, so a verified restart says nothing about the value. */

import { expect, test } from 'vitest';
import { openHarness, shownText } from '../../support/harness.ts';

const app = 'media/jellyfin';

function openWithSecondStore() {
  const harness = openHarness();
  const { cluster } = harness;
  const predict = cluster.predictEffects.bind(cluster);
  cluster.predictEffects = async (write) =>
    (await predict(write)).map((each) => ({ ...each, mayBeOverridden: true }));
  return harness;
}

test('a rotation restarts the app, says what it can’t show, and leaves no item', async () => {
  const harness = openWithSecondStore();
  const card = await harness.ask(`secret rotate ${app}`);
  expect([card.state, harness.cluster.restarted]).toEqual(['success', [app]]);
  expect(shownText(card)).toContain('may supply the same key');
  expect(shownText(await harness.ask('secret todo media'))).not.toContain(app);
});

test('only a person closes a leak, and deletes its versions', async () => {
  const harness = openWithSecondStore();
  const todo = async () => shownText(await harness.ask('secret todo media'));
  const isReadable = async () =>
    (await harness.vault.metadata(app)).versions.some(
      ({ version, state }) => version === 7 && state === 'live',
    );
  expect((await harness.ask(`secret leaked ${app} --confirm`)).state).not.toBe('success');
  expect((await harness.ask(`secret sync ${app}`)).state).toBe('warning');
  expect(await todo()).toContain('leaked');

  await harness.ask(`secret dismiss ${app} --kind leaked --reason checked`);
  expect((await harness.ask(`secret sync ${app}`)).state).toBe('success');
  expect(await isReadable()).toBe(true);
  expect(await todo()).toContain('--delete-leaked');

  const card = await harness.runAnyway(`secret sync ${app} --delete-leaked`);
  expect(await isReadable(), shownText(card)).toBe(false);
});

test.each([
  ['awaits revocation', { 'chatelaine-values': 'api-key=1-6|replacedIn:7' }, 'warning'],
  ['isn’t waiting', {}, 'success'],
])('a sync of the whole path, while a vendor’s old value %s', async (_what, custom, state) => {
  const harness = openWithSecondStore();
  harness.vault.put(app, { 'api-key': 'new' }, { 'chatelaine-locations': 'api-key=external', ...custom });
  expect((await harness.ask(`secret sync ${app} --restart`)).state).toBe(state);
});

test('a sync verifies the bot’s write of a vendor’s key if no old value awaits revocation', async () => {
  const harness = openWithSecondStore();
  await harness.ask(`secret rotate ${app} --no-restart`);
  await harness.ask(`secret policy ${app} api-key --location external`);
  expect((await harness.ask(`secret sync ${app} --restart`)).state).toBe('success');
});

test('a sync doesn’t advise dismissing a leak whose value isn’t replaced', async () => {
  const harness = openWithSecondStore();
  await harness.ask(`secret policy ${app} api-key --location external`);
  await harness.ask(`secret leaked ${app} --confirm`);
  const text = shownText(await harness.ask(`secret sync ${app} --restart`));
  expect(text).toContain('still has the leaked');
  expect(text).not.toContain('secret dismiss');
});

test('an expiry date makes an unclassified key a vendor’s', async () => {
  const harness = openWithSecondStore();
  harness.vault.put(app, { 'api-key': 'old' }, {});
  const card = await harness.ask(`secret set ${app} api-key --expires 90d --dry-run`);
  expect(shownText(card)).toContain('Don’t revoke the old value');
});

test('nobody is advised to revoke a vendor’s old value', async () => {
  const harness = openWithSecondStore();
  await harness.ask(`secret policy ${app} api-key --location external`);
  const card = await harness.ask(`secret set ${app} api-key --dry-run`);
  expect(shownText(card)).toContain('Don’t revoke the old value');
});
