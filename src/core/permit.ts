/** The proof that a change has passed the gate. No port writes a value, syncs or restarts without one. */

import type { Call } from './async/call.ts';

declare const hasPassed: unique symbol;

/** Only features/gate and `exemptPermit` make one. */
export interface Permit {
  readonly [hasPassed]: true;
}

export type PermittedCall = Call & Permit;

export function permitted(_permit: Permit, call: Call): PermittedCall {
  return call as PermittedCall;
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
  return {} as Permit;
}
