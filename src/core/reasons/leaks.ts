/** Why something may still have a leaked value after the bot has replaced all that it can. */

import { z } from 'zod';
import { withParameters } from './table.ts';

export const leakReasons = {
  'appeared-during-rotation': {
    it: 'started using the Secret during the rotation, so it may have the leaked value. Restart it',
  },
  'mounts-leaked-value': {
    it: 'mounts the Secret as a file and may have read the leaked value at startup. Chatelaine couldn’t restart it. Ask someone with access to restart it',
  },
  'passes-on-leaked-value': {
    it: 'puts the value into manifests, and Chatelaine can’t see which workloads get it from there. Check that they have restarted',
  },
  'older-than-edit': {
    it: 'has a pod from before the last edit of its ExternalSecret took effect, and so may still have the leaked value',
  },
  'edit-not-applied': withParameters({ externalSecret: z.string() }, ({ externalSecret }) => ({
    it: `may still have the leaked value, because ExternalSecret ${externalSecret} was edited, and is failing or hasn’t synced since. Fix that, then sync the leaked secret`,
  })),
  'leaked-key-unread': {
    it: 'isn’t delivered to any Secret, so Chatelaine can’t see what used its leaked value',
  },
  'leak-unchecked': withParameters(
    { error: z.string() },
    ({ error }) => `couldn’t check what still has the leaked value: ${error}. Sync the secret to check again`,
  ),
  /** `unit` is the Kustomization or Application. */
  'applied-from-git': withParameters(
    { deployer: z.string(), unit: z.string(), isEncrypted: z.boolean() },
    ({ deployer, unit, isEncrypted }) =>
      `${deployer} applies it through ${unit}. Replace the values in its ${isEncrypted ? 'SOPS file' : 'manifest'}, then restart its workloads`,
  ),
  'other-sources': {
    it: 'gets values from another store, a generator or a path that Chatelaine can’t manage. Replace those values at their source, then restart the workloads that use the secret',
  },
  'sources-unchecked': withParameters({ error: z.string() }, ({ error }) => `couldn’t check them: ${error}`),
  'namespaces-unlisted': 'couldn’t list the namespaces, so some may be missing here',
  'scope-too-large': 'use a smaller scope to see the full list',
  'scope-partly-hidden':
    'you don’t have access to everything in this scope. Ask an admin to run the same command',
};
