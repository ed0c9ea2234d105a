/** The operation that renews a certificate through cert-manager. */

import { z } from 'zod';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Answer, Card, Step, Text } from '../core/card.ts';
import { errorLines } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import { say, suggest } from '../core/message.ts';
import { formatObjectName, Namespace, ResourceName } from '../core/names.ts';
import { describeDuration } from '../core/time.ts';
import type { OperationStatus, RequestContext, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Certificate, Issuer, RenewalTicket } from '../ports/certificates.ts';

export interface RenewalOptions {
  readonly reason?: string | undefined;
  /** Options that were given, but apply only to generated values. */
  readonly notApplicable: readonly string[];
}

/** Handles the rotate command for a certificate. Throws bad-argument and the errors of `planRenewal`. */
export async function renewCertificate(
  context: RequestContext,
  certificate: Certificate,
  { reason, notApplicable }: RenewalOptions,
): Promise<Answer> {
  const name = formatObjectName(certificate);
  if (notApplicable.length > 0) {
    throw new ChatelaineError({
      code: 'bad-argument',
      doing: `renewing certificate ${name}`,
      wrong: `cert-manager issues certificates, and takes no ${notApplicable.join(', ')}`,
      state: 'Nothing changed.',
      next: say`Renew it: ${suggest(`/secret rotate ${name}`)}`,
    });
  }
  const { actor, requestId, replyTo } = context;
  const card = await context.operations.start({
    id: requestId,
    kind: 'renew',
    state: await planRenewal(context, certificate, reason),
    actor,
    requestId,
    replyTo,
    locks: [{ key: `certificate/${name}`, what: `renewing certificate ${name}` }],
  });
  return card === undefined ? {} : { operationCard: card };
}

const RenewalProgress = z.discriminatedUnion('state', [
  z.object({ state: z.literal('waiting') }),
  z.object({ state: z.literal('requested') }),
  z.object({ state: z.literal('renewed'), revision: z.number(), notAfter: z.string() }),
  z.object({ state: z.literal('failed'), reason: z.string(), message: z.string() }),
  z.object({ state: z.literal('late'), what: z.string() }),
  z.object({ state: z.literal('gone') }),
]);

export const RenewState = z.strictObject({
  namespace: Namespace,
  name: ResourceName,
  secret: ResourceName,
  /** The kind and name, such as `ClusterIssuer letsencrypt`. */
  issuer: z.string(),
  dnsNames: z.array(z.string()),
  uid: z.string(),
  /** The revision before the renewal. A newer revision verifies the renewal. */
  revision: z.number(),
  lastFailure: z.string().optional(),
  waitMs: z.number(),
  reason: z.string().optional(),
  progress: RenewalProgress,
  /** The message of the CertificateRequest, if the certificate wasn't issued. */
  why: z.string().optional(),
});

export type RenewState = z.infer<typeof RenewState>;

/** ACME orders can be slow. cert-manager keeps trying after this timeout, and the card says so. */
const waitMs = 5 * 60_000;

/**
 * Throws already-at-work if the certificate is being issued, limit-reached if it was requested very recently (issuers
 * have rate limits), and not-rotatable if the issuer isn't ready.
 */
export async function planRenewal(
  { certificates, clock, settings, call }: RequestContext,
  certificate: Certificate,
  reason: string | undefined,
): Promise<RenewState> {
  assertNotBeingIssued(certificate);
  const last = await certificates.lastRequest(certificate, call);
  const age = clock.now() - Date.parse(last?.requestedAt ?? '');
  assertPauseIsOver(certificate, age, settings.pauseSeconds * 1000);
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
  const wrong = `cert-manager is issuing it already${issuing.message === '' ? '' : `: ${issuing.message}`}`;
  const next = `See how it goes with /secret status ${formatObjectName(certificate)}.`;
  throw refusal(certificate, 'already-at-work', wrong, next);
}

function assertPauseIsOver(certificate: Certificate, age: number, pauseMs: number): void {
  // A negative age means that the clocks disagree, so the real age is unknown.
  if (!(age >= 0 && age < pauseMs)) return;
  const wrong = `its issuer was asked ${describeDuration(age)} ago, and the pause between two is ${describeDuration(pauseMs)}`;
  const next = 'Wait that long: issuers refuse clients that ask too often.';
  throw refusal(certificate, 'limit-reached', wrong, next);
}

type RefusalCode = 'already-at-work' | 'limit-reached' | 'not-rotatable';

function refusal(certificate: Certificate, code: RefusalCode, wrong: string, next: string): ChatelaineError {
  const doing = `renewing certificate ${formatObjectName(certificate)}`;
  return new ChatelaineError({ code, doing, wrong, state: 'Nothing changed.', next });
}

function assertIssuerReady(certificate: Certificate, issuers: readonly Issuer[]): void {
  const issuer = findIssuer(certificate, issuers);
  if (issuer === undefined || (issuer !== 'missing' && issuer.ready.status === 'True')) return;
  const why =
    issuer === 'missing' ? 'is not there' : `is not Ready (${issuer.ready.reason || 'it says nothing yet'})`;
  const wrong = `its issuer ${describeIssuer(certificate)} ${why}`;
  const next = 'Fix the issuer first: the certificate that is there goes on meanwhile.';
  throw refusal(certificate, 'not-rotatable', wrong, next);
}

