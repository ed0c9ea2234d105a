import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { startWorld, type World, type WorldOptions } from '../../../playground/world.ts';
import { type Bundle, buildBundle } from '../../support/bundle.ts';

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** A world, with a way to run the CLI against it. */
export interface Shell {
  readonly world: World;
  /** All output of all runs. */
  readonly printed: readonly string[];
  /**
   * Runs the CLI with these arguments. `over` overrides the configuration; `interruptAfter` is in
   * milliseconds.
   */
  run(words: readonly string[], options?: RunOptions): Promise<Ran>;
  close(): Promise<void>;
}

export interface RunOptions {
  readonly over?: object;
  /** Standard input. */
  readonly input?: string | undefined;
  /** The raw text of the configuration file. */
  readonly config?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Interrupts the CLI, like Ctrl-C, as soon as it logs this text. */
  readonly interruptAt?: string | undefined;
  /** Replaces that Ctrl-C. */
  readonly interrupt?: (child: ChildProcess, shown: string) => void;
}

/** Starts the world. Each run is a separate process without a TTY. */
export async function openShell(options: WorldOptions): Promise<Shell> {
  const [world, bundle] = await Promise.all([startWorld(options), buildBundle()]);
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-shell-'));
  const printed: string[] = [];
  let runs = 0;
  return {
    world,
    printed,
    async run(words, { over = {}, config, env = {}, ...rest } = {}) {
      runs += 1;
      const file = join(folder, `${runs}.yaml`);
      await writeFile(file, config ?? stringify({ ...world.configuration, ...over }));
      const ran = await runProgram(bundle, ['--config', file, ...words], {
        env: { ...world.env, ...env },
        ...rest,
      });
      printed.push(ran.out, ran.err);
      return ran;
    },
    async close() {
      await world.close();
      await bundle.remove();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

export function runProgram(
  bundle: Bundle,
  words: readonly string[],
  { env, interruptAt, input, interrupt = (child) => child.kill('SIGINT') }: RunOptions,
): Promise<Ran> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [bundle.program, ...words], {
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'] ?? '', HOME: tmpdir(), ...bundle.env, ...env },
    });
    child.stdin?.end(input);
    let out = '';
    let err = '';
    let interrupted = false;
    const look = (): void => {
      if (interrupted || interruptAt === undefined || !(out + err).includes(interruptAt)) return;
      interrupted = true;
      interrupt(child, out + err);
    };
    child.stdout?.on('data', (chunk: Buffer) => {
      out += chunk.toString();
      look();
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      err += chunk.toString();
      look();
    });
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, out, err }));
  });
}
