import { describe, expect, test } from 'vitest';
import type { RaftStatus } from '../../../../../src/core/ports/vault.ts';
import { isoTime, newIncident } from '../../../../../src/workflows/health/incident.ts';
import { restartRecord } from '../../../../../src/workflows/health/restarts.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { mediaPerson, openHarness, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { putSigned } from '../../../../support/records.ts';

/** In the harness, security/dex fails. */
function openHealthyHarness() {
  const harness = openHarness();
  harness.cluster.external.delete('security/dex');
  return harness;
}

describe('vault status', () => {
  test('shows each node, the login and the stores', async () => {
    const harness = openHealthyHarness();
    harness.cluster.pointing = [
      {
        kind: 'ClusterSecretStore',
        name: 'vault',
        ready: { status: 'True', reason: 'Valid', message: 'store validated' },
      },
    ];
    harness.vault.seen = [
      ...harness.vault.seen,
      {
        name: 'vault-2',
        address: 'http://vault-2:8200',
        state: 'sealed',
        unseal: { given: 1, needed: 3, of: 5 },
      },
    ];
    expect(shownText(await harness.ask('vault status'))).toMatchInlineSnapshot(`
      "▲ vault-2 is sealed, but Vault is still serving secrets
        bao operator unseal -address=http://vault-2:8200
        2 key holders must each run this command to unseal vault-2.
        Replica  State                 Raft
        vault-0  active                leader
        vault-1  standby               2 behind
        vault-2  sealed (1 of 3 keys)
        Login: as kubernetes, role chatelaine
        Raft: 2 peers, 2 voters; can’t tolerate a node failure
        ClusterSecretStore vault is Ready. It is used by 7 ExternalSecrets
        7 ExternalSecrets overdue for a sync
        Versions: 2.3.1
        How to unseal: /vault unseal
        Request ID
      "
    `);
  });

  test.each([
    [1, 'info', 'Vault is up, but vault-0 keeps restarting'],
    [25, 'success', 'Vault is up'],
  ])('is no warning %i hours after the last restart of a loop', async (hours, state, title) => {
    const harness = openHealthyHarness();
    const at = Date.now() - hours * 3_600_000;
    const loop = { ...newIncident(1, at), node: 'vault-0', at: isoTime(at), restarts: 3 };
    const { name } = restartRecord;
    putSigned(harness.leases, name, name, { last: 1, incidents: [loop], restarts: [] });
    expect(await harness.ask('vault status')).toMatchObject({ state, title });
  });

  test.each([
    ['has synced before', '2026-01-01T00:00:00Z', 'info'],
    ['is new', undefined, 'success'],
  ])('names a failing ExternalSecret that %s', async (_, refreshTime, state) => {
    const harness = openHealthyHarness();
    const ready = { status: 'False', reason: 'SecretSyncedError', message: '' };
    harness.cluster.add(
      externalSecret('media/denied', ['a#b'], { ready, refreshTime, syncedResourceVersion: undefined }),
    );
    const card = await harness.ask('vault status');
    expect(card.state).toBe(state);
    expect(shownText(card)).toContain('Failing: media/denied');
  });

  test('names no ExternalSecret whose path the user’s grant leaves out', async () => {
    const harness = openHealthyHarness();
    const ready = { status: 'False', reason: 'SecretSyncedError', message: '' };
    const refreshTime = isoTime(Date.now());
    harness.cluster.add(
      externalSecret('media/own', ['media/own#key'], { ready }),
      externalSecret('media/hidden', ['other/a#key'], { ready }),
      externalSecret('media/hidden-due', ['other/b#key'], { refreshTime }),
    );
    const text = shownText(await harness.ask('vault status', mediaPerson));
    expect(text).toContain('Failing: media/own');
    expect(text).not.toContain('hidden');
  });

  test.each([
    ['answers', /Chatelaine can’t log in.*token reviewer/s],
    ['fails', /can’t check the cluster.*can’t use that server either/s],
  ])('explains a refused login and a broken watch while the API server %s', async (apiServer, words) => {
    const harness = openHealthyHarness();
    harness.vault.fault = async () => ({ cause: 'login-refused', why: 'permission denied' });
    harness.cluster.problems = ['ExternalSecrets: forbidden'];
    if (apiServer === 'fails') harness.leases.get = () => Promise.reject(fault('kubernetes-unreachable'));
    expect(shownText(await harness.ask('vault status'))).toMatch(words);
  });

  test('names the setting to change for an unreachable node that Raft doesn’t list', async () => {
    const harness = openHealthyHarness();
    const node = { name: 'vault-2', address: 'http://vault-2:8200', state: 'unreachable' };
    harness.vault.seen = [...harness.vault.seen, node];
    expect(shownText(await harness.ask('vault status'))).toMatch(
      /vault-2 is not in.*delete it from .?vault\.replicas/,
    );
  });

  test('succeeds if all nodes are healthy, and fails if none is active', async () => {
    const harness = openHealthyHarness();
    expect((await harness.ask('vault status')).state).toBe('success');
    harness.vault.seen = harness.vault.seen.map((each) => ({
      ...each,
      state: 'unreachable',
      why: 'refused',
    }));
    const card = await harness.ask('vault status');
    expect(card.state).toBe('failure');
    expect(card.title).toBe('Vault can’t be reached');
    expect(shownText(card)).toContain('vault-0 can’t be reached at http://vault-0:8200: refused.');
    expect(wordsOf(card)).toContain(
      'If External Secrets can’t reach Vault either, no secrets can be synced.',
    );
  });

  test.each<[what: string, raft: RaftStatus, words: string]>([
    [
      'a peer that lags',
      {
        state: 'known',
        mayLose: 0,
        peers: [
          { name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0 },
          { name: 'vault-1', role: 'voter', healthy: false, entriesBehind: 5_200, lastContactMs: 12_300 },
        ],
      },
      'vault-1 is unhealthy, and may be sealed, down or cut off. It is 5200 Raft entries behind the leader. Its last contact with the leader was 12.3 s ago.',
    ],
    [
      'a peer that lost its vote',
      {
        state: 'known',
        mayLose: 0,
        peers: [
          { name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0 },
          { name: 'vault-1', role: 'non-voter', healthy: true, entriesBehind: 0 },
        ],
      },
      'vault-1 is not a Raft voter.',
    ],
    [
      'a replica that is no peer',
      {
        state: 'known',
        mayLose: 0,
        peers: [{ name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0 }],
      },
      'vault-1 is unsealed, but is not a Raft peer. It must rejoin the cluster.',
    ],
  ])('%s is a warning', async (_what, raft, words) => {
    const harness = openHealthyHarness();
    harness.vault.raftView = raft;
    const card = await harness.ask('vault status');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain(words);
  });

  test.each([
    ['only Raft shows it', [], 'vault-1 is unhealthy, and may be sealed, down or cut off.'],
    [
      'it answers',
      [{ name: 'vault-1', address: 'http://vault-1:8200', state: 'sealed' }],
      'vault-1 is sealed',
    ],
  ] as const)('doesn’t call a sealed standby up to date or behind if %s', async (_, others, words) => {
    const harness = openHealthyHarness();
    harness.vault.seen = [...harness.vault.seen.slice(0, 1), ...others];
    harness.vault.raftView = {
      state: 'known',
      mayLose: 0,
      peers: [
        { name: 'vault-0', role: 'leader', healthy: true, entriesBehind: 0 },
        { name: 'vault-1', role: 'voter', healthy: false, entriesBehind: 0 },
      ],
    };
    const card = await harness.ask('vault status');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain(words);
    expect(shownText(card)).not.toMatch(/behind|up to date/);
    expect(shownText(card).includes('may be sealed')).toBe(others.length === 0);
  });

  test('mentions unknown peers without a warning', async () => {
    const harness = openHealthyHarness();
    harness.vault.raftView = { state: 'unknown', why: 'Vault’s storage is not Raft' };
    const card = await harness.ask('vault status');
    expect(card.state).toBe('success');
    expect(shownText(card)).toContain('unknown: Vault’s storage is not Raft');
  });

  test('ignores Raft IDs that differ from the node names', async () => {
    const harness = openHealthyHarness();
    harness.vault.raftView = {
      state: 'known',
      mayLose: 1,
      peers: [{ name: '0b6f7e2a', role: 'leader', healthy: true, entriesBehind: 0 }],
    };
    expect((await harness.ask('vault status')).state).toBe('success');
  });

  test('reports a failed login and a broken watch', async () => {
    const harness = openHealthyHarness();
    harness.vault.login = {
      state: 'failing',
      method: 'kubernetes',
      role: 'chatelaine',
      why: 'permission denied',
    };
    harness.cluster.problems = ['ExternalSecrets: forbidden'];
    const card = await harness.ask('vault status');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('failing (kubernetes, role chatelaine): permission denied');
    expect(wordsOf(card)).toContain('ExternalSecrets: forbidden');
  });
});

test('isn’t green while Raft has a member that the configuration doesn’t list', async () => {
  const harness = openHealthyHarness();
  harness.vault.seen = [{ ...harness.vault.seen[0], address: 'http://vault-0.vault-internal:8200' }];
  const card = await harness.ask('vault status');
  expect(card).toMatchObject({
    state: 'warning',
    title: 'Vault is up, but vault-1 isn’t in the bot’s list of Vault nodes',
  });
  expect(wordsOf(card)).toContain('add to vault.replicas: { name: vault-1');
});
