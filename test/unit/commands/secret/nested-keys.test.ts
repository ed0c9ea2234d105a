import { describe, expect, test } from 'vitest';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import type { SecretRead } from '../../../../src/core/ports/secret-sync.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { externalSecret, reads, workload } from '../../../support/fake-cluster.ts';
import { canary, type Harness, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf, writesBesideLeakRecords } from '../../../support/read-card.ts';
import { untilPasses } from '../../../support/until.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const path = VaultPath.parse('wiki/config');
const smtp = { user: 'mailer', password: canary };
const generated = expect.stringMatching(/^[A-Za-z0-9]{32}$/);
const byName = [reads(`${path}#smtp.user`), reads(`${path}#smtp.password`)];

function harnessWith(
  data: Record<string, unknown>,
  read: readonly SecretRead[] = byName,
  custom: Record<string, string> = {},
): Harness {
  const harness = openHarness({ page: true });
  harness.vault.put(path, data, custom);
  harness.cluster.add(externalSecret('wiki/wiki', [], { reads: read }));
  harness.cluster.run(workload('wiki/wiki'));
  return harness;
}

function dataIn({ vault }: Harness): unknown {
  return Object.fromEntries(vault.secrets.get(path)?.versions.at(-1) ?? []);
}

describe('a nested key', () => {
  test.each<[string, readonly SecretRead[]]>([
    ['by name', byName],
    ['as part of its object', [reads(`${path}#smtp`)]],
    ['by extracting its object', [{ path, how: 'extract', selector: 'smtp' }]],
  ])('that is read %s is rotated alone, and its workload restarts', async (_title, read) => {
    const harness = harnessWith({ smtp }, read);
    const card = await harness.ask('secret rotate wiki/wiki smtp.password --location vault-only');
    expect(card.state).toBe('success');
    expect(dataIn(harness)).toEqual({ smtp: { user: 'mailer', password: generated } });
    expect(harness.cluster.restarted).toEqual(['wiki/wiki']);
  });

  test('is set alone from the one-time page', async () => {
    const harness = harnessWith({ smtp });
    const card = await harness.ask('secret set wiki/wiki smtp.password');
    const found = await harness.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
    if (found === undefined) throw new Error('no link');
    const values = new Map([[KeyName.parse('smtp.password'), new SecretValue('entered')]]);
    await harness.take({ request: found.request, values }, call);
    expect(dataIn(harness)).toEqual({ smtp: { user: 'mailer', password: 'entered' } });
  });

  test('that an ExternalSecret reads but Vault lacks is added to its object', async () => {
    const harness = harnessWith({ smtp: { user: 'mailer' } });
    await harness.ask('secret rotate wiki/wiki smtp.password');
    expect(dataIn(harness)).toEqual({ smtp: { user: 'mailer', password: generated } });
  });

  test('yields to a top-level key with the same dotted name, as in External Secrets', async () => {
    const harness = harnessWith({ smtp, 'smtp.password': canary });
    await harness.ask('secret rotate wiki/wiki smtp.password --location vault-only');
    expect(dataIn(harness)).toEqual({ smtp, 'smtp.password': generated });
  });
});

describe.each<[string, unknown, readonly SecretRead[], string]>([
  ['an object', smtp, [reads(`${path}#smtp`)], 'smtp.password'],
  ['a JSON string that is read by a dotted name', JSON.stringify(smtp), byName, 'reads fields inside smtp'],
  [
    'a JSON string that is extracted',
    JSON.stringify(smtp),
    [{ path, how: 'extract', selector: 'smtp' }],
    'reads fields inside smtp',
  ],
  [
    'an array that is read by an expression',
    [smtp],
    [{ path, how: 'data', selector: 'smtp.#.user' }],
    'reads fields inside smtp',
  ],
])('%s', (_title, value, read, explanation) => {
  test.each([
    'secret rotate wiki/wiki smtp',
    'secret set wiki/wiki smtp',
    'secret rotate wiki/* --location vault-only --confirm',
    'secret leaked wiki --location vault-only --confirm',
  ])('is not replaced by %s', async (line) => {
    const harness = harnessWith({ smtp: value }, read, { 'chatelaine-locations': 'smtp=vault-only' });
    const card = await harness.ask(line);
    expect(wordsOf(card)).toContain(explanation);
    expect(card.links).toBeUndefined();
    expect(writesBesideLeakRecords(harness)).toEqual([]);
  });
});

