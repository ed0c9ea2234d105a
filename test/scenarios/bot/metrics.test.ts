import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { freePort } from '../../../playground/free-port.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { errorCodes } from '../../../src/core/errors.ts';
import { vaultFaultCauses } from '../../../src/core/ports/vault-health.ts';
import { workKinds } from '../../../src/workflows/todo/kinds.ts';
import { type BotWorld, startBotWorld, startReplicaOf } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { fetchOnce } from '../../support/fetch-once.ts';
import { parseMetrics, type Sample } from '../../support/parse-metrics.ts';
import { waitFor } from '../../support/until.ts';
import { ask } from './ask.ts';
import { secretValues } from './everywhere.ts';
import { findLeaks } from './find-leaks.ts';

let world: BotWorld;
let port: number;
let web: object;

async function webOnFreePorts() {
  const ports = [await freePort(), await freePort()] as const;
  return { port: ports[1], web: { port: ports[0], metrics: { port: ports[1] } } };
}

/** These are overdue from the start, because they are only counted every five minutes. */
const everyDay = { 'chatelaine-every': 'secret-key=1d' };

beforeAll(async () => {
  ({ port, web } = await webOnFreePorts());
  world = await startBotWorld({
    // Snapshots are checked once a minute.
    clock: fastClock(40),
    vaultSeed: homelab.map((each) => (each.path === 'home/homarr' ? { ...each, custom: everyDay } : each)),
    git: { pollSeconds: 10 },
    limits: { syncSeconds: 2 },
    configuration: {
      operations: { leaseSeconds: 60 },
      alerts: { channel: channels.media, pollSeconds: 5, calmSeconds: 60, failingSeconds: 3600 },
      web,
    },
  });
});

afterAll(() => world.close());

async function scrape(from = port): Promise<string> {
  const response = await fetchOnce(`http://127.0.0.1:${from}/metrics`);
  expect(response.status).toBe(200);
  expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
  return response.text();
}

async function samples(from = port): Promise<readonly Sample[]> {
  return parseMetrics(await scrape(from)).samples;
}

/** `chatelaine_errors_total{code="frozen"}`; undefined if the metric has no such value. */
async function value(series: string, from = port): Promise<number | undefined> {
  return (await samples(from)).find((each) => each.series === series)?.value;
}

async function becomes(series: string, wanted: number | undefined, from = port): Promise<void> {
  const holds = async (): Promise<boolean> => (await value(series, from)) === wanted;
  await waitFor(holds, `${series} to be ${wanted}`, 25_000);
}

const rotations = (outcome: string): string =>
  `chatelaine_operations_total{kind="rotate",outcome="${outcome}"}`;

