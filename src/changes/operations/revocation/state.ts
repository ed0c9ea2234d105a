/** The journal state of `secret revoke`. */

import { z } from 'zod';
import { VaultPath } from '../../../core/names/names.ts';
import { deliveryFields } from '../../delivery/state.ts';
import { credentialFields } from '../../issuers/state.ts';

export const RevocationState = z.strictObject({
  target: z.string(),
  mount: z.string(),
  path: VaultPath,
  /** The version that the apps must have. Nothing is revoked if there is a newer one. */
  version: z.int(),
  /** Whether the credentials are all that has changed since the last verified version. */
  verifiesVersion: z.boolean(),
  ...deliveryFields,
  ...credentialFields,
});

export type RevocationState = z.infer<typeof RevocationState>;
