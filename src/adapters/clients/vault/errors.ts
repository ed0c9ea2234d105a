/** Converts failed Vault requests to user-facing errors. */

import { z } from 'zod';
import { say, storedCommand, suggest, type Wording } from '../../../core/cards/message.ts';
import { ChatelaineError, type ErrorCode, errorBeforeChange } from '../../../core/errors.ts';
import { undeleteCommand } from '../../../core/ports/vault.ts';
import type { HttpResponse, NoResponse } from '../http.ts';
import { DeletedVersion, EmptyResponse, ErrorBody } from './schemas.ts';

/** Describes a Vault request for error messages and retry decisions. */
export interface RequestInfo {
  /** The action as a gerund: "writing kv/media/jellyfin". */
  readonly activity: string;
  /** The path as it appears in policies. The request needs `capability` on it. */
  readonly path: string;
  readonly capability: 'read' | 'list' | 'create' | 'patch' | 'update';
  /** Whether the request is a write, which may have been applied even if no response arrived. */
  readonly writes: boolean;
  /** The request is idempotent. */
  readonly isRepeatable?: true;
}

/** Describes a request that changes no secret or setting. A login is one, although it needs `update`. */
export function queryInfo(
  capability: RequestInfo['capability'],
  path: string,
  activity: string,
): RequestInfo {
  return { activity, path, capability, writes: false };
}

export function updateInfo(path: string, activity: string): RequestInfo {
  return { activity, path, capability: 'update', writes: true };
}

/**
 * Whether an HTTP status is a redirect. The bot never follows one, because that would send its token to another
 * address.
 */
export function isRedirect(status: number): boolean {
  return status >= 300 && status < 400;
}

const statusHint = say`Run ${suggest('vault status')} to check the Vault nodes.`;

/** The error for a request that got no response. */
export function noResponseError(
  info: RequestInfo,
  { isSent, why }: Pick<NoResponse, 'isSent' | 'why'>,
): ChatelaineError {
  if (isSent) return vaultError(info, unanswered(info, `Vault ${why}`));
  const problem = `Vault ${why}, so the request wasn’t sent`;
  return vaultError(info, { code: 'vault-unreachable', problem, next: statusHint });
}

/**
 * Whether Vault has applied a KV change that returns no data. Throws vault-denied if a control group holds it for approval.
 * OpenBao 2.7 then answers 200 with an empty response, whereas an applied change gets 204, or 200 with a warning.
 */
export function isApplied(info: RequestInfo, { status, body }: HttpResponse): boolean {
  if (status !== 200 || !EmptyResponse.safeParse(body).success) return status === 200 || status === 204;
  throw vaultError(info, {
    code: 'vault-denied',
    problem: `Vault didn’t run the request, likely because ${info.path} needs a control group’s approval`,
    next: 'Chatelaine doesn’t support control groups. Ask a Vault admin to remove `control_group` from its policy.',
  });
}

interface ErrorText {
  readonly code: ErrorCode;
  readonly problem: string;
  readonly next: Wording;
  /** True if it is unknown whether a write was applied. */
  readonly mayBeApplied?: boolean;
}

function vaultError(
  info: RequestInfo,
  { code, problem, next, mayBeApplied = false }: ErrorText,
  status?: number,
): ChatelaineError {
  const state =
    mayBeApplied && info.writes ? 'The change may or may not have been applied.' : 'Nothing was changed.';
  return new ChatelaineError({
    code,
    activity: info.activity,
    problem,
    state,
    next,
    outcomeUnknown: mayBeApplied && info.writes,
    status,
  });
}

/** The error for a failure status that the caller doesn't handle itself. */
export function responseError(info: RequestInfo, response: HttpResponse): ChatelaineError {
  return vaultError(info, sealedText(response) ?? errorTextFor(info, response), response.status);
}

export const sealedWording: Pick<ErrorText, 'problem' | 'next'> = {
  problem: 'Vault is sealed',
  next: say`Run ${suggest('vault status')} to see which nodes are sealed and how to unseal them.`,
};

/** The error text for transient failures, by HTTP status. */
const transientErrors: Readonly<Record<number, ErrorText>> = {
  412: {
    code: 'vault-unreachable',
    problem: 'the Vault node that responded hasn’t caught up with the active node yet (HTTP 412)',
    next: statusHint,
  },
  429: {
    code: 'vault-unreachable',
    problem: 'Vault is rate limiting the bot (HTTP 429)',
    next: 'Try again in a minute.',
  },
};

function sealedText(response: HttpResponse): ErrorText | undefined {
  if (isSealed(response)) return { code: 'vault-sealed', ...sealedWording };
  if (!isNamespaceSealed(response)) return undefined;
  const next = say`Run ${suggest('vault status')} to see how to unseal it.`;
  return { code: 'vault-sealed', problem: 'the Vault namespace is sealed', next };
}

