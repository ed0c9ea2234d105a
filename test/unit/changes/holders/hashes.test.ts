import { expect, test } from 'vitest';
import { namesRenamedIn } from '../../../../src/adapters/external-secrets/template/renames.ts';
import { looksLikePasswordHash } from '../../../../src/keys/selection/hash-names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { newestValue } from '../../../support/fake-worker.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

test.each([
  ['password_hash', true],
  ['ADMIN_PW_HASH', true],
  ['hashedPassword', true],
  ['admin-password-bcrypt', true],
  ['htpasswd', true],
  ['HASH_KEY', false],
  ['SECRET_HASH', false],
  ['password_hash_salt', false],
  ['BCRYPT_PEPPER', false],
])('%s holds a hash: %s', (name, isHash) => {
  expect(looksLikePasswordHash(name)).toBe(isHash);
});

const app = 'media/shelf';
const rotate = `secret rotate ${app} password_hash --location vault-only`;

function open() {
  const harness = openHarness();
  harness.vault.put(app, { password_hash: canary });
  harness.cluster.add(externalSecret(app, [`${app}#password_hash`]));
  harness.cluster.run(workload(app));
  return { harness, isReplaced: () => newestValue(harness, app, 'password_hash') !== canary };
}

test('a plan asks whether the key is a hash', async () => {
  expect(wordsOf(await open().harness.ask(`${rotate} --dry-run`))).toContain('hold a password hash?');
});

test('a person can choose to replace a hash, but the result isn’t green', async () => {
  const { harness, isReplaced } = open();
  const card = await harness.runAnyway(rotate);
  expect([card.state, isReplaced()]).toEqual(['warning', true]);
  expect(wordsOf(card)).toContain(`secret set ${app} password_hash`);
});

test.each(['sync', 'status'])(
  '%s doesn’t turn green afterwards, until a hash is confirmed',
  async (command) => {
    const { harness } = open();
    await harness.runAnyway(rotate);
    expect(wordsOf(await harness.ask(`secret ${command} ${app}`))).toContain('seems to hold a password hash');
    await harness.ask(`secret policy ${app} password_hash --location vault-only --confirm`);
    expect(wordsOf(await harness.ask(`secret ${command} ${app}`))).not.toContain('password hash');
  },
);

test('a batch leaves a hash to a person', async () => {
  const { harness, isReplaced } = open();
  const card = await harness.ask(`secret leaked ${app} --location vault-only --confirm`);
  expect([isReplaced(), wordsOf(card)]).toEqual([false, expect.stringContaining('password hash')]);
});

test('a key that someone has confirmed is rotated like any other', async () => {
  const { harness } = open();
  await harness.ask(`secret policy ${app} password_hash --location vault-only --confirm`);
  expect((await harness.ask(rotate)).state).toBe('success');
});

test.each([
  ['{{ .password | bcrypt }}', false],
  ['{{ .password | sha256sum | quote }}', false],
  ['admin:{{ bcrypt .password }}', false],
  ['{{ htpasswd .password "x" }}', false],
  ['{{ index . "password" | bcrypt }}', false],
  ['{{ .password }}', true],
  ['admin:{{ .password | trim }}', true],
  ['{{ index . "password" | b64dec }}', true],
])('with the template PASSWORD_HASH: %s, Vault holds a hash: %s', async (text, isHash) => {
  const harness = openWithTemplate('password', { PASSWORD_HASH: text });
  await harness.ask(`secret leaked ${app} --location vault-only --confirm`);
  expect(newestValue(harness, app, 'password') === canary).toBe(isHash);
});

test('the name of a template’s input doesn’t count if the template hashes it', async () => {
  const harness = openWithTemplate('htpasswd', { htpasswd: '{{ .htpasswd | bcrypt }}' });
  expect((await harness.ask(`secret rotate ${app} password --location vault-only`)).state).toBe('success');
});

test('a value from which a template derives an encryption key is still protected', async () => {
  const harness = openWithTemplate('password', { ENCRYPTION_KEY: '{{ .password | sha256sum }}' });
  await harness.ask(`secret leaked ${app} --location vault-only --confirm`);
  expect(newestValue(harness, app, 'password')).toBe(canary);
});

function openWithTemplate(secretKey: string, data: Record<string, string>) {
  const harness = openHarness();
  harness.vault.put(app, { password: canary });
  const reader = externalSecret(app, [`${app}#password`]);
  harness.cluster.add({
    ...reader,
    reads: reader.reads.map((read) => ({ ...read, secretKey })),
    renamedInTemplate: namesRenamedIn({ data, templateFrom: [] }),
  });
  harness.cluster.run(workload(app));
  return harness;
}
