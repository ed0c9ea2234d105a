/** Gives property-based tests the same inputs in every run. Set `PROPERTY_SEED` to try others. */

import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) });
