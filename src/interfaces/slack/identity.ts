/** Finds out which workspace and bot user the token belongs to. */

import { z } from 'zod';
import { type Backoff, backoff } from '../../core/async/backoff.ts';
import type { Clock } from '../../core/clock.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { SlackCall } from './api/client.ts';
import { describeSlackFailure, toSlackError } from './api/errors.ts';

/** The bot's account and workspace, from `auth.test`. */
export interface Identity {
  /** Undefined until Slack has answered. */
  teamId(): string | undefined;
  /** Whether the workspace belongs to an Enterprise Grid organisation. */
  isGrid(): boolean;
  botUserId(): string | undefined;
  botId(): string | undefined;
  problem(): string | undefined;
  /**
   * Asks Slack once. If there is no answer, it keeps asking in the background, so that the bot can start
   * while Slack is down. Throws slack-refused if Slack refuses the token, or if the token belongs to a
   * workspace other than the configured one.
   */
  load(signal: AbortSignal): Promise<void>;
}

const AuthTest = z.object({
  team_id: z.string(),
  user_id: z.string(),
  bot_id: z.string().optional(),
  enterprise_id: z.string().nullish(),
});

const identityBackoff: Backoff = { initialMs: 500, maxMs: 30_000 };

export function createIdentity(options: {
  readonly call: SlackCall;
  /** The workspace ID from the configuration. */
  readonly expected: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
}): Identity {
  let known: z.infer<typeof AuthTest> | undefined;
  let problem: string | undefined;

  async function fetchIdentity(): Promise<void> {
    const identity = AuthTest.parse(await options.call('auth.test', {}));
    if (options.expected !== undefined && identity.team_id !== options.expected) {
      throw wrongWorkspace(identity.team_id, options.expected);
    }
    known = identity;
    problem = undefined;
  }

  async function retryInBackground(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; known === undefined && !signal.aborted; attempt += 1) {
      await options.clock.sleep(backoff(identityBackoff, attempt), signal).catch(() => undefined);
      if (signal.aborted) return;
      await fetchIdentity().catch((error: unknown) => {
        problem = describe(error);
        options.log.warn({ attempt, reason: problem }, 'Slack identity not known yet');
      });
    }
  }

  return {
    teamId: () => known?.team_id,
    isGrid: () => (known?.enterprise_id ?? '') !== '',
    botUserId: () => known?.user_id,
    botId: () => known?.bot_id,
    problem: () => problem,
    async load(signal) {
      try {
        await fetchIdentity();
      } catch (error) {
        if (error instanceof ChatelaineError) throw error;
        const why = toSlackError(error);
        if (why.kind === 'refused')
          throw describeSlackFailure(why, 'logging in to Slack', 'The bot can’t receive Slack requests.');
        problem = describe(error);
        options.log.warn({ reason: problem }, 'Slack identity not known yet');
        void retryInBackground(signal);
      }
    },
  };
}

function wrongWorkspace(identity: string, expected: string): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-refused',
    activity: 'logging in to Slack',
    problem: `the token belongs to workspace ${identity.slice(0, 30)}, but the configuration specifies ${expected}`,
    state: 'The bot can’t receive Slack requests.',
    next: 'Use a token for the configured workspace, or correct the configuration.',
  });
}

function describe(error: unknown): string {
  return error instanceof ChatelaineError ? error.message : `auth.test: ${toSlackError(error).code}`;
}
