/** The `worker.checks` list, which is the same in the chart's values and in the configuration. */

import { z } from 'zod';
import { maxChecks } from '../../../core/ports/login-job.ts';
import { checkSchema } from '../../../core/presets/settings.ts';

/** The schema of an item is only built if the list has one. */
export const ChecksSection = z.array(z.lazy(checkSchema)).max(maxChecks);
