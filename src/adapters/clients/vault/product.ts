/** Finds out whether a server is OpenBao or HashiCorp Vault. */

import { z } from 'zod';
import type { VaultProduct } from '../../../core/cards/shell-command.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import { withTimeout } from '../http.ts';
import { statusRequest } from './replicas.ts';
import type { VaultConnection } from './request.ts';

const Health = z.object({
  initialized: z.boolean(),
  version: z.string(),
  enterprise: z.boolean().optional(),
  cluster_id: z.string().max(128).optional().catch(undefined),
});

const timeoutMs = 2_000;

/**
 * Detects and remembers whether the server is OpenBao or HashiCorp Vault. The version number isn't enough, because
 * both have 2.x releases. So this reads `sys/health`, where only HashiCorp Vault (in every edition) has the field
 * `enterprise`. That endpoint needs no token, and works while Vault is sealed.
 */
export class ProductDetector {
  readonly #connection: Pick<VaultConnection, 'transport' | 'clock'>;
  /** Absent until a server has responded. It has no product if the response wasn't Vault's. */
  #seen: { readonly product?: VaultProduct; readonly version?: string } | undefined;
  #clusterId: string | undefined;

  constructor(connection: Pick<VaultConnection, 'transport' | 'clock'>) {
    this.#connection = connection;
  }

  /** Makes no request. */
  get product(): VaultProduct | undefined {
    return this.#seen?.product;
  }

  /** The cluster ID in the same responses. Makes no request. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Asks the server, unless it has responded before. Never throws. */
  async detect(address: string, signal: AbortSignal): Promise<void> {
    if (this.#seen === undefined) await this.#ask(address, signal);
  }

  /**
   * Adds the product to each node's status. If the nodes report a new version, it detects the product again, because
   * the user may have migrated from one product to the other.
   */
  async describe(replicas: readonly Replica[], signal: AbortSignal): Promise<readonly Replica[]> {
    const responding = replicas.filter(({ version }) => version !== undefined);
    const [first] = responding;
    if (first !== undefined && !responding.some(({ version }) => version === this.#seen?.version))
      await this.#ask(first.address, signal);
    this.#clusterId = replicas.find(({ state }) => state === 'active')?.clusterId ?? this.#clusterId;
    const { product } = this;
    return product === undefined ? replicas : replicas.map((replica) => ({ ...replica, product }));
  }

  async #ask(address: string, caller: AbortSignal): Promise<void> {
    const { transport, clock } = this.#connection;
    const response = await withTimeout(clock, caller, timeoutMs, (signal) =>
      transport.send(statusRequest(address, 'sys/health', signal)),
    ).catch(() => undefined);
    const health = Health.safeParse(response?.body).data;
    this.#clusterId = health?.cluster_id;
    if (health !== undefined) this.#seen = { product: productOf(health), version: health.version };
    else if (response !== undefined && response.status < 500) this.#seen ??= {};
  }
}

/**
 * The server is HashiCorp Vault if it reports `enterprise`, or has a version below 2.0. Old Vault releases lack that
 * field, and OpenBao's versions start at 2.0.
 */
function productOf({ enterprise, version }: z.infer<typeof Health>): VaultProduct {
  return enterprise !== undefined || /^[01]\./.test(version) ? 'hashicorp' : 'openbao';
}
