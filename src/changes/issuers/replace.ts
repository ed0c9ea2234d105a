/** The step in which the worker generates a value, stores it, and sets it in the app that keeps it. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { type ChangeCaveat, isChangeCaveat } from '../../core/ports/issuers.ts';
import type { WorkerFailure } from '../../core/ports/worker.ts';
import { versionAfterJob } from '../../engine/worker-job.ts';
import { credentialRecordsPatch, hasIssuerReceipt } from '../../keys/metadata/credentials.ts';
import { uniqueHolders } from '../delivery/other-holders.ts';
import { unverifiableHolder } from '../delivery/state.ts';
import { askIssuer, type IssuerJobResult, issuerError } from './jobs.ts';
import { annotateIfPossible, readMetadata } from './prepare.ts';
import { type CredentialProgress, type CredentialWriteContext, saveCredential } from './state.ts';

/**
 * Safe to repeat. Throws unless the app has the newest value in Vault. If the worker has put the old value back,
 * `onReverted` first gets that version.
 */
export async function replaceInApp(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  onReverted: (version: number) => Promise<void>,
): Promise<void> {
  if (credential.state === 'done') return;
  const started = context.clock.monotonic();
  const { result, isUntouched } = await runJobs(context, credential);
  const tookMs = Math.round(context.clock.monotonic() - started);
  if (result.state === 'done') return finish(context, credential, tookMs);
  const { reason } = result;
  if (isChangeCaveat(reason)) return finish(context, credential, tookMs, reason);
  if (isUntouched) {
    await withdraw(context, credential, reason);
    throw issuerError(credential, reason, 'Nothing was changed.');
  }
  if (await saveFailure(context, credential, reason)) await onReverted(context.state.before + 2);
  throw issuerError(credential, reason, 'The apps weren’t restarted.');
}

/** Returns whether Vault has the apps' value again. */
async function saveFailure(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  reason: WorkerFailure,
): Promise<boolean> {
  const { before, path } = context.state;
  const version = await versionAfterJob(context, path);
  // After an interrupted attempt, the value that the worker put back may not be the one that the apps have.
  const isReverted =
    reason === 'change-reverted' && version === before + 2 && credential.replaced?.length === 1;
  if (version !== undefined && version > before)
    context.update({
      write: isReverted ? { state: 'written', version: before + 1 } : { state: 'unknown', version },
    });
  await saveCredential(context, credential, { state: isReverted ? 'failed' : 'intended', reason });
  return isReverted;
}

function withdraw(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  reason?: WorkerFailure,
): Promise<void> {
  context.update({ write: { state: 'waiting' } });
  return saveCredential(context, credential, { state: 'waiting', appliedAt: undefined, reason });
}

async function runJobs(
  context: CredentialWriteContext,
  credential: CredentialProgress,
): Promise<{ readonly result: IssuerJobResult; readonly isUntouched?: boolean }> {
  const { before, path } = context.state;
  const { state, appliedAt = context.clock.now() } = credential;
  context.update({ write: { state: 'intended' } });
  await saveCredential(context, credential, { state: 'intended', appliedAt });
  const onRefused = state === 'waiting' ? (): Promise<void> => withdraw(context, credential) : undefined;
  const result = await askToReplace(context, credential, onRefused);
  if (result.state === 'done' || result.isRunning || result.reason === 'change-reverted') return { result };
  if (isChangeCaveat(result.reason)) return { result };
  // The app gets a value only after Vault has confirmed it.
  const current = await versionAfterJob(context, path);
  if (current === before && result.reason !== 'write-unanswered') return { result, isUntouched: true };
  if (current === undefined) return { result };
  // Vault may have a value that the app doesn't. Another Job finds the one that works.
  return {
    result: await askIssuer(context, credential, { action: 'replace', current }, { attempt: 'again' }),
  };
}

async function askToReplace(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  onRefused: (() => Promise<void>) | undefined,
): Promise<IssuerJobResult> {
  const { before } = context.state;
  const { fallback: version } = credential;
  const request = { action: 'replace', current: before } as const;
  const first = await askIssuer(context, credential, { ...request, version }, { onRefused });
  // Someone may have changed the password by hand since that version worked, and stored it in the one before the newest.
  const isOutdated =
    first.state !== 'done' && first.reason === 'stored-invalid' && (version ?? before) < before - 1;
  return isOutdated ? askIssuer(context, credential, request, { onRefused }) : first;
}

async function finish(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  tookMs: number,
  caveat?: ChangeCaveat,
): Promise<void> {
  const { before, loginChecks } = context.state;
  const { secretKey, replaced = [] } = credential;
  // The apps are locked out, so the delivery goes on even if Vault doesn't answer.
  const metadata = await readMetadata(context).catch(fallBackTo(undefined, context.call));
  const version = metadata?.currentVersion ?? before + 1;
  const isOwn = metadata !== undefined && (version === before + 1 || hasIssuerReceipt(metadata, secretKey));
  await annotateIfPossible(context, credentialRecordsPatch(secretKey, replaced));
  context.update({
    write: { state: isOwn ? 'written' : 'unknown', version, tookMs },
    // After an interrupted rotation, the apps' value is older than the version before this one.
    loginChecks: loginChecks?.map((each) =>
      each.key === secretKey && replaced.length > 1 && each.control === before
        ? { ...each, control: replaced[0] }
        : each,
    ),
  });
  if (caveat === 'settings-changed') {
    const app = unverifiableHolder({ kind: '', name: credential.issuer, reason: { code: caveat } });
    context.update({ others: [...uniqueHolders([...(context.state.others ?? []), app])] });
  }
  await saveCredential(context, credential, { state: 'done', reason: caveat });
}
