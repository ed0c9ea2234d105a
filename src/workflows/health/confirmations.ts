/** Stores people's confirmations of the restore prerequisites that the bot can't check. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { type Actor, StoredActor } from '../../core/names/names.ts';
import type { Replica } from '../../core/ports/vault.ts';
import type { RecordKind, RecordStore, Records } from '../../engine/records/records.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';

export const confirmable = ['restore-drill', 'shares', 'age-key', 'root-token', 'audit-device'] as const;

/** A prerequisite that the bot can't check. A person confirms it, and the confirmation expires. */
export type Confirmable = (typeof confirmable)[number];

export const Confirmation = z.strictObject({
  item: z.enum(confirmable),
  by: StoredActor,
  at: z.iso.datetime(),
  note: z.string().max(200).optional(),
  /** For `shares`: the numbers of keys at the time, if a node reported them. */
  keyShares: z.strictObject({ needed: z.int(), of: z.int() }).optional(),
  /** Absent for the main Vault. */
  vault: z.string().max(63).optional(),
});

export type Confirmation = z.infer<typeof Confirmation>;

export const confirmationRecords: RecordKind<Confirmation> = {
  name: 'confirmation',
  schema: Confirmation,
  id: ({ item, by, vault }) =>
    `${item}-${by.surface}-${by.id.toLowerCase()}${vault === undefined ? '' : `-${vault}`}`,
  // Format 2 adds `vault`. Ignoring it would confirm the item for the main Vault.
  formats: { newest: 2, of: ({ vault }) => (vault === undefined ? 1 : 2) },
  terminalMaySign: ({ by }, signer) => isFromTerminal({ actor: by }, signer),
};

/** A standby may still have the numbers from before a rekey. */
export function currentKeyShares(replicas: readonly Replica[]): Confirmation['keyShares'] {
  return replicas.find(({ state }) => state === 'active')?.keyShares;
}

/** Vault has no ID for a set of keys, so a rekey only shows if it changes their numbers. */
export function isBeforeRekey({ keyShares }: Confirmation, replicas: readonly Replica[]): boolean {
  const current = currentKeyShares(replicas);
  return keyShares !== undefined && current !== undefined && !isDeepStrictEqual(keyShares, current);
}

/** Stores the newest confirmation of each person for each item. */
export class Confirmations {
  readonly #records: Records<Confirmation>;
  readonly #clock: Clock;

  constructor(records: RecordStore, clock: Clock) {
    this.#records = records.of(confirmationRecords);
    this.#clock = clock;
  }

  /**
   * Returns the confirmations for one Vault (default: the main one), newest first. Throws kubernetes-unreachable or
   * kubernetes-denied.
   */
  async list(call: Call, vault?: string): Promise<readonly Confirmation[]> {
    const all = await this.#records.list(call);
    return all
      .map(({ record }) => record)
      .filter((each) => each.vault === vault)
      .toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at));
  }

  /**
   * Stores a confirmation. It replaces the person's older confirmation of the same item, so it is safe to repeat.
   * Throws the API server's errors.
   */
  async record(
    item: Confirmable,
    {
      by,
      note,
      vault,
      keyShares,
    }: { readonly by: Actor } & Pick<Confirmation, 'note' | 'vault' | 'keyShares'>,
    call: Call,
  ): Promise<Confirmation> {
    const at = new Date(this.#clock.now()).toISOString();
    const confirmation = Confirmation.parse({
      item,
      by: { ...by, name: by.name.slice(0, 120) },
      at,
      note,
      keyShares,
      ...(vault && { vault }),
    });
    const id = confirmationRecords.id?.(confirmation);
    for (;;) {
      call.signal.throwIfAborted();
      const before = await this.#records.get(call, id);
      // `save` returns undefined if the same person confirmed the item concurrently. In that case, try again.
      if ((await this.#records.save(before, confirmation, call)) !== undefined) return confirmation;
    }
  }
}

interface ConfirmationText {
  readonly title: string;
  /** The statement that a person confirms. */
  readonly claim: string;
  readonly validDays: number;
}

export const confirmationTexts: Readonly<Record<Confirmable, ConfirmationText>> = {
  'restore-drill': {
    title: 'Restore drill',
    claim: 'a snapshot can be restored and read in an empty cluster',
    validDays: 90,
  },
  shares: {
    title: 'Unseal keys',
    claim: 'the unseal key is stored safely outside the cluster',
    validDays: 90,
  },
  'age-key': {
    title: 'Age key',
    claim: 'an off-cluster backup of the age key can decrypt the secrets in Git',
    validDays: 90,
  },
  'root-token': { title: 'Root token', claim: 'the root token was revoked', validDays: 180 },
  'audit-device': {
    title: 'Audit device',
    claim: 'an audit device is enabled and its log is retained',
    validDays: 180,
  },
};

export interface Recovery {
  readonly confirmations: Confirmations;
  /** The unseal key holders from the configuration. May be empty. */
  readonly shareHolders: readonly Actor[];
  /** The maximum age of the last good snapshot. */
  readonly maxAgeMs: number;
  /** The base URL of the documentation, if one is configured. */
  readonly docsUrl?: string | undefined;
}
