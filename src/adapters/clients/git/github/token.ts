/** Finds out what a GitHub personal access token can do. */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { ChatelaineError } from '../../../../core/errors.ts';
import { utcDate } from '../../../../core/expiry-date.ts';
import { isSameLogin } from '../../../../core/names/git.ts';
import { gitHostError } from '../errors.ts';
import { accountRequest, encodePath, type HostClient } from '../request.ts';
import { Account } from '../schemas.ts';
import type { Identity } from './github.ts';

/**
 * Looks up the account of a personal access token. GitHub lists the scopes of a classic token, but doesn't report the
 * permissions of a fine-grained token.
 */
export function tokenIdentity(host: HostClient): Identity {
  const bot = async (call: Call): Promise<string> => (await host.read(Account, accountRequest, call)).login;
  return {
    bot,
    signsCommits: false,
    async tokenExpiry(call) {
      const response = await host.send({ ...accountRequest, skipCache: true }, call);
      return parseTokenExpiry(response.header('github-authentication-token-expiration'), host.clock.now());
    },
    async tokenProblem(call) {
      // Only a classic token has scopes.
      const classic = (await host.send(accountRequest, call)).header('x-oauth-scopes')?.split(/,\s*/);
      if (classic?.includes('repo') === true) return undefined;
      if (classic !== undefined) {
        return tokenError(
          'the bot’s classic token is missing the repo scope',
          'Add the scope in the token’s settings, or use a GitHub App.',
        );
      }
      return (await isOwnedByAnotherUser(host, await bot(call), call))
        ? tokenError(
            'a fine-grained token can’t access a repository owned by another user',
            'Install a GitHub App on the repository, or create a classic token with the repo scope for the bot’s account.',
          )
        : undefined;
    },
  };
}

/** GitHub has sent the current time instead of a fine-grained token's expiry (google/go-github#3708). */
const minLifetimeMs = 60 * 60_000;

/** The header is `2027-03-01 09:30:00 UTC`, or ends with an offset such as `-0700`. */
function parseTokenExpiry(header: string | undefined, now: number): string | undefined {
  const [, date, time, zone = 'Z'] = /^([\d-]{10}) ([\d:]{8}) (?:UTC|([+-]\d{4}))$/.exec(header ?? '') ?? [];
  const at = Date.parse(`${date}T${time}${zone}`);
  return at - now > minLifetimeMs ? utcDate(at) : undefined;
}

export const Owner = z.object({ login: z.string(), type: z.string() });

/**
 * Whether the repository belongs to a personal account other than the bot's. A fine-grained token can't access such a
 * repository, only those owned by its own account or by an organisation.
 */
async function isOwnedByAnotherUser(host: HostClient, bot: string, call: Call): Promise<boolean> {
  const [name = ''] = host.repository.split('/');
  const activity = 'looking up the repository owner';
  const owner = await host.find(Owner, { path: `/users/${encodePath(name)}`, of: 'api', activity }, call);
  return owner?.type === 'User' && !isSameLogin(owner.login, bot);
}

function tokenError(problem: string, next: string): ChatelaineError {
  return gitHostError({ activity: 'checking the bot’s token' }, { code: 'forge-denied', problem, next });
}
