import { describe, expect, test } from 'vitest';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { assertValueArrives, decodingsOf } from '../../../../src/keys/values/decoding.ts';
import { externalSecret, reads } from '../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { addUsersInTurn, logins } from '../../../support/users-in-turn.ts';

const path = 'media/jellyfin';

function reader(decoding, name = path, what = `${path}#api-key`) {
  return externalSecret(name, [], { reads: [{ ...reads(what), decoding }] });
}

const written = (harness, key = 'api-key') => harness.vault.secrets.get(path).versions.at(-1).get(key);

describe('a generated value', () => {
  test.each([
    ['Auto', '', /^[A-Za-z0-9]{33}$/],
    ['Auto', '--length 30', /^[A-Za-z0-9]{30}$/],
    ['Auto', '--kind base64url', /^[\w-]{43}$/],
    ['Base64', '--kind base64', /^[\w+/]{43}=$/],
  ])('is written under %s with “%s”', async (decoding, flags, format) => {
    const harness = openHarness();
    harness.cluster.add(reader(decoding));
    expect((await harness.ask(`secret rotate ${path} api-key ${flags}`)).state).toBe('success');
    expect(written(harness)).toMatch(format);
  });

  test.each([
    ['Auto', '--length 32'],
    ['Auto', '--kind hex'],
    ['Auto', '--kind uuid'],
    ['Auto', '--kind base64'],
    ['Base64', ''],
    ['Base64URL', '--kind base64'],
    ['unknown', '--length 33'],
  ])('is refused if another reader decodes it using %s with “%s”', async (decoding, flags) => {
    const harness = openHarness();
    harness.cluster.add(reader(decoding, 'home/homarr', path));
    const card = await harness.ask(`secret rotate ${path} api-key ${flags}`);
    expect(wordsOf(card)).toMatch(/home\/homarr decodes api-key .* [cw]ould be corrupted/i);
    expect(harness.vault.writes).toEqual([]);
  });

  test('is adapted for a new key at a path that is extracted', async () => {
    const harness = openGitHarness();
    harness.cluster.add(reader('Auto', 'home/homarr', path));
    expect(wordsOf(await harness.ask(`secret new ${path} peer --kind wireguard`))).toContain(
      'would be corrupted',
    );
    await harness.ask(`secret new ${path} another-key`);
    harness.gitHost.merge(1);
    harness.cluster.add(externalSecret(path, [`${path}#api-key`, `${path}#another-key`]));
    await harness.follow(() => written(harness, 'another-key') !== undefined);
    expect(written(harness, 'another-key')).toHaveLength(33);
  });

  test.each(['home/ledger', 'home/wallabag'])('is refused if Vault chooses the format (%s)', async (name) => {
    const harness = openHarness();
    addUsersInTurn(harness);
    harness.cluster.add(
      externalSecret('home/ledger', [], { staticRoles: [{ ...logins[0].role, name: 'ledger' }] }),
    );
    harness.cluster.add({ ...harness.cluster.external.get(name), decodesPassword: true });
    expect(wordsOf(await harness.ask(`secret rotate ${name}`))).toContain('decodes the password');
    expect(harness.vault.writes).toEqual([]);
  });
});

test('only reads of the key itself decode it', () => {
  const pinned = externalSecret('a/pinned', [], {
    reads: [{ ...reads(path), decoding: 'Auto', version: '1' }],
  });
  const readers = [
    reader('Auto', 'a/other-key', `${path}#other`),
    reader('Auto', 'a/other-path', 'media/sonarr'),
    reader('Auto', 'a/json', `find:${path}`),
    pinned,
    { ...reader(undefined, 'a/template'), decodedInTemplate: ['api-key'] },
    { ...reader('Base64', 'a/twice'), decodedInTemplate: ['*'] },
  ];
  expect(
    decodingsOf(readers, path, 'api-key').map(({ reader, decoding }) => `${reader.name} ${decoding}`),
  ).toEqual(['template Base64', 'twice unknown']);
});

describe('an entered value', () => {
  const token = 'f3a9c2e17b5d4086f3a9c2e17b5d4086';

  test.each([
    ['Auto', 'not.base64', true],
    ['Auto', btoa(token), true],
    ['Auto', token, false],
    ['Auto', `${token}\n`, false],
    ['Auto', `sk_${token}-`, false],
    ['Base64', token, true],
    ['Base64', 'not.base64', false],
    ['Base64', `sk_${token}-`, false],
    ['Base64URL', `sk_${token}-`, true],
    ['Base64URL', 'a+b/', false],
    ['unknown', 'not.base64', false],
  ])('under %s, %j arrives: %s', (decoding, value, arrives) => {
    const decodings = decodingsOf([reader(decoding)], path, 'api-key');
    const check = expect(() => assertValueArrives(new SecretValue(value), decodings, 'setting'));
    (arrives ? check.not : check).toThrow();
  });

  test('is announced on the page, and refused before it is written', async () => {
    const harness = openHarness({ page: true });
    harness.cluster.add(reader('Auto'));
    const call = { signal: new AbortController().signal, requestId: 'test' };
    const { links } = await harness.ask(`secret set ${path} api-key`);
    const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
    expect(request.subject.warnings.join()).toContain('base64-encoded');
    const taken = harness.take({ request, values: new Map([['api-key', new SecretValue(token)]]) }, call);
    await expect(taken).rejects.toMatchObject({ code: 'not-rotatable' });
    expect(harness.vault.writes).toEqual([]);
  });
});
