/** The doctor check for the Slack app. */

import { z } from 'zod';
import type { Log } from '../core/log.ts';
import type { DoctorCheck, Finding } from '../ports/doctor.ts';
import { findingsFor, listSome } from '../ports/doctor.ts';
import type { Fetch, SlackCall } from './api-client.ts';
import { createSlackCall, eventScopes, methodScopes } from './api-client.ts';
import type { SlackError } from './api-errors.ts';
import { toSlackError } from './api-errors.ts';
import { createBoltLogger } from './bolt-logger.ts';
import { isUnknownPerson } from './membership-check.ts';

export interface SlackCheckOptions {
  /** Absent if the token can't be read. The configuration check reports that. */
  readonly botToken: string | undefined;
  /** For Socket Mode only. */
  readonly appToken: string | undefined;
  readonly mode: 'socket' | 'http';
  readonly slackApiUrl?: string;
  /** User ids in the configuration, each with its key: `groups.platform-admins`. */
  readonly people: ReadonlyMap<string, string>;
  /** Open connections of a running bot. */
  readonly connectionCount?: () => number;
  readonly log: Log;
  readonly fetch?: Fetch;
}

const timeoutMs = 5_000;

const findings = findingsFor('Slack');

const slashCommands = findings.unknown(
  'whether the slash commands are this app’s',
  'Slack does not say which app has a command: the one that was installed last',
  'Whoever types it and gets another app’s answer: take other names in the app’s manifest and in slack.commands.',
);

/** Checks the bot's tokens, their scopes, and the users named in the configuration. */
export function createSlackDoctorCheck(inspection: SlackCheckOptions): DoctorCheck {
  const { botToken, slackApiUrl: apiUrl, fetch } = inspection;
  const logger = createBoltLogger(inspection.log);
  const callAs = (token: string): SlackCall => createSlackCall({ token, apiUrl, fetch, logger, timeoutMs });
  return {
    area: 'Slack',
    async inspect() {
      if (botToken === undefined)
        return [findings.unknown('what the bot may in Slack', 'its token could not be read')];
      const call = callAs(botToken);
      const bot = await inspectBotToken(call);
      const app = await inspectAppToken(inspection, callAs);
      const people = bot.some(({ state }) => state === 'error')
        ? []
        : await inspectPeople(call, inspection.people);
      return [...bot, ...app, ...people, slashCommands];
    },
  };
}

const appPage = 'at https://api.slack.com/apps';

const AuthTest = z.object({
  team: z.string().catch(''),
  user: z.string().catch(''),
  bot_id: z.string().optional(),
  response_metadata: z.object({ scopes: z.array(z.string()).optional() }).catch({}),
});

async function inspectBotToken(call: SlackCall): Promise<readonly Finding[]> {
  const answer = await call('auth.test', {}).catch(toSlackError);
  if (isSlackError(answer))
    return [tokenFinding('bot token', answer, `Take it anew from “OAuth & Permissions” ${appPage}.`)];
  const identity = AuthTest.parse(answer);
  const who = `auth.test: ${identity.user} in ${identity.team}`;
  if (identity.bot_id === undefined) {
    return [
      findings.error(
        'the bot token is a person’s',
        who,
        `Use the token that begins with xoxb-, from “OAuth & Permissions” ${appPage}.`,
      ),
    ];
  }
  return [findings.ok('the bot token is good', who), ...checkScopes(identity.response_metadata.scopes)];
}

function isSlackError(answer: unknown): answer is SlackError {
  return answer instanceof Error;
}

function tokenFinding(which: string, error: SlackError, fix: string): Finding {
  if (error.kind === 'refused')
    return findings.error(`Slack refuses the ${which}`, `it answers ${error.code}`, fix);
  if (error.kind === 'limited')
    return findings.unknown(`whether the ${which} is good`, 'Slack takes no more questions for now');
  return findings.error(
    'Slack gives no answer',
    `${error.code}, asked with the ${which}`,
    'Look at the way out of the bot: its network policy, DNS, a proxy.',
  );
}

