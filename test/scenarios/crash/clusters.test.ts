/** Kills the bot after each write of a rotation across two clusters. Another bot must finish the rotation, once. */

import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type ClustersWorld,
  type FleetShape,
  startClustersWorld,
} from '../../../playground/clusters/world.ts';
import type { Received } from '../../../playground/http-stand-in.ts';
import type { KubeObject } from '../../../playground/kubernetes/api/kube-object.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { ClusterLog } from '../../load/storm/cluster-log.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { type AppState, appState, clustersOf } from '../../support/fleet-world.ts';
import { waitFor } from '../../support/until.ts';
import { type KillableBot, startHere } from './killable-bot.ts';

const patienceMs = 60_000;

/** Whether a request changes something that the next bot will find. */
function isWrite({ server, method, url, body }: Received): boolean {
  if (server === 'slack') return /\/chat\.(?:postMessage|update)$/.test(url);
  if (method === 'GET' || url.includes('dryRun')) return false;
  if (url.includes('/leases')) return /(?:"|\/)(?:op|lock)-/.test(url + body);
  return /\/kv\/|\/externalsecrets\/|\/deployments\//.test(url);
}

/** Kills the running bot after a chosen write, and drops all its requests until it is dead. */
class Trap {
  botToKill: KillableBot | undefined;
  /** The writes since `arm`, each named by its kind and its number among that kind: `vault PATCH kv/data #1`. */
  writes: string[] = [];
  hasFired = false;
  #point: string | undefined;
  #death: Promise<void> | undefined;

  arm(point?: string): void {
    this.#point = point;
    this.writes = [];
    this.hasFired = false;
  }

  readonly gate = (moment: 'received' | 'done', request: Received): void => {
    if (moment === 'done' && !this.hasFired && isWrite(request)) this.#record(request);
    if (this.#death !== undefined) throw new Error('the connection is gone');
  };

  #record({ server, method, url }: Received): void {
    const kind = `${server} ${method} ${/kv\/\w+|externalsecrets|deployments|leases|chat\.\w+/.exec(url)?.[0]} #`;
    const name = `${kind}${this.writes.filter((each) => each.startsWith(kind)).length + 1}`;
    this.writes.push(name);
    if (name !== this.#point) return;
    this.hasFired = true;
    this.#death = this.botToKill?.kill();
  }

  async untilDead(): Promise<void> {
    await this.#death;
    this.#death = undefined;
  }
}

function leasesOf({ kubernetes }: ClustersWorld, prefix: string): readonly KubeObject[] {
  return kubernetes.objects('Lease').filter(({ metadata }) => metadata.name.startsWith(prefix));
}

function openJournals(world: ClustersWorld): readonly KubeObject[] {
  return leasesOf(world, 'op-').filter(
    ({ metadata }) => !metadata.annotations?.['chatelaine.dev/record']?.includes('"phase":"closed"'),
  );
}

/** Lets the next bot take over at once. kill-process.test.ts waits for the Leases to expire instead. */
function expireLeases(world: ClustersWorld): void {
  for (const lease of [...openJournals(world), ...leasesOf(world, 'leader')])
    world.kubernetes.put({ ...lease, spec: { ...lease.spec, holderIdentity: '' } });
}

/** The titles of the messages since index `from` that are no longer in progress. */
function results({ slack }: ClustersWorld, from: number): readonly string[] {
  return slack.history
    .slice(from)
    .filter(({ notice, threadTs, deleted }) => notice === undefined && threadTs === undefined && !deleted)
    .map(({ versions }) => versions.at(-1)?.text ?? '')
    .filter((text) => !text.startsWith('🔄'));
}

function afterOneRotation({ version = 0, restarts }: AppState): AppState {
  return { version: version + 1, synced: true, restarts: restarts + 1 };
}

async function startWorld(shape: FleetShape, trap: Trap): Promise<ClustersWorld> {
  const world = await startClustersWorld({
    slackClock: fastClock(1),
    shape,
    gate: trap.gate,
    rateLimits: false,
    timing: { reconcileMs: 10, spreadMs: 5, rolloutMs: 50, reloaderMs: 20 },
    configuration: {
      limits: {
        pauseSeconds: 0,
        rotationsPerDay: 50,
        syncSeconds: 60,
        rolloutSeconds: 60,
        settleSeconds: 0,
        watchSeconds: 0,
      },
      alerts: undefined,
    },
  });
  onTestFinished(async () => {
    trap.arm();
    await trap.botToKill?.kill();
    await world.close();
  });
  // The bot limits the daily rotations of a path by the number of versions that Vault keeps.
  for (const { vault } of Object.values(clustersOf(world))) {
    const headers = { 'x-vault-token': vault.rootToken };
    await fetch(`${vault.url}/v1/kv/metadata/media/jellyfin`, {
      method: 'POST',
      headers,
      body: '{"max_versions":500}',
    });
  }
  return world;
}

async function startBot(world: ClustersWorld, trap: Trap): Promise<void> {
  trap.botToKill = await startHere(world);
  await waitFor(() => world.slack.connections >= 2, 'the bot to connect', patienceMs);
}

/** Rotates, with a crash after the write `point`. Returns the results, once all work has ended. */
async function rotateAndCrash(world: ClustersWorld, trap: Trap, point?: string): Promise<readonly string[]> {
  const from = world.slack.history.length;
  const hasEnded = (): boolean => results(world, from).length > 0 && openJournals(world).length === 0;
  trap.arm(point);
  const text = '/secret rotate media/jellyfin api-key';
  // Slack waits three seconds for a bot that died before it acknowledged.
  void world.slack.say({ user: people.admin, channel: channels.platform, text });
  await waitFor(() => trap.hasFired || hasEnded(), 'the crash', patienceMs);
  if (trap.hasFired) {
    await trap.untilDead();
    expireLeases(world);
    await startBot(world, trap);
    await waitFor(hasEnded, `the result after ${point}`, patienceMs);
  }
  return results(world, from);
}

describe('a rotation across two clusters', () => {
  it.for(['shared-vault', 'vault-per-cluster'] as const)(
    'survives a crash after each of its writes: %s',
    { timeout: 600_000 },
    async (shape) => {
      const trap = new Trap();
      const world = await startWorld(shape, trap);
      const { staging, production } = clustersOf(world);
      const [inStaging, inProduction] = [staging, production].map(({ kubernetes }) =>
        ClusterLog.of(kubernetes),
      );
      await startBot(world, trap);
      await rotateAndCrash(world, trap);
      // The number of journal saves and message edits depends on timing, so a later run may lack a few of these.
      const points = trap.writes;
      const crashedAt: string[] = [];
      for (const point of points) {
        const before = [appState(staging), appState(production)];
        const from = world.slack.history.length;
        const titles = await rotateAndCrash(world, trap, point);
        const context = `after ${point}: ${titles.join('\n')}`;
        if (trap.hasFired) crashedAt.push(point);

        // If the bot dies before it records a version, the next one can't know who wrote it.
        const isUnsure = JSON.stringify(world.slack.history.slice(from)).includes(
          'someone else may have written it',
        );
        if (point.includes('kv/data')) expect(isUnsure, context).toBe(true);
        expect([...new Set(titles)].map(stateOf), context).toEqual([isUnsure ? 'warning' : 'success']);
        const expected = before.map(afterOneRotation);
        const after = [appState(staging), appState(production)];
        // An unverified rotation in staging's own Vault stops the operation before production.
        const hasStopped =
          isUnsure && shape === 'vault-per-cluster' && after[1]?.version === before[1]?.version;
        expect(after, context).toEqual(hasStopped ? [expected[0], before[1]] : expected);
        expect(leasesOf(world, 'lock-'), context).toEqual([]);
        const stagingReadyAt = inStaging?.restarts.at(-1)?.readyAt ?? Number.POSITIVE_INFINITY;
        if (!hasStopped)
          expect(inProduction?.restarts.at(-1)?.at, context).toBeGreaterThanOrEqual(stagingReadyAt);
      }
      expect(crashedAt).toEqual(
        expect.arrayContaining([
          'kubernetes POST leases #1',
          `${shape === 'shared-vault' ? 'vault' : 'vault-staging'} PATCH kv/data #1`,
          'kubernetes-staging PATCH externalsecrets #1',
          'kubernetes-staging PATCH deployments #1',
          'vault PATCH kv/data #1',
          'kubernetes PATCH externalsecrets #1',
          'kubernetes PATCH deployments #1',
        ]),
      );
    },
  );
});
