/** Checks whether Vault serves requests, in the cases where the status of its nodes doesn't show that. */

import type { Replica } from '../../../core/ports/vault.ts';
import { standbyServesReads } from '../../../core/ports/vault-health.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import { type HttpResponse, NoResponse, withTimeout } from '../http.ts';
import { isFromVault, isNamespaceSealed, isSealed } from './errors.ts';
import { replicaTimeoutMs } from './replicas.ts';
import type { VaultConnection } from './request.ts';

type Serving = 'served' | 'namespace-sealed' | 'node-sealed' | 'not-served';

/** How long a served probe is trusted. Unlike a status request, each probe is written to Vault's audit log. */
const trustMs = 30_000;

/** If one of three nodes is sealed, this many new connections all reach it about once in 500,000 checks. */
const maxConnections = 12;

export interface ServingOptions extends Pick<VaultConnection, 'transport' | 'clock'> {
  readonly address: string;
  readonly namespace: string;
}

/**
 * Sends a request that needs no token, and that a standby forwards to the active node. A standby's `leader_address`
 * can't replace it: after Raft has lost its quorum, standbys keep naming the last leader.
 */
export class ServingCheck {
  readonly #options: ServingOptions;
  readonly #failsWrites: (signal: AbortSignal) => Promise<boolean>;
  #servedAt = Number.NEGATIVE_INFINITY;

  constructor(options: ServingOptions, failsWrites: (signal: AbortSignal) => Promise<boolean>) {
    this.#failsWrites = failsWrites;
    this.#options = options;
  }

  /**
   * Returns the nodes as they affect users. If the only known address is `vault.address`, it may be a load balancer,
   * and is `active` as long as it serves requests. If the bot's namespace is sealed, every node is `sealed`. Throws
   * only the signal's reason.
   */
  async apply(replicas: readonly Replica[], signal: AbortSignal): Promise<readonly Replica[]> {
    const { address, namespace } = this.#options;
    const isShared = replicas.every((each) => trimEndSlashes(each.address) === address);
    // Only a node that has responded has a version.
    const isInDoubt =
      isShared && replicas.some((each) => each.state !== 'active' && each.version !== undefined);
    const canSealNamespace =
      namespace !== '' && replicas.some((each) => isUnsealed(each) && each.product === 'openbao');
    if (!isInDoubt && !canSealNamespace) return replicas;
    const answer = await this.#answer(replicas.some(isUnsealed), signal);
    if (answer === 'namespace-sealed')
      return replicas.map((each) =>
        isUnsealed(each) ? { ...each, state: 'sealed', sealedNamespace: namespace } : each,
      );
    if (!isInDoubt || answer !== 'served') return replicas;
    // A standby that serves reads answers the probe even without a leader, so only a write shows that there is one.
    if (replicas.some(standbyServesReads) && (await this.#failsWrites(signal))) return replicas;
    return replicas.map(
      ({ unseal: _unseal, isMigrating: _isMigrating, isRemoved: _isRemoved, why: _why, ...each }) => ({
        ...each,
        state: 'active',
      }),
    );
  }

  async #answer(mayReuse: boolean, caller: AbortSignal): Promise<Serving> {
    const { clock, transport } = this.#options;
    if (mayReuse && clock.monotonic() - this.#servedAt < trustMs) return 'served';
    const answer = await withTimeout(clock, caller, replicaTimeoutMs, async (signal) => {
      for (let connections = 1; ; connections += 1) {
        const found = await this.#probe(signal);
        if (found !== 'node-sealed' || connections === maxConnections) return found;
        transport.reconnect();
      }
    });
    caller.throwIfAborted();
    this.#servedAt = answer === 'served' ? clock.monotonic() : Number.NEGATIVE_INFINITY;
    return answer;
  }

  async #probe(signal: AbortSignal): Promise<Serving> {
    const response = await sendAnonymousRequest(this.#options, signal);
    if (response instanceof NoResponse) return 'not-served';
    if (isNamespaceSealed(response)) return 'namespace-sealed';
    if (isSealed(response)) return 'node-sealed';
    return isServed(response) ? 'served' : 'not-served';
  }
}

/** Sends a request that needs no token, but that Vault audits like any other. */
export function sendAnonymousRequest(
  { address, namespace, transport }: ServingOptions,
  signal: AbortSignal,
): Promise<HttpResponse | NoResponse> {
  const headers = {
    'x-vault-request': 'true',
    ...(namespace !== '' && { 'x-vault-namespace': namespace }),
  };
  const url = `${address}/v1/sys/internal/ui/mounts`;
  return transport
    .send({ method: 'GET', url, headers, signal })
    .catch((error: unknown) =>
      error instanceof NoResponse ? error : new NoResponse(false, 'couldn’t be queried'),
    );
}

/** A refusal is an answer too: only a node that serves requests checks permissions. */
export function isServed(response: HttpResponse): boolean {
  const isRefused = [403, 404].includes(response.status) && isFromVault(response);
  return response.isJson && (response.status === 200 || isRefused);
}

function isUnsealed({ state }: Replica): boolean {
  return state === 'active' || state === 'standby';
}
