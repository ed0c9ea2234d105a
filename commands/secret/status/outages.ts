/** Tells the user of `secret status` about the outages that affect the secret. */

import { noteSyncProblem } from '../../../src/changes/delivery/plan/outages.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { findOutages, type Health, type Outage } from '../../../src/workflows/todo/health.ts';
import { outageLine } from '../../../src/workflows/todo/outages.ts';
import type { PathStatus } from './reads.ts';

const affectsSecrets: readonly Outage['code'][] = [
  'vault-down',
  'data-lost',
  'vault-failing',
  'login-failing',
  'policy-denied',
  'nodes-down',
];

/** Adds a note for each outage of External Secrets, as a change does. Returns the lines about Vault. */
export function reportOutages(
  { addNote }: CommandContext,
  health: Health,
  { target }: Secret,
  paths: readonly PathStatus[],
): readonly string[] {
  const outages = findOutages([{ health }], [target]);
  for (const each of outages) if (each.code === 'sync-down') noteSyncProblem(addNote, each.problem);
  // A path that can't be read has a line that says why.
  if (paths.some(({ known }) => !known)) return [];
  return outages.filter(({ code }) => affectsSecrets.includes(code)).map(outageLine);
}