/** Returns undefined for an external issuer, which the bot can't inspect. */
export function findIssuer(
  { issuer, namespace }: Certificate,
  issuers: readonly Issuer[],
): Issuer | 'missing' | undefined {
  if (issuer.group !== 'cert-manager.io' || !['Issuer', 'ClusterIssuer'].includes(issuer.kind))
    return undefined;
  const match = issuers.find(
    (each) =>
      each.kind === issuer.kind &&
      each.name === issuer.name &&
      (each.kind === 'ClusterIssuer' || each.namespace === namespace),
  );
  return match ?? 'missing';
}

/** Returns text like `ClusterIssuer letsencrypt`. */
export function describeIssuer({ issuer }: Certificate): string {
  return `${issuer.kind} ${issuer.name}`;
}

/**
 * Asks cert-manager to reissue a certificate, and waits for the new revision. It reads no secret value. Safe to
 * repeat.
 */
export const renew = defineOperation({
  kind: 'renew',
  state: RenewState,
  card: renewCard,
  check: ({ state, permissions, actor }) =>
    permissions.require(actor, 'rotate', { namespace: state.namespace }),
  touches: (state) => [state.namespace, formatObjectName(state)],
  steps: [
    { name: 'ask', run: requestRenewal },
    { name: 'wait', run: awaitRenewal },
  ],
});

function renewCard(state: RenewState, status: OperationStatus): Card {
  const name = formatObjectName(state);
  const steps = [stepOf(state)];
  if (status.phase === 'working') return { state: 'working', title: `Renewing certificate ${name}`, steps };
  const details = detailsOf(state, status);
  const actions = [{ label: 'Status', command: `secret status ${name}` }];
  if (status.fault === undefined) return { ...endedCard(state, name), steps, details, actions };
  return {
    state: 'failure',
    title: `Certificate ${name} was not renewed`,
    lines: errorLines(status.fault),
    steps,
    details,
    actions,
  };
}

function detailsOf(
  { issuer, dnsNames, secret, reason }: RenewState,
  { tookMs }: OperationStatus,
): readonly Text[] {
  return [
    `Issuer: ${issuer}`,
    `Names: ${dnsNames.join(', ') || 'none'}`,
    `Secret: ${secret}`,
    ...(reason === undefined ? [] : [`Reason: ${reason}`]),
    `Took ${describeDuration(tookMs)}.`,
  ];
}

function stepOf({ progress, revision }: RenewState): Step {
  const before = `was revision ${revision}`;
  switch (progress.state) {
    case 'waiting':
      return { text: 'ask cert-manager to issue it again', state: 'waiting' };
    case 'requested':
      return { text: `cert-manager was asked to issue it again, ${before}`, state: 'working' };
    case 'renewed':
      return { text: `cert-manager issued revision ${progress.revision}, ${before}`, state: 'done' };
    case 'failed':
      return { text: `the issuer did not issue it (${progress.reason})`, state: 'failed' };
    case 'late':
      return { text: progress.what, state: 'unsure' };
    case 'gone':
      return { text: 'the Certificate is gone, or was made anew', state: 'failed' };
  }
}

function endedCard(
  { progress, why, secret }: RenewState,
  name: string,
): Pick<Card, 'state' | 'title' | 'lines'> {
  const because = why === undefined ? [] : [`Its CertificateRequest says “${why}”.`];
  const unchanged = `The old one in ${secret} stays in use until it expires.`;
  switch (progress.state) {
    case 'renewed':
      return {
        state: 'success',
        title: `Certificate ${name} is renewed`,
        lines: [
          [
            'Valid until ',
            { time: progress.notAfter },
            `. Pods that mount ${secret} get it within minutes; some apps load it only when they restart.`,
          ],
        ],
      };
    case 'failed':
      return {
        state: 'failure',
        title: `Certificate ${name} was not renewed`,
        lines: [
          `cert-manager says “${progress.message}”.`,
          ...because,
          `${unchanged} cert-manager tries again by itself, at first after an hour.`,
        ],
      };
    case 'gone':
      return {
        state: 'warning',
        title: `Certificate ${name} was deleted or replaced meanwhile`,
        lines: ['So nobody can say whether it was renewed. Look at who changed it.'],
      };
    default:
      return {
        state: 'warning',
        title: `Certificate ${name} is not issued yet`,
        lines: [...because, `cert-manager goes on by itself: don’t ask again. ${unchanged}`],
      };
  }
}

/** The original revision is in the journal from the start, so a certificate issued since then isn't requested again. */
async function requestRenewal(context: StepContext<RenewState>): Promise<void> {
  await context.save({});
  const call = context.within(context.state.waitMs);
  await retryWhileUnavailable(context.clock, call, () =>
    context.certificates.renew(ticketOf(context.state), call),
  );
  await context.save({ progress: { state: 'requested' } });
}

function ticketOf({ namespace, name, uid, revision, lastFailure }: RenewState): RenewalTicket {
  return { name: { namespace, name }, uid, revision, lastFailure };
}

async function awaitRenewal(context: StepContext<RenewState>): Promise<void> {
  const { state, certificates, call } = context;
  const ticket = ticketOf(state);
  const progress = await certificates.awaitRenewed(ticket, context.within(state.waitMs));
  const open = progress.state === 'failed' || progress.state === 'late';
  const request = open ? await certificates.lastRequest(ticket.name, call).catch(() => undefined) : undefined;
  await context.save({ progress, why: request?.why });
}