function errorTextFor(info: RequestInfo, response: HttpResponse): ErrorText {
  const { status } = response;
  if (status === 403) return denied(info);
  if (isRedirect(status)) return redirected(info, status);
  // A write may still have been applied. A standby forwards requests to the active node, and gives this same
  // response if that node applied the write and then crashed.
  if (status === 503 && isFromVault(response))
    return unanswered(info, 'the request reached a Vault standby, and there is no active node');
  const transient = transientErrors[status];
  if (transient !== undefined) return transient;
  if (status < 500) {
    return {
      code: 'vault-unexpected',
      problem: `Vault rejected the request for an unknown reason (HTTP ${status})`,
      next: 'Check the Vault log for the reason.',
    };
  }
  // Vault may have failed partway through a write, or a proxy may have timed out while Vault completed it.
  return unanswered(info, `Vault or its proxy returned a server error (HTTP ${status})`);
}

/** The text for a request that may have reached the active node, whose answer didn't arrive. */
function unanswered({ writes }: RequestInfo, problem: string, next: Wording = statusHint): ErrorText {
  return { code: writes ? 'vault-no-answer' : 'vault-unreachable', problem, next, mayBeApplied: true };
}

/**
 * Whether the response says that Vault is sealed. Unlike any other 503, it guarantees that the request was not
 * applied.
 */
export function isSealed(response: HttpResponse): boolean {
  return isRefusedWith(response, 'Vault is sealed', 503);
}

/** Like `isSealed`, for a single namespace, which OpenBao 2.6 and later can seal. */
export function isNamespaceSealed(response: HttpResponse): boolean {
  return isRefusedWith(response, 'namespace is sealed', 503);
}

/**
 * Whether the error came from Vault itself. A service mesh or ingress may return 503 even after forwarding the
 * request.
 */
export function isFromVault({ isJson, body }: HttpResponse): boolean {
  return isJson && ErrorBody.safeParse(body).success;
}

/** A standby also redirects a write that it has forwarded, if the active node then crashes. */
function redirected(info: RequestInfo, status: number): ErrorText {
  const problem = `the response was a redirect (HTTP ${status}), which Chatelaine never follows`;
  const next =
    status === 307
      ? say`A standby redirects if it can’t forward to an active node. Run ${suggest('vault status')} to check the nodes, or use the active node’s URL.`
      : 'Use the URL that it redirects to, such as https:// instead of http://.';
  return unanswered(info, problem, next);
}

function denied({ capability, path }: RequestInfo): ErrorText {
  return {
    code: 'vault-denied',
    problem: `the bot’s Vault policy doesn’t grant ${capability} access to ${path}`,
    next: 'Compare the policy in Vault with manifests/vault/chatelaine.hcl.',
  };
}

/** The error for a successful response with an unexpected body, such as a proxy's page or a different API version. */
function unexpectedResponseError(info: RequestInfo, { status }: HttpResponse): ChatelaineError {
  const text: ErrorText = {
    code: info.writes ? 'vault-no-answer' : 'vault-unexpected',
    problem: `the response (HTTP ${status}) didn’t come from Vault`,
    next: 'Check whether a proxy between the bot and Vault is intercepting requests.',
    mayBeApplied: true,
  };
  return vaultError(info, text, status);
}

/** The error for a path that has no versions. */
export function missingError({ activity }: RequestInfo, where: string): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-missing',
    activity,
    problem: `${where} doesn’t exist in Vault`,
    next: 'Check that the path in the ExternalSecret is correct, and that a value has been written to that path.',
    status: 404,
  });
}

/** The error for a path whose latest version was deleted or destroyed. */
export function deletedError(
  { activity }: RequestInfo,
  where: string,
  { version, destroyed }: { readonly version: number; readonly destroyed: boolean },
): ChatelaineError {
  return errorBeforeChange({
    code: 'vault-deleted',
    activity,
    problem: `the latest version of ${where} (v${version}) was ${destroyed ? 'destroyed' : 'deleted'}`,
    next: destroyed
      ? 'A destroyed version can’t be restored. Ask someone with write access to the path to write a new version. If a Secret still has the values, its status shows how to copy them back first.'
      : `Ask a Vault admin to write a new version, or to restore the deleted one with ${storedCommand(undeleteCommand(where, version))}. Don’t restore it if it was deleted because of a leak.`,
    status: 404,
  });
}

/** Returns the validated body of a 200 response. Throws the matching error for any other response. */
export function parseResponse<Schema extends z.ZodType>(
  info: RequestInfo,
  schema: Schema,
  response: HttpResponse,
): z.infer<Schema> {
  if (response.status !== 200) throw responseError(info, response);
  const parsed = schema.safeParse(response.body);
  // Discard zod's error, because it quotes the response.
  if (!parsed.success) throw unexpectedResponseError(info, response);
  return parsed.data;
}

/**
 * Creates the error for a 404 from KV v2. The body names the deleted version, or is empty if the path never had one.
 */
export function notFoundError(info: RequestInfo, where: string, response: HttpResponse): Error {
  const deleted = DeletedVersion.safeParse(response.body);
  if (!deleted.success) return missingError(info, where);
  const { data } = deleted.data;
  return deletedError(info, where, 'metadata' in data ? data.metadata : data);
}

export function isRefusedWith(response: HttpResponse, text: string, status = 400): boolean {
  const errors = response.status === status ? (ErrorBody.safeParse(response.body).data?.errors ?? []) : [];
  return errors.some((each) => each.includes(text));
}
