import { expect, test } from 'vitest';
import { federate } from '../../../../../src/adapters/fleet/federated/federate.ts';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { externalSecret, FakeCluster, workload } from '../../../../support/fake-cluster.ts';
import { reasonSaying } from '../../../../support/reasons.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const path = 'media/jellyfin' as never;
const locations = { secrets: [], paths: [path] };

function open(focus?: string) {
  const [staging, production] = [new FakeCluster(), new FakeCluster()];
  const portsOf = (cluster: FakeCluster) => {
    cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key']));
    cluster.run(workload('media/jellyfin'));
    return { cluster, secretSync: cluster, workloads: cluster, databases: cluster, deployer: {} };
  };
  const clusters = new Map(Object.entries({ staging: portsOf(staging), production: portsOf(production) }));
  return { staging, production, ...federate(clusters as never, focus as never) };
}

function failure(code: 'kubernetes-unreachable' | 'cache-not-ready'): ChatelaineError {
  return new ChatelaineError({ code, activity: 'listing', problem: 'no response', state: '', next: '' });
}

test('a cluster with a broken watch counts as a holder, and makes the possible readers unknown', async () => {
  const { staging, workloads, secretSync, cluster } = open();
  expect(await workloads.otherHolders(locations, call)).toEqual([]);
  staging.problems = ['the watch is broken'];
  expect(cluster.health().unreachable).toEqual(['staging']);
  expect(cluster.health().problemByCluster).toEqual(new Map([['staging', 'the watch is broken']]));
  expect(await workloads.otherHolders(locations, call)).toMatchObject([{ kind: 'cluster', name: 'staging' }]);
  expect(() => secretSync.possibleReadersOf(path)).toThrow('has no current data from cluster staging');
});

test.each([
  ['each broken watch', undefined, ['staging: deployments: forbidden', 'staging: cronjobs: timed out']],
  ['an outage only once', true, ['staging: forbidden']],
])('the health lists %s', (_, isDown, expected) => {
  const { staging, cluster } = open();
  const problems = ['deployments: forbidden', 'cronjobs: timed out'];
  staging.health = () => ({ ready: true, externalSecrets: 0, problems, cause: 'forbidden', isDown });
  expect(cluster.health().problems).toEqual(expected);
  expect(cluster.health().problemByCluster).toEqual(new Map([['staging', 'forbidden']]));
});

test('a cluster that fails during the search counts as a holder', async () => {
  const { staging, workloads } = open();
  staging.otherHolders = () => Promise.reject(failure('kubernetes-unreachable'));
  expect(await workloads.otherHolders(locations, call)).toMatchObject([{ kind: 'cluster', name: 'staging' }]);
});

test.each([
  ['is still loading', { ready: false, problems: [] }],
  ['lacks External Secrets', { ready: true, problems: [], unsupported: { problem: 'it is not installed' } }],
])('a cluster that %s is reported as not checked', (_, health) => {
  const { staging, cluster } = open();
  staging.health = () => ({ externalSecrets: 0, ...health });
  expect(cluster.health().unreachable).toEqual(['staging']);
});

test('a cluster that is not loaded is left out of a list, unless it is the focus', () => {
  const readersWith = (focus?: string) => {
    const { staging, secretSync } = open(focus);
    staging.readersOf = () => {
      throw failure('cache-not-ready');
    };
    return secretSync.readersOf(path);
  };
  expect(readersWith()).toMatchObject([{ namespace: 'production:media' }]);
  expect(() => readersWith('staging')).toThrow('in cluster staging');
});

test('a broken watch hides no PodDisruptionBudget', async () => {
  const { staging, workloads } = open('staging');
  staging.problems = ['the watch is broken'];
  staging.budgetsOf = async () => ['dns'];
  const dns = { kind: 'StatefulSet', namespace: 'staging:media', name: 'dns' };
  expect(await workloads.budgetsOf(dns as never, call)).toEqual(['dns']);
});

test('a restart never goes to a guessed cluster', async () => {
  const { staging, production, workloads } = open();
  await expect(workloads.restart(workload('media/jellyfin'), 'mark', call)).rejects.toMatchObject({
    code: 'config-invalid',
  });
  expect([...staging.restarted, ...production.restarted]).toEqual([]);
});

test('the commands that a failure suggests select its cluster', async () => {
  const { staging, secretSync } = open('production');
  const name = { namespace: 'staging:media', name: 'jellyfin' };
  const [advice, shown] = ['Run `kubectl get a`', 'Run `kubectl --context staging get a`'];
  Object.assign(staging, {
    failures: async () => [{ ...name, fix: advice }],
    awaitSync: async () => ({
      state: 'failed',
      reason: { code: 'sync-failed-unrecognised', status: 'failed', namespace: 'media', name: 'a' },
    }),
  });
  expect(await secretSync.failures(call)).toMatchObject([{ fix: shown }]);
  expect(await secretSync.awaitSync({ name } as never, call)).toMatchObject({
    reason: reasonSaying('kubectl --context staging describe externalsecret -n media a'),
  });
});
