/** Finds out whether the user is in a repository that installs the bot. */

import type { Namespace } from '../../core/names/names.ts';
import { chartPath } from './chart-source.ts';
import { readCheckout } from './checkout.ts';
import { findInstallations } from './site/installations.ts';

/** Identify Chatelaine's own clone, where a new user starts. Its manifests are only examples. */
const ownFiles = [`${chartPath}/Chart.yaml`, 'manifests/slack/app-manifest.yaml'];

/** Only chooses the wording of a hint, so a directory that isn't a readable clone counts as having no installation. */
export function findBotNamespace(folder: string): Namespace | undefined {
  try {
    const { files } = readCheckout(folder);
    return ownFiles.every((path) => files.has(path)) ? undefined : findInstallations(files)[0]?.namespace;
  } catch {
    return undefined;
  }
}
