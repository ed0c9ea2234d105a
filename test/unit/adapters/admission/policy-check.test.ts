import { describe, expect, test } from 'vitest';
import { PolicyCheck } from '../../../../src/adapters/admission/policy-check.ts';
import { fastClock, timeoutSignal } from '../../../support/fast-clock.ts';
import { untilPasses } from '../../../support/until.ts';
import { call, codeOf, fault, manifest, name, startCluster, vaultStore } from '../cluster.ts';

const dryRuns = (received: readonly { readonly method: string; readonly url: string }[]) =>
  received.filter(({ method, url }) => method === 'PATCH' && url.includes('dryRun=All')).length;

describe('the policy guard', () => {
  test('detects enforcement with a dry run, and caches the result', async () => {
    const { adapter, received, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const before = standIn.object('ExternalSecret', 'media', 'jellyfin');
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toEqual({ state: 'enforced' });
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toEqual({ state: 'enforced' });
    expect(dryRuns(received)).toBe(1);
    expect(standIn.object('ExternalSecret', 'media', 'jellyfin')).toEqual(before);
  });

  test.each(['ClusterSecretStore', 'SecretStore'] as const)('checks a %s, too', async (kind) => {
    const own = { ...vaultStore, kind: 'SecretStore', metadata: { name: 'own', namespace: 'media' } };
    const { adapter } = await startCluster({ objects: [own] });
    expect(await adapter.cluster.policyStatus(kind, call())).toEqual({ state: 'enforced' });
    const other = await startCluster({ objects: [own] });
    other.standIn.faults.noAdmissionPolicy = true;
    expect(await other.adapter.cluster.policyStatus(kind, call())).toMatchObject({ state: 'not-enforced' });
  });

  test('detects that the policy is missing, and then nothing is patched', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.noAdmissionPolicy = true;
    const before = standIn.object('ExternalSecret', 'media', 'jellyfin');
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toMatchObject({
      state: 'not-enforced',
      why: expect.stringContaining('annotations-only') as string,
    });
    expect(await codeOf(adapter.secretSync.forceSync(name('media/jellyfin'), 'op-1', call()))).toBe(
      'policy-not-enforced',
    );
    expect(standIn.object('ExternalSecret', 'media', 'jellyfin')).toEqual(before);
  });

  test('notices at once that the policy was applied', async () => {
    const { adapter, standIn } = await startCluster({
      objects: [manifest('media/jellyfin')],
      options: { clock: fastClock(10) },
    });
    standIn.faults.noAdmissionPolicy = true;
    const state = async () => (await adapter.cluster.policyStatus('ExternalSecret', call())).state;
    expect(await state()).toBe('not-enforced');
    standIn.faults.noAdmissionPolicy = false;
    await untilPasses(async () => expect(await state()).toBe('enforced'), 1_000);
  });

  test('is not fooled by the refusal of another policy', async () => {
    const { connect } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const adapter = await connect({ policy: 'of-somebody-else' });
    await adapter.ready(timeoutSignal(10_000));
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toMatchObject({
      state: 'unknown',
      why: expect.stringContaining('another admission policy') as string,
    });
  });

  test('reports "unknown" if the permission, a test object or a response is missing', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const why = async (kind: 'ExternalSecret' | 'DaemonSet') => {
      const status = await adapter.cluster.policyStatus(kind, call());
      return status.state === 'unknown' ? status.why : status.state;
    };
    expect(await why('DaemonSet')).toBe(
      'the bot couldn’t test its admission policy, because it found no DaemonSet to run the test on',
    );
    standIn.faults.down = true;
    expect(await why('ExternalSecret')).toMatch(/API server closed the connection without responding/);
    standIn.faults.down = false;
    standIn.faults.denied = true;
    expect(await why('ExternalSecret')).toMatch(
      /doesn’t have permission to patch externalsecrets in the media namespace/,
    );
  });

  test('distinguishes an unreachable API server from a missing policy', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.down = true;
    expect(await codeOf(adapter.secretSync.forceSync(name('media/jellyfin'), 'op-1', call()))).toBe(
      'kubernetes-unreachable',
    );
  });

  test('reports a rejected token, and tests the policy again with the next token', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const sync = () => adapter.secretSync.forceSync(name('media/jellyfin'), 'op-1', call());
    standIn.faults.status = 401;
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toMatchObject({ isTransient: true });
    await expect(sync()).rejects.toMatchObject({
      code: 'kubernetes-denied',
      next: expect.stringContaining('token'),
    });
    standIn.faults.status = 0;
    expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toEqual({ state: 'enforced' });
  });

  test('advises reapplying the RBAC roles if the dry run is forbidden', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.denied = true;
    await expect(adapter.secretSync.forceSync(name('media/jellyfin'), 'op-1', call())).rejects.toMatchObject({
      code: 'policy-not-enforced',
      next: expect.stringContaining('RBAC'),
    });
  });

  test.each([
    [false, 'cache-not-ready', 'has loaded'],
    [true, 'policy-not-enforced', 'still exists'],
  ])(
    'reports that there is no object to test with, once the caches are loaded: %s',
    async (isReady, code, advice) => {
      const options = { probes: async () => [], isCacheReady: () => isReady, clock: fastClock(1) };
      await expect(
        new PolicyCheck(options as never).require('Deployment', 'restarting', call()),
      ).rejects.toMatchObject({
        code,
        next: expect.stringContaining(advice),
      });
    },
  );

  test('throws the abort reason', async () => {
    const { adapter } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const signal = AbortSignal.abort(fault('lease-lost'));
    expect(await codeOf(adapter.cluster.policyStatus('ExternalSecret', { ...call(), signal }))).toBe(
      'lease-lost',
    );
  });
});
