/** `npm run test:image`: tests the image that the Dockerfile builds. See scripts/README.md. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { channels, people } from '../../../playground/slack/seed.ts';
import { converse } from '../../../playground/text-client.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { minNode } from '../../../src/version.ts';
import { buildImage, type Image } from './build.ts';
import { addVolume, type Container, startContainer } from './container.ts';

async function checkFiles(image: Image): Promise<void> {
  assert.equal(image.User, '65532:65532');
  assert.match(await readFile(join(image.root, 'LICENSE'), 'utf8'), /Apache License/);
  const cli = startContainer(image, [...image.Entrypoint, 'docs', 'SECURITY.md']);
  await cli.exitCode;
  assert.match(cli.output(), /^# Security/);
}

async function checkNode(image: Image): Promise<void> {
  const node = startContainer(image, [image.Entrypoint[0], '--print', 'process.versions.node']);
  assert.equal(await node.exitCode, 0, node.output());
  const found = node.output().trim();
  assert.ok(found.localeCompare(minNode, 'en', { numeric: true }) >= 0, `the image has Node.js ${found}`);
}

/** Returns the bot's replies, and any alerts that it posts meanwhile. */
async function ask({ slack }: World, command: string): Promise<string> {
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  await converse({ slack, user: people.admin, channel: channels.platform, write, quiet: 2000 }, command);
  return lines.join('\n');
}

async function checkRotationAndUndo(image: Image): Promise<void> {
  const workers: Container[] = [];
  const world = await startWorld({
    worker: true,
    rateLimits: false,
    configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 }, log: { level: 'info' } },
    async runWorker({ args, env }) {
      addVolume(image, dirname(JSON.parse(env['WORKER_SETTINGS'] ?? '').tokenFile));
      const worker = startContainer(image, ['/nodejs/bin/node', '/app/worker.js', ...args], env);
      workers.push(worker);
      return worker.exitCode;
    },
  });
  addVolume(image, dirname(world.config));
  const bot = startContainer(image, [...image.Entrypoint, '--config', world.config], world.env);
  try {
    await waitFor(() => bot.output().includes('"msg":"ready"'), 'the bot to be ready', 120_000);
    assert.match(await ask(world, '/secret rotate media/jellyfin api-key'), /^✅ Rotated api-key/m);
    assert.match(await ask(world, '/secret undo media/jellyfin --confirm'), /^✅ Undid/m);
    assert.match(workers.at(-1)?.output() ?? 'no worker ran', /^Restoring version .* succeeded/);
  } catch (error) {
    for (const each of [bot, ...workers]) console.error(each.output());
    throw error;
  } finally {
    bot.child.kill('SIGTERM');
    await bot.exitCode;
    await world.close();
  }
  assert.equal(await bot.exitCode, 0, bot.output());
}

if (process.getuid?.() !== 0 || spawnSync('buildah', ['--version']).status !== 0) {
  console.error('This test requires Linux, root and Buildah. On Debian, run: apt-get install buildah');
  process.exit(2);
}
const folder = await mkdtemp(join(tmpdir(), 'chatelaine-image-'));
try {
  const image = await buildImage(folder);
  await checkNode(image);
  await checkFiles(image);
  await checkRotationAndUndo(image);
  console.log(`The image works on ${process.arch}. Its base images and other architectures weren't tested.`);
} finally {
  await rm(folder, { recursive: true, force: true });
}
