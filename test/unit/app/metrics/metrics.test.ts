import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createMetrics, type ReplicaState } from '../../../../src/app/metrics/metrics.ts';
import { type WorkCount, workReadings } from '../../../../src/workflows/todo/count.ts';
import { parseMetrics } from '../../../support/parse-metrics.ts';

const leader: ReplicaState = {
  isReady: true,
  isLeader: true,
  slackConnections: 2,
  hasSlackAlerts: true,
  readings: {},
};
const since = '2026-12-22T00:00:00.000Z';

describe('metrics', () => {
  const metrics = createMetrics({ commands: [], kinds: [] });

  async function valuesOf(readings: ReplicaState['readings']): Promise<Readonly<Record<string, number>>> {
    const { samples } = parseMetrics(await metrics.read({ ...leader, readings }));
    const ofReplica = /_(?:ready|connections|rejected|routes|leader|total|bucket|sum|count)$/;
    return Object.fromEntries(
      samples.filter(({ name }) => !ofReplica.test(name)).map(({ series, value }) => [series, value]),
    );
  }

  test('have no value for state that another pod tracks, even if this pod tracked it before', async () => {
    const replicas = [
      { name: 'vault-0', state: 'active' as const, since },
      { name: 'vault-1', state: 'sealed' as const, since },
      { name: 'vault-2', state: 'unreachable' as const, since },
    ];
    expect(await valuesOf({ replicas, failing: 2, freezes: 0, lastSnapshot: since })).toEqual({
      'chatelaine_vault_replica_sealed{replica="vault-0"}': 0,
      'chatelaine_vault_replica_sealed{replica="vault-1"}': 1,
      chatelaine_vault_serving: 1,
      chatelaine_externalsecrets_failing: 2,
      chatelaine_frozen: 0,
      chatelaine_last_good_snapshot_timestamp_seconds: Date.parse(since) / 1000,
    });
    expect(await valuesOf({})).toEqual({});
  });

  test.each([
    [{}, 1],
    [{ readings: { workingAlertmanagers: 2 } }, 3],
    [{ slackConnections: 0, readings: { workingAlertmanagers: 1 } }, 1],
    [{ isSlackTokenRejected: true }, 0],
    [{ hasSlackAlerts: false, readings: { workingAlertmanagers: 0 } }, 0],
    [{ isLeader: false }, undefined],
  ])('count the working routes for alerts with %j', async (state, routes) => {
    const { samples } = parseMetrics(await metrics.read({ ...leader, ...state }));
    expect(samples.find(({ name }) => name === 'chatelaine_alert_routes')?.value).toBe(routes);
  });

  test('count the to-do list by kind, and give its earliest expiry', async () => {
    const items = [
      { kind: 'expiring', date: '2030-03-01', readers: [] },
      { kind: 'expiring', date: '2030-02-01', readers: [] },
    ];
    expect(await valuesOf(workReadings([{ items: () => items } as unknown as WorkCount]))).toMatchObject({
      'chatelaine_todo_items{kind="expiring"}': 2,
      'chatelaine_todo_items{kind="leaked"}': 0,
      chatelaine_next_expiry_timestamp_seconds: Date.parse('2030-02-01') / 1000,
    });
  });

  test('have separate series for other Vaults and clusters', async () => {
    const otherVaults = new Map([
      ['staging', [{ name: 'vault.security.svc', state: 'sealed' as const, since }]],
    ]);
    expect(await valuesOf({ otherVaults, failingByCluster: new Map([['staging', 2]]) })).toEqual({
      'chatelaine_other_vault_serving{vault="staging"}': 0,
      'chatelaine_other_vault_replica_sealed{vault="staging",replica="vault"}': 1,
      'chatelaine_cluster_externalsecrets_failing{cluster_name="staging"}': 2,
    });
  });

  test('don’t reveal the URL of an unnamed Vault node', async () => {
    const replicas = [{ name: 'vault.security.svc', state: 'active' as const, since }];
    expect(Object.keys(await valuesOf({ replicas }))).toContain(
      'chatelaine_vault_replica_sealed{replica="vault"}',
    );
  });

  test.each(['dashboard.json', 'alerts.yaml'])('include everything that %s queries', async (file) => {
    const { types } = parseMetrics(await metrics.read(leader));
    const ofHistogram = ['_bucket', '_sum', '_count'];
    const there = new Set(
      [...types].flatMap(([name, type]) =>
        type === 'histogram' ? ofHistogram.map((part) => `${name}${part}`) : [name],
      ),
    );
    const text = readFileSync(join(import.meta.dirname, '../../../../manifests/chart/files', file), 'utf8');
    const asked = new Set([...text.matchAll(/chatelaine_[a-z_]+/g)].map(([name]) => name));
    expect(asked.size).toBeGreaterThan(4);
    expect([...asked].filter((name) => !there.has(name))).toEqual([]);
  });

  test('of a rejected Slack token make the shipped rule fire', async () => {
    const text = readFileSync(
      join(import.meta.dirname, '../../../../manifests/chart/files/alerts.yaml'),
      'utf8',
    );
    expect(text).toMatch(/ChatelaineSilent\n.* or max\(chatelaine_alert_routes\) == 0/);
    const scraped = await metrics.read({ ...leader, isSlackTokenRejected: true });
    expect(scraped).toContain('chatelaine_slack_token_rejected 1');
    expect(scraped).toContain('chatelaine_alert_routes 0');
  });

  test('of each cluster and Vault are all on the dashboard', async () => {
    const { types } = parseMetrics(await metrics.read(leader));
    const names = [...types.keys()].filter((name) => /^chatelaine_(?:cluster|other_vault)_/.test(name));
    const text = readFileSync(
      join(import.meta.dirname, '../../../../manifests/chart/files/dashboard.json'),
      'utf8',
    );
    expect(names.length).toBeGreaterThan(3);
    expect(names.filter((name) => !text.includes(name))).toEqual([]);
  });

  test('count an error code from another version as an internal error', async () => {
    metrics.countOperation({ kind: 'rotate', outcome: 'failure', code: 'media/jellyfin', tookMs: 1_500 });
    const text = await metrics.read(leader);
    expect(text).toContain('chatelaine_errors_total{code="internal"} 1');
    expect(text).not.toContain('jellyfin');
  });
});
