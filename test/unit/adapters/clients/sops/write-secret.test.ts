import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { createEncrypter } from '../../../../../src/adapters/clients/sops/write-secret.ts';
import { isKnownError } from '../../../../../src/core/errors.ts';
import { KeyName, Namespace, ResourceName } from '../../../../../src/core/names/names.ts';
import type { EncryptionRule, PlainSecret } from '../../../../../src/core/ports/encrypter.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { findLeaks } from '../../../../scenarios/bot/find-leaks.ts';
import { fastClock } from '../vault/fake-clock.ts';
import { makeKey, makeRule } from './make-rule.ts';
import { readSops } from './read-sops.ts';

const clock = { ...fastClock, now: () => Date.UTC(2026, 1, 3, 4, 5, 6, 789) };
const encrypter = createEncrypter({ random: randomBytes, clock });
const key = await makeKey();
const otherKey = await makeKey();
const rule = makeRule([key.recipient]);

const secretText = 'correct horse battery staple';
const values = new Map([
  [KeyName.parse('identity'), new SecretValue(secretText)],
  [KeyName.parse('10'), new SecretValue('a\n  b: c\n')],
  [KeyName.parse('9'), new SecretValue('größer, 漢字, 😀')],
]);
const secret: PlainSecret = {
  name: ResourceName.parse('deploy-key'),
  namespace: Namespace.parse('flux-system'),
  type: 'Opaque',
  labels: { app: 'flux', '1': 'true' },
  values,
};

function faultOf(changed: Partial<PlainSecret>, by: EncryptionRule): Promise<unknown> {
  return encrypter.encryptSecret({ ...secret, ...changed }, by).catch((error: unknown) => error);
}

describe('an encrypted Secret', () => {
  test('decrypts to its original content, in order and with a valid MAC', async () => {
    const file = await encrypter.encryptSecret(secret, rule);
    const { content, macHolds, encrypted, sops } = await readSops(file, key.identity);
    expect(content.map).toEqual([
      ['apiVersion', 'v1'],
      ['kind', 'Secret'],
      [
        'metadata',
        {
          map: [
            ['name', 'deploy-key'],
            ['namespace', 'flux-system'],
            [
              'labels',
              {
                map: [
                  ['1', 'true'],
                  ['app', 'flux'],
                ],
              },
            ],
          ],
        },
      ],
      ['type', 'Opaque'],
      [
        'stringData',
        {
          map: [
            ['identity', secretText],
            ['10', 'a\n  b: c\n'],
            ['9', 'größer, 漢字, 😀'],
          ],
        },
      ],
    ]);
    expect(macHolds).toBe(true);
    expect(encrypted).toEqual(['stringData.identity', 'stringData.10', 'stringData.9']);
    expect(Object.keys(sops)).toEqual(['age', 'encrypted_regex', 'lastmodified', 'mac', 'version']);
    expect(sops['lastmodified']).toBe('2026-02-03T04:05:06Z');
  });

  test('has the layout of sops, with its kind and name unencrypted', async () => {
    const file = await encrypter.encryptSecret({ ...secret, labels: {} }, { ...rule, indent: 2 });
    expect(
      file
        .replace(/ENC\[.*\]/g, 'ENC')
        .split('\n')
        .slice(0, 13),
    ).toEqual([
      'apiVersion: v1',
      'kind: Secret',
      'metadata:',
      '  name: deploy-key',
      '  namespace: flux-system',
      'type: Opaque',
      'stringData:',
      '  identity: ENC',
      '  "10": ENC',
      '  "9": ENC',
      'sops:',
      '  age:',
      '    - enc: |',
    ]);
  });

  test('leaves out a namespace that is set elsewhere', async () => {
    const { namespace: _, ...without } = secret;
    const file = await encrypter.encryptSecret({ ...without, labels: {} }, rule);
    expect(file).toContain('metadata:\n    name: deploy-key\ntype: Opaque\n');
  });

  test('has its values in base64 if Flux substitutes variables', async () => {
    const file = await encrypter.encryptSecret({ ...secret, labels: {}, substituted: true }, rule);
    const { content, encrypted } = await readSops(file, key.identity);
    expect(encrypted).toEqual(['data.identity', 'data.10', 'data.9']);
    const [name, held] = content.map.at(-1) ?? [];
    expect(name).toBe('data');
    expect(held).toMatchObject({
      map: [...values].map(([property, value]) => [property, Buffer.from(value.open()).toString('base64')]),
    });
  });

  test('decrypts with the key of each recipient alone, and with no other', async () => {
    const file = await encrypter.encryptSecret(secret, makeRule([key.recipient, otherKey.recipient]));
    for (const { identity } of [key, otherKey]) expect((await readSops(file, identity)).macHolds).toBe(true);
    await expect(readSops(file, (await makeKey()).identity)).rejects.toThrow('no age file');
  });

  test('differs each time: no initialisation vector and no data key is used twice', async () => {
    const files = await Promise.all([1, 2, 3].map(() => encrypter.encryptSecret(secret, rule)));
    const vectors = files.flatMap((file) => [...file.matchAll(/iv:([^,]+),/g)].map(([, iv]) => iv));
    expect(vectors).toHaveLength(12);
    expect(new Set(vectors).size).toBe(12);
  });

  test('does not decrypt a value that was moved to another key', async () => {
    const file = await encrypter.encryptSecret(secret, rule);
    await expect(readSops(file.replace('    "9": ', '    "8": '), key.identity)).rejects.toThrow(/auth/);
  });

  test('has an invalid MAC after a change of an unencrypted part, unless the MAC covers encrypted parts only', async () => {
    for (const macOnlyEncrypted of [false, true]) {
      const file = await encrypter.encryptSecret(secret, { ...rule, macOnlyEncrypted });
      const { macHolds } = await readSops(file.replace('type: Opaque', 'type: other'), key.identity);
      expect(macHolds).toBe(macOnlyEncrypted);
      expect((await readSops(file, key.identity)).macHolds).toBe(true);
    }
  });

  test('contains no unencrypted value in any encoding', async () => {
    const text = await encrypter.encryptSecret(secret, rule);
    const searchedValues = [...values].map(([name, value]) => ({ name, value: value.open() }));
    expect(findLeaks(searchedValues, [{ at: 'the file', text }])).toEqual([]);
    expect(findLeaks(searchedValues, [{ at: 'elsewhere', text: `${text}${secretText}` }])).not.toEqual([]);
  });
});

