/** Stores rotation policies for static roles, which have no custom metadata. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../core/call.ts';
import { RoleName, StoredActor, VaultMount } from '../core/names.ts';
import { dayMs } from '../core/time.ts';
import { isFromTerminal } from '../engine/record-signature.ts';
import type { RecordKind, RecordStore, Records } from '../engine/records.ts';
import type { RejectedRecord } from '../engine/rejected-record.ts';
import type { StaticRole, StaticRoleStatus } from '../ports/vault.ts';
import { credentialsPath } from '../ports/vault.ts';
import type { RotationPolicy } from '../secrets/rotation-policy.ts';
import { maxDays } from '../secrets/rotation-policy.ts';

/** How often the password of a role is to be rotated that Vault itself sets in a database. */
export const RolePolicy = z.strictObject({
  role: z.strictObject({ mount: VaultMount, name: RoleName }),
  /**
   * The secret that was named, as `home/paperless`. Threat: somebody reads the password in a namespace of their own, and the
   * rotation is asked for in the name of that one.
   */
  target: z.string().max(320),
  days: z.int().min(1).max(maxDays),
  /** Whether it is rotated by itself, with the rights of whoever said so. */
  isAuto: z.boolean(),
  by: StoredActor,
});

export type RolePolicy = z.infer<typeof RolePolicy>;

export const rolePolicies: RecordKind<RolePolicy> = {
  role: 'role-policy',
  schema: RolePolicy,
  id: ({ role }) => idOf(role),
  // Nothing is rotated by itself with the rights of a terminal.
  terminalMaySign: ({ by, isAuto }, signer) => !isAuto && isFromTerminal({ actor: by }, signer),
};

function idOf(role: StaticRole): string {
  return idOfPath(credentialsPath(role));
}

function idOfPath(path: string): string {
  return createHash('sha256').update(path).digest('hex').slice(0, 32);
}

/** Policies of static roles. Vault keeps no metadata with a role, as it does with a path, so they are records of the bot's own. */
export class RolePolicies {
  readonly #records: Records<RolePolicy>;

  constructor(records: RecordStore) {
    this.#records = records.of(rolePolicies);
  }

  /** By `credentialsPath`. A rejected policy is found by its Lease's name. Throws the API server's errors. */
  async list(call: Call): Promise<(path: string) => RolePolicy | RejectedRecord | undefined> {
    const { readable, rejected } = await this.#records.scan(call);
    const byPath = new Map(readable.map(({ record }) => [credentialsPath(record.role), record]));
    return (path) =>
      byPath.get(path) ??
      rejected.find(({ lease }) => lease.name === `${rolePolicies.role}-${idOfPath(path)}`);
  }

  /** Safe to repeat. Throws the API server's errors. */
  async set(policy: RolePolicy, call: Call): Promise<void> {
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call, idOf(policy.role));
      // Undefined if somebody else set it at the same time.
      if ((await this.#records.save(before, policy, call)) !== undefined) return;
    }
  }

  /** Safe to repeat. Throws the API server's errors. */
  async remove(role: StaticRole, call: Call): Promise<void> {
    const before = await this.#records.get(call, idOf(role));
    if (before !== undefined) await this.#records.forget(before, call);
  }
}

/** When the next rotation is due. It counts from when Vault last set the password, whoever asked for that. */
export function roleRotationPolicy(
  { role, days, isAuto, by }: RolePolicy,
  { lastRotation }: Pick<StaticRoleStatus, 'lastRotation'>,
): RotationPolicy | undefined {
  const last = Date.parse(lastRotation);
  if (Number.isNaN(last)) return undefined;
  return {
    property: role.name,
    days,
    last: new Date(last).toISOString(),
    due: new Date(last + days * dayMs).toISOString(),
    autoBy: isAuto && by.surface === 'slack' ? by.id : undefined,
  };
}
