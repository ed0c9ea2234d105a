import pLimit from 'p-limit';
import { describe, expect, it } from 'vitest';
import type { Received } from '../../../playground/http-stand-in.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { startWorld } from '../../../playground/world.ts';
import type { Bot } from '../../../src/app.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { waitFor } from '../../support/until.ts';
import { type KillableBot, startAsProcess, startHere } from './killable-bot.ts';

/** One side effect of a rotation, as the servers see it. */
interface Effect {
  readonly name: string;
  readonly is: (received: Received) => boolean;
}

const isLease = (received: Received, method: string): boolean =>
  received.server === 'kubernetes' && received.method === method && received.url.includes('/leases');

const effects: readonly Effect[] = [
  { name: 'the journal is begun', is: (each) => isLease(each, 'POST') && each.body.includes('"op-') },
  { name: 'the lock is taken', is: (each) => isLease(each, 'POST') && each.body.includes('"lock-') },
  {
    name: 'the card is posted',
    is: (each) => each.server === 'slack' && each.url.endsWith('/chat.postMessage'),
  },
  { name: 'the intent is journalled', is: (each) => isLease(each, 'PUT') && each.body.includes('intended') },
  {
    name: 'the version is written',
    is: (each) => each.method === 'PATCH' && each.url.startsWith('/v1/kv/data/'),
  },
  {
    name: 'the version is journalled',
    is: (each) => isLease(each, 'PUT') && /state\\?":\\?"written/.test(each.body),
  },
  {
    name: 'its author is recorded',
    is: (each) => each.method === 'PATCH' && each.url.startsWith('/v1/kv/metadata/'),
  },
  {
    name: 'External Secrets is asked',
    is: (each) =>
      each.method === 'PATCH' && each.url.includes('/externalsecrets/') && !each.url.includes('dryRun'),
  },
  {
    name: 'the workload is restarted',
    is: (each) =>
      each.method === 'PATCH' && each.url.includes('/deployments/') && !each.url.includes('dryRun'),
  },
  {
    name: 'the end is journalled',
    is: (each) => isLease(each, 'PUT') && /phase\\?":\\?"ended/.test(each.body),
  },
  { name: 'the lock is released', is: (each) => isLease(each, 'DELETE') },
  {
    name: 'the last card is shown',
    is: (each) =>
      each.server === 'slack' && each.url.endsWith('/chat.update') && /is(?: |%20|\+)live/.test(each.body),
  },
];

/**
 * Kills the bot before the first effect and after each one. Dying before an effect is equivalent to dying
 * after the previous one. test/unit/engine/crash-everywhere covers both sides of every call.
 */
const points = effects.flatMap((effect, index) => [
  ...(index === 0 ? [{ effect, moment: 'received' as const, when: 'before' }] : []),
  { effect, moment: 'done' as const, when: 'after' },
]);

/** Each case has its own world, and they all need a few seconds to respond. */
const atOnce = pLimit(4);

describe('a bot that is killed', () => {
  it.concurrent.each(points.map((point) => ({ ...point, name: point.effect.name })))(
    '$when $name: another bot finishes the operation exactly once',
    (point) => atOnce(() => killAt(point)),
    300_000,
  );
});

async function killAt({ effect, moment }: (typeof points)[number]): Promise<void> {
  const trap: { botToKill?: KillableBot; death?: Promise<void>; isCut: boolean } = { isCut: false };
  const world = await startWorld({
    slackClock: fastClock(1),
    rateLimits: false,
    timing: { reconcileMs: 20, spreadMs: 5, rolloutMs: 100, reloaderMs: 20 },
    configuration: {
      operations: { leaseSeconds: 2 },
      limits: { pauseSeconds: 0, syncSeconds: 20, rolloutSeconds: 20, settleSeconds: 0, watchSeconds: 0 },
      log: { level: 'info' },
      // Alert messages would distort the message count.
      alerts: undefined,
    },
    async gate(when, received) {
      if (
        trap.botToKill !== undefined &&
        trap.death === undefined &&
        when === moment &&
        effect.is(received)
      ) {
        trap.isCut = true;
        trap.death = trap.botToKill.kill();
      }
      if (trap.isCut) throw new Error('the connection is gone');
    },
  });
  // Use SIGKILL at the most critical point. test/real/shared-cluster/crash always uses it.
  const unknown = effect.name === 'the version is written';
  const first = await (unknown ? startAsProcess : startHere)(world);
  let second: Bot | undefined;
  try {
    const before = world.vault.read('media/jellyfin');
    await waitFor(() => world.slack.connections >= 2, 'the first bot to connect', 120_000);
    trap.botToKill = first;
    await world.slack.say({
      user: people.admin,
      channel: channels.platform,
      text: '/secret rotate media/jellyfin api-key',
    });
    await waitFor(() => trap.isCut, 'the crash', 120_000);
    await trap.death;
    trap.isCut = false;
    // The second bot runs in this process, and shares only the servers' state with the first.
    second = await startReplicaOf(world, { configuration: { operations: { leaseSeconds: 10 } } });
    const lastCards = (): readonly string[] =>
      world.slack.history
        // Slack notifies the user if a pod dies before acknowledging.
        .filter(({ notice }) => notice === undefined)
        .map(({ versions }) => versions.at(-1)?.text ?? '')
        .filter((text) => !text.startsWith('🔄'));
    const neverBegan = effect.name === 'the journal is begun' && moment === 'received';
    if (neverBegan) {
      await waitFor(() => second?.problems().length === 0, 'the second bot to be ready', 120_000);
      expect(world.vault.read('media/jellyfin')?.version).toBe(before?.version);
      return;
    }
    await waitFor(() => lastCards().length > 0, 'the last card', 120_000);
    await waitFor(
      () => journals(world).every((text) => text.includes('"phase":"closed"')),
      'the journal to be closed',
      120_000,
    );
    const [card = '', ...more] = lastCards();
    expect(more).toEqual([]);
    expect(card).toContain('Version 8 is live in home/homarr and media/jellyfin. Restarted media/jellyfin.');
    // There is exactly one new version. If its writer died before recording it, the message says so.
    const after = world.vault.read('media/jellyfin');
    expect(after?.version).toBe(8);
    const told = JSON.stringify(world.slack.history).includes('someone else may have written it');
    expect(told).toBe(unknown);
    expect(card.startsWith(unknown ? '🟠' : '✅')).toBe(true);
    const value = String(after?.data['api-key']);
    expect(world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key')).toBe(value);
    expect(
      world.kubernetes.objects('Lease').filter(({ metadata }) => metadata.name?.startsWith('lock-')),
    ).toEqual([]);
  } finally {
    await Promise.all([trap.death ?? first.kill(), second?.close()]);
    await world.close();
  }
}

function journals(world: {
  readonly kubernetes: {
    objects(kind: string): readonly {
      readonly metadata: { readonly name?: string; readonly annotations?: Readonly<Record<string, string>> };
    }[];
  };
}): readonly string[] {
  return world.kubernetes
    .objects('Lease')
    .filter(({ metadata }) => metadata.name?.startsWith('op-'))
    .flatMap(({ metadata }) => metadata.annotations?.['chatelaine.dev/record'] ?? []);
}
