/** Finds out whether anything still needs the Secret of an ExternalSecret that is gone. */

import { otherHolder } from '../../../changes/delivery/inventory.ts';
import {
  expectsPods,
  findHealthProblem,
  listPodsOf,
  unhealthyState,
} from '../../../changes/delivery/observe-pods.ts';
import { findOtherHolders } from '../../../changes/delivery/other-holders.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import type { Holder } from '../../../changes/verdict/inventory.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { isNameOf, locateName, nameInView, noFocus } from '../../../core/names/locate.ts';
import {
  formatObjectName,
  lowerCase,
  type ObjectName,
  QualifiedNamespace,
  ResourceName,
} from '../../../core/names/names.ts';
import { mountOf } from '../../../core/ports/fleet.ts';
import type { SecretLocation } from '../../../core/ports/other-holders.ts';
import type { Workload } from '../../../core/ports/workloads.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { isBlindSpot } from '../find.ts';
import { maxLastReaders, type PathMemory } from '../last-readers.ts';
import { isTakenOver, type UnreadInMount } from './list.ts';

export interface FormerUser extends Holder {
  readonly secret: ObjectName;
  readonly workload?: Workload;
}

export interface FormerSecrets {
  /**
   * - path: the name can only be that of a Vault path.
   * - removed: the bot saw the ExternalSecret sync, and so knows the name of its Secret.
   * - unknown: the name may be that of an ExternalSecret whose Secret has any name.
   */
  readonly subject: 'path' | 'removed' | 'unknown';
  readonly users: readonly FormerUser[];
  /** Whether every place where a user might be was searched. */
  readonly isComplete: boolean;
}

type Search = Pick<FormerSecrets, 'users' | 'isComplete'>;

type Reader = PathMemory['readers'][number];

export async function findFormerSecrets(
  mounts: readonly UnreadInMount[],
  target: string,
): Promise<FormerSecrets> {
  const isNamed = readersIn(mounts).some((each) => isReaderNamed(target, each));
  const isPath = !isNamed && isPathName(mounts, target);
  const searches = await Promise.all(
    mounts.map(({ context, ...survey }) => {
      const readers = readersIn([survey]).filter(
        (each) => (!isNamed || isReaderNamed(target, each)) && !isTakenOver(context, each),
      );
      const secrets = readers.map(({ namespace, targetSecret: name }) => ({ namespace, name }));
      return searchSecrets(context, [...secrets, ...(isPath ? [] : namesakes(context, target))]);
    }),
  );
  const isKnown = isNamed || (!isPath && (await hasOnlyKnownReaders(mounts, target)));
  return {
    subject: isPath ? 'path' : isKnown ? 'removed' : 'unknown',
    users: uniqueBy(
      searches.flatMap(({ users }) => users),
      ({ name }) => name,
    ),
    isComplete:
      searches.every(({ isComplete }) => isComplete) &&
      !mounts.some(({ gaps }) => gaps.includes('cluster') || gaps.includes('records')),
  };
}

/** Whether the name is that of an ExternalSecret which now reads another store, or a path that the user may not see. */
export function isStillDeployed(mounts: readonly UnreadInMount[], target: string): boolean {
  return mounts.some(({ context }) =>
    namesakes(context, target).some(
      ({ namespace, name }) => context.secretSync.secretOwners(namespace, name).length > 0,
    ),
  );
}

function readersIn(mounts: readonly Pick<UnreadInMount, 'found'>[]): readonly Reader[] {
  return mounts.flatMap(({ found }) => found.flatMap(({ readers }) => readers));
}

/** Accepts the same names as the search for an ExternalSecret that exists. */
function isReaderNamed(target: string, { namespace, name, targetSecret }: Reader): boolean {
  return [name, targetSecret].some(
    (each) => each === target || isNameOf(target, formatObjectName({ namespace, name: each })),
  );
}

function isPathName(mounts: readonly UnreadInMount[], target: string): boolean {
  const { name } = locateName(noFocus, target);
  const hasMount = mounts.some(
    ({ context, found }) => found.length > 0 && name.startsWith(lowerCase(`${context.vault.mount}/`)),
  );
  // A namespace may have the mount's name.
  const namesUsedSecret = ({ context }: UnreadInMount): boolean =>
    namesakes(context, target).some(
      (each) => context.workloads.workloadsUsing(each.namespace, each.name).length > 0,
    );
  return (
    (hasMount && !mounts.some(namesUsedSecret)) ||
    (parseName(name) === undefined && !ResourceName.safeParse(name).success)
  );
}

