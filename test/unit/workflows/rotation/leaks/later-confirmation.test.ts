import { expect, test } from 'vitest';
import { isMarkedAsLeaked } from '../../../../../src/keys/metadata/leaked-versions.ts';
import { readValueRecords } from '../../../../../src/keys/metadata/values/records.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { enterValue } from '../../../../support/fake-logins.ts';
import { canary, clock, openHarness, shownText } from '../../../../support/harness.ts';

const path = 'shop/web';

function open(locations, values = { token: canary }) {
  const harness = openHarness({ page: true });
  harness.vault.put(path, values, { 'chatelaine-locations': locations });
  harness.cluster.add(externalSecret(path, [path]));
  harness.cluster.run(workload(path));
  const metadata = () => harness.vault.metadata(path, { signal: new AbortController().signal });
  return {
    harness,
    metadata,
    todo: async () => shownText(await harness.ask('secret todo shop')).replace(/\s+/g, ' '),
    leaked: async () =>
      readValueRecords(await metadata()).flatMap(({ key, last, leaked }) =>
        leaked ? `${key} in ${last}` : [],
      ),
  };
}

/** Returns the function that confirms the preview. */
async function preview(harness) {
  const { actions } = await harness.ask(`secret leaked ${path}`);
  return () => harness.ask(actions.find(({ confirms }) => confirms).command);
}

test('after a rotation, the confirmation marks the previewed value and not the new one', async () => {
  const { harness, metadata, leaked, todo } = open('token=vault-only');
  const { currentVersion } = await metadata();
  const confirm = await preview(harness);
  await harness.ask(`secret rotate ${path} token`);
  const question = shownText(await confirm());
  expect(question).toMatch(/The plan has changed.*The leak is on the to-do list/s);
  expect(question).toContain('Someone has already replaced “token” in shop/web');
  expect(question).not.toContain('any value yet');
  expect(await leaked()).toEqual([`token in ${currentVersion}`]);
  expect(isMarkedAsLeaked(await metadata(), currentVersion)).toBe(true);
  expect(isMarkedAsLeaked(await metadata(), currentVersion + 1)).toBe(false);
  expect(await todo()).toMatch(/leaked/);
});

test('a vendor’s token that was replaced since the preview has to be revoked, and its replacement doesn’t', async () => {
  const { harness, metadata, todo } = open('token=external');
  const { currentVersion } = await metadata();
  const confirm = await preview(harness);
  await enterValue(harness, 'new-value', undefined, { path, key: 'token' });
  await confirm();
  expect(await todo()).toContain(`Revoke the leaked value of token in ${path} (v${currentVersion})`);
  expect(await todo()).not.toContain('enter a new value');
});

test('a key that wasn’t rotated since the preview still has its leaked value', async () => {
  const { harness, metadata, leaked } = open('token=vault-only,other=vault-only', {
    token: canary,
    other: canary,
  });
  const { currentVersion } = await metadata();
  const confirm = await preview(harness);
  await harness.ask(`secret rotate ${path} token`);
  await confirm();
  expect(await leaked()).toEqual([`token in ${currentVersion}`, `other in ${currentVersion + 1}`]);
});

test('someone else’s version may have kept the value, so it counts as leaked', async () => {
  const { harness, metadata, leaked } = open('token=external');
  const confirm = await preview(harness);
  harness.vault.store.write(path, { data: { token: canary, added: canary }, cas: 7, who: 'someone' });
  await confirm();
  expect(await leaked()).toContain(`token in ${(await metadata()).currentVersion}`);
});

test('a path with too many keys for its metadata stays on the list until a person confirms it', async () => {
  const keys = Array.from({ length: 150 }, (_, index) => [`a-rather-long-name-${index}`, canary]);
  const { harness, todo } = open('', Object.fromEntries(keys));
  expect(shownText(await harness.ask(`secret leaked ${path} --confirm`))).not.toContain('Couldn’t add');
  expect(await todo()).toContain(`Replace the values that ${path} gets from the path ${path} after a leak`);
  await harness.ask(`secret leaked ${path} --replaced --confirm`);
  expect(await todo()).not.toContain('after a leak');
});

test.each([
  ['a vendor’s token', 'external'],
  ['a value that the bot can rotate', 'vault-only'],
])(
  'an app with %s that was deployed after the preview only counts once its own plan is confirmed',
  async (_, location) => {
    const { harness, todo } = open('token=vault-only');
    harness.vault.put('shop/new', { later: canary }, { 'chatelaine-locations': `later=${location}` });
    const { actions } = await harness.ask('secret leaked shop');
    harness.cluster.add(externalSecret('shop/new', ['shop/new'], { syncsSince: clock.now() + 1000 }));
    const question = await harness.ask(actions.find(({ confirms }) => confirms).command);
    expect(shownText(question)).toContain('shop/new was deployed later');
    expect(await todo()).toContain(path);
    expect(await todo()).not.toContain('shop/new');
    await harness.ask(question.actions.find(({ confirms }) => confirms).command);
    expect(await todo()).toContain('shop/new');
  },
);
