/** The journal state of the rotation of generated KV values. */

import { z } from 'zod';
import { versionFields } from '../../../changes/write/state.ts';
import { KeyCaution } from '../../../keys/answer/reason.ts';
import { rotationLocations } from '../../../keys/metadata/locations.ts';
import { KeyChoice } from '../../../keys/selection/nested.ts';
import { StoredRecipe } from '../../../keys/values/generate.ts';

/** The journal state of a KV rotation. It holds the format of each new value (its recipe), never the value itself. */
export const KvRotationState = z.strictObject({
  ...versionFields,
  properties: z.array(
    z.strictObject({
      ...KeyChoice.shape,
      recipe: StoredRecipe,
    }),
  ),
  /**
   * The user's statement of whether the values also exist outside Vault. It is saved with the new version, for keys
   * that have no such setting yet.
   */
  location: z.enum(rotationLocations).optional(),
  /** Set if the request chose the format. */
  isFormatChosen: z.literal(true).optional(),
  /** Why a generated value may not work for some of the keys. */
  cautions: z.array(KeyCaution).optional(),
  /** Whether to roll back automatically. Absent if the user left that to the configuration. */
  rollback: z.boolean().optional(),
});

export type KvRotationState = z.infer<typeof KvRotationState>;
