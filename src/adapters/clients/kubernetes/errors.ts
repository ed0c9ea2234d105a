/** Turns API server failures into errors for users. */

import { z } from 'zod';
import { say, suggest, type Wording } from '../../../core/cards/message.ts';
import { ChatelaineError, type ErrorDetails } from '../../../core/errors.ts';
import { quoteIfWord } from '../../../core/text.ts';
import { type HttpResponse, type NoResponse, retryAfterMs } from '../http.ts';
import { type ResourceKind, type ResourceRef, resources } from './resources.ts';

/** Describes a request to the API server, for error messages. */
export interface RequestSummary {
  readonly verb: 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete';
  readonly where: ResourceRef | 'version';
  /** As a gerund: "annotating media/jellyfin". */
  readonly activity: string;
}

const nothingChanged = 'Nothing was changed.';

/** Builds the error for an unsuccessful response. The body is only searched for the name of a policy or webhook, and is never shown. */
export function refusalError(request: RequestSummary, answer: HttpResponse, now: number): ChatelaineError {
  const { status } = answer;
  const denial = policyDenial(answer);
  const pause = status === 429 ? retryAfterMs(answer) : undefined;
  const at = { activity: request.activity, status, retryAt: pause === undefined ? undefined : now + pause };
  if (denial !== undefined) {
    return new ChatelaineError({
      ...at,
      code: 'kubernetes-refused-by-policy',
      problem: `the admission policy ${denial.policy} denied the request`,
      state: nothingChanged,
      next: adviceFor(denial),
      candidates: [denial.policy],
    });
  }
  const words = describeWebhook(answer) ?? describeRefusal(request, status);
  return new ChatelaineError({ ...at, state: nothingChanged, ...words });
}

function adviceFor({ policy, message }: Denial): string {
  if (policy.endsWith('-annotations-only')) return webhookAdvice;
  if (!policy.endsWith('-job-only')) return exemptionAdvice;
  // The bot has just read the CronJob. The policy either can't find it, or sees an earlier one with another UID.
  return /no params found|must be the only owner/.test(message)
    ? `The API server has an outdated copy of the CronJob. If this lasts for more than a minute, restart every API server. ${outdatedCopyCause}`
    : `Either a mutating webhook changes the Job, or the API server has an outdated copy of the CronJob. Check \`kubectl get mutatingwebhookconfigurations\`, and exclude the Job’s namespace. If there is none, restart every API server. ${outdatedCopyCause}`;
}

/** See manifests/chart/templates/idle-policy.yaml. */
const outdatedCopyCause =
  'A Kubernetes bug stops it from updating CronJobs after the chart’s admission policies were removed.';

/** The policy sees a request after mutation, and the API server doesn't say which webhook changed it. */
const webhookAdvice =
  'A mutating webhook may have added a change that the bot isn’t allowed to make. Find it with `kubectl get mutatingwebhookconfigurations`, and exempt the bot’s ServiceAccount. If there is none, compare the policy in the cluster with the one in manifests/chart/templates.';

const exemptionAdvice =
  'Change the object so that it complies with the policy, or exempt the bot’s ServiceAccount.';

const WebhookMessage = z.object({ message: z.string() });

/**
 * Recognises an admission webhook by the API server's prefix, because each webhook chooses its own status code. The rest
 * of the message is never shown, because it can quote the object. The candidate ends in a quotation mark, so that a
 * webhook can't pass for the bot's own policy.
 */
function describeWebhook({ body }: HttpResponse): RefusalText | undefined {
  const message = WebhookMessage.safeParse(body).data?.message ?? '';
  const denier = /^admission webhook "([\w.-]{1,253})" denied the request/.exec(message)?.[1];
  const name =
    denier ?? /^Internal error occurred: failed calling webhook "([\w.-]{1,253})"/.exec(message)?.[1];
  if (name === undefined) return undefined;
  const webhook = `webhook “${name}”`;
  return denier === undefined
    ? {
        code: 'kubernetes-unreachable',
        problem: `the API server couldn’t call the admission ${webhook}`,
        next: 'Check that the webhook is running, then try again.',
        candidates: [webhook],
      }
    : {
        code: 'kubernetes-refused-by-policy',
        problem: `the admission ${webhook} denied the request`,
        next: exemptionAdvice,
        candidates: [webhook],
      };
}

/** Whether an admission policy or webhook stopped the request. */
export function isAdmissionError(error: ChatelaineError): boolean {
  return (
    error.code === 'kubernetes-refused-by-policy' ||
    (error.code === 'kubernetes-unreachable' && Boolean(error.candidates?.length))
  );
}

interface Denial {
  readonly policy: string;
  /** Never shown, because it can quote the object. */
  readonly message: string;
}

/**
 * Returns the ValidatingAdmissionPolicy that refused the request, if one did. The status code doesn't show this,
 * because each policy chooses its own. The only sign is a message in the response's list of causes
 * (staging/src/k8s.io/apiserver/pkg/admission/plugin/policy/validating/dispatcher.go).
 */
