/** The journal state of a rotation at an issuer. */

import { z } from 'zod';
import { credentialFields } from '../../../changes/issuers/state.ts';
import { SetState } from '../../../changes/operations/set/state.ts';
import { WriteProgress } from '../../../changes/write/write-step.ts';
import { KvRotationState } from '../kinds/kv-state.ts';

export const CredentialRotationState = z.strictObject({
  ...KvRotationState.omit({ location: true }).shape,
  ...credentialFields,
  /** Only a password that the bot generates has a recipe. */
  properties: z.array(KvRotationState.shape.properties.element.partial({ recipe: true })),
  expiries: SetState.shape.expiries,
  /** The restore of the previous version, after the database didn't take the new password. */
  reverted: WriteProgress.optional(),
});

export type CredentialRotationState = z.infer<typeof CredentialRotationState>;
