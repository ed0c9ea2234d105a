/** Describes the most serious problem that remains after a delivery. */

import { capitalise, sentence, withFullStop } from '../../../core/cards/card.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { withSubject } from '../../../core/reasons/phrase.ts';
import { isPodReason } from '../../../core/reasons/pods.ts';
import { describeReason, describeReasonOf, phraseOf } from '../../../core/reasons/reason.ts';
import { isWorkloadDoubt } from '../../../core/reasons/workloads.ts';
import { listKeys, nameOrCount, plural } from '../../../core/text.ts';
import type { Inventory } from '../../verdict/inventory.ts';
import { nameHolders, reasonsOf } from '../../verdict/inventory-cards.ts';
import { verdictOf } from '../../verdict/verdict.ts';
import { isUnready, otherHolder } from '../inventory.ts';
import { describeOpenLogins, describeRefusedLogins } from '../logins/cards.ts';
import {
  type ConsumerProgress,
  type DatabaseUserProgress,
  type DeliveryState,
  formatWorkload,
  hasFailure,
  isUpToDate,
} from '../state.ts';
import { describeFailing, describeReplaced } from './failures.ts';
import { nameWorkloads, partitionByAction } from './workloads.ts';

export interface DeliveryProblem {
  readonly title: string;
  readonly why: string;
  /**
   * Set if the problem is an object that holds the value but that the delivery doesn't update, such as a copied
   * Secret.
   */
  readonly isAboutOthers?: true;
  /** Names the ExternalSecrets, if the problem is that they haven't synced. */
  readonly unsynced?: string;
  /** The title in the middle of a sentence, if it is spelled differently there. */
  readonly clause?: string;
}

/**
 * Returns the most serious problem, or undefined if everything uses the new version. `value` names the value in the
 * title, such as `api-key`.
 */
export function findProblem(
  state: Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers' | 'loginChecks' | 'others'>,
  value: string,
): DeliveryProblem | undefined {
  // If something failed, report that failure, and leave out the ExternalSecrets that were skipped because their
  // cluster's turn never came.
  const attempted = { ...state, readers: state.readers.filter(({ isHeldBack }) => isHeldBack !== true) };
  const cause = hasFailure(attempted) ? attempted : state;
  return (
    describeFailing(state.consumers, value) ??
    describeRefusedLogins(state) ??
    describeReplaced(state.consumers, value) ??
    findStepProblem(cause, value) ??
    describeOpenLogins(state) ??
    findOtherProblem(openOthers(state), value)
  );
}

/**
 * Returns the objects that the delivery doesn't update, and that prevent success because they may have the old value.
 */
export function openOthers({ others = [] }: Pick<DeliveryState, 'others'>): Inventory {
  return verdictOf(others.map(otherHolder)).open;
}

function findOtherProblem(open: Inventory, value: string): DeliveryProblem | undefined {
  if (open.length === 0) return undefined;
  const stale = open.filter(({ state }) => state === 'stale');
  const problem = { why: reasonsOf(open).join(' '), isAboutOthers: true } as const;
  const unread = open.filter(({ reason }) => reason?.code === 'added-key-unread');
  if (unread.length > 0) {
    const keys = listKeys(unread.map(({ name }) => name));
    return { ...problem, title: `${keys} ${plural(unread.length, 'hasn’t', 'haven’t')} been delivered` };
  }
  if (stale.length > 0)
    return {
      ...problem,
      title: `${nameHolders(stale)} still ${plural(stale.length, 'has', 'have')} the old ${value}`,
    };
  const ignoring = open.filter(({ reason }) => reason?.code === 'first-start-password');
  if (ignoring.length > 0)
    return { ...problem, title: `${nameHolders(ignoring)} may have ignored the new ${value}` };
  const clause = `couldn’t verify the new ${value} in ${nameHolders(open)}`;
  return { ...problem, title: capitalise(clause), clause };
}

