/** Delays the requests to the mock servers, as a slow network or a slow disk does. */

import type { Received } from '../../playground/http-stand-in.ts';
import { pause } from '../../playground/kubernetes/controller.ts';
import type { KubernetesFaults } from '../../playground/kubernetes/faults.ts';
import { seededRandom } from './seeded-random.ts';

/** Milliseconds. A pair is a range. */
type Delay = number | readonly [number, number];

interface Delays {
  readonly roundTrip?: number;
  readonly read?: Delay;
  readonly write?: Delay;
}

/** While the API server stalls, it holds requests, and no kubelet can report. */
export interface Stall {
  readonly ms: number;
  /** Default: all requests. */
  readonly holds?: 'all requests' | 'writes';
  /** How long after the stall the kubelets report again. Default: at once. */
  readonly kubeletLagMs?: number;
}

export interface Profile {
  readonly slack?: Delays;
  readonly git?: Delays;
  readonly kubernetes?: Delays;
  readonly vault?: Delays;
  readonly stalls?: Stall & { readonly everyMs: number };
}

const broadband = { slack: { roundTrip: 250 }, git: { roundTrip: 250 } };

export const profiles = {
  home: { ...broadband, kubernetes: { write: 100, read: 20 }, vault: { write: 100, read: 10 } },
  'SD card': {
    ...broadband,
    kubernetes: { write: [500, 3000], read: [20, 300] },
    vault: { write: [200, 1000], read: 10 },
    stalls: { ms: 8000, everyMs: 60_000 },
  },
  VPN: { kubernetes: { roundTrip: 150 }, vault: { roundTrip: 150 } },
} as const satisfies Record<string, Profile>;

export function isWrite({ method, url }: Received): boolean {
  return !['GET', 'HEAD', 'LIST'].includes(method) && !/dryRun=|reviews$/.test(url);
}

/**
 * A delayed request still reaches the server after its client has given up. New connections cost nothing extra, and
 * watches, Slack's WebSocket and the simulated controllers aren't delayed.
 */
export class Latency {
  /** Called for each request as it arrives. It may start a stall, or return a promise that holds this request. */
  onRequest: (request: Received) => Promise<void> | void = () => undefined;
  readonly #random = seededRandom('latency');
  readonly #stalledUntil = { 'all requests': 0, writes: 0 };
  #profile: Profile = {};
  #faults: KubernetesFaults | undefined;
  #stalls: NodeJS.Timeout | undefined;

  /** The `gate` option of a world. */
  readonly gate = async (moment: 'received' | 'done', request: Received): Promise<void> => {
    // The nodes of Vault are named like `vault-0`.
    const { roundTrip = 0, read, write }: Delays = this.#profile[request.server.replace(/-.*/, '')] ?? {};
    await pause(roundTrip / 2);
    if (moment === 'done') return;
    await this.onRequest(request);
    await pause(this.#pick(isWrite(request) ? write : read));
    if (request.server !== 'kubernetes') return;
    const { writes, 'all requests': all } = this.#stalledUntil;
    await pause(Math.max(all, isWrite(request) ? writes : 0) - performance.now());
  };

  /** Applies a profile from now on. Its first stall comes after a whole period. */
  start(profile: Profile, faults: KubernetesFaults): void {
    this.stop();
    [this.#profile, this.#faults] = [profile, faults];
    const { stalls } = profile;
    if (stalls !== undefined) this.#stalls = setInterval(() => this.stall(stalls), stalls.everyMs);
  }

  stall({ ms, holds = 'all requests', kubeletLagMs = 0 }: Stall): void {
    const end = performance.now() + ms;
    this.#stalledUntil[holds] = end;
    this.#faults!.kubeletsSilentUntil = end + kubeletLagMs;
  }

  stop(): void {
    clearInterval(this.#stalls);
    this.#profile = {};
  }

  #pick(delay: Delay = 0): number {
    if (typeof delay === 'number') return delay;
    const [least, most] = delay;
    return least + (Buffer.from(this.#random(2)).readUInt16BE() / 0xffff) * (most - least);
  }
}
