/** Authenticates to GitHub as a GitHub App. */

import { createSign } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { untilAborted } from '../../../../core/async/promises.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ChatelaineError } from '../../../../core/errors.ts';
import { abortReason } from '../../http.ts';
import { gitHostError } from '../errors.ts';
import { accountRequest, type Credential, type HostClient, type Request, tokenPattern } from '../request.ts';
import type { Identity } from './github.ts';

interface AppKey {
  readonly appId: string;
  /** Returns the key as PEM. It is read again on every use. */
  readonly privateKey: () => string;
  readonly clock: Clock;
}

export interface AppIdentity extends AppKey {
  readonly installationId: string;
  /** A client for the same API that authenticates as the app itself, using `appCredential`. */
  readonly asApp: HostClient;
}

export const App = z.object({ slug: z.string().regex(/^[A-Za-z0-9-]{1,100}$/) });

/** An installation token is valid for an hour, and is renewed when less than this remains. */
const renewBeforeMs = 5 * 60_000;

/** A GitHub App installation token that is renewed before it expires. Concurrent callers share one renewal. */
export class InstallationToken implements Credential {
  readonly #identity: AppIdentity;
  #token: Token | undefined;
  #renewal: Promise<Token> | undefined;

  constructor(identity: AppIdentity) {
    this.#identity = identity;
  }

  async authorization(call: Call): Promise<string> {
    return `Bearer ${(await this.#current(call)).token}`;
  }

  invalidate(): boolean {
    const had = this.#token !== undefined;
    this.#token = undefined;
    return had;
  }

  /** Looks up the app's account and the permissions of its installation. */
  identity(): Identity {
    return {
      signsCommits: true,
      bot: async (call) => {
        const request = { ...accountRequest, path: '/app', permission: 'the app’s private key' };
        return `${(await this.#identity.asApp.read(App, request, call)).slug}[bot]`;
      },
      isAdmin: async (call) =>
        (await this.#current(call)).permissions?.['administration'] === 'write' ? 'yes' : 'no',
      // Any problem with an app is already reported when its token is requested.
      tokenProblem: async () => undefined,
    };
  }

  async #current(call: Call): Promise<Token> {
    const { clock } = this.#identity;
    if (this.#token !== undefined && Date.parse(this.#token.expires_at) - clock.now() > renewBeforeMs) {
      return this.#token;
    }
    this.#renewal ??= this.#startRenewal(call);
    this.#token = await untilAborted(this.#renewal, call.signal).catch((error: unknown) => {
      throw call.signal.aborted ? abortReason(call.signal, 'requesting an installation token') : error;
    });
    return this.#token;
  }

  /**
   * Requests a new token for all waiting callers. It ignores the first caller's abort signal, because the others
   * still need the token if that caller cancels. The HTTP client's own timeout still applies.
   */
  #startRenewal(call: Call): Promise<Token> {
    const renewal = this.#renew({ ...call, signal: new AbortController().signal }).finally(() => {
      this.#renewal = undefined;
    });
    // Every caller may have cancelled by the time it fails, and an unhandled rejection would crash the process.
    renewal.catch(() => undefined);
    return renewal;
  }

  async #renew(call: Call): Promise<Token> {
    const { asApp, installationId } = this.#identity;
    const request: Request = {
      method: 'POST',
      path: `/app/installations/${installationId}/access_tokens`,
      of: 'api',
      // Restrict the token to this repository, even if the installation covers others.
      body: { repositories: [asApp.repository.split('/')[1]] },
      activity: 'requesting an installation token',
      permission: 'the app’s private key',
      allowedStatuses: [404, 422],
    };
    const response = await asApp.send(request, call);
    if (response.status < 300) return asApp.parse(Token, request, response);
    throw gitHostError(asApp.describe(request), {
      code: 'forge-missing',
      problem:
        response.status === 404
          ? `the app has no installation ${installationId}`
          : `the app’s installation ${installationId} doesn’t have access to ${asApp.repository}`,
      next: 'Install the app on this repository. The installation ID for git.auth.app is the number at the end of the installation’s URL.',
    });
  }
}

export const Token = z.object({
  token: z.string().regex(tokenPattern),
  expires_at: z.iso.datetime({ offset: true }),
  permissions: z.record(z.string(), z.string()).optional(),
});

type Token = z.infer<typeof Token>;

/** Authenticates as the app itself, using a ten-minute JWT signed with its private key. */
export function appCredential({ appId, privateKey, clock }: AppKey): Credential {
  return {
    authorization: async () => `Bearer ${signJwt(appId, privateKey, clock.now())}`,
    invalidate: () => false,
  };
}

function signJwt(appId: string, privateKey: () => string, now: number): string {
  const seconds = Math.floor(now / 1000);
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
  // Backdate by a minute to allow for clock skew: GitHub rejects tokens issued in the future.
  const claims = { iss: appId, iat: seconds - 60, exp: seconds + 540 };
  const text = `${encode({ alg: 'RS256', typ: 'JWT' })}.${encode(claims)}`;
  try {
    return `${text}.${createSign('RSA-SHA256').update(text).sign(privateKey(), 'base64url')}`;
  } catch {
    throw new ChatelaineError({
      code: 'forge-denied',
      activity: 'authenticating as the GitHub App',
      problem: 'the private key configured in git.auth can’t be read, or is not a PEM-encoded RSA key',
      state: 'Nothing was sent.',
      next: 'Generate a private key in the app’s settings, and configure it in `git.auth`.',
    });
  }
}
