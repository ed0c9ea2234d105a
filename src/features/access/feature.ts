/** Temporary access to Vault. */

import type { Feature } from '../feature.ts';
import { access } from './access.ts';

export const accessFeature: Feature = {
  name: 'access',
  operations: () => [access],
  terminalCommands: { lease: async (session) => (await import('./cli.ts')).useLease(session) },
};
