/** Temporary access to Vault. */

import type { Feature } from '../feature.ts';
import { access } from './access.ts';
import { useLease } from './cli.ts';

export const accessFeature: Feature = {
  name: 'access',
  operations: () => [access],
  terminalCommands: { lease: useLease },
};
