import { afterAll, beforeAll, expect, test } from 'vitest';
import { people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { until } from '../../support/until.ts';
import { ask, cardsOf } from './ask.ts';

/* Tests temporary access through Slack, using the bot's Vault policy. */

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld({ clock: fastClock(20) });
});
afterAll(() => world.close());

test('tells the channel who requested access, and when it starts and ends', async () => {
  const { access } = world.vault;
  const said = (words: string): Promise<boolean> =>
    world.slack.until(() => cardsOf(world).some(({ text }) => text.includes(words)), `“${words}”`, 45_000);
  const { text } = await ask(world, '/secret lease database/readonly --for 30m --reason invoices', {
    as: people.requester,
  });
  expect(
    text.replace(/(secret_id=|Request |readonly\/robin\/)\w+/g, '$1ID').replace(/until .*,/, 'until TIME,'),
  ).toMatchInlineSnapshot(`
    "⏳ @robin requested database/readonly for 30 min
      @ada can approve it until TIME, using their own Vault login:
      chatelaine lease approve database/readonly/robin/ID --for 30m
      To deny or cancel it, let it expire. It grants nothing until someone approves it in Vault.
      Reason  invoices
      [Details]
        If you haven’t installed the Chatelaine CLI, run this instead:
        bao write auth/lease/database/readonly/role/robin/token-ttl token_ttl=30m && bao write auth/lease/database/readonly/role/robin/custom-secret-id secret_id=ID
        Request ID
      Asked by @robin"
  `);
  await until('the bot looks for an approval', () => access.all().length > 0);
  const [asked] = access.all();
  if (asked === undefined) throw new Error('nothing was asked');
  access.approve(asked);
  await said('Access to database/readonly was approved');
  access.logIn(asked);
  await said('has access to database/readonly');
  access.logOut(asked);
  await said('no longer has access to database/readonly');
});
