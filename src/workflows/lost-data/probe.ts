/** Asks Vault once whether it still has the data that the bot has seen. */

import type { Call } from '../../core/async/call.ts';
import { isUnanswered, readToDecide } from '../../core/async/decision.ts';
import { attempt } from '../../core/async/interruption.ts';
import { otherVaultName } from '../../core/ports/fleet.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { mountViews } from '../../engine/views.ts';
import { type DataMount, DataObserver, type DataSources } from './observe.ts';
import { type DataState, dataRecord, findOpenLoss, stateOfRecord } from './record.ts';

export type ProbeOptions = Pick<DataSources, 'records' | 'clock'>;

interface UncachedMount extends DataMount {
  readonly vault: View['vault'];
  readonly cachedPaths: () => Promise<readonly never[]>;
}

/** The mounts of a view's Vault, without the metadata cache. */
export function dataMountsOf({ fleet, view }: View): readonly UncachedMount[] {
  return mountViews(fleet)
    .filter((each) => each.view.vault === view.vault)
    .map(({ vault, cluster, secretSync }) => ({ vault, cluster, secretSync, cachedPaths: async () => [] }));
}

/** A process has one store of records, which its commands and its operations share. */
const doubts = new WeakMap<RecordStore, Set<string>>();

/** The names of the Vaults that this bot pod hasn't found intact since one of its probes got no answer. */
function vaultsInDoubt(records: RecordStore): Set<string> {
  const names = doubts.get(records) ?? new Set();
  doubts.set(records, names);
  return names;
}

/** Returns whether Vault has lost data, or undefined during an outage. */
export function probe(
  { records, clock }: ProbeOptions,
  view: View,
  state: DataState,
  call: Call,
): Promise<boolean | undefined> {
  const { fleet, view: name } = view;
  const instance = otherVaultName(fleet, name);
  const observer = new DataObserver({ records, clock, instance, mounts: dataMountsOf(view) });
  return attempt(call, async () => {
    const seen = await readToDecide(call, 'comparing Vault’s data', async (limited) =>
      observer.probe(await view.vault.replicas(limited), state, limited),
    );
    if (seen?.code === 'intact') vaultsInDoubt(records).delete(name.vault);
    return seen && seen.code !== 'intact';
  }).recover((error) => {
    if (isUnanswered(error)) vaultsInDoubt(records).add(name.vault);
    return undefined;
  });
}

/** Returns whether a doubt remains. Makes no request unless an earlier probe got no answer. */
export async function repeatUnansweredProbe(
  context: ProbeOptions & View & { readonly call: Call },
): Promise<boolean> {
  const { records, fleet, view, call } = context;
  if (!vaultsInDoubt(records).has(view.vault)) return false;
  const instance = otherVaultName(fleet, view);
  return attempt(call, async () => {
    const stored = await records.of({ ...dataRecord, instance }).get(call);
    const state = stored && stateOfRecord(stored);
    // An open incident has its own guard.
    if (state === undefined || findOpenLoss(state) !== undefined) return false;
    return (await probe(context, context, state, call)) !== false;
  }).recover(() => true);
}
