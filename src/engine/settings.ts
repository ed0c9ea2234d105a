/** The limits as a journal stores them, for an operation that plans some of its work later. */

import { z } from 'zod';

export const StoredSettings = z.strictObject({
  rotationsPerDay: z.number(),
  pauseSeconds: z.number(),
  syncSeconds: z.number(),
  rolloutSeconds: z.number(),
  endsOutagesEarly: z.boolean().optional(),
  settleSeconds: z.number().default(30),
  watchSeconds: z.number().default(0),
});
