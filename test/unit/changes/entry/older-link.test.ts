import { expect, test } from 'vitest';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { waitFor } from '../../../support/until.ts';
import { call } from '../../features/first-values/new-app.ts';

const app = 'home/paperless';

async function withOlderLink(newerKey) {
  const harness = openGitHarness({ page: true });
  async function linkFor(key) {
    const { links } = await harness.ask(`secret set ${app} ${key}`);
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    return (value) => harness.take({ request, values: new Map([[key, new SecretValue(value)]]) }, call);
  }
  const older = await linkFor('smtp-password');
  if (newerKey === undefined) harness.vault.overwrite(app, { 'smtp-password': 'newer-value' });
  else await (await linkFor(newerKey))('newer-value');
  await waitFor(() => harness.messages.at(-1)?.at(-1).state !== 'working');
  return { older, stored: () => harness.vault.store.read(app).data['smtp-password'] };
}

test('an older link doesn’t replace a value that was entered since', async () => {
  const { older, stored } = await withOlderLink('smtp-password');
  await expect(older('older-value')).rejects.toThrow('got a new value after your request');
  expect(stored()).toBe('newer-value');
});

test('a change to another key leaves the link valid', async () => {
  const { older, stored } = await withOlderLink('secret-key');
  await older('older-value');
  expect(stored()).toBe('older-value');
});

test('an older link doesn’t replace a value that someone may have written directly in Vault', async () => {
  const { older, stored } = await withOlderLink(undefined);
  await expect(older('older-value')).rejects.toThrow('may have a new value for smtp-password');
  expect(stored()).toBe('newer-value');
});
