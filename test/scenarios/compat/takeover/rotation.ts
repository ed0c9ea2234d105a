/** One bot is killed during a rotation. Another bot finishes it, with its login check. */

import assert from 'node:assert/strict';
import { type Received, startHttpStandIn } from '../../../../playground/http-stand-in.ts';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { stateOf } from '../../../../playground/text-client.ts';
import { appName, clusterSeed, vaultSeed } from '../../../load/bench/seed-rotations.ts';
import type { Child } from '../../../load/bench/start-child.ts';
import { withBot } from '../../../load/bench/with-bot.ts';
import { waitFor } from '../../../support/until.ts';
import { type Takeover, takeoverOptions, takeoverTimeoutMs, withSecondBot } from './bots.ts';

export const app = appName(0);

type Match = (request: Received) => boolean;

function patchOf(part: string): Match {
  return ({ method, url }) => method === 'PATCH' && url.includes(`${part}/${app}`) && !url.includes('dryRun');
}

export const isWrite = patchOf('/data/bench');
export const isSync = patchOf('bench/externalsecrets');
export const isRestart = patchOf('bench/deployments');

/** The first bot dies after the server has handled this request, and before the answer arrives. */
const crashPoints: readonly { readonly name: string; readonly isLast: Match; readonly ends: string }[] = [
  // Without Vault's answer, no bot can tell who wrote the version.
  { name: 'the write', isLast: isWrite, ends: 'warning' },
  { name: 'the sync', isLast: isSync, ends: 'success' },
  { name: 'the restart', isLast: isRestart, ends: 'success' },
];

export const rotationTakeovers: readonly Takeover[] = crashPoints.map((point) => ({
  job: `a rotation after ${point.name}`,
  run: (from, to) => takeOverRotation(from, to, point),
}));

async function takeOverRotation(
  from: string,
  to: string,
  { isLast, ends }: (typeof crashPoints)[number],
): Promise<void> {
  const requests: Received[] = [];
  let first: Child | undefined;
  let runningValues = (): readonly string[] => [];
  const server = await startHttpStandIn('app', ({ headers }) => ({
    status: runningValues().some((value) => headers['authorization'] === `Bearer ${value}`) ? 200 : 401,
  }));
  const options = {
    ...takeoverOptions(),
    worker: true,
    checks: [{ path: `bench/${app}`, key: 'api-key', type: 'http', url: server.url }],
    seed: clusterSeed(1),
    vaultSeed: vaultSeed(1),
    record: (request: Received) => void requests.push(request),
    gate: (moment: string, request: Received) =>
      moment === 'done' && isLast(request) ? first?.stop() : undefined,
  };
  await withBot(from, options, async (world, bot) => {
    const { slack, kubernetes } = world;
    first = bot;
    runningValues = () => kubernetes.valuesOf(`bench/${app}`);
    const texts = () =>
      slack
        .conversation(people.admin, channels.platform)
        .flatMap(({ fromApp, text }) => (fromApp && text.includes(app) ? [text] : []));
    const hasEnded = () => texts().some((text) => stateOf(text) !== 'working');
    await slack.say({
      user: people.admin,
      channel: channels.platform,
      text: `/secret rotate bench/${app} api-key`,
    });
    await waitFor(() => bot.process.signalCode !== null, 'the first bot to be killed', takeoverTimeoutMs);
    assert(!hasEnded(), 'the first bot finished the rotation');
    await withSecondBot(to, world, () => slack.until(hasEnded, 'the rotation to end', takeoverTimeoutMs));
    assert.deepEqual(texts().map(stateOf), [ends], texts().join('\n'));
    if (ends === 'success') assert.match(texts().join(), /accepted the new api-key, and refused the old one/);
    assert.equal(requests.filter(isWrite).length, 1, 'one write to Vault');
    assert.equal(new Set(requests.filter(isRestart).map(({ body }) => body)).size, 1, 'one restart');
  }).finally(() => void server.close());
}
