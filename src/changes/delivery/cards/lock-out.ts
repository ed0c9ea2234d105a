/** Says whether the apps can log in to their server after a change has stalled. */

import { isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import { nameOrCount, plural } from '../../../core/text.ts';
import { nameHolders } from '../../verdict/inventory-cards.ts';
import { verdictOf } from '../../verdict/verdict.ts';
import { deliveryInventory } from '../inventory.ts';
import { nameServer } from '../logins/holders.ts';
import { hasSwitched } from '../pods/servers.ts';
import { type DeliveryState, formatWorkload } from '../state.ts';

/**
 * Describes who is locked out once the database has, or may have, the new password. `isSetByVault` is true if Vault
 * has changed the password itself, instead of an operator that reads it from the Secret.
 */
export function describeLockOut(
  state: DeliveryState & { readonly passwordChange?: string | undefined },
  isSetByVault = false,
): string | undefined {
  const databaseUsers = state.databaseUsers.filter(() => state.passwordChange !== 'none');
  const [first] = databaseUsers;
  if (first === undefined && !isSetByVault) return describeOldPods(state);
  // If a database user failed or timed out, the card's description of that problem already says who can log in.
  if (databaseUsers.some(({ state: progress }) => progress === 'failed' || progress === 'late'))
    return undefined;
  const atRisk = verdictOf(deliveryInventory(state)).open.filter(({ type }) => type === 'workload');
  if (atRisk.length === 0) return undefined;
  const names = nameHolders(atRisk, 'workload');
  const database = first?.server ?? 'the database';
  const isSet = databaseUsers.some(({ state: progress }) => progress === 'set');
  const lockedOut = `${names} may now be locked out of the database, because pods that haven’t restarted can’t open new connections.`;
  if (isSetByVault) return lockedOut;
  return isSet
    ? `The old password no longer works in ${database}. ${lockedOut}`
    : `${names} can log in until ${database} gets the new password from the Secret. After that, ${plural(atRisk.length, 'it', 'they')} will be locked out until restarted.`;
}

/** Warns about the workloads that can't get new pods, once something that they may log in to has switched. */
function describeOldPods({
  consumers,
  loginChecks = [],
  locksOutOldPods,
}: DeliveryState): string | undefined {
  const stuck = consumers.filter(({ reason }) => isUnrelatedToValue(reason)).map(formatWorkload);
  const switched = consumers.filter(hasSwitched);
  const [server] = [
    ...loginChecks.filter(({ answer, old }) => answer === 'accepted' && old === 'refused').map(nameServer),
    ...(locksOutOldPods === true ? ['its server'] : []),
    ...switched.filter(({ isServer }) => isServer).map(formatWorkload),
  ];
  if (stuck.length === 0) return undefined;
  const pods = `old pods of ${nameOrCount(stuck, 'workload')}`;
  if (server !== undefined)
    return `Any ${pods} may be locked out, because ${server} has already switched to the new value.`;
  // The bot doesn't recognise every server.
  return switched.length === 0
    ? undefined
    : `The new value has reached ${nameOrCount(switched.map(formatWorkload), 'workload')}. Any ${pods} that log in there may be locked out.`;
}
