/** One bot posts the alert about a sealed Vault. Another bot adopts that alert, and closes it after the unseal. */

import assert from 'node:assert/strict';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { seedHomelab } from '../../../../playground/kubernetes/seed.ts';
import { channels } from '../../../../playground/slack/seed.ts';
import { stateOf } from '../../../../playground/text-client.ts';
import { isSealPoll } from '../../../load/bench/measure-seal.ts';
import { withBot } from '../../../load/bench/with-bot.ts';
import { waitFor } from '../../../support/until.ts';
import {
  postedMessages,
  storedRecords,
  type Takeover,
  takeoverOptions,
  takeoverTimeoutMs,
  withSecondBot,
} from './bots.ts';

export const sealTakeover: Takeover = { job: 'a seal alert', run: takeOverSeal };

const alerts = { channel: channels.media, pollSeconds: 0.5, calmSeconds: 1 };

async function takeOverSeal(from: string, to: string): Promise<void> {
  let polls = 0;
  const record = (request: Received): void => {
    if (isSealPoll(request)) polls += 1;
  };
  // Only the leader polls. A few polls give it the time to post whatever it would post.
  const untilMonitored = (): Promise<void> => {
    polls = 0;
    return waitFor(() => polls >= 5, 'the bot to poll Vault', takeoverTimeoutMs);
  };
  // The homelab's mealie never syncs, so the recovery would end with a warning.
  const objects = seedHomelab().objects.filter(({ metadata }) => metadata.name !== 'mealie');
  await withBot(from, { ...takeoverOptions({ alerts }), seed: { objects }, record }, async (world, first) => {
    const { slack, vault } = world;
    await untilMonitored();
    const earlier = postedMessages(world, alerts.channel).length;
    const messages = () => postedMessages(world, alerts.channel).slice(earlier);
    for (const { name } of vault.replicas) vault.seal(name);
    const { ts } = await slack.until(() => messages()[0], 'the alert', takeoverTimeoutMs);
    const isStored = () => JSON.stringify(storedRecords(world, 'incident-seals')).includes(ts);
    const assertOneAlert = (state: string): void => {
      const shown = messages().map((each) => [each.ts, stateOf(each.text)]);
      assert.deepEqual(shown, [[ts, state]], JSON.stringify(messages()));
    };
    await waitFor(isStored, 'the stored incident', takeoverTimeoutMs);
    await first.stop();

    await withSecondBot(to, world, async () => {
      await untilMonitored();
      assertOneAlert('failure');
      assert(isStored(), 'the incident is open while Vault is sealed');
      for (const { name } of vault.replicas) vault.unseal(name);
      // An incident leaves the record after the last edit of its alert.
      await waitFor(() => !isStored(), 'the incident to be closed', takeoverTimeoutMs);
    });
    assertOneAlert('success');
  });
}
