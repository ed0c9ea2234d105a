/** One bot opens the pull request for a new secret. After the merge, another bot makes the secret live. */

import assert from 'node:assert/strict';
import { accounts } from '../../../../playground/git-host/seed.ts';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { stateOf } from '../../../../playground/text-client.ts';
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

export const proposalTakeover: Takeover = { job: 'the pull request for a new secret', run: takeOverProposal };

const path = 'media/jellyseerr';

function isWrite({ method, url }: Received): boolean {
  return method !== 'GET' && url.startsWith(`/v1/kv/data/${path}`);
}

async function takeOverProposal(from: string, to: string): Promise<void> {
  const requests: Received[] = [];
  const grants = [{ to: [people.requester, people.admin], may: ['read', 'propose'], namespaces: ['*'] }];
  const options = {
    ...takeoverOptions({ grants }),
    record: (request: Received) => void requests.push(request),
  };
  await withBot(from, options, async (world, first) => {
    const { slack, gitHost, vault, kubernetes } = world;
    const messages = () => postedMessages(world, channels.platform);
    const proposals = () => storedRecords(world, 'proposal');
    await slack.say({
      user: people.requester,
      channel: channels.platform,
      text: `/secret new ${path} api-key --category application`,
    });
    const { ts } = await slack.until(
      () => messages().find(({ text }) => stateOf(text) === 'waiting'),
      'the request for an approval',
      takeoverTimeoutMs,
    );
    await waitFor(() => JSON.stringify(proposals()).includes(ts), 'the stored proposal', takeoverTimeoutMs);
    await first.stop();
    assert.equal(requests.filter(isWrite).length, 0, 'no write before the merge');

    const [{ number }] = gitHost.pulls();
    gitHost.as(accounts.admin).review(number, 'approve');
    await gitHost.as(accounts.admin).merge(number, 'squash');
    await withSecondBot(to, world, async () => {
      const isGreen = () => messages().some(({ text }) => stateOf(text) === 'success');
      await slack.until(isGreen, 'a green message', takeoverTimeoutMs);
      // A proposal that is still stored could be applied again.
      await waitFor(() => proposals().length === 0, 'the proposal to be forgotten', takeoverTimeoutMs);
    });

    const shown = messages().map((each) => [each.ts, stateOf(each.text)]);
    assert.deepEqual(shown, [[ts, 'success']], JSON.stringify(messages()));
    assert.equal(gitHost.pulls().length, 1, 'one pull request');
    assert.equal(requests.filter(isWrite).length, 1, 'one write to Vault');
    const value = vault.read(path)?.data['api-key'];
    assert(typeof value === 'string' && value !== '', 'Vault has the value');
    assert(
      kubernetes.secretValue('media', 'jellyseerr-secret', 'api-key') === value,
      'the Secret has it too',
    );
  });
}