describe('metrics', () => {
  test('count a rotation and its verification time', async () => {
    expect(await value(rotations('success'))).toBe(0);
    await ask(world, '/secret rotate media/jellyfin');
    await becomes('chatelaine_commands_total{command="secret rotate",outcome="success"}', 1);
    expect(await value(rotations('success'))).toBe(1);
    expect(await value('chatelaine_operation_duration_seconds_count{kind="rotate"}')).toBe(1);
    expect(await value('chatelaine_proof_seconds_count')).toBe(1);
    const [proof, whole] = [
      await value('chatelaine_proof_seconds_sum'),
      await value('chatelaine_operation_duration_seconds_sum{kind="rotate"}'),
    ];
    expect(proof).toBeGreaterThan(0);
    expect(proof).toBeLessThanOrEqual(whole ?? 0);
  });

  test('count an unverified rotation without recording a time', async () => {
    world.kubernetes.faults.frozenExternalSecrets.add('media/jellyfin');
    await ask(world, '/secret rotate media/jellyfin');
    world.kubernetes.faults.frozenExternalSecrets.delete('media/jellyfin');
    await becomes(rotations('warning'), 1);
    expect(await value('chatelaine_proof_seconds_count')).toBe(1);
  });

  test('count refusals by their code', async () => {
    await ask(world, '/secret rotate media/jellyfin', { as: people.viewer });
    await becomes('chatelaine_errors_total{code="not-permitted"}', 1);
    expect(await value('chatelaine_commands_total{command="secret rotate",outcome="failure"}')).toBe(1);
  });

  test('report freezes, pull requests, snapshots, and overdue or failing secrets', async () => {
    await becomes('chatelaine_frozen', 0);
    await ask(world, '/secret freeze media --reason drill');
    await becomes('chatelaine_frozen', 1);
    await ask(world, '/secret thaw media');
    await becomes('chatelaine_frozen', 0);
    await ask(world, '/secret new media/overseerr api-key --category application');
    await becomes('chatelaine_proposals_waiting', 1);
    const before = Date.now() / 1000;
    await ask(world, '/vault snapshot');
    await waitFor(
      async () => ((await value('chatelaine_last_good_snapshot_timestamp_seconds')) ?? 0) >= before - 1,
      'the snapshot',
      30_000,
    );
    expect(await value('chatelaine_snapshots_missing')).toBe(0);
    await becomes('chatelaine_secrets_overdue', 1);
    const failing = (await value('chatelaine_externalsecrets_failing')) ?? Number.NaN;
    world.kubernetes.put(externalSecretOf('nowhere'));
    await becomes('chatelaine_externalsecrets_failing', failing + 1);
  });

  test('report sealed nodes and Vault availability', async () => {
    await becomes('chatelaine_vault_serving', 1);
    world.vault.seal('vault-1');
    await becomes('chatelaine_vault_replica_sealed{replica="vault-1"}', 1);
    expect(await value('chatelaine_vault_replica_sealed{replica="vault-0"}')).toBe(0);
    expect(await value('chatelaine_vault_serving')).toBe(1);
    world.vault.seal('vault-0');
    world.vault.seal('vault-2');
    await becomes('chatelaine_vault_serving', 0);
    for (const { name } of world.vault.replicas) world.vault.unseal(name);
    await becomes('chatelaine_vault_serving', 1);
  });

  test('contain no secret values or names', async () => {
    const text = await scrape();
    const values = secretValues(world);
    expect(values.length).toBeGreaterThan(10);
    expect(findLeaks(values, [{ at: 'metrics', text }])).toEqual([]);
    const known: Readonly<Record<string, readonly string[]>> = {
      command: commands.map(({ name }) => name),
      kind: [
        ...workKinds,
        'rotate',
        'renew',
        'sync',
        'set',
        'set-by-hand',
        'first-values',
        'move-in',
        'staged',
        'snapshot',
        'access',
        'propose',
        'apply',
        'rotate-many',
        'rotate-role',
        'replace-file',
        'rotate-user',
        'switch-login',
        'rotate-credential',
        'revoke',
        'restore',
        'rollback',
      ],
      outcome: ['success', 'warning', 'failure', 'info', 'working', 'waiting'],
      code: errorCodes,
      vault: ['vault'],
      cause: vaultFaultCauses,
      problem: [
        'controller-down',
        'webhook-down',
        'webhook-failing',
        'unwatched',
        'overdue',
        'store-not-ready',
        'certificate-expiring',
      ],
      replica: world.vault.replicas.map(({ name }) => name),
    };
    const odd = (await samples())
      .flatMap(({ labels }) => Object.entries(labels))
      .filter(([name, label]) => name !== 'le' && known[name]?.includes(label) !== true);
    expect(odd).toEqual([]);
  });

  test('that only the leader knows are exported only by the leader', async () => {
    const other = await webOnFreePorts();
    const replica = await startReplicaOf(world, { configuration: { web: other.web } });
    await becomes('chatelaine_ready', 1, other.port);
    expect(await value('chatelaine_leader', other.port)).toBe(0);
    expect(leadersOwn(await samples(other.port))).toEqual([]);
    expect(new Set(leadersOwn(await samples())).size).toBe(11);
    // Another pod becomes the leader.
    const [lease] = world.kubernetes.objects('Lease').filter(({ metadata }) => metadata.name === 'leader');
    const spec = { ...(lease?.['spec'] as object), holderIdentity: 'somebody-else' };
    world.kubernetes.put({ ...lease, spec } as never);
    let after: readonly Sample[] = [];
    const follows = async (): Promise<boolean> => {
      after = await samples();
      return after.some(({ series, value: leads }) => series === 'chatelaine_leader' && leads === 0);
    };
    await waitFor(follows, 'the leader to follow', 30_000);
    expect(leadersOwn(after)).toEqual([]);
    await replica.close();
  });
});

function leadersOwn(seen: readonly Sample[]): readonly string[] {
  const pattern =
    /_(?:sealed|serving|failing|overdue|items|frozen|waiting|missing|problems|timestamp_seconds)$/;
  return seen.map(({ name }) => name).filter((name) => pattern.test(name));
}

function externalSecretOf(path: string) {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace: 'media', name: path },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      target: { name: path },
      data: [{ secretKey: 'key', remoteRef: { key: `kv/data/${path}`, property: 'key' } }],
    },
  };
}

test('a revoked bot token sets its gauge', async () => {
  const other = await webOnFreePorts();
  const own = await startBotWorld({ configuration: { web: other.web } });
  try {
    expect(await value('chatelaine_slack_token_rejected', other.port)).toBe(0);
    for (const method of ['users.info', 'chat.postMessage', 'chat.postEphemeral', 'conversations.open'])
      own.slack.faults.failing[method] = 'token_revoked';
    await own.slack.say({ user: people.viewer, channel: channels.media, text: '/secret list' });
    await becomes('chatelaine_slack_token_rejected', 1, other.port);
  } finally {
    await own.close();
  }
});