describe('a Secret that would be exposed', () => {
  test.each([
    ['an encrypted_regex for other keys', { by: 'encrypted_regex', pattern: '^spec$' }],
    ['an encrypted_suffix', { by: 'encrypted_suffix', pattern: '_secret' }],
    ['an unencrypted_regex that is found in a property', { by: 'unencrypted_regex', pattern: 'ident' }],
    ['an unencrypted_suffix of a property', { by: 'unencrypted_suffix', pattern: 'ty' }],
    [
      'an encrypted_comment_regex, where there are no comments',
      { by: 'encrypted_comment_regex', pattern: '.' },
    ],
  ] as const)('is refused under %s, and the key is named', async (_, selection) => {
    const fault = await faultOf({}, { ...rule, selection });
    expect(isKnownError(fault, 'sops-left-clear')).toBe(true);
    expect(String(fault)).toContain('stringData.identity');
    expect(
      findLeaks([{ name: 'value', value: secretText }], [{ at: 'fault', text: JSON.stringify(fault) }]),
    ).toEqual([]);
  });

  test('is written if another rule covers it', async () => {
    for (const selection of [
      { by: 'unencrypted_suffix', pattern: '_unencrypted' },
      { by: 'unencrypted_regex', pattern: '^(apiVersion|kind|metadata|type)$' },
      { by: 'unencrypted_comment_regex', pattern: 'clear' },
    ] as const) {
      const { macHolds } = await readSops(
        await encrypter.encryptSecret(secret, { ...rule, selection }),
        key.identity,
      );
      expect(macHolds).toBe(true);
    }
  });

  test('can have a private key as a value, and nowhere else', async () => {
    const held = new Map([[KeyName.parse('age.agekey'), new SecretValue(otherKey.identity)]]);
    const file = await encrypter.encryptSecret({ ...secret, values: held }, rule);
    expect(file).not.toContain('AGE-SECRET');
    const fault = await faultOf({ labels: { owner: otherKey.identity } }, rule);
    expect(isKnownError(fault, 'age-key-exposed')).toBe(true);
    expect(JSON.stringify(fault)).not.toContain(otherKey.identity);
  });
});
