/** A safe default must not get in the way: a coding agent rotates the playground's healthy secrets with no flag. */

import { readFile, writeFile } from 'node:fs/promises';
import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { playgroundLimits } from '../../../playground/configuration.ts';
import { openStandInScene } from '../../../playground/stand-in-scene.ts';
import { buildBundle } from '../../support/bundle.ts';

const client = new Client({ name: 'test', version: '1' });

beforeAll(async () => {
  const timing = { reconcileMs: 20, spreadMs: 10, rolloutMs: 50, reloaderMs: 20 };
  const limits = { ...playgroundLimits, settleSeconds: 0, watchSeconds: 0, rotationsPerDay: 50 };
  const [scene, bundle] = await Promise.all([
    openStandInScene({ timing, configuration: { limits } }),
    buildBundle(),
  ]);
  const usual = parse(await readFile(scene.config, 'utf8'));
  const signing = { ...usual.signing, agentKeys: { env: 'AGENT_KEYS' } };
  const grants = [{ to: ['agent'], may: ['viewer', 'rotate', 'sync'], namespaces: ['*'] }];
  await writeFile(scene.config, stringify({ ...usual, signing, grants }));
  await client.connect(
    new StdioClientTransport({
      command: process.execPath,
      args: [bundle.program, 'mcp', '--config', scene.config],
      env: { ...bundle.env, ...scene.env, AGENT_KEYS: 'e'.repeat(64) },
    }),
  );
  return async () => {
    await client.close();
    await Promise.all([scene.close(), bundle.remove()]);
  };
});
/** The playground's other keys are refused, need their location, or can't be verified. */
test.each([
  'home/homarr api-key',
  'home/home-assistant recorder-key',
  // This repairs the secret, which the next rotation needs.
  'home/mealie',
  'home/mealie session-key',
  'home/paperless db-password',
  'home/paperless secret-key',
  'home/plex',
  'home/wallabag',
  'media/jellyfin',
  'media/prowlarr',
  'media/radarr',
  'media/recyclarr',
  'media/sonarr SONARR_API_KEY',
  'storage/backups',
])('rotating %s is green', async (words) => {
  const [target, ...properties] = words.split(' ');
  const args = { target, ...(properties.length > 0 && { properties }) };
  const { content, structuredContent } = await client.callTool({ name: 'secret_rotate', arguments: args });
  expect(structuredContent, content[0].text).toMatchObject({ state: 'success', result: { outcome: 'done' } });
});
