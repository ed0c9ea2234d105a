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
} as const;

export function exemptPermit(_effect: keyof typeof exemptEffects): Permit {
  return {} as Permit;
}
