/** Finds out what a GitHub personal access token can do. */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { isSameLogin } from '../../core/names.ts';
import { gitHostFault } from './errors.ts';
import type { Identity } from './github.ts';
import type { Host } from './request.ts';
import { inUrl } from './request.ts';
import { Account } from './schemas.ts';

/**
 * Looks up the account of a personal access token. GitHub lists the scopes of a classic token, but doesn't report the
 * permissions of a fine-grained token.
 */
export function tokenIdentity(host: Host): Identity {
  const request = { path: '/user', of: 'api', doing: 'asking who the bot is' } as const;
  const bot = async (call: Call): Promise<string> => (await host.read(Account, request, call)).login;
  /** Returns undefined for a fine-grained token. */
  const scopes = async (call: Call): Promise<readonly string[] | undefined> =>
    (await host.ask(request, call)).header('x-oauth-scopes')?.split(/,\s*/);
  return {
    bot,
    async rights(call) {
      const mayWrite = (await scopes(call))?.some((each) => each === 'repo' || each === 'public_repo');
      return mayWrite === true ? { write: 'yes', propose: 'yes', setStatus: 'yes' } : {};
    },
    async tokenProblem(call) {
      const classic = await scopes(call);
      if (classic?.includes('repo') === true) return undefined;
      if (classic !== undefined) {
        return tokenFault(
          'the bot’s classic token lacks the scope repo',
          'Give it that scope on the token’s page, or use a GitHub App.',
        );
      }
      return (await isOfAnotherPerson(host, await bot(call), call))
        ? tokenFault(
            'a fine-grained token doesn’t reach a repository that belongs to another person',
            'Install a GitHub App on the repository, or make a classic token of the bot’s account with the scope repo.',
          )
        : undefined;
    },
  };
}

export const Owner = z.object({ login: z.string(), type: z.string() });

/**
 * A fine-grained token can access repositories owned by its own account or by an organisation, but not those shared
 * by another user.
 */
async function isOfAnotherPerson(host: Host, bot: string, call: Call): Promise<boolean> {
  const [name = ''] = host.repository.split('/');
  const doing = 'looking who owns the repository';
  const owner = await host.find(Owner, { path: `/users/${inUrl(name)}`, of: 'api', doing }, call);
  return owner?.type === 'User' && !isSameLogin(owner.login, bot);
}

function tokenFault(wrong: string, next: string): ChatelaineError {
  return gitHostFault({ doing: 'looking at the bot’s token' }, { code: 'forge-denied', wrong, next });
}
