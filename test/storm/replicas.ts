import type { Bundle } from '../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../support/start-bot.ts';

export interface ReplicaOptions {
  readonly bundle: Bundle;
  readonly configuration: object;
  readonly env: Readonly<Record<string, string>>;
}

/** One place for a replica, as a Deployment has it: where a process ended, another is started. */
export class Replica {
  readonly name: string;
  readonly #options: ReplicaOptions;
  readonly #ended: string[] = [];
  /** Processes that ended without having been told to. */
  readonly crashes: string[] = [];
  /** While this returns true, faults don't end the process. They can still pause it. */
  isSpared = (): boolean => false;
  #running: BotProcess | undefined;

  constructor(name: string, options: ReplicaOptions) {
    this.name = name;
    this.#options = options;
  }

  /** Starts a process, and doesn't wait until it is ready. */
  async start(): Promise<void> {
    const { bundle, configuration, env } = this.#options;
    const bot = await startBotProcess({
      configuration,
      env: { ...env, ...bundle.env },
      program: bundle.program,
    });
    this.#running = bot;
    bot.child.once('close', (code, signal) => {
      this.#ended.push(bot.output());
      if (this.#running !== bot) return;
      this.crashes.push(`${this.name} ended by itself (${code ?? signal}): ${bot.output().slice(-2_000)}`);
      this.#running = undefined;
    });
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Without a chance to say anything. */
  async kill(): Promise<void> {
    await this.#take()?.kill();
  }

  /** As a rollout does. */
  async stop(): Promise<void> {
    const bot = this.#take();
    bot?.child.kill('SIGCONT');
    await bot?.stop();
  }

  pause(): void {
    this.#running?.child.kill('SIGSTOP');
  }

  resume(): void {
    this.#running?.child.kill('SIGCONT');
  }

  /** All that its processes ever wrote. */
  output(): string {
    return [...this.#ended, this.#running?.output() ?? ''].join('\n');
  }

  #take(): BotProcess | undefined {
    const bot = this.#running;
    this.#running = undefined;
    return bot;
  }
}
