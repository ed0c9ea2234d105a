import { describe, expect, test } from 'vitest';
import { KeyName, VaultPath } from '../../../../../src/core/names/names.ts';
import type { SecretSync, SyncTicket } from '../../../../../src/core/ports/secret-sync.ts';
import { reasonSaying } from '../../../../support/reasons.ts';
import { call, codeOf, fault, manifest, name, startCluster, until } from '../../cluster.ts';

const jellyfin = name('media/jellyfin');

async function marked(secretSync: SecretSync, of = jellyfin, mark = 'op-1'): Promise<SyncTicket> {
  return secretSync.forceSync(of, mark, call());
}

describe('a sync', () => {
  test('is requested with one annotation, and verified by the resulting status', async () => {
    const { adapter, standIn, vault, received } = await startCluster({
      objects: [manifest('media/jellyfin')],
    });
    vault.write('media/jellyfin', { 'api-key': 'two' });
    const ticket = await marked(adapter.secretSync);
    expect(ticket.expected).not.toBe(ticket.before);
    expect(await adapter.secretSync.awaitSync(ticket, call())).toEqual({ state: 'live' });
    expect(standIn.secretValue('media', 'jellyfin', 'api-key')).toBe('two');
    const status = standIn.object('ExternalSecret', 'media', 'jellyfin')?.status as {
      syncedResourceVersion: string;
    };
    expect(status.syncedResourceVersion).toBe(ticket.expected);
    const patches = received.filter((each) => each.method === 'PATCH' && !each.url.includes('dryRun=All'));
    expect(patches).toHaveLength(1);
    const [patch] = patches;
    expect(patch?.url).toContain('fieldManager=chatelaine');
    expect(patch?.headers['content-type']).toBe('application/merge-patch+json');
    expect(patch?.headers['user-agent']).toBe('chatelaine/1.2.3 request/7f3a9c01 actor/U024BE7LH');
    const body = JSON.parse(patch?.body ?? '') as { metadata: { resourceVersion: string } };
    expect(body).toEqual({
      metadata: { resourceVersion: body.metadata.resourceVersion, annotations: { 'force-sync': 'op-1' } },
    });
  });

  test('is requested once per marker, and the current status resolves its ticket', async () => {
    const { adapter, received } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const first = await marked(adapter.secretSync);
    expect(await adapter.secretSync.awaitSync(first, call())).toEqual({ state: 'live' });
    const patches = () =>
      received.filter((each) => each.method === 'PATCH' && !each.url.includes('dryRun')).length;
    expect(patches()).toBe(1);
    const second = await marked(adapter.secretSync);
    expect(patches()).toBe(1);
    expect(await adapter.secretSync.awaitSync(second, call())).toEqual({ state: 'live' });
  });

  test('is retried after conflicts, and abandoned if another marker appears', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    await adapter.cluster.policyStatus('ExternalSecret', call());
    standIn.faults.conflict = 2;
    await marked(adapter.secretSync);
    expect(standIn.faults.conflict).toBe(0);
    standIn.faults.conflict = 100;
    expect(await codeOf(marked(adapter.secretSync, jellyfin, 'op-2'))).toBe('kubernetes-conflict');
    standIn.faults.conflict = 0;
    expect(standIn.object('ExternalSecret', 'media', 'jellyfin')?.metadata.annotations?.['force-sync']).toBe(
      'op-1',
    );
  });

  test('of a missing object is an error', async () => {
    const { adapter } = await startCluster({ objects: [manifest('media/jellyfin')] });
    expect(await codeOf(marked(adapter.secretSync, name('media/nothing')))).toBe('kubernetes-missing');
  });

  test('that fails is reported with its cause, after External Secrets has retried', async () => {
    const { adapter, standIn } = await startCluster({
      oldEvents: true,
      objects: [manifest('media/jellyfin')],
    });
    standIn.faults.storeDenied = true;
    const outcome = await adapter.secretSync.awaitSync(await marked(adapter.secretSync), call());
    expect(outcome).toMatchObject({
      state: 'failed',
      reason: reasonSaying('permission denied', 'role read access to kv/data/media/jellyfin'),
    });
  });

  test.each([
    ['a property that was renamed', { other: 'x' }, /required key is missing/, /correct its name/],
    ['a path that was deleted', undefined, /does not exist/, /correct its path/],
  ])('that fails for %s reports the cause', async (_words, values, message, likely) => {
    const { adapter, vault } = await startCluster({ oldEvents: true, objects: [manifest('media/jellyfin')] });
    if (values === undefined) vault.delete('media/jellyfin');
    else vault.write('media/jellyfin', values);
    const outcome = await adapter.secretSync.awaitSync(await marked(adapter.secretSync), call());
    expect(outcome).toMatchObject({
      state: 'failed',
      reason: reasonSaying(message, likely),
    });
  });

  test('that fails and then succeeds is live', async () => {
    const { adapter, standIn } = await startCluster({
      objects: [manifest('media/jellyfin')],
      options: { timing: { failureGraceMs: 5_000, fallbackPollMs: 50 } },
    });
    standIn.faults.storeDenied = true;
    const ticket = await marked(adapter.secretSync);
    const outcome = adapter.secretSync.awaitSync(ticket, call());
    await until(() => adapter.secretSync.externalSecret(jellyfin)?.ready.status === 'False', 'a failure');
    standIn.faults.storeDenied = false;
    expect(await outcome).toEqual({ state: 'live' });
  });

  /** Vault's one node is `during` for two polls, and then `after`. Reads succeed from the fourth poll. */
  async function syncDuringOutage(during: object, after: object) {
    let polls = 0;
    const replicas = async () => {
      polls += 1;
      standIn.faults.storeDenied = polls < 4;
      return [{ name: 'vault-0', address: '', product: 'hashicorp', ...(polls < 3 ? during : after) }];
    };
    const { adapter, standIn } = await startCluster({
      objects: [manifest('media/jellyfin')],
      options: { replication: { replicas }, timing: { failureGraceMs: 0, fallbackPollMs: 10 } },
    });
    standIn.faults.storeDenied = true;
    return adapter.secretSync.awaitSync(await marked(adapter.secretSync), call(20_000));
  }

  test.each([
    ['is unreachable', { state: 'unreachable' }],
    ['has no leader', { state: 'standby' }],
    ['is about to unseal itself', { state: 'sealed', unsealKey: 'transit key' }],
  ])('that fails while Vault %s is awaited, also once Vault is back', async (_what, node) => {
    expect(await syncDuringOutage(node, { state: 'active' })).toEqual({ state: 'live' });
  });

  test.each([
    ['sealed', 'vault-sealed'],
    ['active', 'read-failed'],
  ])('that fails while Vault is %s ends early', async (state, cause) => {
    expect(await syncDuringOutage({ state }, { state })).toMatchObject({
      state: 'failed',
      reason: { cause },
    });
  });

  test('that fails like the one before is recognised by its Events, because the status stays the same', async () => {
    const { adapter, standIn } = await startCluster({
      objects: [manifest('media/jellyfin')],
      standIn: { timing: { reconcileMs: 20, spreadMs: 0, backoffMs: 600 } },
    });
    standIn.faults.storeDenied = true;
    await marked(adapter.secretSync, jellyfin, 'op-0');
    await until(
      () => adapter.secretSync.externalSecret(jellyfin)?.ready.status === 'False',
      'the first failure',
    );
    const ticket = await marked(adapter.secretSync);
    expect(await adapter.secretSync.awaitSync(ticket, call())).toMatchObject({
      state: 'failed',
      reason: { code: 'sync-failed' },
    });
  });

  test('reports that Vault is sealed, if its Event says so', async () => {
    const { adapter, vault } = await startCluster({ oldEvents: true, objects: [manifest('media/jellyfin')] });
    vault.isSealed = true;
    const outcome = await adapter.secretSync.awaitSync(await marked(adapter.secretSync), call());
    expect(outcome).toMatchObject({
      state: 'failed',
      reason: reasonSaying(/sealed|store is not ready/),
    });
  });

  test('that External Secrets ignores is reported as late on timeout', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.frozenExternalSecrets.add('media/jellyfin');
    const ticket = await marked(adapter.secretSync);
    expect(await adapter.secretSync.awaitSync(ticket, call(300))).toEqual({
      state: 'late',
      reason: { code: 'not-synced-yet' },
    });
  });

  test('is not verified from a cache that predates the marker', async () => {
    const { adapter, standIn } = await startCluster({
      objects: [manifest('media/jellyfin')],
      options: { timing: { fallbackPollMs: 5_000 } },
    });
    standIn.faults.frozenExternalSecrets.add('media/jellyfin');
    const ticket = await marked(adapter.secretSync);
    const stale = { ...ticket, mark: 'another', before: 'something newer than the cache', expected: 'never' };
    expect(await adapter.secretSync.awaitSync(stale, call(150))).toMatchObject({ state: 'late' });
  });

  test('of an object that was deleted, or deleted and recreated, is gone', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.frozenExternalSecrets.add('media/jellyfin');
    const ticket = await marked(adapter.secretSync);
    expect(await adapter.secretSync.awaitSync({ ...ticket, uid: 'of its predecessor' }, call())).toEqual({
      state: 'gone',
    });
    const waiting = adapter.secretSync.awaitSync(ticket, call());
    standIn.remove('ExternalSecret', 'media', 'jellyfin');
    expect(await waiting).toEqual({ state: 'gone' });
  });

  test('throws the abort reason, unless it timed out', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    standIn.faults.frozenExternalSecrets.add('media/jellyfin');
    const ticket = await marked(adapter.secretSync);
    const stop = new AbortController();
    const waiting = adapter.secretSync.awaitSync(ticket, { ...call(), signal: stop.signal });
    stop.abort(fault('lease-lost'));
    expect(await codeOf(waiting)).toBe('lease-lost');
  });

  test.each([
    ['an immutable target', { target: { immutable: true } }, /immutable/],
    ['no Secret to create', { target: { creationPolicy: 'None' } }, /creationPolicy is None/],
    [
      'nothing to merge into',
      { target: { creationPolicy: 'Merge', name: 'absent' } },
      /target Secret doesn’t exist/,
    ],
    [
      'a pinned version',
      { data: [{ secretKey: 'k', remoteRef: { key: 'media/jellyfin', property: 'api-key', version: '1' } }] },
      /pinned to version 1 of kv\/media\/jellyfin/,
    ],
  ])('with %s is unverifiable', async (_words, spec, why) => {
    const { adapter } = await startCluster({ objects: [manifest('media/jellyfin', spec)] });
    const outcome = await adapter.secretSync.awaitSync(await marked(adapter.secretSync), call());
    expect(outcome).toEqual({ state: 'unverifiable', reason: reasonSaying(why) });
  });

  test.each([
    ['another path', 'media/other', 'api-key', 'live'],
    ['another key', 'media/jellyfin', 'other', 'live'],
    ['the written key', 'media/jellyfin', 'api-key', 'unverifiable'],
  ])('with a pin on %s ends as expected', async (_title, path, key, state) => {
    const remoteRef = { key: 'media/jellyfin', property: 'api-key', version: '1' };
    const { adapter } = await startCluster({
      objects: [manifest('media/jellyfin', { data: [{ secretKey: 'k', remoteRef }] })],
    });
    const ticket = await adapter.secretSync.forceSync(
      { ...jellyfin, write: { path: VaultPath.parse(path), keys: [KeyName.parse(key)] } },
      'op-1',
      call(),
    );
    expect(await adapter.secretSync.awaitSync(ticket, call())).toMatchObject({ state });
  });

  test('survives a broken watch by polling the API server', async () => {
    const { adapter, standIn } = await startCluster({ objects: [manifest('media/jellyfin')] });
    const ticket = await marked(adapter.secretSync);
    const outcome = adapter.secretSync.awaitSync(ticket, call());
    standIn.dropConnections();
    expect(await outcome).toEqual({ state: 'live' });
  });
});

test.each([
  ['creates its Secret', [], 'live'],
  [
    'finds a Secret',
    [{ apiVersion: 'v1', kind: 'Secret', metadata: jellyfin, data: { k: 'eA==' } }],
    'unverifiable',
  ],
])('the first sync of an immutable target that %s', async (_, secrets, state) => {
  const { adapter } = await startCluster({
    objects: [...secrets, manifest('media/jellyfin', { target: { immutable: true } })],
  });
  const ticket = { ...(await marked(adapter.secretSync)), before: '' };
  expect(await adapter.secretSync.awaitSync(ticket, call())).toMatchObject({ state });
});
