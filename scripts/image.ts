/**
 * `npm run image [-- NAME]`: builds the container image with the first engine that works. NAME defaults to
 * `chatelaine:VERSION`.
 */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import packageJson from '../package.json' with { type: 'json' };

const engines = ['docker', 'podman', 'buildah'];

const [name = `chatelaine:${packageJson.version}`] = process.argv.slice(2);
// Pick the first engine whose `info` command succeeds. That command also fails if the engine is installed but needs a
// daemon that isn't running, in which case it couldn't build either.
const engine = engines.find((each) => spawnSync(each, ['info'], { stdio: 'ignore' }).status === 0);

if (engine === undefined) {
  console.error(`Building the image needs one of ${engines.join(', ')}, and none of them works here.`);
  console.error('Install one, or start its daemon, and run this again. Nothing was built.');
  process.exitCode = 1;
} else {
  const folder = join(import.meta.dirname, '..');
  process.exitCode = spawnSync(engine, ['build', '--tag', name, folder], { stdio: 'inherit' }).status ?? 1;
  if (process.exitCode === 0) console.log(`Built ${name} with ${engine}.`);
}
