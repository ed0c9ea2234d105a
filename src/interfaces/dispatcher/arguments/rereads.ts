/** The flag that says whether the apps that mount a value reread the file. */

import { z } from 'zod';

export function rereadsArgument(
  description = 'Don’t restart the apps that mount the value, because they reread the file. Requires the policy permission. With --no-rereads, they are all restarted. Either applies to this run only',
): z.ZodOptional<z.ZodBoolean> {
  return z.boolean().optional().meta({ title: 'Rereads its file', description, isAskedLater: true });
}
