import { describe, expect, test } from 'vitest';
import type { Lease } from '../../../../src/core/ports/leases.ts';
import { idAfterMerge } from '../../../../src/workflows/proposals/stored-proposals.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { type GitHarness, openGitHarness } from '../../../support/git-harness.ts';
import { shownText } from '../../../support/harness.ts';
import { contentOf, signed, signedInFormat } from '../../../support/records.ts';

const add = 'secret new media/jellyfin another-key --category application';

type Damage = (lease: Lease, record: Record<string, unknown>) => Lease;

async function proposed(damage: Damage): Promise<{ harness: GitHarness; lease: Lease }> {
  const harness = openGitHarness();
  await harness.ask(add);
  const [original] = await harness.leases.list({ key: 'chatelaine.dev/role', value: 'proposal' });
  const lease = damage(original!, contentOf(original!));
  harness.leases.stored.set(lease.name, lease);
  return { harness, lease };
}

function mergeAlone(harness: GitHarness): void {
  harness.gitHost.merge(1, 'ada');
  harness.cluster.add(
    externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#another-key']),
  );
}

const unknownValue: Damage = (lease, record) =>
  signed(lease, 'proposal', { ...record, sources: [{ by: 'oracle' }] });

const fromOldRelease: Damage = (lease, { progress, ...record }) => ({
  ...lease,
  annotations: { 'chatelaine.dev/proposal': JSON.stringify({ ...record, story: progress }) },
});

describe('a proposal that the requester merged alone', () => {
  test.each<[string, Damage, string]>([
    ['has an unknown enum value', unknownValue, 'Upgrade Chatelaine'],
    [
      'has a newer format',
      (lease, record) => signedInFormat(4, lease, 'proposal', record),
      'format version 4',
    ],
    ['names no path', (lease) => signed(lease, 'proposal', {}), 'Upgrade Chatelaine'],
    ['names no valid path', (lease) => signed(lease, 'proposal', { path: ['a'] }), 'Upgrade Chatelaine'],
    ['is unsigned', fromOldRelease, 'chatelaine migrate'],
  ])('gets no value if its record %s', async (_, damage, remedy) => {
    const { harness, lease } = await proposed(damage);
    mergeAlone(harness);
    for (const command of ['rotate', 'set']) {
      const answer = shownText(await harness.ask(`secret ${command} media/jellyfin another-key`));
      expect(answer).toContain(lease.name);
      expect(answer).toContain(remedy);
    }
    expect(harness.vault.writes).toEqual([]);
    expect(harness.leases.stored.get(lease.name)).toEqual(lease);
  });
});

test.each<[string, Damage]>([
  ['another path', (lease, record) => unknownValue(lease, { ...record, path: 'media/plex' })],
  ['another path, unsigned', (lease, record) => fromOldRelease(lease, { ...record, path: 'media/plex' })],
  ['a certificate', (lease) => signed(lease, 'proposal', { progress: { category: 'certificate' } })],
])('a rejected proposal for %s does not block a first value', async (_, damage) => {
  const { harness } = await proposed(damage);
  mergeAlone(harness);
  const card = await harness.ask('secret rotate media/jellyfin another-key --location vault-only');
  expect(card.state).toBe('success');
});

test('a rejected proposal blocks a second one for its secret while its pull request is open', async () => {
  const { harness, lease } = await proposed(unknownValue);
  expect(shownText(await harness.ask(add))).toContain(lease.name);
  await harness.gitHost.closeProposal(1);
  expect(shownText(await harness.ask(add))).toContain('#2');
});

test('a rejected proposal is not silently ignored', async () => {
  const { harness } = await proposed(unknownValue);
  expect(shownText(await harness.ask('secret activity'))).toContain(
    'can’t read 1 of the records that it keeps in the cluster',
  );
  expect(shownText(await harness.ask('secret freeze elsewhere --reason test'))).toContain(
    'Created the freeze',
  );
});

test('a merged proposal is kept while the journal that would apply it can’t be read', async () => {
  const { harness, lease } = await proposed((unchanged) => unchanged);
  const name = `op-${idAfterMerge(String(contentOf(lease)['id']))}`;
  harness.leases.stored.set(name, { ...lease, name, labels: { 'chatelaine.dev/role': 'journal' } });
  harness.gitHost.merge(1);
  await harness.follow(() => harness.gitHost.looks > 5 || !harness.leases.stored.has(lease.name));
  expect(contentOf(harness.leases.stored.get(lease.name)!)).toHaveProperty('merged');
});
