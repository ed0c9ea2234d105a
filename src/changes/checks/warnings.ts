/** Notes the harm that a change may do. workflows/gate/surprises.ts makes questions of these notes. */

import { findUnchangedTlsKey } from '../../keys/selection/template-uses.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { noteSyncOutages } from '../delivery/plan/outages.ts';
import { allConsumers } from '../delivery/plan/recipients.ts';
import type { PlannedChange } from './change.ts';
import { suppliesMissingValue } from './failing-readers.ts';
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
  if (source.type !== 'kv' || suppliesMissingValue(source)) return;
  const { path, tree, keys } = source;
  const copies = findCopies(context, path, keys);
  if (copies.length > 0) addNote?.('same-login', ...copies);
  const unchanged = findUnchangedTlsKey({ target, path, tree, readers }, keys);
  if (unchanged !== undefined) addNote?.('half-of-tls-pair', unchanged);
}
