/** Checks that a certificate can be renewed now. */

import { commandExample } from '../../../core/cards/message.ts';
import { amendError, ChatelaineError } from '../../../core/errors.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { Certificate, Issuer } from '../../../core/ports/certificates.ts';
import { describeDuration } from '../../../core/time.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { describeIssuer, findIssuer } from '../issuers.ts';
import { RenewState } from './state.ts';

/**
 * How long the bot waits for the new certificate, since ACME orders can be slow. After this timeout, the bot reports
 * that cert-manager is still trying.
 */
const waitMs = 5 * 60_000;

/**
 * Returns the initial state of a renewal. Throws already-at-work if the certificate is being issued, limit-reached if
 * it was requested very recently (issuers have rate limits), and not-rotatable if the issuer isn't ready.
 */
export async function planRenewal(
  { certificates, clock, settings, call, askedAt }: RequestContext,
  certificate: Certificate,
  reason: string | undefined,
): Promise<RenewState> {
  assertNotBeingIssued(certificate);
  const last = await certificates.lastRequest(certificate, call);
  const requestedAt = Date.parse(last?.requestedAt ?? '');
  const isRepeat = askedAt !== undefined && requestedAt > askedAt;
  assertPauseIsOver(certificate, clock.now() - requestedAt, settings.pauseSeconds * 1000, isRepeat);
  assertIssuerReady(certificate, await certificates.issuers(call));
  const { namespace, name, secret, dnsNames, uid, revision, lastFailure } = certificate;
  return RenewState.parse({
    namespace,
    name,
    secret,
    dnsNames,
    uid,
    revision,
    lastFailure,
    issuer: describeIssuer(certificate),
    waitMs,
    reason,
    progress: { state: 'waiting' },
  });
}

function assertNotBeingIssued(certificate: Certificate): void {
  const { issuing } = certificate;
  if (!issuing.now) return;
  const problem = `the certificate is already being issued${issuing.message === '' ? '' : ` (cert-manager reports “${issuing.message}”)`}`;
  const next = `To check its progress, run ${commandExample('secret status', { target: formatObjectName(certificate) })}.`;
  throw refusal(certificate, 'already-at-work', problem, next);
}

function assertPauseIsOver(certificate: Certificate, age: number, pauseMs: number, isRepeat: boolean): void {
  // Allow the renewal if the age is negative: the clocks disagree then, so the real age is unknown.
  if (!(age >= 0 && age < pauseMs)) return;
  const problem = `the certificate was last requested ${describeDuration(age)} ago, and the minimum interval between renewals is ${describeDuration(pauseMs)}`;
  const next = 'Wait before you try again, because certificate authorities rate-limit frequent requests.';
  throw amendError(refusal(certificate, 'limit-reached', problem, next), { isRepeat });
}

type RefusalCode = 'already-at-work' | 'limit-reached' | 'not-rotatable';

function refusal(
  certificate: Certificate,
  code: RefusalCode,
  problem: string,
  next: string,
): ChatelaineError {
  const activity = `renewing certificate ${formatObjectName(certificate)}`;
  return new ChatelaineError({ code, activity, problem, state: 'Nothing was changed.', next });
}

function assertIssuerReady(certificate: Certificate, issuers: readonly Issuer[]): void {
  const issuer = findIssuer(certificate, issuers);
  if (issuer === undefined || (issuer !== 'missing' && issuer.ready.status === 'True')) return;
  const why =
    issuer === 'missing' ? 'doesn’t exist' : `is not Ready (${issuer.ready.reason || 'no status yet'})`;
  const problem = `the certificate’s cert-manager Issuer, ${describeIssuer(certificate)}, ${why}`;
  const next = 'Fix that Issuer first. The current certificate stays in use in the meantime.';
  throw refusal(certificate, 'not-rotatable', problem, next);
}
