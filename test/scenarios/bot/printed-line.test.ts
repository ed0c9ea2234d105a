/** The line that a whole bot or the CLI prints on the playground's servers. */

import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { startWorld } from '../../../playground/world.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { buildBundle } from '../../support/bundle.ts';
import { lineIn, runInWorld } from '../../support/run-line.ts';
import { ask, cardsOf } from './ask.ts';

test('the line for one key is short, and finishes a `set`', async () => {
  const world = await startBotWorld();
  onTestFinished(() => world.close());
  const result = ask(world, '/secret set media/sonarr SONARR_API_KEY');
  const shown = () => cardsOf(world).map((each) => showEntry(each, namesOf(world.slack)));
  const text = await world.slack.until(() => shown().find((each) => each.includes('--request')), 'the line');
  expect(lineIn(text).length).toBeLessThan(120);
  const ran = await runInWorld(world, text, { types: ['0123456789abcdef0123456789abcdef'] });
  expect(ran).toEqual({ code: 0, text: expect.not.stringMatching(/can’t check/i) });
  expect((await result).text).toContain('Set SONARR_API_KEY in media/sonarr');
});

test('a script pipes its value into the line that the CLI printed, without the CLI on its PATH', async () => {
  const configuration = { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } };
  const [world, bundle] = await Promise.all([startWorld({ configuration }), buildBundle()]);
  onTestFinished(() => Promise.all([world.close(), bundle.remove()]));
  const run = promisify(execFile);
  const words = ['--config', world.config, 'secret', 'set', 'media/jellyfin', 'api-key'];
  const waiting = run(process.execPath, [bundle.program, ...words], { env: { ...world.env, ...bundle.env } });
  onTestFinished(() => void waiting.child.kill());
  let printed = '';
  waiting.child.stdout.on('data', (more) => (printed += more));
  await expect.poll(() => printed, { timeout: 45_000 }).toContain('--request');
  const [, line] = /: (.* write .* --request \S+)/.exec(printed);
  const env = {
    HOME: dirname(world.config),
    VAULT_ADDR: world.vault.url,
    VAULT_TOKEN: world.vault.rootToken,
  };
  await run('/bin/sh', ['-c', `echo from-a-script | ${line}`], { env });
  expect((await waiting).stdout).toContain('Set api-key in media/jellyfin');
  expect(world.vault.read('media/jellyfin').data['api-key']).toBe('from-a-script');
});
