/** A schedule in the name of the CLI only runs where alerts only go to Alertmanager. */

import { expect, onTestFinished, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { fastClock } from '../../support/fast-clock.ts';

test('with an alerts channel, the schedule refuses a policy in the name of the CLI, and says so', async () => {
  const alerts = { channel: channels.media, autoRotation: { from: 0, to: 24 } };
  const world = await startBotWorld({ clock: fastClock(10) });
  onTestFinished(() => world.close());
  const { vault, slack } = world;
  const { ok } = await fetch(`${vault.url}/v1/kv/metadata/home/plex`, {
    method: 'POST',
    headers: { 'x-vault-token': vault.rootToken },
    body: JSON.stringify({ custom_metadata: { 'chatelaine-every': 'api-key=1d|terminal' } }),
  });
  expect(ok).toBe(true);
  const versions = vault.versions('home/plex').length;
  await world.restart({ alerts });
  const texts = () =>
    slack.conversation(people.admin, channels.media).map((each) => showEntry(each, namesOf(slack)));
  await slack.until(() => texts().find((text) => text.includes('set from the CLI')), 'the refusal', 60_000);
  expect(vault.versions('home/plex')).toHaveLength(versions);
});
