/** Which texts a trial sends to Slack as its tokens. */

import { expect, test, vi } from 'vitest';
import { obtainTokens } from '../../../../src/app/try/tokens.ts';
import type { Card } from '../../../../src/core/cards/card.ts';

const bot = 'xoxb-good-token';
const app = 'xapp-good-token';
const revoked = 'xoxb-revoked-token';

async function obtain(env: NodeJS.ProcessEnv, pasted: (string | undefined)[]) {
  const shown: Card[] = [];
  const findProblem = vi.fn(async (...tokens: (string | undefined)[]) =>
    tokens.includes(revoked) ? 'it was revoked' : undefined,
  );
  async function askHidden(): Promise<string | undefined> {
    if (pasted.length === 0) throw new Error('unexpected prompt');
    return pasted.shift();
  }
  function show(card: Card): void {
    if (shown.push(card) > 10) throw new Error('endless retries');
  }
  const tokens = await obtainTokens({
    env,
    questions: { show, askHidden },
    write: () => undefined,
    findProblem,
  });
  return { tokens, shown, sent: findProblem.mock.calls };
}

test('a wrong token in the environment leads to the prompt', async () => {
  const { tokens, shown } = await obtain({ SLACK_BOT_TOKEN: revoked, SLACK_APP_TOKEN: app }, [` ${bot} `]);
  expect(tokens).toEqual({ bot, app });
  expect(shown[0]).toEqual({
    state: 'failure',
    title: 'Can’t use the bot token in SLACK_BOT_TOKEN',
    lines: ['It was revoked'],
  });
});

test.for([
  ['a Vault token', 'hvs.not-a-real-token'],
  ['a prefix in the middle', `token-${bot}-${app}`],
  ['a bot token with more text', `${bot} hunter2`],
  ['a bare prefix', 'xapp-'],
  ['several lines', undefined],
] as const)('%s is never sent to Slack', async ([, text]) => {
  const { sent } = await obtain({}, [text, bot, text, app]);
  expect(sent).toEqual([[bot], [bot, app]]);
});

test('swapped tokens in the environment are explained, and never sent to Slack', async () => {
  const { sent, shown } = await obtain({ SLACK_BOT_TOKEN: app, SLACK_APP_TOKEN: bot }, [bot, app]);
  expect(sent).toEqual([[bot], [bot, app]]);
  expect(shown[0]?.lines).toEqual([expect.stringContaining('That is the app-level token')]);
});
