/** Finds out whether the bot's policy has stopped covering the secrets, although its login still works. */

import type { Call } from '../../../core/async/call.ts';
import { untilAborted } from '../../../core/async/promises.ts';
import type { Clock } from '../../../core/clock.ts';
import { isKnownError } from '../../../core/errors.ts';
import type { VaultMount, VaultPath } from '../../../core/names/names.ts';
import type { VaultFault } from '../../../core/ports/vault.ts';
import { listInProse } from '../../../core/text.ts';
import { withTimeout } from '../http.ts';
import type { RequestAsBot } from './bot-client.ts';
import { parseResponse, queryInfo, type RequestInfo } from './errors.ts';
import { failureTrustMs } from './health-check.ts';
import { getMetadata } from './read.ts';
import { CapabilitiesSelf } from './schemas.ts';
import type { Session } from './session.ts';

interface MountPath {
  readonly mount: VaultMount;
  readonly path: VaultPath;
}

/** The paths that ExternalSecrets read, in all of one Vault's mounts. */
export interface PathsInUse {
  readonly paths: readonly MountPath[];
  /** False while a cluster isn't loaded. The policy may be meant for that cluster's paths. */
  readonly isComplete: boolean;
}

export interface PolicyCheckOptions {
  readonly pathsInUse: () => PathsInUse;
  readonly send: RequestAsBot;
  readonly session: Pick<Session, 'describe' | 'loggedInAt' | 'logInAgain'>;
  readonly clock: Clock;
}

/** The leader reads a path more often than `allowed`, so a policy that works costs no request. */
const trustMs = { allowed: 120_000, doubted: 20_000, policies: 60_000 };

const timeoutMs = 6_000;

const pathsPerRequest = 200;

/** A policy may be narrow on purpose, so it is only at fault if it allows none of the paths that are in use. */
export class PolicyCheck {
  readonly #options: PolicyCheckOptions;
  #fault: VaultFault | undefined;
  #checkedAt = Number.NEGATIVE_INFINITY;
  #servedAt = Number.NEGATIVE_INFINITY;
  #lastServed: string | undefined;
  #wasRefused = false;
  #pending: Promise<void> | undefined;

  constructor(options: PolicyCheckOptions) {
    this.#options = options;
  }

  /** Takes evidence from a request that the bot makes anyway. */
  observe({ path, capability }: RequestInfo, status: number): void {
    if (!/\/(?:data|metadata|subkeys)\//.test(path)) return;
    if (status === 403) this.#wasRefused = true;
    else if (status === 200 && capability === 'read' && path.includes('/metadata/'))
      [this.#lastServed, this.#servedAt] = [path, this.#now()];
  }

  /** Concurrent callers share one check. If it has no result, the last one stands. */
  async fault(
    signal: AbortSignal,
    maxAgeMs = this.#fault ? failureTrustMs : Number.POSITIVE_INFINITY,
  ): Promise<VaultFault | undefined> {
    const [at, ms] =
      this.#wasRefused || this.#fault !== undefined
        ? [this.#checkedAt, trustMs.doubted]
        : [Math.max(this.#checkedAt, this.#servedAt), trustMs.allowed];
    if (this.#now() - at < Math.min(ms, maxAgeMs)) return this.#fault;
    this.#pending ??= this.#check().finally(() => {
      this.#pending = undefined;
    });
    await untilAborted(this.#pending, signal);
    return this.#fault;
  }

  async #check(): Promise<void> {
    const { pathsInUse, clock } = this.#options;
    const { paths, isComplete } = pathsInUse();
    if (paths.length === 0) {
      if (isComplete) this.#fault = undefined;
      return;
    }
    await withTimeout(clock, new AbortController().signal, timeoutMs, async (signal) => {
      try {
        await this.#refreshPolicies(signal);
        const isAllowed = await this.#allowsAny(paths, { signal, requestId: 'health' });
        if (isAllowed || isComplete)
          [this.#fault, this.#wasRefused] = [isAllowed ? undefined : this.#faultOf(paths), false];
      } catch (error) {
        if (!signal.aborted && !isKnownError(error)) throw error;
      }
    });
    this.#checkedAt = this.#now();
  }

  /** A token keeps the policies that its role had at the login, so only a new one shows that the role was repaired. */
  async #refreshPolicies(signal: AbortSignal): Promise<void> {
    const { session } = this.#options;
    const isOld = this.#now() - session.loggedInAt >= trustMs.policies;
    if (this.#fault !== undefined && isOld && session.describe().method === 'kubernetes')
      await session.logInAgain(signal);
  }

  async #allowsAny(paths: readonly MountPath[], call: Call): Promise<boolean> {
    const path = 'sys/capabilities-self';
    const info = queryInfo('update', path, 'checking the bot’s Vault permissions');
    for (let from = 0; from < paths.length; from += pathsPerRequest) {
      const asked = paths.slice(from, from + pathsPerRequest).map(metadataPath);
      const response = await this.#options.send(info, { method: 'POST', path, json: { paths: asked } }, call);
      if (response.status === 403) return this.#mayReadOne(paths, call);
      const { data } = parseResponse(info, CapabilitiesSelf, response);
      if (asked.some((each) => data[each]?.some((granted) => ['read', 'root'].includes(granted))))
        return true;
    }
    return false;
  }

  /** A token whose policy was deleted can't even ask for its capabilities. */
  async #mayReadOne(paths: readonly MountPath[], call: Call): Promise<boolean> {
    const { send, clock } = this.#options;
    const probed = paths.find((each) => metadataPath(each) === this.#lastServed) ?? paths[0];
    try {
      if (probed !== undefined) await getMetadata({ mount: probed.mount, send, clock }, probed.path, call);
      return true;
    } catch (error) {
      if (!isKnownError(error, 'vault-denied', 'vault-missing')) throw error;
      return error.code === 'vault-missing';
    }
  }

  #faultOf(paths: readonly MountPath[]): VaultFault {
    const { policies = [] } = this.#options.session.describe();
    const names = listInProse(policies.slice(0, 3)) || 'none';
    const mounts = listInProse([...new Set(paths.map(({ mount }) => mount))]);
    return {
      cause: 'policy-denied',
      why: `the bot’s Vault policy (${names}) allows none of the paths that ExternalSecrets read in ${mounts}`,
    };
  }

  #now(): number {
    return this.#options.clock.monotonic();
  }
}

function metadataPath({ mount, path }: MountPath): string {
  return `${mount}/metadata/${path}`;
}
