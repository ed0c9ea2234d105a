/** Decides, just before a revocation, whether everything has switched to the new credential. */

import { backoff } from '../../core/async/backoff.ts';
import { waitUntil } from '../../core/async/poll.ts';
import { fallBackOn } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { isReconciled, type Workload } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import { secretsIn } from '../../engine/permissions/visible-secrets.ts';
import { despiteOutage } from '../../engine/worker-job.ts';
import { noEntries } from '../../keys/metadata/lists.ts';
import { issuerEntriesAt, keysOfEntry } from '../../keys/selection/issuer-entries.ts';
import { keyStateOf, setupOf } from '../../keys/state/read.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { findOtherHolders, uniqueHolders } from '../delivery/other-holders.ts';
import { unloadedHolder, waitForClusters } from '../delivery/plan/loading-clusters.ts';
import type { Recipients } from '../delivery/plan/recipients.ts';
import { keepsPreviousValue } from '../delivery/plan/restart-decision.ts';
import { recheckDelivery } from '../delivery/recheck-delivery.ts';
import {
  type ConsumerProgress,
  type DeliveryState,
  formatWorkload,
  type OtherHolder,
  unverifiableHolder,
  unverifiableWorkload,
} from '../delivery/state.ts';
import { unaccountedSecrets } from '../delivery/unused-secrets.ts';
import { recipientsOfKeys } from '../holders/recipients.ts';
import { type CredentialContext, openCredentials } from './state.ts';

/**
 * Waits for running Jobs, searches the clusters again and checks the pods. Whatever may still have the old credential
 * ends up in the state, where the verdict and the card find it.
 */
export async function hasEverythingSwitched(context: CredentialContext): Promise<boolean> {
  const { others = [], syncedAt = context.clock.now(), rolloutMs } = context.state;
  const lasting = others.filter((each) => !isRunningPod(each));
  if (!isVerifiedEverywhere({ ...context.state, others: lasting })) return false;
  if (context.takenOver > 0) await waitForClusters(context);
  const isWaitOver = async (): Promise<boolean> => {
    const all = uniqueHolders([
      ...lasting,
      ...(await despiteOutage(context, () => findHolders(context, syncedAt))),
    ]);
    context.update({ syncedAt, others: all.length === 0 ? undefined : [...all] });
    const open = all.filter(({ state }) => state !== 'unaffected');
    return open.length === 0 || !open.every(({ reason }) => reason?.code === 'job-running');
  };
  const intervalMs = (pauses: number): number => backoff({ initialMs: 1_000, maxMs: 10_000 }, pauses);
  await recheckDelivery(
    context,
    () => waitUntil(context, { intervalMs, timeoutMs: rolloutMs }, isWaitOver),
    () => isVerifiedEverywhere(context.state),
  );
  return isVerifiedEverywhere(context.state);
}

/** Such a pod may have ended since it was found, and a new search would find it if not. */
function isRunningPod({ reason }: Pick<OtherHolder, 'reason'>): boolean {
  return (
    reason?.code === 'unwatched-pods' || reason?.code === 'unwatched-mount' || reason?.code === 'job-running'
  );
}

async function findHolders(
  context: CredentialContext,
  currentSince: number,
): Promise<readonly OtherHolder[]> {
  const { state } = context;
  const keys = openCredentials(state, 'issue').flatMap(keysOfEntry);
  const recipients = await recipientsOfKeys(
    { ...context, secrets: secretsIn(context, context.actor) },
    { path: state.path, keys },
  );
  const { locations, others = [], unloaded = [] } = recipients;
  const secrets = locations.secrets.map((each) => ({ ...each, currentSince, includesEndingPods: true }));
  const siblings = await findUnfinishedSiblings(context);
  const found = await findOtherHolders(context, { ...locations, secrets });
  return [
    ...others,
    ...unloaded.map(unloadedHolder),
    ...siblings,
    ...unaccountedSecrets(state),
    ...missedByDelivery(state, recipients),
    ...found.map(
      (each): OtherHolder =>
        each.kind === 'Job' && isRunningPod(each)
          ? unverifiableHolder({ ...each, reason: { code: 'job-running' } })
          : { ...each, state: 'unverifiable' },
    ),
  ];
}

/** Entries with one identity may have started with the same key. The worker sees only what they store now. */
async function findUnfinishedSiblings(context: CredentialContext): Promise<readonly OtherHolder[]> {
  const { state, worker, vault, call } = context;
  const own = issuerEntriesAt(context, state.path, openCredentials(state, 'issue').flatMap(keysOfEntry));
  const siblings = (worker?.issuers?.entries ?? []).filter(
    (other) =>
      !own.includes(other) &&
      own.some(({ issuer, identity }) => other.issuer === issuer && other.identity === identity),
  );
  for (const { path, secretKey } of siblings) {
    const metadata = await vault
      .metadata(path, call)
      .catch(fallBackOn(['vault-missing'], { ...noEntries, currentVersion: 0, versions: [] }));
    // The requester may have no permission to see that path.
    if (keyStateOf(setupOf(context, path), metadata, secretKey).oldCredentials.mayBeInUse)
      return [
        unverifiableHolder({ kind: '', name: 'another secret', reason: { code: 'may-share-credential' } }),
      ];
  }
  return [];
}

function missedByDelivery(
  delivery: DeliveryState,
  { readers, consumers, possibleConsumers = [] }: Recipients,
): readonly OtherHolder[] {
  const synced = new Set(delivery.readers.map(formatObjectName));
  const planned = new Map(delivery.consumers.map((each) => [formatWorkload(each), each]));
  return [
    ...readers
      .filter((each) => !synced.has(formatObjectName(each)))
      .map(({ namespace, name }) =>
        unverifiableHolder({
          kind: 'ExternalSecret',
          namespace,
          name,
          reason: { code: 'may-have-old-credential' },
        }),
      ),
    ...[...consumers, ...possibleConsumers].flatMap(({ workload }) => {
      const reason = whyUnverified(workload, planned.get(formatWorkload(workload)));
      return reason === undefined ? [] : unverifiableWorkload(workload, reason);
    }),
  ];
}

function whyUnverified(workload: Workload, progress: ConsumerProgress | undefined): Reason | undefined {
  if (workload.isUnaffected === true || !keepsPreviousValue(workload, { isOtherLogin: true }))
    return undefined;
  if (isReconciled(workload.kind)) return { code: 'passes-on-leaked-value' };
  return progress?.state === 'ready' ? undefined : { code: 'may-have-old-credential' };
}
