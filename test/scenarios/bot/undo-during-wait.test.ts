/** Corrections of a value while, or just after, its rotation waits for the pods. */

import { expect, onTestFinished, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { withApps } from './apps.ts';
import { ask, buttonsOf, cardsOf, runAnyway } from './ask.ts';

const rotate = '/secret rotate media/web api-key';

async function open(limits = {}, options = {}) {
  const world = await startBotWorld({
    ...withApps([{ name: 'web' }]),
    worker: true,
    limits: { rolloutSeconds: 3600, syncSeconds: 600, ...limits },
    ...options,
  });
  onTestFinished(() => world.close());
  const showing = (text: string) =>
    world.slack.until(
      () => cardsOf(world).find((entry) => showEntry(entry, namesOf(world.slack)).includes(text)),
      text,
      60_000,
    );
  const say = (text: string) => world.slack.say({ user: people.admin, channel: channels.platform, text });
  return { world, say, showing, version: () => world.vault.read('media/web')?.version };
}

test('undo ends the wait and restores the value, but its preview and dry run don’t', async () => {
  const { world, say, showing, version } = await open();
  const old = world.kubernetes.secretValue('media', 'web-secret', 'api-key');
  world.kubernetes.faults.stuckRollouts.add('media/web');
  await say(rotate);
  expect(JSON.stringify(buttonsOf(await showing('isn’t ready yet')))).toContain('Undo');
  await ask(world, '/secret undo media/web');
  await ask(world, '/secret undo media/web --confirm --dry-run');
  expect(
    world.transcript.filter(({ method, body }) => method === 'POST' && body.includes('-cancel-')),
  ).toEqual([]);

  await say('/secret undo media/web --confirm');
  await showing('someone started an undo');
  world.kubernetes.faults.stuckRollouts.delete('media/web');
  await showing('✅');
  expect(world.kubernetes.secretValue('media', 'web-secret', 'api-key')).toBe(old);
  expect(version()).toBe(3);
});

test('an undo that finds the rotation still syncing is refused, and leaves the automatic rollback in place', async () => {
  const { world, say, showing } = await open();
  world.kubernetes.faults.frozenExternalSecrets.add('media/web');
  world.kubernetes.setBehavior('media/web', { crashes: 'on new value' });
  await say(rotate);
  await showing('waiting for External Secrets');
  expect((await ask(world, '/secret undo media/web --confirm', { deadlineMs: 120_000 })).text).toContain(
    'is already rotating',
  );
  expect(
    world.kubernetes.objects('Lease').filter(({ metadata }) => metadata.name.includes('-cancel-')),
  ).toEqual([]);
  world.kubernetes.faults.frozenExternalSecrets.clear();
  await showing('Undid');
});

test('the pause between writes doesn’t apply to a value that broke an app', async () => {
  const { world, version } = await open({ pauseSeconds: 3600 }, { worker: false });
  world.kubernetes.setBehavior('media/web', { crashes: 'on new value' });
  expect((await ask(world, rotate)).text).toContain('crashes');
  world.kubernetes.setBehavior('media/web', {});
  expect((await runAnyway(world, rotate)).state).toBe('success');
  expect((await ask(world, rotate)).text).toContain('Wait at least');
  expect(version()).toBe(3);
});