describe('secrets with structure', () => {
  test('the refusal for an object says why, and has no button that would rotate its settings', async () => {
    const card = await harnessWith({ smtp }).ask('secret rotate wiki/wiki smtp');
    expect(wordsOf(card)).toContain('smtp is an object');
    expect(card.actions).toBeUndefined();
  });

  test('a key is rotated even though a top-level key extends its name', async () => {
    const harness = harnessWith({ id: canary, 'id.pub': 'public' }, [
      reads(`${path}#id`),
      reads(`${path}#id.pub`),
    ]);
    await harness.ask('secret rotate wiki/wiki id --location vault-only');
    expect(dataIn(harness)).toEqual({ id: generated, 'id.pub': 'public' });
  });

  test('leaked rotates the nested keys that are marked vault-only, and reports the rest', async () => {
    const harness = harnessWith({ smtp, tls: { 'tls.key': canary } });
    expect((await harness.ask('secret policy wiki/wiki smtp.password --location vault-only')).state).toBe(
      'success',
    );
    const card = await harness.ask('secret leaked wiki --location vault-only --confirm');
    expect(dataIn(harness)).toEqual({
      smtp: { user: 'mailer', password: generated },
      tls: { 'tls.key': canary },
    });
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('/secret policy wiki/wiki smtp.user --location vault-only');
    expect(shownText(card)).toContain('1 unsupported key in wiki/wiki');
  });

  test('only a nested key adds a field to the journal, so older releases can read all others', async () => {
    const harness = harnessWith({ smtp, 'api.key': canary }, [reads(path)]);
    const journals: string[] = [];
    const patch = harness.vault.patch.bind(harness.vault);
    harness.vault.patch = (...given) => {
      journals.push(JSON.stringify([...harness.leases.stored.values()]));
      return patch(...given);
    };
    await harness.ask('secret rotate wiki/wiki api.key --location vault-only');
    await harness.ask('secret rotate wiki/wiki smtp.password --location vault-only');
    expect(journals.map((each) => each.includes('isNested'))).toEqual([false, true]);
  });

  test('undo restores a whole version, objects included', async () => {
    const harness = harnessWith({ smtp });
    const undoing = harness.ask('secret undo wiki/wiki --version 6');
    await untilPasses(() => expect(harness.messages.flat().map(wordsOf).join()).toContain('kv rollback'));
    harness.vault.overwrite(path, { smtp });
    expect((await undoing).state).toBe('success');
  });
});

describe('decoding', () => {
  test.each<[string, SecretRead, number]>([
    ['its name', reads(`${path}#smtp.password`), 33],
    ['an expression', { path, how: 'data', secretKey: 'password', selector: 'smtp|password' }, 33],
    ['an extract of its object', { path, how: 'extract', selector: 'smtp' }, 33],
    ['an extract of another object', { path, how: 'extract', selector: 'ldap' }, 32],
    ['an extract of the whole secret', { path, how: 'extract' }, 32],
  ])('a nested key is adapted to Auto only if it is decoded: read by %s', async (_title, read, length) => {
    const harness = harnessWith({ smtp, ldap: smtp }, [{ ...read, decoding: 'Auto' }]);
    await harness.ask('secret rotate wiki/wiki smtp.password --location vault-only');
    const password = expect.stringMatching(new RegExp(`^[A-Za-z0-9]{${length}}$`));
    expect(dataIn(harness)).toEqual({ smtp: { user: 'mailer', password }, ldap: smtp });
  });

  test('a top-level key that is read with an escaped dot is checked', async () => {
    const read: SecretRead = {
      path,
      how: 'data',
      secretKey: 'key',
      selector: 'api\\.key',
      decoding: 'Base64',
    };
    const harness = harnessWith({ 'api.key': canary }, [read]);
    const card = await harness.ask('secret rotate wiki/wiki api.key --location vault-only');
    expect(wordsOf(card)).toContain('would be corrupted');
    expect(harness.vault.writes).toEqual([]);
  });
});

describe('a nested encryption key', () => {
  const extract: readonly SecretRead[] = [{ path, how: 'extract', selector: 'laravel' }];

  test('is suspected by its innermost name', async () => {
    const harness = harnessWith({ laravel: { APP_KEY: canary } }, extract);
    const card = await harness.ask('secret rotate wiki/wiki laravel.APP_KEY --location vault-only');
    expect(wordsOf(card)).toContain('encrypt stored data');
    expect(harness.vault.writes).toEqual([]);
  });

  test('is named in a question before an undo, and in its result', async () => {
    const caution = 'Going back may change laravel.key, which is or looks like an encryption key';
    const harness = harnessWith({ laravel: { key: canary } }, extract, {
      'chatelaine-encryption-keys': 'laravel.key=yes',
    });
    expect(wordsOf(await harness.ask('secret undo wiki/wiki --version 6'))).toContain(caution);
    const asked = harness.runAnyway('secret undo wiki/wiki --version 6');
    const shown = (): string => wordsOf(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback');
    harness.vault.overwrite(path, { laravel: 'restored' });
    expect(wordsOf(await asked)).toContain(caution);
  });
});
