import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Namespace, ResourceName } from '../../../../../../src/core/names/names.ts';
import type { EncryptedObject } from '../../../../../../src/repository/manifests.ts';
import { apply, folder, jellyfin, manifests, snapshotOf, textIn } from '../repository.ts';

const listing = `${folder}/kustomization.yaml`;
const listed = { [listing]: 'resources:\n  - ./helmrelease.yaml\n' };

describe('a new Certificate', () => {
  const certificate = (...dnsNames: readonly string[]) => ({
    target: jellyfin,
    category: 'certificate' as const,
    dnsNames,
  });

  test('uses the configured issuer, and spells out every default', async () => {
    const plan = await manifests().newCertificate(
      snapshotOf(listed),
      certificate('jellyfin.example.org', '*.media.example.org'),
    );
    await expect(textIn(plan, `${folder}/certificate.yaml`)).toMatchFileSnapshot('goldens/certificate.yaml');
    expect(textIn(plan, listing)).toBe('resources:\n  - ./certificate.yaml\n  - ./helmrelease.yaml\n');
    expect(plan.object).toMatchObject({ kind: 'Certificate', secret: 'jellyfin-tls' });
  });

  test('can use another issuer, and can be removed again', async () => {
    const issuer = { kind: 'Issuer' as const, name: 'own' as ResourceName };
    const plan = await manifests().newCertificate(snapshotOf(listed), {
      ...certificate('a.example.org'),
      issuer,
    });
    expect(parse(textIn(plan, `${folder}/certificate.yaml`)).spec.issuerRef).toEqual({
      group: 'cert-manager.io',
      kind: 'Issuer',
      name: 'own',
    });
    const after = apply(listed, plan);
    const removal = await manifests().remove(snapshotOf(after), { kind: 'Certificate', target: jellyfin });
    expect(apply(after, removal)).toEqual(listed);
  });

  test.each([
    [[], 'no DNS name was given'],
    [
      ['Jellyfin.example.org'],
      '“Jellyfin.example.org” has uppercase letters, which certificate authorities may reject',
    ],
    [['a.example.org', 'a.example.org'], '“a.example.org” is listed twice'],
    [['jellyfin'], '“jellyfin” is not a fully qualified domain name'],
    [['a.*.example.org'], '“a.*.example.org” has a misplaced wildcard. The * must be the entire first label'],
    [['a*.example.org'], '“a*.example.org” has a misplaced wildcard. The * must be the entire first label'],
    [['*.*.example.org'], '“*.*.example.org” has a misplaced wildcard. The * must be the entire first label'],
    [['*.org'], '“*.org” is a wildcard for a whole top-level domain'],
    [
      ['-a.example.org'],
      '“-a.example.org” is not a valid DNS name. Each label must have 1 to 63 characters, and can only contain letters, digits and hyphens',
    ],
    [
      ['a..org'],
      '“a..org” is not a valid DNS name. Each label must have 1 to 63 characters, and can only contain letters, digits and hyphens',
    ],
    [
      ['а.example.org'],
      '“\\u{430}.example.org” is not a valid DNS name. Each label must have 1 to 63 characters, and can only contain letters, digits and hyphens',
    ],
    [
      [`${'a'.repeat(64)}.org`],
      `“${'a'.repeat(39)}…” is not a valid DNS name. Each label must have 1 to 63 characters, and can only contain letters, digits and hyphens`,
    ],
    [[`${'a.'.repeat(130)}org`], `“${'a.'.repeat(19)}a…” is longer than 253 characters`],
    [['192.168.1.1'], '“192.168.1.1” is an IP address'],
    [
      Array.from({ length: 101 }, (_, at) => `a${at}.example.org`),
      '101 DNS names were given, but certificate authorities accept at most 100',
    ],
  ])('refuses the names %j', async (names, wrong) => {
    await expect(manifests().newCertificate(snapshotOf({}), certificate(...names))).rejects.toMatchObject({
      code: 'bad-argument',
      problem: wrong,
    });
  });

  test('is refused without an issuer', async () => {
    await expect(
      manifests({ issuer: undefined }).newCertificate(snapshotOf({}), certificate('a.example.org')),
    ).rejects.toMatchObject({
      code: 'bad-argument',
      next: 'Specify a cert-manager Issuer, or set gitops.issuer in the configuration.',
    });
  });
});

