/** Sends Vault requests with the bot's own token. */

import type { Call } from '../../core/call.ts';
import type { Log } from '../../core/log.ts';
import { headerSafe } from '../../core/text.ts';
import type { Answer } from '../http.ts';
import type { Attempt } from './errors.ts';
import type { ApiRequest, Wire } from './request.ts';
import { sendRequest } from './request.ts';
import { Session } from './session.ts';

/**
 * Sends a request with the bot's token, and logs in again if Vault no longer recognises that token. Throws
 * vault-unreachable, vault-no-answer, or any login error.
 */
export type RequestAsBot = (attempt: Attempt, request: ApiRequest, call: Call) => Promise<Answer>;

export function createBotClient(wire: Wire, session: Session, log: Log): RequestAsBot {
  async function once(attempt: Attempt, request: ApiRequest, call: Call, token: string): Promise<Answer> {
    const started = wire.clock.monotonic();
    const headers = { ...request.headers, ...actorHeaders(call), 'x-vault-token': token };
    const answer = await sendRequest(wire, attempt, { ...request, headers }, call.signal);
    const ms = Math.round(wire.clock.monotonic() - started);
    const { method } = request;
    log.debug(
      { requestId: call.requestId, method, path: attempt.path, status: answer.status, ms },
      'asked Vault',
    );
    return answer;
  }

  return async (attempt, request, call) => {
    const token = await session.token(call.signal);
    const answer = await once(attempt, request, call, token);
    if (answer.status !== 403) return answer;
    const other = await session.replace(token, call.signal);
    if (other === undefined) return answer;
    /*
     * Retry once, even for a write. Vault checks the token and the policy before a request reaches the secrets
     * engine, so a request that got a 403 was not applied. A second 403 is final.
     */
    return once(attempt, request, call, other);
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
