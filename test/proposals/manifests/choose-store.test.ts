import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { externalSecret } from './layouts.ts';
import { folder, manifests, requestFor, snapshotOf, textIn } from './repository.ts';

/** A name with a slash is a SecretStore. Any other is a ClusterSecretStore. */
function storeNamed(text: string) {
  const [name, namespace] = text.split('/').toReversed();
  return { kind: namespace === undefined ? 'ClusterSecretStore' : 'SecretStore', name, namespace };
}

async function chosen(configured: string, existing: readonly string[], files = {}): Promise<string> {
  const planner = manifests({ store: storeNamed(configured), stores: () => existing.map(storeNamed) });
  const plan = await planner.newExternalSecret(snapshotOf(files), requestFor('KEY'));
  const { kind, name } = parse(textIn(plan, plan.object.path)).spec.secretStoreRef;
  return `${kind} ${name}`;
}

test.each([
  [
    'the configured store, if the namespace can use it',
    'vault',
    ['vault', 'media/own'],
    'ClusterSecretStore vault',
  ],
  ['the configured store, if no store is known', 'vault', [], 'ClusterSecretStore vault'],
  [
    'the configured cluster store, although only another is known',
    'vault',
    ['other'],
    'ClusterSecretStore vault',
  ],
  [
    'the namespace’s own store',
    'home/home-vault',
    ['home/home-vault', 'media/media-vault'],
    'SecretStore media-vault',
  ],
  ['the namespace’s own store instead of a missing cluster store', 'vault', ['media/own'], 'SecretStore own'],
  [
    'the only cluster store, if the namespace has no store',
    'home/vault',
    ['home/vault', 'all'],
    'ClusterSecretStore all',
  ],
])('uses %s', async (_what, configured, existing, expected) => {
  expect(await chosen(configured, existing)).toBe(expected);
});

test('follows the ExternalSecrets in the same directory if the namespace has several stores', async () => {
  const files = { [`${folder}/other.yaml`]: externalSecret('other', 'b') };
  expect(await chosen('vault', ['media/a', 'media/b'], files)).toBe('SecretStore b');
});

test.each([
  [['home/vault'], 'namespace media has no SecretStore'],
  [['media/a', 'media/b'], 'can’t tell which store to use in namespace media: SecretStore a'],
])('refuses with the stores %s', async (existing, reason) => {
  await expect(chosen('home/vault', existing)).rejects.toMatchObject({
    wrong: expect.stringContaining(reason),
  });
});
