/** The operation that renews a certificate through cert-manager. */

import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import type { CommandReply } from '../../../core/cards/card.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { Certificate, RenewalTicket } from '../../../core/ports/certificates.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { defineOperation, type RequestContext, type StepContext } from '../../../engine/operation.ts';
import { stepObject } from '../../../engine/plan-steps.ts';
import { start } from '../../../engine/start.ts';
import { runUnlessChanged } from '../../../workflows/rotation/late-request.ts';
import type { RenewalOptions } from '../../../workflows/rotation/rotate-target.ts';
import { renewCard } from './cards.ts';
import { planRenewal } from './plan.ts';
import { RenewState } from './state.ts';

/** Handles the rotate command for a certificate. Throws bad-argument and the errors of `planRenewal`. */
export async function renewCertificate(
  context: RequestContext,
  certificate: Certificate,
  { reason, notApplicable }: RenewalOptions,
): Promise<CommandReply> {
  const name = formatObjectName(certificate);
  if (notApplicable.length > 0) {
    throw errorBeforeChange({
      code: 'bad-argument',
      activity: `renewing certificate ${name}`,
      problem: `cert-manager generates this certificate, so you can’t specify ${notApplicable.map((each) => `\`${each}\``).join(' or ')}`,
      next: say`To renew the certificate, run ${suggest('secret rotate', { target: name })}`,
    });
  }
  const state = await planRenewal(context, certificate, reason);
  const lock = { key: `certificate/${name}`, what: `renewing certificate ${name}` };
  return runUnlessChanged(context, {
    is: 'rotation',
    target: name,
    changedAt: async () =>
      Date.parse((await context.certificates.lastRequest(certificate, context.call))?.requestedAt ?? ''),
    run: async (check) => ({ operationCard: await start({ ...context, ...check }, renew, state, [lock]) }),
  });
}

/**
 * Asks cert-manager to reissue a certificate, and waits for the new revision. It reads no secret value. Safe to
 * repeat.
 */
export const renew = defineOperation({
  kind: 'renew',
  state: RenewState,
  card: renewCard,
  facts: renewalFacts,
  check: ({ state, permissions, actor }) =>
    permissions.require(actor, 'rotate', { namespace: state.namespace }),
  deliveries: () => [],
  planSteps: (state, viewer) => [
    { action: 'renew', ...stepObject({ ...state, kind: 'Certificate' }, viewer), secret: state.secret },
  ],
  ignoresLostData: true,
  change: 'no value',
  touches: (state) => [state.namespace, formatObjectName(state)],
  steps: [
    { name: 'ask', run: requestRenewal },
    { name: 'wait', run: awaitRenewal },
  ],
});

/**
 * Asks cert-manager to reissue the certificate. It first saves the state, which includes the original revision. If
 * this step is repeated, a newer revision then shows that the certificate was already reissued, and no second request
 * is made.
 */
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
  const progress = await certificates.awaitRenewed(ticket, context.within(state.waitMs, 'renewal'));
  const open = progress.state === 'failed' || progress.state === 'late';
  const request = open ? await certificates.lastRequest(ticket.name, call).catch(() => undefined) : undefined;
  await context.save({ progress, why: request?.why });
}

const renewalStates = {
  waiting: 'not-started',
  requested: 'pending',
  renewed: 'renewed',
  failed: 'failed',
  late: 'timed-out',
  gone: 'gone',
} as const;

function renewalFacts(state: RenewState): ResultFacts {
  const { progress, revision } = state;
  const issued =
    progress.state === 'renewed'
      ? { revision: progress.revision, notAfter: progress.notAfter }
      : { revision };
  return {
    certificate: { name: formatObjectName(state), renewal: renewalStates[progress.state], ...issued },
  };
}