describe('a new encrypted Secret', () => {
  const encrypted = (
    name = 'jellyfin',
    value = 'ENC[AES256_GCM,data:eA==,iv:eA==,tag:eA==,type:str]',
    field = 'data',
  ) =>
    `apiVersion: v1\nkind: Secret\nmetadata:\n  name: ${name}\n${field}:\n  key: ${value}\nsops:\n  mac: ENC[x]\n`;
  const ask = (text: string, seen: (path: string, object: EncryptedObject) => void = () => undefined) => ({
    target: jellyfin,
    category: 'bootstrap' as const,
    encrypted: (path: string, object: EncryptedObject) => {
      seen(path, object);
      return text;
    },
  });

  test('is encrypted for its path, and listed', async () => {
    const path = `${folder}/secret.sops.yaml`;
    let seen: unknown;
    const plan = await manifests().newEncryptedSecret(
      snapshotOf(listed, { targetNamespace: 'media' as Namespace, substitute: {} }),
      ask(encrypted(), (...all) => {
        seen = all;
      }),
    );
    expect(seen).toEqual([path, { name: 'jellyfin', substituted: true }]);
    expect(plan.files).toEqual([
      { path, text: encrypted() },
      { path: listing, text: 'resources:\n  - ./helmrelease.yaml\n  - ./secret.sops.yaml\n' },
    ]);
    expect(plan.notes).toEqual([]);
  });

  test('gets its own file next to an existing one', async () => {
    const files = { [`${folder}/secret.sops.yaml`]: encrypted('other') };
    const plan = await manifests().newEncryptedSecret(snapshotOf(files), ask(encrypted()));
    expect(plan.object.path).toBe(`${folder}/secret-jellyfin.sops.yaml`);
  });

  test('is refused if Flux could not decrypt it', async () => {
    const place = snapshotOf(listed, { decrypts: false });
    const refused = manifests().newEncryptedSecret(place, ask(encrypted()));
    await expect(refused).rejects.toMatchObject({
      code: 'manifest-refused',
      problem: expect.stringContaining('has no decryption configured'),
    });
    const opened = manifests().newEncryptedSecret(snapshotOf(listed, { decrypts: true }), ask(encrypted()));
    await expect(opened).resolves.toMatchObject({ notes: [] });
  });

  test('notes that Flux would substitute variables in stringData', async () => {
    const text = encrypted('jellyfin', undefined, 'stringData');
    const plan = await manifests().newEncryptedSecret(snapshotOf({}, { substitute: {} }), ask(text));
    expect(plan.notes).toHaveLength(1);
    expect((await manifests().newEncryptedSecret(snapshotOf({}), ask(text))).notes).toEqual([]);
  });

  test.each([
    [
      'a file with a value in clear text',
      encrypted('jellyfin', 'planted'),
      'a value in the file is not encrypted',
    ],
    ['a Secret of another name', encrypted('other'), 'the Secret in the file doesn’t have the expected name'],
    [
      'a file that SOPS did not encrypt',
      encrypted().replace(/sops:[^]*/, ''),
      'the file is not encrypted with SOPS',
    ],
    ['an empty Secret', encrypted().replace(/\ndata:\n.*\n/, '\n'), 'the Secret in the file has no values'],
    [
      'an object of another kind',
      encrypted().replace('kind: Secret', 'kind: ConfigMap'),
      'the file contains no Secret',
    ],
    [
      'a file with several documents',
      `${encrypted()}---\n${encrypted()}`,
      'the file contains several documents',
    ],
  ])('refuses %s without quoting it', async (_, text, wrong) => {
    const refused = manifests().newEncryptedSecret(snapshotOf({}), ask(text));
    await expect(refused).rejects.toMatchObject({
      code: 'manifest-refused',
      problem: `kubernetes/apps/media/jellyfin/app/secret.sops.yaml failed validation, because ${wrong}`,
    });
    await expect(refused).rejects.not.toMatchObject({ message: expect.stringContaining('planted') });
  });
});
