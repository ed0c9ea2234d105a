/** Decides from an Application's status whether a change has been applied, and who has to act if it hasn't. */

import { formatObjectName } from '../../core/names/names.ts';
import type { AppliedObject, ObjectChange } from '../../core/ports/deployer.ts';
import { isSameAppliedObject } from '../deployers/matching.ts';
import { explainArgoFailure } from './explain-failure.ts';
import type { Application, LastSync, ManagedResource } from './objects.ts';

/** `what` is one or more sentences, without the last full stop. */
export type SyncProgress =
  | { readonly state: 'applied' }
  /**
   * 'pending' needs only more time, and 'blocked' needs a person to act. 'unconfirmed' means that Argo CD synced the
   * object but still reports it as OutOfSync, which waiting won't change.
   */
  | { readonly state: 'pending' | 'blocked' | 'unconfirmed'; readonly what: string };

export interface ComparedApplication {
  /**
   * The Application. The caller must have checked that Argo CD has compared it with a commit that contains the
   * change.
   */
  readonly application: Application;
  /** The last sync, if it was for a commit that contains the change. */
  readonly sync: LastSync | undefined;
  /** Whether the Application or its ApplicationSet starts a sync without being asked. */
  readonly isAutomated: boolean;
}

/**
 * Tells how far Argo CD has got with applying a change. It looks only at the status of the changed objects, because
 * the Application as a whole may be OutOfSync for unrelated reasons.
 */
export function syncProgress(compared: ComparedApplication, change: ObjectChange): SyncProgress {
  const { database } = change;
  const isHook = compared.application.resources.some(
    (each) => each.hook === true && isSameAppliedObject(each, change.object),
  );
  const own = isHook ? hookProgress(compared, change) : objectProgress(compared, change);
  const entry =
    database && compared.application.resources.find((each) => isSameAppliedObject(each, database));
  return own.state === 'applied' && entry !== undefined && entry.status !== 'Synced'
    ? outOfSync(compared, entry)
    : own;
}

function objectProgress(compared: ComparedApplication, { object, isRemoved }: ObjectChange): SyncProgress {
  const { application } = compared;
  const entry = application.resources.find((each) => isSameAppliedObject(each, object));
  const isInGit = entry !== undefined && !entry.requiresPruning;
  if (isRemoved ? entry === undefined : isInGit && entry.status === 'Synced') return { state: 'applied' };
  if (entry !== undefined && isInGit !== isRemoved) return outOfSync(compared, entry);
  const what = `${nameApplication(application)} ${isRemoved ? 'still builds' : 'doesn’t build'} ${nameObject(object)}`;
  return blocked(`${what}. Check which files it includes, and whether the change was reverted`);
}

/** A changed hook doesn't make its Application OutOfSync, so only the result of a sync shows that it was applied. */
function hookProgress(
  { application, sync }: ComparedApplication,
  { object, isRemoved }: ObjectChange,
): SyncProgress {
  const what = `${nameObject(object)} is a hook of ${nameApplication(application)}`;
  if (isRemoved) return blocked(`${what}, and Argo CD doesn’t prune hooks. Delete it yourself`);
  if (sync !== undefined && isFailing(application, sync)) return failedSync(application, sync);
  if (application.isSyncing) return runningSync(application, sync);
  if (sync?.applied.some((each) => isSameAppliedObject(each, object)) === true) return { state: 'applied' };
  return blocked(`${what}, and a changed hook doesn’t start a sync. Run \`${syncCommand(application)}\``);
}

function outOfSync(compared: ComparedApplication, entry: ManagedResource): SyncProgress {
  const { application, sync, isAutomated } = compared;
  const what = nameApplication(application);
  if (sync !== undefined && isFailing(application, sync)) return failedSync(application, sync);
  if (application.isSyncing) return runningSync(application, sync);
  if (entry.requiresPruning && needsManualPrune(compared, entry))
    return blocked(
      `${what} doesn’t delete ${nameObject(entry)} automatically. Sync it with pruning in Argo CD, or run \`${syncCommand(application)} --prune\``,
    );
  if (sync?.applied.some((each) => isSameAppliedObject(each, entry)) === true) {
    const diff = `argocd app diff ${formatObjectName(application)}`;
    return {
      state: 'unconfirmed',
      what: `${what} synced ${nameObject(entry)}, but still reports it as OutOfSync. To see the difference, run \`${diff}\``,
    };
  }
  return isAutomated
    ? {
        state: 'pending',
        what: `${what} has not synced ${nameObject(entry)} yet. Check whether a sync window blocks it`,
      }
    : blocked(
        `${what} doesn’t have automated sync enabled. Sync it in the Argo CD UI, or run \`${syncCommand(application)}\``,
      );
}

/** Argo CD runs one sync at a time, so one that never ends holds up every later commit. */
function runningSync(application: Application, own: LastSync | undefined): SyncProgress {
  const what = nameApplication(application);
  const { message = '', phase, awaited } = application.lastSync ?? {};
  if (/waiting for pruning confirmation/i.test(message))
    return blocked(`${what} is waiting for someone to confirm the pruning in Argo CD`);
  if (phase !== 'Running') return { state: 'pending', what: `${what} is still syncing` };
  const waiting = awaited === undefined ? '' : `, and is waiting for ${awaited.kind} ${awaited.name}`;
  const rest =
    own === undefined
      ? `an earlier commit${waiting}. If that sync is stuck, end it with \`argocd app terminate-op ${formatObjectName(application)}\``
      : `this change${waiting}`;
  return { state: 'pending', what: `${what} is still syncing ${rest}` };
}

/**
 * Whether the sync has failed or is being retried. Argo CD keeps the phase at `Running` between retries, so a running
 * sync with retries has failed at least once.
 */
function isFailing({ isSyncing }: Application, { phase, retries }: LastSync): boolean {
  return phase === 'Running' ? retries > 0 : phase !== 'Succeeded' && !isSyncing;
}

function failedSync(application: Application, { message }: LastSync): SyncProgress {
  const what = `the sync of ${nameApplication(application)}`;
  const why = explainArgoFailure(application, message);
  return blocked(
    application.isSyncing
      ? `${what} is failing, and Argo CD is retrying it. ${why}`
      : `${what} failed. ${why}. After fixing the cause, run \`${syncCommand(application)}\``,
  );
}

/**
 * Whether a person has to prune this object. That is the case if automatic pruning is off. Even if it is on, Argo CD
 * doesn't prune an object that opts out of pruning, or the last object of an Application.
 */
function needsManualPrune({ application, sync }: ComparedApplication, entry: ManagedResource): boolean {
  return (
    !application.prunes ||
    sync?.notPruned.some((each) => isSameAppliedObject(each, entry)) === true ||
    application.conditions.some(
      ({ type, message }) => type === 'SyncError' && message.includes('wipe out all'),
    )
  );
}

function blocked(what: string): SyncProgress {
  return { state: 'blocked', what };
}

function syncCommand(application: Application): string {
  return `argocd app sync ${formatObjectName(application)}`;
}

export function nameApplication(application: Application): string {
  return `Application ${formatObjectName(application)}`;
}

function nameObject({ kind, namespace, name }: AppliedObject): string {
  return `${kind} ${namespace}/${name}`;
}
