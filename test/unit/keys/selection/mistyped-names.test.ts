import { expect, test } from 'vitest';
import { canary, mediaPerson, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { app, openNewApp } from '../../features/first-values/new-app.ts';

test.each([
  [`status ${app}`, 'Vault has “api key”, but no api-key'],
  [`new ${app}`, 'Vault has a key with a name like api-key'],
  [`rotate ${app} api_key`, 'can’t change or classify “api key”'],
])('%s finds a similar key whose name the bot can’t handle', async (line, words) => {
  const { harness } = openNewApp(['#api-key']);
  harness.vault.put(app, { 'api key': canary });
  expect(wordsOf(await harness.ask(`secret ${line}`))).toContain(words);
});

test('a mistyped name finds a secret in another store, but only for a user who may see it', async () => {
  const harness = openHarness();
  const other = {
    namespace: 'shop',
    name: 'billing',
    reason: 'other-provider',
    store: { kind: 'SecretStore', name: 'aws' },
  };
  harness.cluster.otherExternalSecrets = () => [other];
  expect(wordsOf(await harness.ask('secret status biling'))).toContain('Did you mean shop/billing?');
  expect(wordsOf(await harness.ask('secret status biling', mediaPerson))).not.toContain('billing');
});
