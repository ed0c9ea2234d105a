/** `chatelaine init`, and the discovery of checks and issuers that it shares with `secret classify`. */

import type { Feature } from '../feature.ts';
import { install } from './cli/init.ts';
import { findBotNamespace } from './installed.ts';

export const initFeature: Feature = {
  name: 'init',
  terminalCommands: { init: install },
  findInstallation: findBotNamespace,
};
