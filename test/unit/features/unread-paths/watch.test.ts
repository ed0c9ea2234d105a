import { expect, test, vi } from 'vitest';
import { trimToRecord } from '../../../../src/features/unread-paths/last-readers.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openLoss } from '../../../support/lost-data.ts';
import { container, pod } from '../../../support/pods.ts';
import { waitingSecret } from '../first-values/new-app.ts';
import { old, openDeletedApp, timeOf } from './deleted-app.ts';

test('the first reminder after a week names the path, once', async () => {
  const { check, vault } = await openDeletedApp();
  expect(await check(7)).toBe('');
  const text = await check(8);
  expect(text).toContain('from a vendor: STRIPE_API_KEY. Chatelaine can’t tell whether a copy is in use');
  expect(text).toContain(`bao kv delete -versions=2 kv/${old}`);
  expect(text).not.toMatch(/revok|SESSION_SECRET/i);
  expect([await check(15), vault.writes]).toEqual(['', []]);
});

test.each([waitingSecret('store/shop', [old]), { secretHolds: 'earlier-spec' }])(
  'a path that was only named isn’t announced (%#)',
  async (secret) => {
    expect(await (await openDeletedApp({ secret })).check(8)).toBe('');
  },
);

test('a reader that comes back starts the week again', async () => {
  const { check, cluster } = await openDeletedApp();
  cluster.add(externalSecret('store/shop', [old]));
  await check(5);
  cluster.external.delete('store/shop');
  expect([await check(6), await check(8), await check(15)]).toEqual(['', '', expect.stringContaining(old)]);
});

test('an outage of Vault or Slack only delays the message', async () => {
  const { check, vault, surface } = await openDeletedApp();
  vi.spyOn(vault, 'metadata').mockRejectedValueOnce(fault('vault-sealed'));
  vi.spyOn(surface, 'show').mockRejectedValueOnce(fault('slack-unreachable'));
  expect(await check(8)).toBe('');
  await expect(check(8)).rejects.toThrow('slack');
  expect(await check(8)).toContain(old);
});

const laterWrite = { data: { SESSION_SECRET: 'new' }, cas: 2, who: 'somebody', at: timeOf(3) };

const barePod = pod({ containers: [container({ references: [{ secret: 'shop' }] })] });

test.each([
  ['is unknown', { keys: ['SESSION_SECRET', 'blob'] }],
  ['is unknown', { keys: ['SESSION_SECRET', 'a b'] }],
  [
    'may protect',
    { keys: ['N8N_ENCRYPTION_KEY'], custom: { 'chatelaine-locations': 'N8N_ENCRYPTION_KEY=vault-only' } },
  ],
  ['may protect', { keys: ['SECRET_KEY'] }],
  ['may protect', { keys: ['POSTGRES_PASSWORD'] }],
  ['may protect', { custom: { 'chatelaine-encryption-keys': 'REMOVED=yes' } }],
  ['another tool', { custom: { 'managed-by': 'terraform' } }],
  ['has written to it', { before: ({ vault }) => vault.store.write(old, laterWrite) }],
  ['open leak', { before: ({ ask }) => ask('secret leaked store/shop STRIPE_API_KEY --confirm') }],
  ['old Secret', { before: ({ cluster }) => cluster.run(workload('store/shop')) }],
  ['old Secret', { before: ({ cluster }) => (cluster.pods = async () => [barePod]) }],
  ['similar name', { before: ({ cluster }) => cluster.add(waitingSecret('new/shop', ['new/shop'])) }],
  ['frozen', { before: ({ ask }) => ask('secret freeze --reason test') }],
  ['lost data', { before: (harness) => openLoss(harness) }],
  ['couldn’t check', { before: ({ cluster }) => cluster.fails.set('pods', fault('kubernetes-denied')) }],
  [
    'couldn’t check',
    { before: ({ cluster }) => (cluster.unverifiable = [{ reason: { code: 'kind-unlisted' } }]) },
  ],
])('instead of the soft delete, it says “%s” (%#)', async (words, options) => {
  const text = await (await openDeletedApp(options)).check(8);
  expect(text).toContain(words);
  expect(text).not.toContain('kv delete');
});

test('a full record keeps the paths that are still to be announced', () => {
  const all = [
    ...Array.from({ length: 1_500 }, (_, at) => ({ path: `n${at}` })),
    { path: old, unreadSince: 1 },
  ];
  const stored = trimToRecord(new Map(all.map((each) => [each.path, each])));
  expect([stored.length, stored[0].path]).toEqual([1_000, old]);
});
