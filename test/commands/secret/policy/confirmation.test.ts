import { expect, test } from 'vitest';
import { planConfirmation } from '../../../../commands/secret/policy/confirmation.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const app = 'media/dashboard';
const password = 'GF_SECURITY_ADMIN_PASSWORD';
const encryptionKey = 'CACHE_ENCRYPTION_KEY';
const hash = 'password_hash';

function open() {
  const harness = openHarness();
  const keys = [password, encryptionKey, hash, 'token'];
  harness.vault.put(app, Object.fromEntries(keys.map((key) => [key, canary])));
  harness.cluster.add(
    externalSecret(
      app,
      keys.map((key) => `${app}#${key}`),
    ),
  );
  harness.cluster.run(workload(app));
  return {
    harness,
    confirm: (...named: string[]) =>
      harness.ask(`secret policy ${app} ${named.join(' ')} --location vault-only --confirm`),
    rotate: async (key: string) => (await harness.ask(`secret rotate ${app} ${key}`)).state,
  };
}

test.each([
  [password, [], 'success'],
  [password, [encryptionKey], 'warning'],
  [password, [hash], 'warning'],
  [password, ['token'], 'warning'],
  [hash, ['token'], 'success'],
  [hash, [encryptionKey], 'warning'],
  [encryptionKey, [password, hash], 'success'],
])('after confirming %s together with %j twice, its rotation ends in %s', async (key, others, state) => {
  const { confirm, rotate } = open();
  expect((await confirm(key, ...others)).state).toBe('success');
  await confirm(key, ...others);
  expect(await rotate(key)).toBe(state);
});

test('the message has the command that answers the open question', async () => {
  expect(wordsOf(await open().confirm(password, encryptionKey))).toContain(
    `secret policy ${app} ${password} --path ${app} --location vault-only --confirm`,
  );
});

test('an earlier confirmation stays', async () => {
  const { confirm, rotate } = open();
  await confirm(password);
  await confirm(password, encryptionKey);
  expect(await rotate(password)).toBe('success');
});

test('lifting a password’s mark as an encryption key says nothing about its first start', async () => {
  const { harness, confirm, rotate } = open();
  await harness.ask(`secret policy ${app} ${password} --location encryption-key`);
  await confirm(password);
  expect(await rotate(password)).toBe('warning');
});

test.each([
  ['its own', `grafana.${password}`, false],
  ['its object’s', 'grafana', true],
])('lifting %s mark from a nested password (%s) stores a confirmation: %s', (_, marked, isStored) => {
  const { confirmed } = planConfirmation(
    { secretSync: { readersOf: () => [] } },
    {
      path: app,
      metadata: { custom: { 'chatelaine-encryption-keys': `${marked}=yes` } },
      keys: [`grafana.${password}`],
      location: 'vault-only',
      confirm: true,
    },
  );
  expect(confirmed.length > 0).toBe(isStored);
});

test('the question names every key that its answer would confirm', async () => {
  const { harness } = open();
  await harness.ask(`secret policy ${app} token --location encryption-key`);
  const question = await harness.ask(`secret policy ${app} token ${encryptionKey} --location shared`);
  expect(question.title).toContain(`token, ${encryptionKey}?`);
});

test.each([
  '--workload web --variable TOKEN --confirm',
  '--workload web --own-value',
  '--workload web --variable TOKEN --own-value --every 90d',
])('%s doesn’t confirm an override', (flags) => {
  expect(open().harness.read(`secret policy ${app} ${flags}`).kind).not.toBe('ready');
});
