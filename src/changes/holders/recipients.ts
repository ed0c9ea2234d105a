/** Finds everything that new values for some keys of a path reach, or should reach and don't. */

import type { KeyName } from '../../core/names/names.ts';
import type { VaultWrite } from '../../core/ports/secret-sync.ts';
import type { DeliveryChoices } from '../delivery/plan/choices.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { possibleChanges, predictRecipients, type Recipients } from '../delivery/plan/recipients.ts';
import { findOverrideHolders } from '../overrides/holders.ts';
import { findOtherStoreHolders, type RiskFacts } from '../overrides/other-stores.ts';
import { findReading } from '../reading/reading.ts';
import { findUnreachedHolders } from '../references/holders.ts';
import { withOlderPods } from './older-pods.ts';

/**
 * Reads key names from Vault. `isWholePath` means that most of the keys don't change, so a setting that a workload
 * overrides on purpose isn't reported.
 */
export async function recipientsOfKeys(
  context: Omit<PlanContext, 'settings'>,
  { rereads, risk, isWritten, ...write }: VaultWrite & Pick<DeliveryChoices, 'rereads'> & RiskFacts,
  isWholePath = write.keys === undefined,
): Promise<Recipients> {
  const { secretSync, vault, call } = context;
  const { changes, overridable, ...predicted } = await predictRecipients(context, write);
  const { consumers, possibleConsumers = [], others = [] } = predicted;
  const secretKeys = new Map(changes.map((each) => [each.reader, each.keys]));
  const complete = await findReading(
    context,
    { path: write.path, keys: write.keys, rereads, secretKeysOf: (reader) => secretKeys.get(reader) },
    [...consumers, ...possibleConsumers],
  );
  const recipients = {
    ...predicted,
    consumers: consumers.map(complete),
    possibleConsumers: possibleConsumers.map(complete),
    others: [...others, ...(await findOtherStoreHolders(context, write, overridable, { risk, isWritten }))],
  };
  const { path, keys } = write;
  if (keys === undefined) return recipients;
  const changesOf = async (key: KeyName) =>
    possibleChanges(await secretSync.predictEffects({ ...write, keys: [key] }, vault, call));
  const changesByKey = async () => (keys.length === 1 ? [changes] : Promise.all(keys.map(changesOf)));
  const overrides = isWholePath ? [] : await findOverrideHolders(context, { path, changes, changesByKey });
  const unreached = await findUnreachedHolders(context, write, predicted.readers);
  const all = { ...recipients, others: [...recipients.others, ...overrides, ...unreached] };
  return withOlderPods(context, all, write, risk === 'leak');
}
