import { describe, expect, test } from 'vitest';
import type { Snapshots } from '../../../../src/core/ports/snapshots.ts';
import { call, codeOf, startCluster, type TestCluster } from '../cluster.ts';

const where = ['vault-snapshots', 'vault-snapshots'] as const;

async function open(
  setup: Parameters<typeof startCluster>[0] = {},
): Promise<TestCluster & { readonly snapshots: Snapshots }> {
  const cluster = await startCluster(setup);
  const { snapshots } = cluster.adapter;
  if (snapshots === undefined) throw new Error('no snapshots');
  return { ...cluster, snapshots };
}

describe('snapshots', () => {
  test('are reported from the CronJob’s status', async () => {
    const { snapshots, standIn } = await open();
    const status = standIn.object('CronJob', ...where)?.status as { lastSuccessfulTime: string };
    expect(await snapshots.status(call())).toEqual({
      cronJob: {
        schedule: '17 */6 * * *',
        suspended: false,
        createdAt: expect.stringMatching(/Z$/) as string,
      },
      lastGood: status.lastSuccessfulTime,
      runs: [],
    });
  });

  test('are taken by a Job whose name depends only on the marker', async () => {
    const { snapshots, standIn } = await open();
    const [first, second] = [
      await snapshots.start('0a1b2c3d', call()),
      await snapshots.start('0a1b2c3d', call()),
    ];
    expect(second).toEqual(first);
    expect(standIn.objects('Job').map(({ metadata }) => metadata.name)).toEqual([
      'vault-snapshots-asked-0a1b2c3d',
    ]);
    expect(await snapshots.awaitEnd(first, call())).toMatchObject({ state: 'good' });
    const { lastGood, runs } = await snapshots.status(call());
    expect(runs).toEqual([
      expect.objectContaining({ name: 'vault-snapshots-asked-0a1b2c3d', state: 'good', endedAt: lastGood }),
    ]);
  });

  test('that fail are reported with the reason', async () => {
    const { snapshots, standIn } = await open();
    standIn.faults.jobsFail = true;
    const ticket = await snapshots.start('0a1b2c3d', call());
    expect(await snapshots.awaitEnd(ticket, call())).toEqual({
      state: 'failed',
      why: 'BackoffLimitExceeded: Job has reached the specified backoff limit',
    });
    expect((await snapshots.status(call())).runs).toEqual([expect.objectContaining({ state: 'failed' })]);
  });

  test('are reported as late on timeout, and as gone if the Job was deleted', async () => {
    const { snapshots, standIn } = await open({
      standIn: { timing: { reconcileMs: 20, rolloutMs: 600_000 } },
    });
    const ticket = await snapshots.start('0a1b2c3d', call());
    expect(await snapshots.awaitEnd(ticket, call(1))).toEqual({ state: 'late' });
    standIn.remove('Job', 'vault-snapshots', ticket.job);
    expect(await snapshots.awaitEnd(ticket, call())).toEqual({ state: 'gone' });
  });

  test('don’t count if their Job has another owner', async () => {
    const { snapshots, standIn } = await open();
    standIn.put({
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'mine', namespace: 'vault-snapshots' },
      spec: { template: { spec: {} } },
      status: {
        completionTime: '2030-01-01T00:00:00Z',
        conditions: [{ type: 'Complete', status: 'True', lastTransitionTime: '2030-01-01T00:00:00Z' }],
      },
    });
    const { lastGood, runs } = await snapshots.status(call());
    expect(lastGood).not.toContain('2030');
    expect(runs).toEqual([]);
  });

  test('are not required: without a CronJob there is no error', async () => {
    const { snapshots, standIn } = await open();
    standIn.remove('CronJob', ...where);
    expect(await snapshots.status(call())).toEqual({ runs: [] });
    expect(await codeOf(snapshots.start('0a1b2c3d', call()))).toBe('policy-not-enforced');
  });
});

describe('the snapshot policy guard', () => {
  test('detects enforcement with a dry run, and caches the result', async () => {
    const { snapshots, received, standIn } = await open();
    const dryRuns = () =>
      received.filter(({ method, url }) => method === 'POST' && url.includes('dryRun=All'));
    await snapshots.start('0a1b2c3d', call());
    expect(dryRuns()).toHaveLength(1);
    await snapshots.start('1a1b2c3d', call());
    expect(dryRuns()).toHaveLength(1);
    expect(standIn.objects('Job')).toHaveLength(2);
  });

  test('detects that the policy is missing, and then no Job is created', async () => {
    const { snapshots, standIn } = await open();
    standIn.remove('ValidatingAdmissionPolicy', undefined, 'chatelaine-snapshot-job-only');
    expect(await codeOf(snapshots.start('0a1b2c3d', call()))).toBe('policy-not-enforced');
    expect(standIn.objects('Job')).toEqual([]);
  });

  test('starts no Job if a response or the permission is missing', async () => {
    const { snapshots, standIn } = await open();
    standIn.faults.down = true;
    await expect(snapshots.start('0a1b2c3d', call())).rejects.toThrow();
    standIn.faults.down = false;
    standIn.faults.denied = true;
    await expect(snapshots.start('0a1b2c3d', call())).rejects.toMatchObject({
      code: 'policy-not-enforced',
      problem: expect.stringContaining(
        'doesn’t have permission to get cronjobs in the vault-snapshots namespace',
      ),
    });
    expect(standIn.objects('Job')).toEqual([]);
  });
});
