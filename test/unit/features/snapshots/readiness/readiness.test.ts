import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { FakeSnapshots } from '../../../../support/fake-snapshots.ts';
import { admin, grant, mediaPerson, openHarness, shownText, stranger } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { signed } from '../../../../support/records.ts';

const ago = (hours: number): string => new Date(Date.now() - hours * 3_600_000).toISOString();
const cronJob = { schedule: '17 */6 * * *', suspended: false, createdAt: '2026-01-01T00:00:00Z' };

/** Besides the admin, an unseal key holder and a user without a key can also confirm. */
const grants = [mediaPerson, stranger].map(({ id }, index) => grant(8 + index, id, ['read', 'confirm'], []));

function openWith(sight: FakeSnapshots['sight']) {
  const snapshots = new FakeSnapshots();
  snapshots.sight = sight;
  const harness = openHarness({ grants, snapshots });
  harness.vault.seen = [
    ...harness.vault.seen,
    { name: 'vault-2', address: 'http://vault-2:8200', state: 'standby', version: '2.3.1' },
  ];
  return harness;
}

const plain = (text: string): string =>
  text.replace(/\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:\d\d| UTC)?/g, 'TIME');

describe('vault readiness', () => {
  test('lists the recovery requirements with the available evidence', async () => {
    const harness = openWith({ cronJob, lastGood: ago(2), runs: [] });
    await harness.ask('vault confirm age-key --note in the safe');
    await harness.ask('vault confirm shares');
    const card = await harness.ask('vault readiness');
    expect(plain(shownText(card))).toMatchInlineSnapshot(`
      "▲ 4 disaster recovery checks need attention
        Running apps aren’t affected, but you may not be able to restore Vault after a disaster. Ask a Vault admin to complete these checks.
        ✗ Restore drill: not confirmed yet. Check that a snapshot can be restored and read in an empty cluster, then run /vault confirm restore-drill
        ✗ Root token: not confirmed yet. Check that the root token was revoked, then run /vault confirm root-token
        ✗ Audit device: not confirmed yet. Check that an audit device is enabled and its log is retained, then run /vault confirm audit-device
        ▲ Unseal keys: confirmed by 1 of 2 key holders (oldest confirmation: TIME). Still waiting for @kim. Each holder should check that they still have their key, then run /vault confirm shares
        ✓ Last snapshot: TIME (AGO)
        ✓ Nodes: 3 of 3 unsealed
        ✓ Age key: confirmed by @robin, TIME (“in the safe”)
        How to restore: https://docs.example.org/chatelaine/runbooks/restore.md
        Take a snapshot: /vault snapshot
        Request ID
      "
    `);
  });

  test('names the key that a restore needs if Vault uses auto-unseal', async () => {
    const harness = openWith({ cronJob, lastGood: ago(2), runs: [] });
    harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, unsealKey: 'transit key' }));
    const words = shownText(await harness.ask('vault readiness'));
    expect(words).toContain('Recovery keys (a restore also requires the transit key): confirmed by 0 of 2');
  });

  test('asks for new confirmations after a rekey that changes the numbers of keys', async () => {
    const harness = openWith({ cronJob, lastGood: ago(2), runs: [] });
    const rekey = (needed: number) => {
      harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, keyShares: { needed, of: 5 } }));
    };
    rekey(3);
    await harness.ask('vault confirm shares');
    expect(shownText(await harness.ask('vault readiness'))).toContain('Unseal keys: confirmed by 1 of 2');
    rekey(2);
    expect(shownText(await harness.ask('vault readiness'))).toMatch(
      /confirmed by 0 of 2.*keys were replaced/,
    );
  });

  test('succeeds once everything is checked or confirmed', async () => {
    const harness = openWith({ cronJob, lastGood: ago(2), runs: [] });
    for (const item of ['restore-drill', 'age-key', 'root-token', 'audit-device', 'shares'])
      expect((await harness.ask(`vault confirm ${item}`)).state).toBe('success');
    expect((await harness.ask('vault readiness')).state).toBe('warning');
    await harness.ask('vault confirm shares', mediaPerson);
    expect((await harness.ask('vault readiness')).state).toBe('success');
  });

  test.each<[what: string, sight: FakeSnapshots['sight'], mark: string, words: string]>([
    ['too old', { cronJob, lastGood: ago(14), runs: [] }, '✗', '✗ Last snapshot: '],
    ['none yet', { cronJob, runs: [] }, '✗', 'none has succeeded yet'],
    ['nobody takes them', { runs: [] }, '✗', 'the snapshot CronJob doesn’t exist'],
    [
      'the latest Job failed',
      {
        cronJob,
        lastGood: ago(2),
        runs: [{ name: 'j', state: 'failed', startedAt: ago(1), why: 'BackoffLimitExceeded' }],
      },
      '▲',
      'the latest Job failed (BackoffLimitExceeded)',
    ],
    [
      'not seen',
      new ChatelaineError({
        code: 'kubernetes-unreachable',
        activity: 'looking',
        problem: 'the API server can not be reached',
        state: '',
        next: '',
      }),
      '▲',
      'unknown (the API server can not be reached)',
    ],
  ])('reports the last snapshot: %s', async (_what, sight, mark, words) => {
    const card = await openWith(sight).ask('vault readiness');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain(`${mark} Last snapshot: `);
    expect(wordsOf(card)).toContain(words);
  });

  test('lets confirmations expire', async () => {
    const harness = openWith({ cronJob, lastGood: ago(2), runs: [] });
    await harness.ask('vault confirm age-key');
    for (const lease of harness.leases.stored.values()) {
      if (!lease.name.startsWith('confirmation-')) continue;
      const old = { item: 'age-key', by: admin, at: ago(91 * 24) };
      harness.leases.stored.set(lease.name, signed(lease, 'confirmation', old));
    }
    const card = await harness.ask('vault readiness');
    expect(wordsOf(card)).toContain('▲ Age key: ');
    expect(shownText(card)).toContain('Repeat this check, because confirmations expire after 90 days');
  });
});

describe('vault confirm', () => {
  test('is not stopped by a freeze', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze --reason restored');
    expect((await harness.ask('vault confirm restore-drill')).state).toBe('success');
    expect((await harness.ask('secret policy media/jellyfin --every 90d')).state).toBe('failure');
  });

  test('refuses to confirm an item that the bot can check itself', async () => {
    expect(shownText(await openHarness().ask('vault confirm snapshot'))).toContain(
      'must be one of restore-drill, shares,',
    );
  });

  test('refuses a note with a secret in it', async () => {
    const harness = openHarness();
    const card = await harness.ask('vault confirm age-key --note 8fk2mq9xl4pt7vb3');
    expect(shownText(card)).toContain('it contains something that looks like a secret');
    expect(JSON.stringify([...harness.leases.stored.values()])).not.toContain('8fk2mq9xl4pt7vb3');
    expect(JSON.stringify(harness.log)).not.toContain('8fk2mq9xl4pt7vb3');
  });

  test('requires its own permission, and only key holders can confirm unseal keys', async () => {
    expect((await openHarness().ask('vault confirm age-key', mediaPerson)).title).toBe(
      'You don’t have permission to confirm recovery checks',
    );
    const harness = openHarness({ grants });
    expect(shownText(await harness.ask('vault confirm shares', stranger))).toContain(
      'you aren’t listed as a key holder',
    );
    expect((await harness.ask('vault confirm shares', admin)).state).toBe('success');
  });
});
