/** `chatelaine init`, and the discovery of checks and issuers that it shares with `secret classify`. */

import type { Feature } from '../feature.ts';
import { findBotNamespace } from './installed.ts';

export const initFeature: Feature = {
  name: 'init',
  terminalCommands: { init: async (session) => (await import('./cli/init.ts')).install(session) },
  findInstallation: findBotNamespace,
};