function parseName(text: string): ObjectName | undefined {
  const [first, second, ...more] = text.split('/');
  const [namespace, name] = [QualifiedNamespace.safeParse(first).data, ResourceName.safeParse(second).data];
  return namespace && name && more.length === 0 ? { namespace, name } : undefined;
}

/**
 * The Secrets that have the typed name, which is the default for an ExternalSecret's target.
 * Threat: the answer reveals what runs in a namespace that the user's grants don't cover.
 */
function namesakes({ fleet, view, permissions, actor }: CommandContext, target: string): ObjectName[] {
  const { cluster, name } = locateName(noFocus, target);
  const [first, ...others] = cluster === undefined ? (mountOf(fleet, view)?.clusters ?? []) : [cluster];
  return [first, ...others]
    .flatMap((each) => parseName(nameInView(view, { cluster: each, name })) ?? [])
    .filter(({ namespace }) => permissions.allows(actor, 'read', { namespace }));
}

/** A path without its mount, such as `apps/shop`, can't mean a forgotten ExternalSecret if there is no such namespace. */
async function hasOnlyKnownReaders(mounts: readonly UnreadInMount[], target: string): Promise<boolean> {
  const typed = parseName(locateName(noFocus, target).name);
  const counts = mounts.flatMap(({ found }) => found.map(({ readers }) => readers.length));
  if (typed === undefined || counts.some((each) => each === 0 || each >= maxLastReaders)) return false;
  const lists = mounts
    .filter(({ context }) => namesakes(context, target).length > 0)
    .map(({ context }) => context.cluster.namespaces(context.call));
  return (await Promise.all(lists)).every((names) =>
    names?.every((each) => locateName(noFocus, each).name !== typed.namespace),
  );
}

async function searchSecrets(context: CommandContext, secrets: readonly ObjectName[]): Promise<Search> {
  const searches = uniqueBy(secrets, formatObjectName).flatMap((secret) =>
    [findWorkloads, findOtherUsers, findReferrers].map((search) =>
      search(context, { ...secret, keys: undefined }).catch(
        fallBackTo({ users: [], isComplete: false }, context.call),
      ),
    ),
  );
  const all = await Promise.all(searches);
  return { users: all.flatMap(({ users }) => users), isComplete: all.every(({ isComplete }) => isComplete) };
}

async function findWorkloads(context: CommandContext, secret: SecretLocation): Promise<Search> {
  const workloads = context.workloads.workloadsUsing(secret.namespace, secret.name);
  const podsOf = await listPodsOf(context, workloads.filter(expectsPods));
  const users = workloads.map((workload): FormerUser => {
    const name = formatWorkload(workload);
    const pods = podsOf.get(name);
    const problem = pods && findHealthProblem(pods, context.clock, context.settings);
    const health = problem === undefined ? ({ state: 'unverifiable' } as const) : unhealthyState(problem);
    return { type: 'workload', name, namespace: workload.namespace, secret, workload, ...health };
  });
  return { users, isComplete: true };
}

async function findOtherUsers(context: CommandContext, secret: SecretLocation): Promise<Search> {
  const holders = (await findOtherHolders(context, { secrets: [secret] })).map(otherHolder);
  const seen = holders.filter(({ reason }) => !isBlindSpot(reason));
  return {
    users: seen.map(({ name, namespace }) => otherUser(secret, name, namespace)),
    isComplete: seen.length === holders.length,
  };
}

/** Finds the resources that refer to the Secret by name, such as an Ingress. They only matter if no workload does. */
async function findReferrers({ workloads, call }: CommandContext, secret: SecretLocation): Promise<Search> {
  if (workloads.workloadsUsing(secret.namespace, secret.name).length > 0)
    return { users: [], isComplete: true };
  const [{ reason } = { reason: undefined }] = await workloads.explainUnusedSecrets([secret], call);
  if (reason?.code === 'no-workload-found') return { users: [], isComplete: reason.unlisted === undefined };
  return {
    users: namesIn(reason).map((name) => otherUser(secret, name, secret.namespace)),
    isComplete: true,
  };
}

/** The Secret of a database user has no reason. */
function namesIn(reason: Holder['reason']): readonly string[] {
  if (reason?.code === 'read-on-demand') return reason.users;
  return [reason?.code === 'read-by-resource' ? reason.user : 'An operator'];
}

function otherUser(secret: ObjectName, name: string, namespace: string | undefined): FormerUser {
  return { type: 'other', name, namespace, secret, state: 'unverifiable' };
}
