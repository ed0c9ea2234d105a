import { namesOf, showEntry } from '../../../../playground/text-client.ts';
import type { Replica } from '../../../real/servers/raft-vault.ts';
import { until } from '../../../real/servers/until.ts';
import { vaultCall } from '../../../real/support.ts';
import type { FigureName } from '../published.ts';
import { milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { pause } from '../start-child.ts';
import { median, percentile } from '../statistics.ts';
import { openWatchSite, type WatchSite } from './watch-site.ts';

const rounds = sampleSize(8, 2);
const sealed = 2_000;
const crashed = 6_000;
/** The default of `alerts.pollSeconds`. */
const pollMs = 1_500;

/**
 * Times the alert about a seal and a crash of the active Vault node, at the usual polling. Each round has its own servers,
 * because after a node's third outage the bot reports a restart loop, and no longer posts an alert at once.
 */
export async function measureDetection(): Promise<readonly Row[]> {
  const seals: number[] = [];
  const crashes: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const world = await openWatchSite();
    try {
      const bot = await world.site.start();
      await bot.ready;
      await until(async () => bot.output().includes('"msg":"leading"'), { what: 'the bot to lead' });
      // This lets the first poll finish, and spreads the samples over the polling interval.
      const wait = (): Promise<void> => pause(pollMs * (1 + round / rounds));
      await wait();
      const sealedNode = await world.vault.active();
      seals.push(await timeAlert(world, sealedNode, sealNow, 'is sealed'));
      await world.vault.unseal(sealedNode);
      await world.untilTold({ words: 'Recovery took' });
      await wait();
      crashes.push(await timeAlert(world, await world.vault.active(), killNow, 'can’t be reached'));
    } finally {
      await world.close();
    }
  }
  return [
    rowOf('a seal', seals, sealed, 'alert about a seal, s'),
    rowOf('a crash', crashes, crashed, 'alert about a crash, s'),
  ];
}

/** Takes the active node down, and resolves as soon as it is seen to be down. */
type Lose = (world: WatchSite, active: Replica) => Promise<void>;

/** Returns the milliseconds until the next alert. Throws unless it says that the node is in this state. */
async function timeAlert(world: WatchSite, active: Replica, lose: Lose, state: string): Promise<number> {
  const before = world.alerts().length;
  await lose(world, active);
  const began = performance.now();
  await world.untilTold({ before });
  const took = performance.now() - began;
  const alert = showEntry(world.alerts()[before], namesOf(world.site.slack));
  if (!alert.includes(`${active.name} ${state}`))
    throw new Error(`the alert doesn't say that ${active.name} ${state}:\n${alert}`);
  return took;
}

async function killNow({ vault }: WatchSite, active: Replica): Promise<void> {
  await vault.kill(active);
}

/** OpenBao takes a while from the request to the seal: it counts from when the replica says so itself. */
async function sealNow({ vault }: WatchSite, active: Replica): Promise<void> {
  void vaultCall(active.address, vault.rootToken)('PUT', 'sys/seal').catch(() => undefined);
  const isSealed = async (): Promise<boolean> =>
    (await vaultCall(active.address)('GET', 'sys/seal-status')).body.sealed;
  await until(isSealed, { what: `${active.name} to be sealed`, pollMs: 5 });
}

function rowOf(what: string, times: readonly number[], most: number, figure: FigureName): Row {
  const longest = percentile(times, 100);
  return {
    what: `${what} of the active Vault node, until the alert is posted (${times.length} times)`,
    measured: `median ${milliseconds(median(times))}, longest ${milliseconds(longest)}`,
    target: `≤ ${most / 1_000} s`,
    met: longest <= most,
    figures: { [figure]: median(times) / 1000 },
  };
}