function policyDenial({ body }: Pick<HttpResponse, 'body'>): Denial | undefined {
  for (const { message } of causesOf(body)) {
    const policy =
      /^ValidatingAdmissionPolicy '([^']{1,253})' (?:with binding '[^']{1,253}' )?denied request:/.exec(
        message,
      )?.[1];
    if (policy !== undefined) return { policy, message };
  }
  return undefined;
}

const Status = z.object({
  details: z.object({ causes: z.array(z.object({ message: z.string().catch('') })) }),
});

function causesOf(body: unknown): readonly { readonly message: string }[] {
  return Status.safeParse(body).data?.details.causes ?? [];
}

type RefusalText = Omit<ErrorDetails, 'activity' | 'state'> & { readonly state?: string };

const unknownState = 'The change may or may not have been applied, but it is safe to retry.';

function describeRefusal(request: RequestSummary, status: number): RefusalText {
  if (status === 401) {
    return {
      code: 'kubernetes-denied',
      problem: 'the API server rejected the bot’s token',
      next: 'Check the bot’s ServiceAccount and its token.',
    };
  }
  if (status === 403) {
    return {
      code: 'kubernetes-denied',
      problem: `the bot’s ServiceAccount doesn’t have permission to ${request.verb} ${resourceOf(request)}`,
      next: say`Reapply the RBAC roles from the Helm chart. For instructions, run ${suggest('vault doctor')}.`,
    };
  }
  if (status === 404) {
    return {
      code: 'kubernetes-missing',
      problem: missingReason(request),
      next: missingAdvice(request),
    };
  }
  if (status === 409) {
    return {
      code: 'kubernetes-conflict',
      problem: 'someone else changed the object at the same time',
      next: 'Try again.',
    };
  }
  if (status === 429 || status >= 500) {
    return {
      code: 'kubernetes-unreachable',
      problem: `the API server returned a server error (HTTP ${status})`,
      next: 'Check the cluster’s control plane, then try again.',
      // A gateway, or a server that gave up halfway, may still have made the change.
      ...(status === 429 || isRead(request) ? {} : { state: unknownState }),
    };
  }
  return { code: 'kubernetes-unexpected', ...describeUnexpected(status) };
}

function describeUnexpected(status: number): Pick<RefusalText, 'problem' | 'next'> {
  return status < 400
    ? {
        problem: `the response was a redirect (HTTP ${status}), which Chatelaine never follows`,
        next: 'Use the API server’s own URL.',
      }
    : {
        problem: `the API server returned an unexpected status (HTTP ${status})`,
        next: 'Check the API server log for this request.',
      };
}

export function resourceOf({ where }: RequestSummary): string {
  if (where === 'version') return 'the version';
  const { plural } = resources[where.kind];
  const what = where.subresource === undefined ? plural : `${plural}/${where.subresource}`;
  return where.namespace === undefined ? what : `${what} in the ${where.namespace} namespace`;
}

function missingReason({ where }: RequestSummary): string {
  if (where === 'version') return 'the API server doesn’t serve that endpoint';
  if (where.name !== undefined) return `the ${where.kind} ${quoteIfWord(where.name)} doesn’t exist`;
  return `the cluster doesn’t have the resource type “${resources[where.kind].plural}”${installHint(where.kind)}`;
}

function missingAdvice({ where }: RequestSummary): Wording {
  return where !== 'version' && where.kind === 'ExternalSecret' && where.name !== undefined
    ? say`Run ${suggest('secret list')} to see the available secrets.`
    : say`Run ${suggest('vault doctor')} to check the installation.`;
}

const installers: readonly (readonly [group: string, maker: string])[] = [
  ['external-secrets.io', 'External Secrets'],
  ['toolkit.fluxcd.io', 'Flux'],
  ['cert-manager.io', 'cert-manager'],
];

function installHint(kind: ResourceKind): string {
  const installer = installers.find(([group]) => resources[kind].base.includes(group))?.[1];
  return installer === undefined ? '' : ` (${installer} is not installed)`;
}

function isRead({ verb }: RequestSummary): boolean {
  return verb === 'get' || verb === 'list' || verb === 'watch';
}

/** Builds the error for a request that got no response. */
export function noResponseError(request: RequestSummary, { isSent, why }: NoResponse): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unreachable',
    activity: request.activity,
    problem: `the API server ${why}`,
    state: isSent && !isRead(request) ? unknownState : nothingChanged,
    outcomeUnknown: isSent && !isRead(request),
    next: 'Check that the API server is up and that the bot can reach it, then try again.',
  });
}

/** The error for a successful response with unexpected content. */
export function unexpectedResponse(request: RequestSummary): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unexpected',
    activity: request.activity,
    problem: 'the API server returned an invalid response',
    state: isRead(request) ? nothingChanged : unknownState,
    outcomeUnknown: !isRead(request),
    next: 'Check whether a proxy between the bot and the API server is intercepting requests.',
  });
}
