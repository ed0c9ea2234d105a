/** The step in which the worker creates a credential and writes it to Vault. */

import { versionAfterJob } from '../../engine/worker-job.ts';
import { isWriteFinished } from '../write/write-step.ts';
import { askIssuer, type IssuerJobResult, issuerError } from './jobs.ts';
import { readKeyState } from './prepare.ts';
import { type CredentialProgress, type CredentialWriteContext, saveCredential } from './state.ts';

/** Safe to repeat. Throws unless there is a new version to deliver. */
export async function issueCredential(
  context: CredentialWriteContext,
  credential: CredentialProgress,
): Promise<void> {
  const { write, before, path } = context.state;
  if (isWriteFinished(write)) return;
  const isResumed = write.state === 'intended';
  const started = context.clock.monotonic();
  await context.save({ write: { state: 'intended' } });
  const result = await issueWithinLimit(context, credential, isResumed);
  const tookMs = Math.round(context.clock.monotonic() - started);
  if (result.state === 'done')
    return context.save({ write: { state: 'written', version: before + 1, tookMs } });
  const newest = result.state === 'failed' && !isResumed ? before : await versionAfterJob(context, path);
  if (newest !== undefined && newest > before)
    return context.save({ write: { state: 'unknown', version: newest, tookMs } });
  if (newest === undefined || result.isRunning)
    throw issuerError(
      credential,
      result.reason,
      'A new credential may still reach Vault. The current one wasn’t revoked.',
    );
  context.update({ write: { state: 'waiting' } });
  await saveCredential(context, credential, { reason: result.reason });
  throw issuerError(
    credential,
    result.reason,
    'Nothing was written, and the current credential wasn’t revoked.',
  );
}

/** At the issuer's limit, disabled credentials are deleted early to make room. */
async function issueWithinLimit(
  context: CredentialWriteContext,
  credential: CredentialProgress,
  isResumed: boolean,
): Promise<IssuerJobResult> {
  const current = context.state.before;
  const onRefused = isResumed
    ? undefined
    : (): Promise<void> => context.save({ write: { state: 'waiting' } });
  const first = await askIssuer(context, credential, { action: 'issue', current }, { onRefused });
  if (first.state !== 'failed' || first.reason !== 'key-limit') return first;
  const version = (await readKeyState(context, credential)).oldCredentials.disabled.at(-1);
  await askIssuer(
    context,
    credential,
    { action: 'prune', version, isConfirmed: true, current },
    { onRefused },
  );
  return askIssuer(context, credential, { action: 'issue', current }, { attempt: 'again', onRefused });
}
