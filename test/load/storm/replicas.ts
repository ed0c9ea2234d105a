import type { Bundle } from '../../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../../support/start-bot.ts';

export interface ReplicaOptions {
  readonly bundle: Bundle;
  readonly configuration: object;
  readonly env: Readonly<Record<string, string>>;
}

/** A slot for one bot pod. Like a Deployment, it starts a new process when one exits. */
export class Replica {
  readonly name: string;
  readonly #options: ReplicaOptions;
  readonly #ended: string[] = [];
  /** Processes that exited unexpectedly. */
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

  /** Kills the process without a graceful shutdown. */
  async kill(): Promise<void> {
    await this.#take()?.kill();
  }

  /** Stops the process gracefully, as a rollout does. */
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

  /** The output of all of this slot's processes. */
  output(): string {
    return [...this.#ended, this.#running?.output() ?? ''].join('\n');
  }

  #take(): BotProcess | undefined {
    const bot = this.#running;
    this.#running = undefined;
    return bot;
  }
}
