import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

export interface Playground {
  /** The URL of the playground page. */
  readonly url: string;
  /** What the playground printed when it started. */
  readonly greeting: string;
  /** The bot blames a seal for failures that began up to 15 seconds earlier, and home/mealie fails from the start. */
  untilSealIsSeparate(): Promise<void>;
  close(): Promise<void>;
}

/** Runs `node playground/main.ts` as a user would. Rejects with its output if it exits before it is ready. */
export async function startPlayground(...flags: readonly string[]): Promise<Playground> {
  const child = spawn(process.execPath, ['playground/main.ts', '--port', '0', ...flags], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const address = await addressOf(child);
  const startedAt = Date.now();
  return {
    ...address,
    untilSealIsSeparate: () => sleep(Math.max(0, startedAt + 20_000 - Date.now())),
    async close() {
      if (child.exitCode !== null) return;
      const ended = once(child, 'exit');
      child.kill('SIGTERM');
      await ended;
    },
  };
}

function addressOf(child: ChildProcess): Promise<Pick<Playground, 'url' | 'greeting'>> {
  return new Promise((resolve, reject) => {
    let output = '';
    const hear = (chunk: Buffer): void => {
      output += chunk.toString('utf8');
      const found = /http:\/\/127\.0\.0\.1:\d+/.exec(output)?.[0];
      if (found !== undefined) resolve({ url: found, greeting: output });
    };
    child.stdout?.on('data', hear);
    child.stderr?.on('data', (chunk: Buffer) => {
      output += chunk.toString('utf8');
    });
    child.once('exit', () => reject(new Error(`the playground ended: ${output}`)));
  });
}
