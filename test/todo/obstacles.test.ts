/** An overdue key's button is one that the bot accepts. */

import { expect, test } from 'vitest';
import { externalSecret } from '../support/fake-cluster.ts';
import { admin, canary, openHarness, shownText } from '../support/harness.ts';

function withOverdue(custom: Record<string, string>, version?: string) {
  const harness = openHarness({ page: true });
  harness.vault.put(
    'apps/web',
    { a: canary, b: canary },
    {
      'chatelaine-locations': 'a=vault-only,b=vault-only',
      'chatelaine-every': 'a=30d',
      'chatelaine-rotated':
        'a=2020-01-01T00:00:00Z|U1,b=2019-01-01T00:00:00Z|U1,gone=2020-01-01T00:00:00Z|U1',
      ...custom,
    },
  );
  const secret = externalSecret('apps/web', ['apps/web']);
  harness.cluster.add({ ...secret, reads: secret.reads.map((read) => ({ ...read, version })) });
  return harness;
}

test.each([
  ['rotate apps/web a', {}],
  ['set apps/web a', { 'chatelaine-locations': 'a=shared' }],
  ['status apps/web', { 'managed-by': 'terraform' }],
  ['policy apps/web gone --every never', { 'chatelaine-every': 'gone=30d' }],
  ['rotate apps/web b', { 'chatelaine-every': '*=30d|each-key' }],
  [
    'rotate apps/web b',
    {
      'chatelaine-every': `a=30d|${admin.id},b=30d|${admin.id}`,
      'chatelaine-locations': 'a=shared,b=vault-only',
    },
  ],
])('the step is secret %s for %o', async (line, custom) => {
  const harness = withOverdue(custom);
  const { command } = (await harness.ask('secret todo apps')).actions![0]!;
  expect(command.line).toBe(`secret ${line}`);
  expect((await harness.ask(command)).state).not.toBe('failure');
});

test.each([
  ['2', 'secret status'],
  ['0', 'secret rotate'],
])('the step for remoteRef.version %s is %s', async (version, name) => {
  const card = await withOverdue({}, version).ask('secret todo apps');
  expect(card.actions![0]!.command.name).toBe(name);
  expect(shownText(card).includes('pinned')).toBe(version !== '0');
});

test('an encryption key’s button stops the reminder', async () => {
  const harness = withOverdue({});
  await harness.ask('secret policy apps/web a --location encryption-key');
  const card = await harness.ask('secret todo apps');
  expect(shownText(card)).toContain('encryption');
  await harness.ask(card.actions![0]!.command);
  expect(shownText(await harness.ask('secret todo apps'))).not.toContain('apps/web');
});
