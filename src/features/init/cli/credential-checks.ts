/** Verifies the Slack and Git credentials that a user gives to `chatelaine init`. */

import { connectGit, type GitAuth } from '../../../adapters/clients/git/connect.ts';
import { proxyFromVariables } from '../../../adapters/clients/proxy-variables.ts';
import { findTokenProblem, slackRoute } from '../../../app/connect/slack-tokens.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import type { BranchName } from '../../../core/names/git.ts';
import { describeFirstError } from '../../../core/ports/doctor.ts';
import { findWrongGitShape, findWrongSlackShape } from '../../../core/token-shapes.ts';
import { listMembers } from '../../../interfaces/slack/list-members.ts';
import type { CredentialChecks } from '../interview/questions.ts';

export interface CheckOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The source of the proxy variables. */
  readonly env?: NodeJS.ProcessEnv;
  readonly version: string;
  readonly signal: AbortSignal;
  /** Override the URLs of Slack's Web API and of the Git host, for tests. */
  readonly slackApiUrl?: string | undefined;
  readonly gitAddress?: string | undefined;
}

export function createChecks(options: CheckOptions): CredentialChecks {
  const { log, slackApiUrl, clock, version, gitAddress, env = {} } = options;
  const { fetch } = slackRoute(slackApiUrl, env);
  const problemOf = (botToken: string | undefined, appToken?: string): Promise<string | undefined> =>
    findTokenProblem({ botToken, appToken, slackApiUrl, fetch, log }, options.signal);
  let acceptedBotToken: (() => string) | undefined;
  return {
    async slackMembers(token) {
      const problem = findWrongSlackShape('bot', token()) ?? (await problemOf(token()));
      if (problem !== undefined) return { problem };
      acceptedBotToken = token;
      return {
        answer: await listMembers({ token: token(), apiUrl: slackApiUrl, fetch, log }).catch(() => []),
      };
    },
    async appToken(token) {
      const problem = findWrongSlackShape('app', token()) ?? (await problemOf(acceptedBotToken?.(), token()));
      return problem === undefined ? { answer: true } : { problem };
    },
    async git({ base, ...place }, credentials, call) {
      const wrongShape = 'token' in credentials && findWrongGitShape(place.host, credentials.token());
      if (wrongShape) return { problem: wrongShape };
      const auth: GitAuth =
        'token' in credentials
          ? { kind: 'token', read: credentials.token }
          : {
              kind: 'app',
              appId: credentials.app.id,
              installationId: credentials.app.installation,
              privateKey: credentials.privateKey,
            };
      const address = gitAddress ?? place.address;
      const adapter = connectGit({
        ...place,
        address,
        auth,
        proxy: proxyFromVariables(address, env),
        base: base as BranchName,
        label: 'chatelaine',
        people: new Map(),
        clock,
        version,
      });
      try {
        const problem = describeFirstError(await adapter.inspector().inspect(call));
        return problem === undefined
          ? { answer: { canProtect: await adapter.canProtect(call) } }
          : { problem };
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return { problem: `${error.problem}. ${error.next}` };
      } finally {
        await adapter.close();
      }
    },
  };
}
