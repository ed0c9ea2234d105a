/** Runs the Go toolchain. */

import { spawn } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { readFile } from 'node:fs/promises';

/** The error message for a machine without Go. */
const install = [
  'Building the real servers needs Go, and no `go` was found.',
  'Install Go 1.26 or newer (https://go.dev/doc/install; on Debian also the package golang-go where it is',
  'new enough) and run this again. `npm test` and `npm run playground` need none of it.',
].join('\n');

const compiler = 'go';

/** Makes the Go compiler and Go programs collect garbage less often, which trades memory for speed. */
export const lazyCollector = { GOGC: '400' };

export interface GoRun {
  readonly folder: string;
  /** The file for Go's error output, since downloads and compiler messages produce many lines. */
  readonly log: string;
  /** Whether to enable cgo. */
  readonly cgo: boolean;
  /** The Go release to run instead of the installed one. */
  readonly toolchain?: string | undefined;
}

/** Runs `go` and returns its standard output. On failure, throws with the end of the log. */
export async function go(args: readonly string[], { folder, log, cgo, toolchain }: GoRun): Promise<string> {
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
          ...(toolchain && { GOTOOLCHAIN: toolchain }),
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

/** Throws with installation instructions if Go is missing. */
export async function requireGo(): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const child = spawn(compiler, ['version'], { stdio: 'ignore' });
    child.on('error', () => reject(new Error(install)));
    child.on('close', () => resolve());
  });
}