function findStepProblem(
  { readers, databaseUsers, consumers }: Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers'>,
  value: string,
): DeliveryProblem | undefined {
  const outdated = readers.filter((each) => !isUpToDate(each));
  if (outdated.length > 0) {
    const names = nameOrCount(outdated.map(formatObjectName), 'ExternalSecret');
    const title = `${names} still ${plural(outdated.length, 'has', 'have')} the old ${value}`;
    const why = describeReasons(outdated, formatObjectName, 'ExternalSecret', 'Couldn’t sync');
    return { title, why, unsynced: names };
  }
  const unset = databaseUsers.find(({ state }) => state !== 'set' && state !== 'unverifiable');
  if (unset !== undefined) return databaseProblem(unset, consumers, value);
  const { restarted } = partitionByAction(consumers.filter(({ by }) => by !== 'nobody'));
  const down = restarted.filter(isUnready);
  if (down.length > 0) {
    const names = nameOrCount(down.map(formatWorkload), 'workload');
    const title = `${names} ${plural(down.length, 'is', 'are')} not ready after the restart`;
    return { title, why: describeReasons(down, formatWorkload, 'workload', 'There is a problem with') };
  }
  const old = consumers.filter((each) =>
    each.by === 'nobody' ? each.outdated === true : each.state !== 'ready',
  );
  if (old.length > 0) return outdatedProblem(old, value);
  const unverifiedUser = databaseUsers.find(({ state }) => state === 'unverifiable');
  if (unverifiedUser !== undefined) {
    return {
      title: `Can’t tell whether ${unverifiedUser.server} has the new ${value}`,
      why: `${capitalise(describeReasonOf(unverifiedUser) ?? '')}.`,
    };
  }
  const unverifiedReaders = readers.filter(({ state }) => state === 'unverifiable');
  if (unverifiedReaders.length === 0) return undefined;
  const names = nameOrCount(unverifiedReaders.map(formatObjectName), 'ExternalSecret');
  return {
    title: `Couldn’t verify the new ${value} in ${names}`,
    why: describeReasons(unverifiedReaders, formatObjectName, 'ExternalSecret', 'Couldn’t verify'),
  };
}

function outdatedProblem(consumers: readonly ConsumerProgress[], value: string): DeliveryProblem {
  const describe = (some: readonly ConsumerProgress[]): string =>
    describeReasons(some, formatWorkload, 'workload', 'Couldn’t update');
  const failed = consumers.filter(({ reason }) => reason?.code === 'reconcile-failed');
  if (failed.length === 0) return { title: describeOutdated(consumers, value), why: describe(consumers) };
  // Flux applies the manifests before it checks their health, and by default leaves them in place if that fails.
  return {
    title: `${nameWorkloads(failed)} failed to reconcile after the change of ${value}`,
    why: `${describe([...new Set([...failed, ...consumers])])} Apps may already have the new value, so check that they are running.`,
  };
}

/** Returns the title for workloads that aren't failing, but aren't known to have the new value. */
function describeOutdated(consumers: readonly ConsumerProgress[], value: string): string {
  const names = nameWorkloads(consumers);
  if (consumers.every(({ reason }) => reason?.code === 'still-rolling-out'))
    return `${names} ${plural(consumers.length, 'is', 'are')} still rolling out with the new ${value}`;
  if (consumers.every(({ reason }) => reason?.code === 'recovered'))
    return `${names} ${plural(consumers.length, 'has', 'have')} recovered, but the new ${value} isn’t verified`;
  if (consumers.every(({ reason }) => reason?.code === 'wait-cancelled'))
    return `Stopped checking the new ${value} in ${names}`;
  if (consumers.every(({ reason }) => isWorkloadDoubt(reason)))
    return `Couldn’t verify the new ${value} in ${names}`;
  const areAllReconciled = partitionByAction(consumers).restarted.length === 0;
  const has = areAllReconciled
    ? plural(consumers.length, 'has', 'have')
    : plural(consumers.length, 'uses', 'use');
  return `${names} still ${has} the old ${value}`;
}

function databaseProblem(
  unset: DatabaseUserProgress,
  consumers: readonly ConsumerProgress[],
  value: string,
): DeliveryProblem {
  const { server, user, operator } = unset;
  const why = describeReasonOf(unset) ?? `${operator} no longer has this user`;
  if (unset.state === 'skipped') {
    return {
      title: `Can’t tell whether ${server} has the new ${value}`,
      why: `${capitalise(why)}. Nothing was restarted.`,
    };
  }
  const isReloaded = consumers.some(({ by }) => by === 'reloader');
  return {
    title: `${server} still has the old ${value}`,
    why: `${capitalise(why)}. Running pods can still log in as ${user}. New pods can’t log in until ${server} is updated.${isReloaded ? ' This includes pods that Reloader has restarted.' : ''}`,
  };
}

/**
 * Returns the first two distinct reasons. The card's steps show all of them. `failure` introduces a reason that isn't
 * a sentence about the objects, as in `Couldn’t sync media/sonarr: permission denied`.
 */
function describeReasons<T extends Pick<ConsumerProgress, 'reason'>>(
  all: readonly T[],
  nameOf: (each: T) => string,
  noun: string,
  failure: string,
): string {
  const explained = all.flatMap((each) => {
    const reason = each.reason;
    return reason === undefined ? [] : { name: nameOf(each), reason };
  });
  return [...Map.groupBy(explained, ({ reason }) => describeReason(reason))]
    .slice(0, 2)
    .map(([clause, group]) => {
      const names = nameHolders(group, noun);
      const reason = group[0]?.reason;
      // If there is only one object, the title already names it.
      if (reason === undefined || isPodReason(reason))
        return all.length === 1 ? sentence(clause) : `${names}: ${sentence(clause)}`;
      const subject = { names, amount: group.length, noun: all.length === 1 ? noun : undefined };
      return withFullStop(withSubject(phraseOf(reason), subject) ?? `${failure} ${names}: ${clause}`);
    })
    .join(' ');
}
