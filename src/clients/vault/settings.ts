/** Accesses Vault's settings with a user's own token, for `chatelaine init vault`. */

import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import { systemClock } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { Transport } from '../http.ts';
import type { Attempt } from './errors.ts';
import { answerFault } from './errors.ts';
import type { ApiRequest } from './request.ts';
import { apiPath, openClient, sendRequest } from './request.ts';

export interface SettingsOptions {
  readonly address: string;
  readonly namespace?: string | undefined;
  /** Returns the user's own token. It is read for every request. */
  readonly token: () => string;
  readonly clock?: Clock;
}

const Found = z.object({ data: z.record(z.string(), z.unknown()) });

/**
 * Opens a client for policies, roles and other settings, using the user's own token. The caller chooses the paths,
 * and must not use it for secrets.
 */
export function openSettings({ address, namespace, token, clock = systemClock }: SettingsOptions) {
  const transport = new Transport();
  const wire = {
    ask: openClient(trimEndSlashes(address), namespace, transport),
    transport,
    clock,
    random: Math.random,
  };
  const ask = async (attempt: Attempt, request: Pick<ApiRequest, 'method' | 'json'>, call: Call) => {
    const headers = { 'x-vault-token': token() };
    const answer = await sendRequest(
      wire,
      attempt,
      { ...request, path: apiPath(attempt.path), headers },
      call.signal,
    );
    if (answer.status === 403) throw deniedToPerson(attempt);
    return answer;
  };
  return {
    async read(path: string, call: Call): Promise<Readonly<Record<string, unknown>> | undefined> {
      const attempt: Attempt = { doing: `reading ${path}`, path, capability: 'read', writes: false };
      const answer = await ask(attempt, { method: 'GET' }, call);
      // Vault returns 400 for an audit header that isn't configured.
      if (answer.status === 404 || answer.status === 400) return undefined;
      if (answer.status !== 200) throw answerFault(attempt, answer);
      return Found.safeParse(answer.body).data?.data;
    },
    async write(path: string, json: Readonly<Record<string, unknown>>, call: Call): Promise<void> {
      // Each write sets the complete desired state, so it is safe to retry.
      const attempt: Attempt = {
        doing: `writing ${path}`,
        path,
        capability: 'update',
        writes: true,
        isRepeatable: true,
      };
      const answer = await ask(attempt, { method: 'POST', json }, call);
      if (answer.status === 404) throw notEnabled(attempt);
      if (answer.status !== 200 && answer.status !== 204) throw answerFault(attempt, answer);
    },
    close: () => transport.close(),
  };
}

function deniedToPerson({ doing, capability, path }: Attempt): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-denied',
    doing,
    wrong: `your token may not ${capability} ${path}, or has ended`,
    state: 'Nothing changed.',
    next: 'Log in to Vault as somebody who may, and run it again: what is there already is left as it is.',
  });
}

function notEnabled({ doing, path }: Attempt): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-missing',
    doing,
    wrong: 'nothing is mounted there',
    state: 'Nothing changed.',
    next: `Enable it first: manifests/vault/setup.sh does, for a Vault that has no login for ${path.split('/')[1]} yet.`,
  });
}
