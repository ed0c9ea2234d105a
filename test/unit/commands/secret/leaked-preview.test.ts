import { expect, test } from 'vitest';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

function open(keys, locations, more = {}) {
  const harness = openHarness();
  const values = Object.fromEntries(keys.map((key) => [key, canary]));
  harness.vault.put('shop/web', values, { 'chatelaine-locations': locations });
  harness.cluster.add(externalSecret('shop/web', ['shop/web'], more));
  return harness;
}

test('a leak’s preview lists each value once', async () => {
  const staticRoles = ['web-a', 'web-b'].map((name) => ({ mount: 'database', name }));
  const harness = open(['a-key', 'b-key', 'OPENAI_API_KEY'], 'a-key=vault-only,b-key=vault-only', {
    staticRoles,
  });
  harness.cluster.run(workload('shop/web'));
  const lines = wordsOf(await harness.ask('secret leaked shop')).split('\n');
  expect(lines[0]).toContain('Rotate 4 values');
  expect(lines.filter((line) => line.startsWith('•'))).toEqual([
    '• OPENAI_API_KEY in shop/web: revoke it at OpenAI now, then enter a new value',
    '• a-key in shop/web',
    '• b-key in shop/web',
    '• the database password for shop/web (database/static-creds/web-a)',
    '• the database password for shop/web (database/static-creds/web-b)',
  ]);
});

test.each([
  ['a value that couldn’t be verified', 'token', 'token=vault-only', /run \/secret (status|sync) shop\/web/],
  [
    'a likely encryption key',
    'DATA_ENCRYPTION_KEY',
    '',
    /If it is one, re-encrypt .* --replace-encryption-key/,
  ],
])('the next step for %s is a step', async (_, key, locations, step) => {
  const result = wordsOf(await open([key], locations).ask('secret leaked shop --confirm'));
  expect(result.split('Next step:\n')[1].split('\n')[0]).toMatch(step);
});
