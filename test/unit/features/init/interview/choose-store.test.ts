import { expect, test } from 'vitest';
import { chooseStore } from '../../../../../src/features/init/interview/choose-store.ts';

test.each([
  ['books/shelf books/pad photos/album', 'album'],
  ['photos/album books/shelf books/vault notes/vault', 'vault'],
])(
  'of the SecretStores %s, the default is %s, which no other app would have to borrow',
  async (names, expected) => {
    const stores = names.split(' ').map((each) => {
      const [namespace, name] = each.split('/');
      return {
        kind: 'SecretStore',
        namespace,
        name,
        server: 'https://vault.example.org',
        mount: 'kv',
        reads: [],
      };
    });
    expect(await chooseStore({ say: () => undefined }, stores)).toMatchObject({ name: expected });
  },
);
