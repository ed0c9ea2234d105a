/** Checks that a change to a SOPS-encrypted file is live. */

import type { Call } from '../../../../core/async/call.ts';
import { retryWhileUnavailable } from '../../../../core/async/retry.ts';
import { formatObjectName } from '../../../../core/names/names.ts';
import type { Applier } from '../../../../core/ports/deployer.ts';
import { findLeakedRecipient, readLeakedAgeKeys } from '../../../../workflows/bootstrap/age-key.ts';
import {
  type ApplyContext,
  type ApplyState,
  encryptsValues,
} from '../../../../workflows/proposals/proposal.ts';
import { requireGitHost } from '../../../../workflows/proposals/services.ts';
import { findExposure, readFileAt, readRecipientsAt } from '../../encrypted/compare.ts';
import { recordPlainValues } from '../../encrypted/merged-leaks.ts';
import { type CheckResult, type LiveCheck, removalCheck } from './check.ts';

export const appliedSecret: LiveCheck = {
  checkArrival: async () => 'invisible',
  checkLive: checkEncryptedSecret,
};

export const removedSecret = removalCheck(async (context, name, call) => {
  if ((await findSecretApplier(context, call)) !== undefined) return 'not-yet';
  const text = `Secret ${formatObjectName(name)} is no longer in any ${context.deployer.name} inventory`;
  return { state: 'done', text };
});

/** A file that isn't a Kubernetes object, such as Talos secrets. */
export const encryptedFile: LiveCheck = {
  checkArrival: async () => 'invisible',
  checkLive: async ({ state }) => ({
    state: 'unverifiable',
    text: `${state.object.path} can’t be verified from the cluster`,
  }),
};

/** Returns true, and saves why, if the merged file may not protect its values. Throws if the leaks can't be read. */
export async function checkExposure(context: ApplyContext): Promise<boolean> {
  const { progress, applyMs } = context.state;
  if (!encryptsValues(progress)) return false;
  const call = context.within(applyMs, 'exposure');
  const exposure = await retryWhileUnavailable(context.clock, call, () => readExposure(context, call));
  if (exposure === undefined) return false;
  const live = { state: 'skipped', text: 'not verified' } as const;
  await context.save({ progress: { ...progress, live }, exposure });
  return true;
}

async function readExposure(context: ApplyContext, call: Call): Promise<ApplyState['exposure']> {
  const { progress, object, commit, pushed } = context.state;
  const host = requireGitHost(context);
  const file = await readFileAt(host, object.path, commit, call);
  // An edited file may have had plaintext values before.
  const before = progress.change === 'edit' ? file : undefined;
  await recordPlainValues(context, { before, file }, call);
  if (file === undefined || findExposure(before, file) !== undefined) return 'damaged';
  const leaked = await readLeakedAgeKeys(context.records, call);
  const recipients = await readRecipientsAt(host, object.path, [commit, pushed], call);
  return findLeakedRecipient(leaked, recipients) === undefined ? undefined : 'leaked-key';
}

/**
 * Verifies a SOPS-encrypted Secret. The bot can't read Secrets, so it only checks that Flux or Argo CD lists this one
 * among the objects that it has applied (its inventory).
 */
async function checkEncryptedSecret(context: ApplyContext, call: Call): Promise<CheckResult> {
  const appliedBy = await findSecretApplier(context, call);
  const { progress, object } = context.state;
  if (appliedBy === undefined && progress.applied?.state === 'skipped')
    return {
      state: 'unverifiable',
      text: `${context.deployer.name} doesn’t apply ${object.path}, so it must be applied manually`,
    };
  if (appliedBy === undefined) return 'not-yet';
  if (progress.change === 'edit' && progress.applied?.state !== 'done') {
    // The inventory listed the Secret before the edit too, so it proves nothing.
    const text = `can’t confirm that ${context.deployer.name} applied the change to Secret ${formatObjectName(context.state.object)}`;
    return { state: 'unverifiable', text };
  }
  const text = `Secret ${formatObjectName(context.state.object)} is in the inventory of ${formatObjectName(appliedBy)}, but Chatelaine can’t read the Secret itself`;
  return { state: 'done', text };
}

async function findSecretApplier(context: ApplyContext, call: Call): Promise<Applier | undefined> {
  const { namespace, name } = context.state.object;
  return (await context.deployer.deployments(call)).applierOf({ namespace, name, group: '', kind: 'Secret' });
}
