/**
 * The cases for what the in-memory cluster simulates: who reads a path, what a write changes, syncs and restarts. They
 * call the ports, because it has no API server. It doesn't simulate templates, precedence or failures: tests set those.
 */

import { beforeAll, describe, expect, test } from 'vitest';
import type { SecretRead, SecretSync } from '../../../../src/core/ports/secret-sync.ts';
import type { Workloads } from '../../../../src/core/ports/workloads.ts';
import { objectName, reads } from '../../../support/fake-cluster.ts';
import { call } from '../../../unit/adapters/cluster.ts';

export const namespace = 'ports';

/** What a cluster must contain before the cases run. Each ExternalSecret creates a Secret of its own name. */
export interface Contents {
  readonly vault: Record<string, Record<string, string>>;
  readonly externalSecrets: Record<string, SecretRead>;
  /** The Secret that each Deployment reads into environment variables. */
  readonly deployments: Record<string, string>;
}

export interface ClusterPorts {
  readonly secretSync: SecretSync;
  readonly workloads: Workloads;
}

const contents: Contents = {
  vault: { 'ports/app': { 'api-key': 'a', token: 'b' }, 'ports-other/app': { 'api-key': 'c' } },
  externalSecrets: {
    whole: reads('ports/app'),
    key: reads('ports/app#api-key'),
    pinned: { ...reads('ports/app#api-key'), version: '1' },
    search: reads('find:ports'),
    other: reads('ports-other/app#api-key'),
  },
  deployments: { once: 'key', twice: 'key', watched: 'whole', canceled: 'whole' },
};

const outline = {
  mount: 'kv',
  versionKeys: async (path) => Object.keys(contents.vault[path]).map((key) => [key]),
  list: async (prefix) => (prefix === '' ? ['ports/', 'ports-other/'] : ['app']),
  metadata: async () => ({ custom: {} }),
};

const named = (name: string) => objectName(`${namespace}/${name}`);
const deployment = (name: string) => ({ kind: 'Deployment', ...named(name) }) as const;
const namesOf = (objects) => objects.map(({ name }) => name);

export function runClusterContract(title: string, open: (contents: Contents) => Promise<ClusterPorts>): void {
  describe(title, () => {
    let secretSync: SecretSync;
    let workloads: Workloads;
    beforeAll(async () => {
      ({ secretSync, workloads } = await open(contents));
    });

    const activePods = async (name: string) =>
      (await workloads.pods(deployment(name), call())).filter(({ phase }) => phase === 'active');

    async function restart(name: string, mark: string) {
      const baseline = await workloads.restart(deployment(name), mark, call(60_000));
      return { baseline, outcome: await workloads.awaitRollout(baseline, call(60_000)) };
    }

    test.each([
      ['ports/app', ['key', 'pinned', 'search', 'whole']],
      ['ports/new', ['search']],
      ['ports-other/app', ['other']],
    ])('the readers of %s are %j', (path, expected) => {
      expect(namesOf(secretSync.readersOf(path))).toEqual(expected);
    });

    test('a synced ExternalSecret has its reads, its Secret and its status', () => {
      expect(secretSync.externalSecret(named('key'))).toMatchObject({
        reads: [reads('ports/app#api-key')],
        store: { kind: 'ClusterSecretStore', name: 'vault' },
        targetSecret: 'key',
        refreshPolicy: 'Periodic',
        ready: { status: 'True', reason: 'SecretSynced', message: 'secret synced' },
        unverifiable: [],
      });
      expect(secretSync.secretOwners(namespace, 'key')).toMatchObject([{ name: 'key', secret: 'key' }]);
      expect(secretSync.externalSecret(named('absent'))).toBeUndefined();
    });

    const changed = (key: string) => ({ state: 'changed', keys: [key] });

    test.each([
      [
        'api-key',
        { key: changed('api-key'), pinned: { state: 'pinned', versions: ['1'] }, whole: changed('api-key') },
      ],
      ['token', { key: { state: 'unchanged' }, pinned: { state: 'unchanged' }, whole: changed('token') }],
    ])('a write of %s changes only the Secrets that read its newest value', async (key, expected) => {
      const effects = await secretSync.predictEffects({ path: 'ports/app', keys: [key] }, outline, call());
      expect(Object.fromEntries(effects.map((each) => [each.reader.name, each]))).toMatchObject({
        ...expected,
        search: { state: 'changed' },
      });
    });

    test('a forced sync goes live, and restarts nothing', async () => {
      const before = namesOf(await activePods('once'));
      const ticket = await secretSync.forceSync(named('key'), 'op-1', call(60_000));
      expect(ticket).toMatchObject({ name: named('key'), mark: 'op-1' });
      expect(await secretSync.awaitSync(ticket, call(60_000))).toMatchObject({ state: 'live' });
      expect(namesOf(await activePods('once'))).toEqual(before);
    });

    test('a Secret is used by the workloads that refer to it', () => {
      const users = workloads.workloadsUsing(namespace, 'key');
      expect(namesOf(users)).toEqual(['once', 'twice']);
      expect(users[0]).toMatchObject({ uses: ['env'], restartedBy: { who: 'bot' }, replicas: 1, ready: 1 });
      expect(workloads.workloadsUsing('elsewhere', 'key')).toEqual([]);
    });

    test('a Secret that nothing uses can’t be verified', async () => {
      expect(await workloads.explainUnusedSecrets([named('other')], call())).toMatchObject([
        { kind: 'Secret', name: 'other', reason: { code: 'no-workload-found' } },
      ]);
    });

    test('a restart replaces the pod with a ready one that has the mark', async () => {
      const [old] = await activePods('once');
      expect(old.restartMark).toBeUndefined();
      expect((await restart('once', 'op-2')).outcome).toEqual({ state: 'ready', replicas: 1 });
      const pods = await activePods('once');
      expect(pods).toMatchObject([
        {
          owner: { kind: 'Deployment', name: 'once' },
          restartMark: 'op-2',
          containers: [{ restartCount: 0, references: [{ secret: 'key', readAt: 'container-start' }] }],
        },
      ]);
      expect(pods[0].name).not.toBe(old.name);
      expect(pods[0].revision).not.toBe(old.revision);
      await expect.poll(() => workloads.workloadsUsing(namespace, 'key')[0].restartMark).toBe('op-2');
    });

    test('only a new mark starts another rollout', async () => {
      const first = await restart('twice', 'op-3');
      const pods = namesOf(await activePods('twice'));
      expect((await restart('twice', 'op-3')).baseline.generation).toBe(first.baseline.generation);
      expect(namesOf(await activePods('twice'))).toEqual(pods);
      expect((await restart('twice', 'op-4')).baseline.generation).toBe(first.baseline.generation + 1);
      expect(namesOf(await activePods('twice'))).not.toEqual(pods);
    });

    test('a watched rollout is late until someone starts it', async () => {
      const baseline = await workloads.watchRollout(deployment('watched'), call());
      expect(await workloads.awaitRollout(baseline, call(100))).toMatchObject({ state: 'late' });
      await restart('watched', 'by-reloader');
      expect(await workloads.awaitRollout(baseline, call(60_000))).toMatchObject({ state: 'ready' });
    });

    test('a canceled call restarts nothing', async () => {
      const before = await workloads.watchRollout(deployment('canceled'), call());
      const canceled = { ...call(), signal: AbortSignal.abort(new Error('canceled')) };
      await expect(workloads.restart(deployment('canceled'), 'op-5', canceled)).rejects.toThrow('canceled');
      expect((await workloads.watchRollout(deployment('canceled'), call())).generation).toBe(
        before.generation,
      );
    });
  });
}
