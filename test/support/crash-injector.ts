/** Injects a crash or a lost response at a chosen port call. */

import type { GitHost } from '../../src/core/ports/git-host.ts';
import type { Leases } from '../../src/core/ports/leases.ts';
import type { RunOptions } from '../../src/engine/run.ts';

/** Calls from a dead bot instance never settle. */
const never = new Promise<never>(() => undefined);

/** The ports of one bot instance. */
type Ports = Pick<
  RunOptions,
  'vault' | 'cluster' | 'secretSync' | 'workloads' | 'databases' | 'deployer' | 'certificates' | 'surface'
> & {
  readonly leases: Leases;
  readonly forge: GitHost;
};

/** The synchronous methods of a port, which return data from memory. */
type AtOnce<Port> = {
  [Key in keyof Port]-?: Port[Key] extends (...given: never[]) => infer Answer
    ? Answer extends Promise<unknown>
      ? never
      : Key
    : never;
}[keyof Port];

/** Every synchronous method. These are not intercepted, because nothing can interrupt them. */
const atOnce: Record<{ [Name in keyof Ports]: AtOnce<Ports[Name]> }[keyof Ports], true> = {
  health: true,
  externalSecrets: true,
  externalSecret: true,
  previewSecret: true,
  secretOwners: true,
  readersOf: true,
  readersOfRole: true,
  possibleReadersOf: true,
  foreignReadersOf: true,
  otherExternalSecrets: true,
  definingObjects: true,
  reviewedSources: true,
  workloadsUsing: true,
  secretsNamedBy: true,
  unreadyWorkloads: true,
  secretContents: true,
  stores: true,
  session: true,
  writeCount: true,
  knownClusterId: true,
  syncHealth: true,
  expiringCertificate: true,
};

/** Routes a port's asynchronous calls through `call`, which decides when and whether to run them. */
export function intercept<Port extends object>(
  port: Port,
  call: (method: string, given: readonly unknown[], work: () => unknown) => unknown,
): Port {
  return new Proxy(port, {
    get(target, key) {
      const member: unknown = Reflect.get(target, key, target);
      if (typeof member !== 'function') return member;
      const method = (...given: unknown[]): unknown => member.apply(target, given);
      return Object.hasOwn(atOnce, key)
        ? method
        : (...given: unknown[]) => call(String(key), given, () => method(...given));
    },
  });
}

export interface CallPoint {
  /** Such as `forge openProposal`. Lease calls add the first word of the Lease's name: `leases replace op`. */
  readonly name: string;
  /** Which call with this name is meant, counting from 1. */
  readonly time: number;
}

/** The fault to inject. In both cases the call takes effect; then the bot instance dies, or the response is lost. */
export type InjectedFault = 'die after' | 'lose answer';

/** One bot instance's connection to all ports. It counts calls by name, and injects the fault at the chosen call. */
export class CrashInjector {
  readonly calls: CallPoint[] = [];
  readonly #times = new Map<string, number>();
  readonly #at: CallPoint | undefined;
  readonly #injectedFault: InjectedFault | undefined;
  readonly #lost: (port: string) => unknown;
  /** Called after a call has taken effect, even if its response is then lost. */
  onDone: (point: CallPoint) => void = () => undefined;
  /** Called when the bot instance dies. */
  onDeath: () => void = () => undefined;
  isDead = false;
  /** Whether the chosen call was reached. */
  wasStruck = false;

  constructor(
    at?: CallPoint,
    injectedFault?: InjectedFault,
    lost: (port: string) => unknown = () => undefined,
  ) {
    this.#at = at;
    this.#injectedFault = injectedFault;
    this.#lost = lost;
  }

  /** Wraps a port for this bot instance. */
  through = <T extends object>(port: string, target: T): T =>
    intercept(target, (method, given, work) => this.#call(nameOf(port, method, given), work));

  async #call(name: string, work: () => unknown): Promise<unknown> {
    if (this.isDead) return never;
    const time = (this.#times.get(name) ?? 0) + 1;
    this.#times.set(name, time);
    this.calls.push({ name, time });
    const isHere = this.#at?.name === name && this.#at.time === time;
    if (isHere) this.wasStruck = true;
    const answer = await work();
    this.onDone({ name, time });
    if (isHere && this.#injectedFault === 'die after') return this.#die();
    if (isHere && this.#injectedFault === 'lose answer') throw this.#lost(name);
    return this.isDead ? never : answer;
  }

  #die(): Promise<never> {
    this.isDead = true;
    this.onDeath();
    return never;
  }
}

function nameOf(port: string, method: string, [first]: readonly unknown[]): string {
  if (port !== 'leases') return `${port} ${method}`;
  const name = typeof first === 'object' && first !== null && 'name' in first ? String(first.name) : '';
  return `leases ${method} ${name.split('-')[0]}`;
}
