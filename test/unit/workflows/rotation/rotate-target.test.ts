import { describe, expect, test } from 'vitest';
import { externalSecret, reads } from '../../../support/fake-cluster.ts';
import { newestValue } from '../../../support/fake-worker.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

/** shelf and album each read one key of the same path. shelf sees its key as MAIL_TOKEN. */
function open(more: Record<string, string> = {}, otherReads: readonly string[] = []) {
  const harness = openHarness();
  const values = { mail_token: canary, 'album-pass': canary, ...more };
  harness.vault.put('common', values);
  const renamed = { ...reads('common#mail_token'), secretKey: 'MAIL_TOKEN' };
  harness.cluster.add(externalSecret('media/shelf', [], { reads: [renamed, ...otherReads.map(reads)] }));
  harness.cluster.add(externalSecret('media/album', ['common#album-pass']));
  return {
    harness,
    rotate: async (key = '') =>
      wordsOf(await harness.ask(`secret rotate media/shelf ${key} --location vault-only`)),
    changed: () => Object.keys(values).filter((key) => newestValue(harness, 'common', key) !== canary),
  };
}

describe('a key’s name in the Kubernetes Secret', () => {
  test.each([[[]], [['media/jellyfin#api-key']]])(
    'selects its Vault key (other reads: %j)',
    async (other) => {
      const { rotate, changed } = open({}, other);
      expect(await rotate('MAIL_TOKEN')).toMatch(/In Vault, it is called .?mail_token/);
      expect(changed()).toEqual(['mail_token']);
    },
  );

  test('never overrides a Vault key with that name', async () => {
    const { rotate, changed } = open({ MAIL_TOKEN: canary });
    await rotate('MAIL_TOKEN');
    expect(changed()).not.toContain('mail_token');
  });

  test('leads `set` to the Vault key, and not to a new one', async () => {
    const words = wordsOf(await open().harness.ask('secret set media/shelf MAIL_TOKEN --dry-run'));
    expect(words).toContain('In Vault, it is called mail_token');
    expect(words).not.toContain('secret new');
  });
});

describe('a path that several apps share', () => {
  test('needs no key if the secret reads only one', async () => {
    const { rotate, changed } = open();
    expect(await rotate()).not.toContain('album');
    expect(changed()).toEqual(['mail_token']);
  });

  test('lets another app’s key be rotated, with a note', async () => {
    const { rotate, changed } = open();
    expect(await rotate('album-pass')).toMatch(/media\/shelf doesn’t read .?album-pass/);
    expect(changed()).toEqual(['album-pass']);
  });
});
