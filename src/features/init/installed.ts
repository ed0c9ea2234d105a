/** Finds out whether the user is in a repository that installs the bot. */

import type { Namespace } from '../../core/names/names.ts';
import { readCheckout } from './checkout.ts';
import { findInstallations } from './site/installations.ts';

/** Only chooses the wording of a hint, so a directory that isn't a readable clone counts as having no installation. */
export function findBotNamespace(folder: string): Namespace | undefined {
  try {
    return findInstallations(readCheckout(folder).files)[0]?.namespace;
  } catch {
    return undefined;
  }
}