/** `commands` is for the slash commands and the shortcuts. No method needs it. */
const requiredScopes = new Set([
  'commands',
  ...Object.values({ ...methodScopes, ...eventScopes }).filter((scope) => scope !== undefined),
]);

function checkScopes(scopes: readonly string[] | undefined): readonly Finding[] {
  if (scopes === undefined) {
    return [
      findings.unknown('which scopes the bot token has', 'auth.test came without the header x-oauth-scopes'),
    ];
  }
  const missing = [...requiredScopes].filter((scope) => !scopes.includes(scope));
  const extra = scopes.filter((scope) => scope !== '' && !requiredScopes.has(scope));
  const evidence = `x-oauth-scopes: ${scopes.join(', ')}`;
  const fix = `Make the app’s manifest ${appPage} that of manifests/slack/app-manifest.yaml, and install it again.`;
  return [
    ...(missing.length === 0
      ? [findings.ok('it has the scopes that the bot’s calls take', evidence)]
      : [findings.error(`the bot token lacks ${missing.join(', ')}`, evidence, fix)]),
    ...(extra.length === 0
      ? []
      : [findings.warning(`the bot token may more than the bot needs: ${extra.join(', ')}`, evidence, fix)]),
  ];
}

/**
 * An open connection shows that the token is valid. Without one, this requests a connection URL but doesn't connect.
 */
async function inspectAppToken(
  { mode, appToken, connectionCount }: SlackCheckOptions,
  callAs: (token: string) => SlackCall,
): Promise<readonly Finding[]> {
  if (mode === 'http') return [];
  const up = connectionCount?.() ?? 0;
  if (up > 0) return [findings.ok('Socket Mode is connected', `${up} connections are open`)];
  const fix = `Make one with the scope connections:write, under “Basic Information” ${appPage}; Socket Mode has to be on.`;
  if (appToken === undefined)
    return [findings.unknown('whether the app token is good', 'it could not be read')];
  const call = callAs(appToken);
  const answer = await call('apps.connections.open', {}).catch(toSlackError);
  if (isSlackError(answer)) return [tokenFinding('app token', answer, fix)];
  return [findings.ok('the app token opens Socket Mode', 'apps.connections.open answered')];
}

/** Slack allows about 100 of these calls a minute. */
const maxPeople = 30;

async function inspectPeople(
  call: SlackCall,
  people: ReadonlyMap<string, string>,
): Promise<readonly Finding[]> {
  const checked = [...people].slice(0, maxPeople);
  const unserved: string[] = [];
  for (const [id, where] of checked) {
    const answer = await call('users.info', { user: id }).catch(toSlackError);
    const why = isSlackError(answer) ? unknownReason(answer) : ineligibleReason(answer);
    if (why !== undefined) unserved.push(`${id} of ${where} ${why}`);
  }
  if (unserved.length > 0) {
    return [
      findings.warning(
        'the configuration names people whom the bot does not serve',
        listSome(unserved),
        'Fix groups and grants: the ids are in people’s Slack profiles.',
      ),
    ];
  }
  return checked.length === 0
    ? []
    : [
        findings.ok(
          'the people that the configuration names are members',
          `${checked.length} asked of Slack`,
        ),
      ];
}

function unknownReason(error: SlackError): string | undefined {
  return isUnknownPerson(error) ? 'is not known to Slack' : undefined;
}

const UserInfo = z.object({
  user: z.object({
    deleted: z.boolean().catch(false),
    is_restricted: z.boolean().catch(false),
    is_bot: z.boolean().catch(false),
  }),
});

function ineligibleReason(answer: unknown): string | undefined {
  const { user } = UserInfo.parse(answer);
  if (user.deleted) return 'is deactivated';
  if (user.is_restricted) return 'is a guest';
  return user.is_bot ? 'is a bot' : undefined;
}
