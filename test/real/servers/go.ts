/** Runs the Go toolchain. */

import { spawn, spawnSync } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { condaFolder, installTarget, isInstalled } from './conda.ts';
import { onPath } from './locate.ts';
import type { Target } from './targets.ts';

/** The error message for a machine without Go. */
const install = [
  'Building the real servers needs Go 1.27 or later, and no `go` was found that can build them.',
  'Install Go (https://go.dev/doc/install), or micromamba, which gets it from conda-forge, and run this again.',
  '`npm test` and `npm run playground` need neither.',
].join('\n');

/** Since Go 1.21, an older release downloads the one that a go.mod asks for. */
const oldestMinor = 21;

/** This package has no C compiler, which only Gitea would need, and conda-forge has Gitea too. */
const condaGo: Target = {
  name: 'go',
  version: '1.26.3',
  conda: ['go-nocgo=1.26.3'],
  programs: [{ name: 'go', variable: '' }],
  files: [],
  minutes: 0,
};

/** Makes the Go compiler and Go programs collect garbage less often, which trades memory for speed. */
export const lazyCollector = { GOGC: '400' };

export interface GoRun {
  readonly folder: string;
  /** The file for Go's error output, since downloads and compiler messages produce many lines. */
  readonly log: string;
  /** Whether to enable cgo. */
  readonly cgo: boolean;
}

/** Runs `go` and returns its standard output. On failure, throws with the end of the log. */
export async function go(args: readonly string[], { folder, log, cgo }: GoRun): Promise<string> {
  const compiler = await requireGo();
  const sink = createWriteStream(log, { flags: 'a' });
  try {
    const { code, output } = await new Promise<{ code: number | null; output: string }>((resolve, reject) => {
      const child = spawn(compiler, args, {
        cwd: folder,
        // Isolate the build: a go.work in a parent directory, or installed C libraries, must not affect it.
        env: {
          ...lazyCollector,
          ...process.env,
          CGO_ENABLED: cgo ? '1' : '0',
          GOWORK: 'off',
        },
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      const chunks: Buffer[] = [];
      child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
      child.stderr.pipe(sink, { end: false });
      child.on('error', reject);
      child.on('close', (code) => resolve({ code, output: Buffer.concat(chunks).toString() }));
    });
    if (code === 0) return output;
  } finally {
    await new Promise((resolve) => sink.end(resolve));
  }
  const said = (await readFile(log, 'utf8')).trimEnd().split('\n').slice(-15).join('\n');
  throw new Error(
    `running go ${args.slice(0, 2).join(' ')}: it failed. Its last lines (all of them in ${log}):\n${said}`,
  );
}

/** Returns the machine's Go, or else installs one from conda-forge into the cache. Throws if there is neither. */
export async function requireGo(): Promise<string> {
  const { stdout } = spawnSync('go', ['version'], { encoding: 'utf8' });
  if (Number(/\bgo1\.(\d+)/.exec(stdout ?? '')?.[1]) >= oldestMinor) return 'go';
  if (!isInstalled(condaGo)) {
    if (!(await onPath('micromamba'))) throw new Error(install);
    console.log(`go: installing ${condaGo.version} from conda-forge`);
    await installTarget(condaGo).catch((error: Error) => {
      throw new Error(`${install}\nThe install from conda-forge failed: ${error.message}`);
    });
  }
  return join(condaFolder(condaGo), 'bin', 'go');
}
