/** The journal states of `/secret set`. */

import { z } from 'zod';
import type { OperationType } from '../engine/operation.ts';
import { KeyChoice } from './nested-keys.ts';
import { versionFacts, versionFields } from './version-state.ts';

/** Never contains a value. */
export const SetState = z.strictObject({
  ...versionFields,
  properties: z.array(KeyChoice),
  /** What the person should know about these properties. */
  warnings: z.array(z.string()),
});

export type SetState = z.infer<typeof SetState>;

export const setType: OperationType<typeof SetState> = { kind: 'set', state: SetState, facts: versionFacts };

/** The state of `set` while a person writes the value with Vault's own program. */
export const SetByHandState = z.strictObject({
  ...SetState.shape,
  /** The command that the person has to type. */
  command: z.string(),
  /** ISO 8601 */
  until: z.iso.datetime(),
  /** Key of the lock, which is taken once there is something to do. */
  lock: z.string(),
  /** The version that the command brings back, if it undoes later ones. */
  restores: z.int().optional(),
});

export type SetByHandState = z.infer<typeof SetByHandState>;
