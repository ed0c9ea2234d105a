import { randomBytes } from 'node:crypto';
import { bech32 } from '@scure/base';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { askForForm, formText } from './ask.ts';

let world: BotWorld;
beforeAll(async () => {
  world = await startBotWorld();
});
afterAll(() => world.close());

/** Realistic unseal keys and age private keys, made from random bytes. */
function someSecrets(): readonly string[] {
  const share = randomBytes(33);
  const identity = bech32.encodeFromBytes('age-secret-key-', randomBytes(32)).toUpperCase();
  return [share.toString('base64'), share.toString('hex'), share.toString('hex').toUpperCase(), identity];
}

/** Checks that the key is in neither the log nor any request from the bot. */
function expectNowhere(share: string, since: number): void {
  const sent = JSON.stringify(world.transcript.slice(since));
  for (const form of [share, encodeURIComponent(share)]) {
    expect(sent).not.toContain(form);
    expect(world.log()).not.toContain(form);
  }
}

// Tries one key per command. test/unit/core/pasted-keys covers the other formats.
test.each(commands.map(({ name }, index) => [name, index % someSecrets().length] as const))(
  '/%s refuses an unseal key or private key as an argument: case %i',
  async (name, index) => {
    const share = someSecrets()[index] ?? '';
    const since = world.transcript.length;
    const { text, good } = await world.say(`/${name} ${share}`);
    expect(good).toBe(false);
    expect(text).toContain('Treat the key as exposed');
    expectNowhere(share, since);
  },
);

test('a form refuses keys in a text field, and returns no search results for one', async () => {
  for (const share of someSecrets()) {
    const opened = await askForForm(world, '/secret rotate');
    const since = world.transcript.length;
    const { id: viewId, user } = opened;
    const found = await world.slack.suggest({ user, viewId, actionId: 'field:target', value: share });
    expect(found).toMatchObject({ kind: 'options', options: [] });
    await world.slack.submit({
      user: people.admin,
      viewId,
      values: { 'field:target': 'media/jellyfin', 'field:reason': share },
    });
    const refused = await world.slack.until(() => {
      const view = world.slack.modal(people.admin);
      return view !== undefined && formText(world, view).includes('Treat the key as exposed') && view;
    }, 'the form to refuse it');
    expect(formText(world, refused)).toMatch(/looks like (an unseal key|an age private key)/);
    expectNowhere(share, since);
  }
});
