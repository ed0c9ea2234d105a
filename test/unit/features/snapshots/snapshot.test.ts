import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { FakeSnapshots } from '../../../support/fake-snapshots.ts';
import { mediaPerson, openHarness, shownText } from '../../../support/harness.ts';

function openWith(change: (snapshots: FakeSnapshots) => void = () => undefined) {
  const snapshots = new FakeSnapshots();
  change(snapshots);
  const harness = openHarness({ snapshots });
  return { harness, snapshots };
}

describe('vault snapshot', () => {
  test('starts a Job, and reports its result', async () => {
    const { harness, snapshots } = openWith();
    const card = await harness.ask('vault snapshot');
    expect(shownText(card).replace(/asked-[0-9a-f]{8}/, 'asked-ID')).toMatchInlineSnapshot(`
      "✓ Took a Vault snapshot   asked by @robin
        The Job verified the snapshot’s checksums.
        ✓ created Job vault-snapshots-asked-ID
        ✓ took and verified the snapshot
        Snapshots are taken by CronJob vault-snapshots/vault-snapshots, which logs in to Vault with its own identity.
        Took TOOK.
        Show checklist: /vault readiness
        Request ID
      "
    `);
    expect(snapshots.asked).toEqual([expect.stringMatching(/^[0-9a-f]{8}$/)]);
  });

  test.each([
    ['failed', { state: 'failed', why: 'BackoffLimitExceeded' } as const, 'failure'],
    ['is late', { state: 'late' } as const, 'warning'],
    ['was removed', { state: 'gone' } as const, 'warning'],
  ])('reports if the Job %s', async (_what, outcome, state) => {
    const { harness } = openWith((snapshots) => {
      snapshots.outcome = outcome;
    });
    const card = await harness.ask('vault snapshot');
    expect(card.state).toBe(state);
    expect(card.steps?.map((each) => each.state)).toEqual([
      'done',
      state === 'failure' ? 'failed' : 'unverifiable',
    ]);
  });

  test('waits longer than the Job’s deadline', async () => {
    const { harness } = openWith((snapshots) => {
      snapshots.outcome = { state: 'late' };
    });
    const waited = /(\d+) min/.exec(shownText(await harness.ask('vault snapshot')))?.[1];
    const manifests = await readFile(
      join(import.meta.dirname, '../../../../manifests/chatelaine.yaml'),
      'utf8',
    );
    const seconds = /activeDeadlineSeconds: (\d+)/.exec(manifests)?.[1];
    expect(Number(waited) * 60).toBeGreaterThan(Number(seconds));
  });

  test('starts no Job while the policy is not enforced', async () => {
    const { harness, snapshots } = openWith((each) => {
      each.refusal = new ChatelaineError({
        code: 'policy-not-enforced',
        activity: 'asking for a snapshot',
        problem: 'the admission policy is not in force',
        state: 'Nothing was changed.',
        next: 'Apply it.',
      });
    });
    const card = await harness.ask('vault snapshot');
    expect(card.state).toBe('failure');
    expect(card.title).toBe('No Vault snapshot was taken');
    expect(shownText(card)).toContain('The admission policy is not in force');
    expect(snapshots.asked).toEqual([]);
  });

  test("works while all writes are frozen, and while the freezes can't be read", async () => {
    const { harness, snapshots } = openWith();
    await harness.ask('secret freeze --reason trouble');
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('failure');
    expect((await harness.ask('vault snapshot')).state).toBe('success');
    const lease = harness.leases.stored.get('freeze');
    if (lease === undefined) throw new Error('nothing is frozen');
    await harness.leases.replace({ ...lease, annotations: {} });
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('failure');
    expect((await harness.ask('vault snapshot')).state).toBe('success');
    expect(snapshots.asked).toHaveLength(2);
  });

  test('says what is missing if no CronJob is configured', async () => {
    const card = await openHarness().ask('vault snapshot');
    expect(shownText(card)).toContain('No snapshot CronJob is configured');
  });

  test('requires its own permission', async () => {
    const { harness, snapshots } = openWith();
    expect((await harness.ask('vault snapshot', mediaPerson)).title).toBe(
      'You don’t have permission to take snapshots',
    );
    expect(snapshots.asked).toEqual([]);
  });
});
