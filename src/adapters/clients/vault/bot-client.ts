/** Sends Vault requests with the bot's own token. */

import type { Call } from '../../../core/async/call.ts';
import type { Log } from '../../../core/log.ts';
import { headerSafe } from '../../../core/sanitize.ts';
import type { HttpResponse } from '../http.ts';
import type { RequestInfo } from './errors.ts';
import { type ApiRequest, sendRequest, type VaultConnection } from './request.ts';
import { Session } from './session.ts';

/**
 * Sends a request with the bot's token, and logs in again if Vault no longer recognises that token. Throws
 * vault-unreachable, vault-no-answer, or any login error.
 */
export type RequestAsBot = (info: RequestInfo, request: ApiRequest, call: Call) => Promise<HttpResponse>;

export function createBotClient(connection: VaultConnection, session: Session, log: Log): RequestAsBot {
  async function sendWithToken(
    info: RequestInfo,
    request: ApiRequest,
    call: Call,
    token: string,
  ): Promise<HttpResponse> {
    const started = connection.clock.monotonic();
    const headers = { ...request.headers, ...actorHeaders(call), 'x-vault-token': token };
    const { signal, isDeciding } = call;
    const response = await sendRequest(connection, info, { ...request, headers, isDeciding }, signal);
    const ms = Math.round(connection.clock.monotonic() - started);
    const { method } = request;
    log.debug(
      { requestId: call.requestId, method, path: info.path, status: response.status, ms },
      'asked Vault',
    );
    return response;
  }

  return async (info, request, call) => {
    const token = await session.token(call.signal);
    const response = await sendWithToken(info, request, call, token);
    if (response.status !== 403) return response;
    const newToken = await session.replace(token, call.signal);
    if (newToken === undefined) return response;
    /*
     * Retry once, even for a write. Vault checks the token and the policy before a request reaches the secrets
     * engine, so a request that got a 403 was not applied. A second 403 is final.
     */
    return sendWithToken(info, request, call, newToken);
  };
}

/**
 * Returns the headers that identify the user and the request in Vault's audit log. Threat: header injection through a
 * line break.
 */
export function actorHeaders({ actor, requestId }: Call): Record<string, string> {
  return {
    'x-chatelaine-request': headerSafe(requestId),
    ...(actor === undefined ? {} : { 'x-chatelaine-actor': headerSafe(actor.id) }),
  };
}
