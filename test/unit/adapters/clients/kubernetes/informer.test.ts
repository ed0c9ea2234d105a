import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  formatObjectName,
  Namespace,
  ResourceName,
  RoleName,
  VaultMount,
  VaultPath,
} from '../../../../../src/core/names/names.ts';
import type { SecretSync } from '../../../../../src/core/ports/secret-sync.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { codeOf, manifest, name, startCluster, until, vaultStore } from '../../cluster.ts';

const path = VaultPath.parse('media/jellyfin');
const readers = (secretSync: SecretSync) => secretSync.readersOf(path).map(formatObjectName);

describe('the cache', () => {
  test('follows additions, changes and deletions', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const { cluster, secretSync } = adapter;
    expect(readers(secretSync)).toEqual(['media/jellyfin']);
    standIn.put(
      manifest('home/homarr', { data: [{ secretKey: 'k', remoteRef: { key: 'media/jellyfin' } }] }),
    );
    await until(() => readers(secretSync).length === 2, 'the second reader');
    standIn.put(manifest('home/homarr', { data: [{ secretKey: 'k', remoteRef: { key: 'media/other' } }] }));
    await until(() => readers(secretSync).length === 1, 'the change');
    standIn.remove('ExternalSecret', 'home', 'homarr');
    await until(() => secretSync.externalSecret(name('home/homarr')) === undefined, 'the removal');
    expect(secretSync.stores()).toMatchObject([
      { kind: 'ClusterSecretStore', name: 'vault', ready: { status: 'True' } },
    ]);
    expect(cluster.health()).toEqual({ ready: true, problems: [], externalSecrets: 1 });
  });

  test.each([
    ['a dropped watch', (cluster: StartedCluster) => cluster.standIn.dropWatches()],
    ['cut connections', (cluster: StartedCluster) => cluster.standIn.dropConnections()],
    [
      'a version that is gone',
      (cluster: StartedCluster) => {
        cluster.standIn.faults.gone = true;
        cluster.standIn.dropConnections();
      },
    ],
  ])('recovers after %s', async (_words, breakIt) => {
    const cluster = await startCluster({ objects: [manifest('media/jellyfin')] });
    breakIt(cluster);
    cluster.standIn.put(
      manifest('home/homarr', { data: [{ secretKey: 'k', remoteRef: { key: 'media/jellyfin' } }] }),
    );
    await until(() => readers(cluster.adapter.secretSync).length === 2, 'what changed meanwhile');
    await until(() => cluster.adapter.cluster.health().problems.length === 0, 'no trouble');
  });

  test('reports that the API server is down, keeps answering, and catches up', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.down = true;
    await until(() => adapter.cluster.health().problems.length > 0, 'a trouble');
    expect(adapter.cluster.health().ready).toBe(true);
    expect(readers(adapter.secretSync)).toEqual(['media/jellyfin']);
    standIn.remove('ExternalSecret', 'media', 'jellyfin');
    standIn.faults.down = false;
    await until(() => readers(adapter.secretSync).length === 0, 'the removal');
    await until(() => adapter.cluster.health().problems.length === 0, 'no trouble');
  });

  test('starts while the API server is down, and throws instead of giving empty answers', async () => {
    const cluster = await startCluster({ objects: [manifest('media/jellyfin')] });
    cluster.standIn.faults.down = true;
    const late = await cluster.connect();
    await until(
      () => late.cluster.health().problems.some((each) => each.includes('closed the connection')),
      'words',
    );
    expect(late.cluster.health().ready).toBe(false);
    for (const ask of [
      () => late.secretSync.externalSecrets(),
      () => late.secretSync.readersOf(path),
      () => late.secretSync.stores(),
      () => late.workloads.workloadsUsing(Namespace.parse('media'), ResourceName.parse('jellyfin')),
    ]) {
      expect(await codeOf(Promise.resolve().then(() => void ask()))).toBe('cache-not-ready');
    }
    expect(await codeOf(late.ready(timeoutSignal(20)))).toMatch(/Timeout/);
    cluster.standIn.faults.down = false;
    await late.ready(timeoutSignal(10_000));
    expect(readers(late.secretSync)).toEqual(['media/jellyfin']);
  });

  test('counts the objects that have arrived while it is still loading', async () => {
    const release = Promise.withResolvers<void>();
    const gate = (_moment: string, { url }: { url: string }) =>
      url.includes('continue=') ? release.promise : undefined;
    const objects = Array.from({ length: 501 }, (_, index) => manifest(`media/app-${index}`));
    const { adapter } = await startCluster({ objects, standIn: { gate }, impatient: true });
    await until(() => (adapter.cluster.health().received ?? 0) >= 500, 'the first page');
    expect(adapter.cluster.health().ready).toBe(false);
    release.resolve();
    await adapter.ready(timeoutSignal(60_000));
  });

  test('reports no readers of a database password until the generators are loaded', async () => {
    const release = Promise.withResolvers<void>();
    const gate = (_moment: string, { url }: { url: string }) =>
      url.includes('vaultdynamicsecrets') ? release.promise : undefined;
    const { adapter } = await startCluster({ standIn: { gate }, impatient: true });
    const { secretSync } = adapter;
    await until(() => isAnswered(() => secretSync.stores()), 'stores');
    const role = { mount: VaultMount.parse('database'), name: RoleName.parse('paperless') };
    expect(isAnswered(() => secretSync.readersOfRole(role))).toBe(false);
    release.resolve();
    await until(() => isAnswered(() => secretSync.readersOfRole(role)), 'the generators');
  });

  test('reports which permission is missing', async () => {
    const { standIn, connect } = await startCluster();
    standIn.faults.denied = true;
    const { cluster } = await connect();
    const trouble =
      'externalsecrets: the bot’s ServiceAccount doesn’t have permission to list externalsecrets';
    await until(() => cluster.health().problems.includes(trouble), 'the right');
    expect(cluster.health().ready).toBe(false);
  });

  test('works without permission to list CronJobs and ServiceAccounts, and reports it', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'chatelaine-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const own = readFileSync(join(import.meta.dirname, '../../../../../manifests/chatelaine.yaml'), 'utf8');
    const manifests = join(folder, 'chatelaine.yaml');
    writeFileSync(manifests, own.replace('[cronjobs]', '[jobs]').replace('[serviceaccounts]', '[pods]'));
    const { adapter, standIn } = await startCluster({ standIn: { manifests } });
    expect(adapter.cluster.health()).toMatchObject({
      ready: true,
      problems: [
        'cronjobs: the bot’s ServiceAccount doesn’t have permission to list cronjobs',
        'serviceaccounts: the bot’s ServiceAccount doesn’t have permission to list serviceaccounts',
      ],
    });
    expect(
      adapter.workloads.workloadsUsing(Namespace.parse('media'), ResourceName.parse('jellyfin')),
    ).toEqual([]);
    standIn.faults.down = true;
    const isOut = (each: string): boolean => each.startsWith('cronjobs: the API server');
    await until(() => adapter.cluster.health().problems.some(isOut), 'the outage to be seen there, too');
    expect(adapter.cluster.health().ready).toBe(true);
  });

  test('leaves out an unreadable object, and keeps the others', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.put({ ...vaultStore, metadata: { name: 'odd' }, spec: {} });
    standIn.put(
      manifest('home/homarr', { data: [{ secretKey: 'k', remoteRef: { key: 'media/jellyfin' } }] }),
    );
    await until(() => readers(adapter.secretSync).length === 2, 'the second reader');
    expect(adapter.secretSync.stores()).toHaveLength(1);
  });

  test('lists in pages, requests bookmarks, and shares its connections', async () => {
    const objects = Array.from({ length: 1_201 }, (_, at) => manifest(`apps/app-${at}`, { data: [] }));
    const { adapter, received } = await startCluster({ objects });
    expect(adapter.cluster.health().externalSecrets).toBe(1_201);
    const lists = received.filter(({ url }) => url.includes('/externalsecrets?limit=500'));
    expect(lists).toHaveLength(3);
    const watches = received.filter(({ url }) => url.includes('watch=true'));
    await until(() => watches.length > 0, 'watches');
    expect(watches.every(({ url }) => url.includes('allowWatchBookmarks=true'))).toBe(true);
    expect(watches.every(({ headers }) => headers['user-agent'] === 'chatelaine/1.2.3')).toBe(true);
  });
});

/** False until the cache is ready. */
function isAnswered(ask: () => unknown): boolean {
  try {
    ask();
    return true;
  } catch {
    return false;
  }
}

type StartedCluster = Awaited<ReturnType<typeof startCluster>>;
