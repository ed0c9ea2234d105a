/** Checks that the user behind a request is a full member of the Slack workspace. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import type { SlackCall } from './api/client.ts';
import { deadTokenCodes, replaceTokenAdvice, SlackError, toSlackError } from './api/errors.ts';

export interface MemberCheck {
  /** Throws not-permitted for anyone but a full member, and slack-unreachable if Slack doesn't identify the user. */
  check(claimed: ClaimedUser): Promise<Actor>;
}

/** The person behind a request, according to its payload. */
export interface ClaimedUser {
  readonly user: string;
  /**
   * The user's own workspace, if the payload has it. The payload's `team` is the workspace in which the action
   * happened.
   */
  readonly team?: string | undefined;
}

/**
 * How long a successful check is cached. One action causes several requests: a command, its form, and one for each
 * letter typed into a select menu.
 */
const memberCacheMs = 10_000;

/** From this age, a request renews the cached check in the background, so that an active user never waits for one. */
const refreshAfterMs = 7_000;

/** How long an earlier successful membership check is still accepted while Slack doesn't respond. */
const memberFallbackMs = 5 * 60_000;

/**
 * How long to wait for Slack before falling back to an earlier successful check. It is short because a form has to be
 * acknowledged within three seconds.
 */
const slowAnswerMs = 1_000;

/**
 * The answer of `users.info`. The flags that rule somebody out must be present and false, because an absent
 * field proves nothing. Only `is_stranger` may be absent.
 */
const UserInfo = z.object({
  user: z.object({
    id: z.string(),
    team_id: z.string().nullish(),
    teams: z.array(z.string()).nullish(),
    deleted: z.literal(false),
    is_bot: z.literal(false),
    is_restricted: z.literal(false),
    is_ultra_restricted: z.literal(false),
    is_stranger: z.literal(false).optional(),
    name: z.string().optional(),
    real_name: z.string().optional(),
    profile: z.object({ display_name: z.string().optional() }).optional(),
    enterprise_user: z.object({ teams: z.array(z.string()).optional() }).optional(),
  }),
});

/**
 * Creates a check that accepts only full members of the bot's workspace. It is needed because external people in a
 * shared channel can press buttons, and Bolt doesn't check who they are. A user whose membership can't be confirmed
 * is refused. Refusals are not cached, so a guest who becomes a member gets access at once.
 */
export function createMemberCheck(options: {
  readonly call: SlackCall;
  readonly teamId: () => string | undefined;
  readonly isGrid: () => boolean;
  readonly clock: Clock;
}): MemberCheck {
  const members = new LRUCache<string, { readonly actor: Actor; readonly at: number }>({
    max: 5_000,
    ttl: memberFallbackMs,
    ttlResolution: 0,
    perf: { now: () => options.clock.monotonic() },
  });
  const pending = new Map<string, Promise<Actor>>();

  async function fetchMember(user: string, teamId: string): Promise<Actor> {
    const info = UserInfo.safeParse(await options.call('users.info', { user }).catch(ignoreUnknownUser));
    if (!info.success || info.data.user.id !== user || !belongsTo(info.data, teamId)) {
      members.delete(user);
      throw notMember();
    }
    const { name, real_name, profile } = info.data.user;
    const shown = [profile?.display_name, real_name, name].find((each) => each !== undefined && each !== '');
    const actor: Actor = { id: user, name: shown ?? user, surface: 'slack' };
    members.set(user, { actor, at: options.clock.monotonic() });
    return actor;
  }

  function lookUp(user: string, teamId: string): Promise<Actor> {
    const running = pending.get(user) ?? fetchMember(user, teamId).finally(() => pending.delete(user));
    pending.set(user, running);
    return running;
  }

  return {
    async check({ user, team }) {
      const teamId = options.teamId();
      if (teamId === undefined) throw unconfirmedError('the workspace');
      // On Enterprise Grid, a payload can name any of the user's workspaces, so only `users.info` can decide.
      if (team !== undefined && team !== teamId && !options.isGrid()) throw notMember();
      const known = members.get(user);
      if (known === undefined) return lookUp(user, teamId);
      const ageMs = options.clock.monotonic() - known.at;
      if (ageMs < memberCacheMs) {
        // Refresh in the background, and ignore the result. If the user is no longer a member, the lookup removes
        // them from the cache, and their next request is refused.
        if (ageMs >= refreshAfterMs) lookUp(user, teamId).catch(() => undefined);
        return known.actor;
      }
      return waitAtMost(options.clock, slowAnswerMs, lookUp(user, teamId)).then(
        (actor) => actor ?? known.actor,
        (error: unknown) => {
          if (isKnownError(error, 'slack-unreachable')) return known.actor;
          throw error;
        },
      );
    },
  };
}

/**
 * Returns undefined if Slack doesn't know the user, who then isn't a member. Throws for any other error, because
 * membership is then unknown.
 */
function ignoreUnknownUser(error: unknown): undefined {
  const slackError = toSlackError(error);
  if (isUnknownPerson(slackError)) return undefined;
  throw unconfirmedError(`your identity (${slackError.code})`, deadTokenCodes.has(slackError.code));
}

export function isUnknownPerson({ code }: SlackError): boolean {
  return ['user_not_found', 'user_not_visible', 'users_not_found'].includes(code);
}

export function unconfirmedError(what: string, isTokenDead = false): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-unreachable',
    activity: 'checking your identity',
    problem: `Slack didn’t confirm ${what}`,
    state: 'Nothing was read or changed.',
    next: isTokenDead
      ? replaceTokenAdvice
      : 'Try again in a moment, or run the same command from a terminal.',
  });
}

/**
 * Whether the user is in this workspace. On Enterprise Grid, a user can belong to several, and `team_id` is then just
 * one of them, or missing.
 */
function belongsTo({ user }: z.infer<typeof UserInfo>, teamId: string): boolean {
  return [user.team_id, ...(user.teams ?? []), ...(user.enterprise_user?.teams ?? [])].includes(teamId);
}

function notMember(): ChatelaineError {
  return new ChatelaineError({
    code: 'not-permitted',
    activity: 'checking your identity',
    problem: 'only full members of this workspace can use Chatelaine',
    state: 'Nothing was read or changed.',
    next: 'Ask a full member to run the command. Guests, bots and users from other workspaces have no access.',
  });
}
