/** Notes the harm that a change may do. workflows/gate/surprises.ts makes questions of these notes. */

import { findUnchangedTlsKey } from '../../keys/selection/template-uses.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { noteSyncOutages } from '../delivery/plan/outages.ts';
import { allConsumers } from '../delivery/plan/recipients.ts';
import type { PlannedChange } from './change.ts';
import { findCopies } from './same-login.ts';

export function addWarnings(
  { target, source, recipients }: Omit<PlannedChange, 'delivery'>,
  context: PlanContext,
): void {
  const { addNote } = context;
  const { readers } = recipients;
  noteSyncOutages(context, readers);
  if (allConsumers(recipients).some(({ workload }) => workload.isVaultServer && !workload.isUnaffected))
    addNote?.('read-by-vault');
  if (source.type !== 'kv' || source.isRestore) return;
  const { path, tree, keys, existing } = source;
  // To put a lost value back breaks nothing that still works.
  const replaced = keys.filter((key) => existing.includes(key));
  const copies = findCopies(context, path, replaced);
  if (copies.length > 0) addNote?.('same-login', ...copies);
  const structure = { target, path, tree, readers };
  const unchanged = findUnchangedTlsKey(structure, replaced) && findUnchangedTlsKey(structure, keys);
  if (unchanged !== undefined) addNote?.('half-of-tls-pair', unchanged);
}
