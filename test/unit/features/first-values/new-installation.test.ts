import { expect, test } from 'vitest';
import { botCommand } from '../../../../src/core/cards/bot-command.ts';
import { alertOffer } from '../../../../src/workflows/new-values/alert.ts';
import { fault } from '../../../support/fake-vault.ts';
import { grant, mediaPerson } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { app, openNewApp } from './new-app.ts';

const reminder = 'If it was rebuilt, restore it first: see docs/runbooks/restore.md';
const callNew = 'It is a new installation';

function inEmptyVault() {
  const world = openNewApp(['#SESSION_SECRET'], {
    grants: [grant(9, mediaPerson.id, ['read', 'rotate'], ['home'], ['home/**'])],
  });
  const { vault } = world.harness;
  for (const path of vault.store.paths()) vault.store.remove(path, 'setup');
  vault.seen = vault.seen.map((each) => ({ ...each, clusterId: 'rebuilt' }));
  return world;
}

test('an offer links the restore while Vault is empty, and asks nothing', async () => {
  const { offer, press, stored } = inEmptyVault();
  const card = await offer();
  expect(wordsOf(card)).toContain(reminder);
  await press(card, 'Provide the values');
  expect(stored()).toHaveProperty('SESSION_SECRET');
});

test('an alert’s button shows that offer instead of writing', async () => {
  const { harness, stored } = inEmptyVault();
  const { token } = alertOffer(app, ['SESSION_SECRET'], false);
  expect(wordsOf(await harness.ask(botCommand('secret new', { target: app, provide: token })))).toContain(
    reminder,
  );
  expect(stored()).toBeUndefined();
});

test.each([
  ['another app’s first value', true, Date.now()],
  ['an old value', false, 1],
])('with %s, the reminder stays: %s', async (_, stays, at) => {
  const { harness, offer } = inEmptyVault();
  harness.vault.store.write('other', { data: { key: 'value' }, cas: 0, who: 'setup', at });
  expect(wordsOf(await offer()).includes(reminder)).toBe(stays);
});

test('a mount that can’t be listed isn’t called empty', async () => {
  const { harness, offer } = inEmptyVault();
  harness.vault.fails.set('list', fault('vault-denied'));
  expect(wordsOf(await offer())).not.toContain(reminder);
});

test('an admin ends the reminder without writing a value', async () => {
  const { offer, press, stored } = inEmptyVault();
  expect(wordsOf(await press(await offer(), callNew))).not.toContain(reminder);
  expect(wordsOf(await offer())).not.toContain(reminder);
  expect(stored()).toBeUndefined();
});

test('a team can’t end it for the others', async () => {
  const { harness, offer, press } = inEmptyVault();
  const own = await harness.ask(`secret new ${app}`, mediaPerson);
  expect(own.actions.map(({ label }) => label)).toEqual(['Provide the values', 'Change…']);
  expect((await press(await offer(), callNew, mediaPerson)).state).toBe('failure');
  expect(wordsOf(await offer())).toContain(reminder);
});
