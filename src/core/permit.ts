/** The proof that one change has passed the gate. No port writes or deletes a value, syncs or restarts without one. */

import type { Call } from './async/call.ts';
import type { VaultPath } from './names/names.ts';

declare const hasPassed: unique symbol;

/** An action, and the path, role or object that it changes. `issuer` is a Job of the worker for a path's credential. */
export type Effect = `${'write' | 'delete' | 'switch' | 'issuer' | 'rotate' | 'sync' | 'restart'} ${string}`;

/** Only workflows/gate and `exemptPermit` make one. */
export interface Permit {
  readonly [hasPassed]: true;
  readonly effects: ReadonlySet<Effect> | 'exempt';
  /** The newest version of each path whose keys the guards looked at. */
  readonly versions: ReadonlyMap<VaultPath, number>;
}

export type PermittedCall = Call & { readonly permit: Permit };

export function permitted(permit: Permit, call: Call): PermittedCall {
  return { ...call, permit };
}

export function isPermitted({ effects }: Permit, effect: Effect): boolean {
  return effects === 'exempt' || effects.has(effect);
}

/** A failure is a bug: an operation does something that it hasn't declared. */
export function assertPermitted(permit: Permit, effect: Effect): void {
  if (!isPermitted(permit, effect)) throw new Error(`the gate has not checked this effect: ${effect}`);
}

/** What happens outside any operation, and why it needs none of the gate's guards. */
export const exemptEffects = {
  resync: {
    what: 'Syncing again after an unseal',
    because:
      'It only hastens the retries of External Secrets, restarts nothing, and waits if Vault has lost data.',
  },
  'issuer-upkeep': {
    what: 'Testing a new issuer, and deleting a credential that was disabled',
    because: 'Neither changes Vault’s values or the cluster. Both stop for a freeze or lost data.',
  },
  repair: {
    what: 'Showing the command that copies a lost value back, or that finishes a failed undo',
    because: 'It is the repair. The bot doesn’t wait for it, and a later `sync` passes the gate.',
  },
  'over-limit': {
    what: 'Showing the command for a write beyond the daily limit',
    because: 'It is part of a refusal. The bot doesn’t wait for it, and a later `sync` passes the gate.',
  },
} as const;

export function exemptPermit(_effect: keyof typeof exemptEffects): Permit {
  const scope: Pick<Permit, 'effects' | 'versions'> = { effects: 'exempt', versions: new Map() };
  return scope as Permit;
}
