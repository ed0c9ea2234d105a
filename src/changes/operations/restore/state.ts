/** The journal state of an operation that restores an earlier KV version. */

import { z } from 'zod';
import type { OperationType } from '../../../engine/operation.ts';
import { credentialFacts, credentialFields } from '../../issuers/state.ts';
import { versionFacts } from '../../write/state.ts';
import { SetState } from '../set/state.ts';
import { RestoreEffects } from './effects.ts';

export const RestoreState = z.strictObject({
  ...SetState.shape,
  ...credentialFields,
  restores: z.int(),
  effects: RestoreEffects,
  /** Who reads the old version and writes the new one. The requester does so through the CLI, with their own token. */
  writer: z.enum(['worker', 'requester']),
});

export type RestoreState = z.infer<typeof RestoreState>;

export const restoreType: OperationType<typeof RestoreState> = {
  kind: 'restore',
  state: RestoreState,
  facts: (state) => ({ ...versionFacts(state), ...credentialFacts(state) }),
};
