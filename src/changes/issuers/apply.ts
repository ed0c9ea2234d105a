/** The step in which the worker sets the password that is in Vault in its database. */

import { runsPods } from '../../core/ports/workloads.ts';
import { versionAfterJob } from '../../engine/worker-job.ts';
import { credentialRecordsPatch } from '../../keys/metadata/credentials.ts';
import { isVerifiedEverywhere } from '../delivery/inventory.ts';
import { listPodsOf } from '../delivery/observe-pods.ts';
import { uniqueHolders } from '../delivery/other-holders.ts';
import { unverifiableHolder } from '../delivery/state.ts';
import { askIssuer, type IssuerJobResult, issuerError } from './jobs.ts';
import { annotateIfPossible } from './prepare.ts';
import {
  type CredentialContext,
  type CredentialProgress,
  type CredentialWriteContext,
  openCredentials,
  saveCredential,
} from './state.ts';

/** Safe to repeat. Throws unless every database has its password, so that the apps don't get one that doesn't work. */
export async function applyPasswords(context: CredentialWriteContext): Promise<void> {
  for (const credential of openCredentials(context.state, 'apply')) {
    const result = await apply(context, credential);
    if (result.state !== 'done' && !isApplied(result)) {
      await saveCredential(context, credential, {
        state: result.state === 'failed' ? 'failed' : 'intended',
        reason: result.reason,
      });
      throw issuerError(credential, result.reason, 'The apps weren’t restarted.');
    }
    await annotateIfPossible(
      context,
      credentialRecordsPatch(credential.secretKey, credential.replaced ?? []),
    );
    if (hasOtherAccounts(result)) {
      const user = unverifiableHolder({
        kind: '',
        name: `Database user at ${credential.issuer}`,
        reason: { code: 'other-accounts' },
      });
      context.update({ others: [...uniqueHolders([...(context.state.others ?? []), user])] });
    }
    const reason = hasKeptExpiry(result) ? 'expiry-kept' : undefined;
    await saveCredential(context, credential, { state: 'done', reason });
  }
}

/** The worker has set the password and logged in with it, but only for one of the user's hosts. */
function hasOtherAccounts(result: IssuerJobResult): boolean {
  return result.state !== 'done' && result.reason === 'other-accounts';
}

function hasKeptExpiry(result: IssuerJobResult): boolean {
  return result.state !== 'done' && result.reason === 'expiry-kept';
}

function isApplied(result: IssuerJobResult): boolean {
  return result.state === 'done' || hasOtherAccounts(result) || hasKeptExpiry(result);
}

async function apply(
  context: CredentialWriteContext,
  credential: CredentialProgress,
): Promise<IssuerJobResult> {
  const { state, reason = 'killed', appliedAt = context.clock.now() } = credential;
  if (state === 'failed') return { state, reason };
  const { path, before } = context.state;
  const written = before + 1;
  await saveCredential(context, credential, { state: 'intended', appliedAt });
  const onRefused =
    state === 'waiting'
      ? (): Promise<void> => saveCredential(context, credential, { state: 'failed' })
      : undefined;
  const first = await askIssuer(
    context,
    credential,
    { action: 'apply', current: written, version: before },
    { onRefused },
  );
  if (isApplied(first)) return first;
  // If someone has written since, the apps will get that version, so the database needs its password.
  const current = (await versionAfterJob(context, path)) ?? written;
  const second = await askIssuer(
    context,
    credential,
    { action: 'apply', current, version: before },
    { attempt: 'again' },
  );
  // After a takeover, an earlier Job may have set the password, and been cleaned up since.
  const isCertain = first.state === 'failed' && state === 'waiting';
  return second.state === 'failed' && !isCertain ? { ...second, state: 'unconfirmed' } : second;
}

/** Kubernetes reports whole seconds. */
const readinessPrecisionMs = 1_000;

/** Records for how long the apps may have been locked out: until the last of their new pods was ready. */
export async function measureGap(context: CredentialContext): Promise<void> {
  const { credentials = [], consumers } = context.state;
  const restarted = consumers.filter(({ kind, state }) => runsPods(kind) && state === 'ready');
  const applied = credentials.filter(({ method, gapMs }) => method !== 'issue' && gapMs === undefined);
  if (applied.length === 0 || restarted.length === 0 || !isVerifiedEverywhere(context.state)) return;
  const now = context.clock.now();
  const times = [...(await listPodsOf(context, restarted)).values()].flatMap((pods) =>
    'code' in pods ? now : pods.map(({ readinessSince }) => readinessSince + readinessPrecisionMs),
  );
  const readyAt = Math.min(now, Math.max(0, ...times));
  for (const credential of applied) {
    const { appliedAt = now } = credential;
    await saveCredential(context, credential, {
      gapMs: Math.round((readyAt > appliedAt ? readyAt : now) - appliedAt),
    });
  }
}
