import { expect, test } from 'vitest';
import { planConfirmation } from '../../../../../commands/secret/policy/confirmation.ts';
import { findFirstStartHolders } from '../../../../../src/changes/holders/first-start.ts';
import { withPatch } from '../../../../../src/keys/metadata/lists.ts';
import {
  isConfirmedRotatable,
  locationsPatch,
  readLocations,
} from '../../../../../src/keys/metadata/locations.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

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

const nested = `grafana.${password}`;

test.each([
  ['its own', nested],
  ['its object’s', 'grafana'],
])('lifting %s mark from a nested password leaves its first start open', (_, marked) => {
  const context = { secretSync: { readersOf: () => [] } };
  const request = {
    target: app,
    path: app,
    tree: new Map([[nested, null]]),
    keys: [nested],
    location: 'vault-only',
    confirm: true,
  };
  const answer = (metadata) => {
    const { confirmed, notEncryptionKeys } = planConfirmation(context, {
      ...request,
      metadata: { currentVersion: 1, versions: [], ...metadata },
    });
    const patch = locationsPatch(metadata, new Map([[nested, 'vault-only']]), confirmed, notEncryptionKeys);
    return { custom: withPatch(metadata.custom, patch) };
  };
  const doubts = (metadata) => findFirstStartHolders(context, { ...request, target: app, metadata });
  const lifted = answer({ custom: { 'chatelaine-encryption-keys': `${marked}=yes` } });
  expect(readLocations(lifted, [nested]).get(nested)).toBe('vault-only');
  expect(doubts(lifted)).toHaveLength(1);
  // Release 0.4.0 would take this entry to mean that the app resets the password.
  expect(lifted.custom['chatelaine-encryption-keys'] ?? '').not.toContain('=no');
  expect(doubts(answer(lifted))).toEqual([]);
});

test('a password that may be an encryption key needs an answer to each question', async () => {
  const harness = openHarness();
  harness.vault.put(app, { [encryptionKey]: canary });
  const reader = externalSecret(app, [`${app}#${encryptionKey}`]);
  harness.cluster.add({ ...reader, reads: reader.reads.map((each) => ({ ...each, secretKey: password })) });
  harness.cluster.run(workload(app));
  const confirm = () => harness.ask(`secret policy ${app} ${encryptionKey} --location vault-only --confirm`);
  const rotate = async () => (await harness.ask(`secret rotate ${app} ${encryptionKey}`)).state;
  expect(wordsOf(await confirm())).toContain('your confirmation doesn’t cover that');
  expect(await rotate()).toBe('warning');
  expect(wordsOf(await confirm())).toContain('resets its admin password');
  expect(await rotate()).toBe('success');
});

test('a mark that an older release adds withdraws the confirmation', () => {
  const custom = {
    'chatelaine-not-encryption-keys': password,
    'chatelaine-encryption-keys': `${password}=yes`,
  };
  expect(isConfirmedRotatable({ custom }, password)).toBe(false);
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
