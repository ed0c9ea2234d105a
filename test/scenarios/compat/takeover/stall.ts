/** One bot is held up during a rotation for longer than its Lease lasts, next to another bot. Only one may continue. */

import assert from 'node:assert/strict';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { stateOf } from '../../../../playground/text-client.ts';
import { clusterSeed, vaultSeed } from '../../../load/bench/seed-rotations.ts';
import { pause } from '../../../load/bench/start-child.ts';
import { withBot } from '../../../load/bench/with-bot.ts';
import { waitFor } from '../../../support/until.ts';
import type { JournalRecord } from '../support/leases.ts';
import {
  postedMessages,
  storedRecords,
  type Takeover,
  takeoverOptions,
  takeoverTimeoutMs,
  withSecondBot,
} from './bots.ts';
import { app, isRestart, isSync, isWrite } from './rotation.ts';

const leaseSeconds = 6;

/** Long enough for the second bot to see that the Lease has expired. */
const stallMs = 2 * leaseSeconds * 1000;

interface Stall {
  readonly name: string;
  /** A held request still arrives, even if its client has given up. */
  readonly holds: (request: Received) => boolean;
  /** The first bot wakes up once the second has restarted the app. */
  readonly pausesFirstBot?: true;
}

const isToApiServer = ({ server }: Received): boolean => server === 'kubernetes';

const stalls: readonly Stall[] = [
  { name: 'a stall of the API server', holds: isToApiServer },
  { name: 'a stall of its writes', holds: (request) => isToApiServer(request) && request.method !== 'GET' },
  { name: 'a pause of the first bot', holds: () => false, pausesFirstBot: true },
];

export const stallTakeovers: readonly Takeover[] = stalls.map((stall) => ({
  job: `a rotation with ${stall.name}`,
  run: (from, to) => rotateWithStall(from, to, stall),
}));

/** The sync waits for the second bot to start, and then the stall begins. If both bots continued, each would restart the app. */
async function rotateWithStall(from: string, to: string, { holds, pausesFirstBot }: Stall): Promise<void> {
  const requests: Received[] = [];
  const [begun, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let isSyncing = false;
  let hasBegun = false;
  const options = {
    ...takeoverOptions({ operations: { leaseSeconds }, limits: { settleSeconds: 5, watchSeconds: 0 } }),
    seed: clusterSeed(1),
    vaultSeed: vaultSeed(1),
    record: (request: Received) => void requests.push(request),
    async gate(moment: string, request: Received) {
      if (moment !== 'received') return;
      isSyncing ||= isSync(request);
      if (isSync(request)) await begun.promise;
      if (hasBegun && holds(request)) await ended.promise;
    },
  };
  await withBot(from, options, async (world, first) => {
    const until = (what: string, isTrue: () => boolean) => waitFor(isTrue, what, takeoverTimeoutMs);
    const texts = () => postedMessages(world, channels.platform).map(({ text }) => text);
    const journals = () => storedRecords(world, 'journal') as readonly JournalRecord[];
    const text = `/secret rotate bench/${app} api-key`;
    await world.slack.say({ user: people.admin, channel: channels.platform, text });
    await until('the sync', () => isSyncing);
    await withSecondBot(to, world, async () => {
      if (pausesFirstBot) first.process.kill('SIGSTOP');
      hasBegun = true;
      begun.resolve();
      await (pausesFirstBot ? until('the restart', () => requests.some(isRestart)) : pause(stallMs));
      first.process.kill('SIGCONT');
      ended.resolve();
      await until('the journal to be closed', () => journals().every(({ phase }) => phase === 'closed'));
    });
    assert.deepEqual(texts().map(stateOf), ['success'], texts().join('\n'));
    assert.equal(requests.filter(isWrite).length, 1, 'one write to Vault');
    assert.equal(requests.filter(isRestart).length, 1, 'one request to restart');
  });
}
