/** Plans the revocation that a rotation had to leave open. */

import { say, suggest } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';
import type { SecretMetadata } from '../../../core/ports/vault.ts';
import { type Secret, singlePath } from '../../../engine/permissions/visible-secrets.ts';
import { historyOf } from '../../../keys/metadata/history.ts';
import { assertNoRefusal } from '../../../keys/refusals/refusal-error.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { issuerEntriesAt, keysOfEntry } from '../../../keys/selection/issuer-entries.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { checkPasswordsSet } from '../../checks/path-checks.ts';
import {
  findHealthProblem,
  hasSettled,
  type ObservedConsumer,
  observeConsumers,
} from '../../delivery/observe-pods.ts';
import type { PlanContext } from '../../delivery/plan/context.ts';
import { planDelivery } from '../../delivery/plan/plan.ts';
import { allConsumers } from '../../delivery/plan/recipients.ts';
import { type ConsumerProgress, formatWorkload, type OtherHolder } from '../../delivery/state.ts';
import { noteAmbiguousPaths } from '../../holders/ambiguous-paths.ts';
import { inSecretSince, type NewestValue, newestVersion } from '../../holders/newest-value.ts';
import { recipientsOfKeys } from '../../holders/recipients.ts';
import { isBehind } from '../../holders/workload-values.ts';
import { findPossibleCopies, findWorkloadsWithoutId } from '../../issuers/dependents.ts';
import { plannedCredential } from '../../issuers/state.ts';
import { planRepeatedLoginChecks } from '../../login-checks/plan.ts';
import type { RevocationState } from './state.ts';

interface RevocationRequest {
  readonly keys: readonly KeyName[];
  readonly confirm?: boolean | undefined;
  readonly force?: boolean | undefined;
  readonly regenerate?: boolean | undefined;
}

/** Throws bad-argument if nothing is waiting to be revoked. Changes nothing. */
export async function planRevocation(
  context: PlanContext,
  secret: Secret,
  { keys: named, confirm, force, regenerate }: RevocationRequest,
): Promise<RevocationState> {
  const { vault, call } = context;
  const target = secret.name;
  const path = singlePath(secret, vault.mount);
  const metadata = await vault.metadata(path, call);
  const credentials = issuerEntriesAt(context, path, named).flatMap((entry) => {
    const { unrevoked, hasLeakedIn } = keyStateOf(setupOf(context, path), metadata, entry.secretKey);
    const replaced = [...unrevoked];
    const isLeak = replaced.some((version) => hasLeakedIn(version));
    return replaced.length === 0 || entry.method !== 'issue'
      ? []
      : { ...plannedCredential(entry, isLeak), replaced, ...(replaced.length > 1 && { planned: replaced }) };
  });
  const keys = credentials.flatMap(keysOfEntry);
  if (keys.length === 0 || named.some((key) => !keys.includes(key))) {
    const meant = named.length > 0 ? named : (context.worker?.ambiguousPaths ?? []).map(({ key }) => key);
    noteAmbiguousPaths(context, { path, keys: meant });
    throw nothingToRevoke(target, keys);
  }
  const recipients = await recipientsOfKeys(context, { path, keys });
  const activity = `revoking the old credential of ${target}`;
  assertNoRefusal([checkPasswordsSet(context, { target, path }, metadata)], activity);
  const dependents = await findDependents(context, target, { path, metadata }, keys);
  const delivery = await planDelivery(
    context,
    { ...recipients, others: [...(recipients.others ?? []), ...dependents] },
    {
      mode: 'all',
      isOtherLogin: true,
      isPassword: force === true,
      activity,
      regenerate,
    },
  );
  // An earlier verification doesn't count, because it may have trusted an app to reload a file.
  const newest = {
    ...newestVersion(path, metadata),
    isProven: false,
    isProvenIn: undefined,
    isOtherLogin: true,
  };
  const observed = await observeConsumers(context, allConsumers(recipients));
  const syncedAt = Math.max(...recipients.readers.map((reader) => inSecretSince(reader, newest)));
  return {
    target,
    mount: vault.mount,
    path,
    version: metadata.currentVersion,
    verifiesVersion: newest.unverified?.keys.every((key) => keys.includes(key)) === true,
    ...delivery,
    ...planRepeatedLoginChecks(context, [{ path, metadata }], keys),
    consumers: delivery.consumers.map((each) => unlessSwitched(context, each, observed, newest)),
    credentials,
    isConfirmed: confirm,
    revokesFirst: force,
    syncedAt: Number.isFinite(syncedAt) ? syncedAt : undefined,
  };
}

/** A key that is known to have been written since the rotation doesn't have the old credential any more. */
async function findDependents(
  context: PlanContext,
  target: string,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  keys: readonly KeyName[],
): Promise<readonly OtherHolder[]> {
  const history = historyOf(metadata);
  const rotatedAt =
    keys
      .map((key) => history.value(key).changedAt ?? '')
      .toSorted()
      .at(-1) ?? '';
  const unchanged = (await existingKeyNames(context.vault, path, context.call)).filter((key) => {
    const { changedAt = '', isEstimate } = history.value(key);
    return !keys.includes(key) && (isEstimate || changedAt < rotatedAt);
  });
  return [
    ...findPossibleCopies(context, { target, path, metadata, isPassword: false, unchanged }),
    ...(await findWorkloadsWithoutId(context, issuerEntriesAt(context, path, keys))),
  ];
}

/** Drops the restart of a workload whose pods have settled with the new credential. */
function unlessSwitched(
  { clock, settings }: PlanContext,
  planned: ConsumerProgress,
  observed: readonly ObservedConsumer[],
  newest: NewestValue,
): ConsumerProgress {
  const own = observed.filter(({ workload }) => formatWorkload(workload) === formatWorkload(planned));
  const { pods, workload } = own[0] ?? {};
  const isBehindAnywhere = own.some(
    (each) => isBehind(each, newest, 'no') || isBehind(each, newest, 'unknown'),
  );
  const works =
    pods !== undefined &&
    hasSettled(pods, clock, settings) &&
    findHealthProblem(pods, clock, settings) === undefined;
  // With the rotation's annotation, a restart that it has already started is only followed.
  if (workload === undefined || isBehindAnywhere || !works)
    return { ...planned, mark: newest.hadStaleRead ? undefined : newest.mark };
  // As Reloader's, the workload would be expected to restart again.
  return {
    ...planned,
    by: 'bot',
    state: 'ready',
    outdated: undefined,
    reason: { code: 'rolled-out', replicas: workload.replicas },
  };
}

function nothingToRevoke(target: string, waiting: readonly KeyName[]): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `revoking the old credential of ${target}`,
    problem:
      waiting.length === 0
        ? 'no replaced credential is waiting to be revoked at a configured issuer'
        : `of these keys, only ${waiting.join(' and ')} can be revoked`,
    next: say`If you revoked a value yourself, record that with ${suggest('secret revoked', { target })}. To see what is open, run ${suggest('secret status', { target })}.`,
  });
}
