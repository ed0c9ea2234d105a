import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RemoteCluster } from '../../../playground/clusters/remote-cluster.ts';
import { type FleetShape, startClustersWorld } from '../../../playground/clusters/world.ts';
import { readOptions } from '../../../playground/options.ts';
import { timeoutSignal } from '../../support/fast-clock.ts';
import { appState, clustersOf } from '../../support/fleet-world.ts';

async function start(shape: FleetShape) {
  const world = await startClustersWorld({ shape, timing: { reconcileMs: 20, spreadMs: 10 } });
  onTestFinished(() => world.close());
  return clustersOf(world);
}

async function statusOfList({ connection }: RemoteCluster, timeoutMs = 10_000): Promise<number> {
  const response = await fetch(`${connection.server}/apis/external-secrets.io/v1/externalsecrets`, {
    headers: { authorization: `Bearer ${readFileSync(connection.tokenFile, 'utf8')}`, connection: 'close' },
    signal: timeoutSignal(timeoutMs),
  });
  await response.text();
  return response.status;
}

describe('the mock clusters', { timeout: 60_000 }, () => {
  it.each([
    ['shared-vault', 7],
    ['vault-per-cluster', 3],
    ['mount-per-cluster', 3],
  ] as const)('each sync media/jellyfin from their own source: %s', async (shape, version) => {
    const { staging, production } = await start(shape);
    await expect.poll(() => appState(staging)).toEqual({ version, synced: true, restarts: 0 });
    await expect.poll(() => appState(staging, 'preview').synced).toBe(true);
    await expect.poll(() => appState(production)).toEqual({ version: 7, synced: true, restarts: 0 });
  });

  it('can be cut off, and can reject the bot’s token', async () => {
    const { staging } = await start('shared-vault');
    staging.link.cut('refused');
    await expect(statusOfList(staging)).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } });
    await staging.link.restore();
    staging.link.cut('silent');
    await expect(statusOfList(staging, 200)).rejects.toMatchObject({ name: 'TimeoutError' });
    await expect.poll(() => staging.link.dropped()).toContain('GET /apis/external-secrets.io');
    await staging.link.restore();
    staging.expireToken();
    expect(await statusOfList(staging)).toBe(401);
    staging.renewToken();
    expect(await statusOfList(staging)).toBe(200);
  });
});

describe('--clusters', () => {
  it('defaults to one cluster', () => {
    expect([readOptions([]).clusters, readOptions(['--clusters', '2']).clusters]).toEqual([1, 2]);
  });

  it.each(['0', '11', '1.5', 'two', ''])('rejects “%s”', (count) => {
    expect(() => readOptions(['--clusters', count])).toThrow('a number from 1 to 10');
  });

  it('is not available with real servers', () => {
    expect(() => readOptions(['--clusters', '2', '--real'])).toThrow('can’t be used with --real');
  });
});
