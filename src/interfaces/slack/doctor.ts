/** The doctor check for the Slack app. */

import { z } from 'zod';
import type { Log } from '../../core/log.ts';
import {
  beyondLimit,
  type DoctorCheck,
  type Finding,
  findingsFor,
  listSome,
} from '../../core/ports/doctor.ts';
import { createSlackCall, eventScopes, type Fetch, methodScopes, type SlackCall } from './api/client.ts';
import { SlackError, toSlackError } from './api/errors.ts';
import { isUnknownPerson } from './membership-check.ts';
import { createBoltLogger } from './receive/bolt-logger.ts';

export interface SlackCheckOptions {
  /** Absent if the token can't be read. The configuration check reports that. */
  readonly botToken: string | undefined;
  /** For Socket Mode only. */
  readonly appToken: string | undefined;
  readonly mode: 'socket' | 'http';
  readonly slackApiUrl?: string;
  /** User ids in the configuration, each with its key: `groups.platform-admins`. */
  readonly people: ReadonlyMap<string, string>;
  /** Absent in a terminal. */
  readonly slackHealth?: () => { readonly connections: number; readonly isAppShared?: true | undefined };
  readonly log: Log;
  readonly fetch?: Fetch;
}

const timeoutMs = 5_000;

const findings = findingsFor('Slack');

const slashCommands = findings.unknown(
  'whether the slash commands belong to this app',
  'Slack routes a command to the most recently installed app, and doesn’t report which app that is',
  'If another app responds, rename the commands in the app manifest and in slack.commands.',
);

const menuUrl = findings.unknown(
  'whether the menus in forms can list secrets',
  'Slack fills them from a separate URL, and doesn’t report whether it is set',
  'Under “Interactivity & Shortcuts”, set the Options Load URL to the same URL as the Request URL.',
);

const sharedApp = findings.note(
  'another installation may be using this Slack app, or Slack is still counting dead connections',
  'Slack keeps counting more connections than this installation’s pods explain',
  'If your public IP address has just changed, as after a router restart, wait for Slack to drop the old connections. With a second installation, a command could change the wrong cluster. Give each its own Slack app, or let one bot manage all clusters: see docs/clusters.md.',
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
        return [findings.unknown('the bot’s Slack permissions', 'the bot token couldn’t be read')];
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
  if (answer instanceof SlackError)
    return [tokenFinding('bot token', answer, `Copy the token again from “OAuth & Permissions” ${appPage}.`)];
  const identity = AuthTest.parse(answer);
  const who = `auth.test: ${identity.user} in ${identity.team}`;
  if (identity.bot_id === undefined) {
    return [
      findings.error(
        'the bot token is a user token',
        who,
        `Use the token that starts with xoxb-, from “OAuth & Permissions” ${appPage}.`,
      ),
    ];
  }
  return [findings.ok('the bot token is valid', who), ...checkScopes(identity.response_metadata.scopes)];
}

function tokenFinding(which: string, error: SlackError, fix: string): Finding {
  if (error.kind === 'refused')
    return findings.error(`Slack rejected the ${which}`, `Slack returned ${error.code}`, fix);
  if (error.kind === 'limited')
    return findings.notRun(`whether the ${which} is valid`, 'Slack is rate limiting the bot');
  return findings.error(
    'Slack isn’t responding',
    `${error.code} when checking the ${which}`,
    'Check the bot’s outbound connectivity: network policy, DNS and proxy settings.',
  );
}

/**
 * The OAuth scopes that the bot needs: those of its API methods and events, plus `commands` for the slash commands
 * and shortcuts.
 */
const requiredScopes = new Set([
  'commands',
  ...Object.values({ ...methodScopes, ...eventScopes }).filter((scope) => scope !== undefined),
]);

function checkScopes(scopes: readonly string[] | undefined): readonly Finding[] {
  if (scopes === undefined) {
    return [
      findings.unknown(
        'which scopes the bot token has',
        'the auth.test response had no x-oauth-scopes header',
      ),
    ];
  }
  const missing = [...requiredScopes].filter((scope) => !scopes.includes(scope));
  const extra = scopes.filter((scope) => scope !== '' && !requiredScopes.has(scope));
  const evidence = `x-oauth-scopes: ${scopes.join(', ')}`;
  const fix = `Replace the app manifest ${appPage} with manifests/slack/app-manifest.yaml, then reinstall the app.`;
  return [
    ...(missing.length === 0
      ? [findings.ok('the bot token has all required scopes', evidence)]
      : [findings.error(`the bot token lacks ${missing.join(', ')}`, evidence, fix)]),
    ...(extra.length === 0
      ? []
      : [
          findings.warning(
            `the bot token has scopes that it doesn’t need: ${extra.join(', ')}`,
            evidence,
            fix,
          ),
        ]),
  ];
}

/**
 * Checks the app-level token for Socket Mode. An open connection proves that it is valid. If there is none, this
 * tests the token by requesting a connection URL, but doesn't connect.
 */
async function inspectAppToken(
  { mode, appToken, slackHealth }: SlackCheckOptions,
  callAs: (token: string) => SlackCall,
): Promise<readonly Finding[]> {
  if (mode === 'http') return [menuUrl];
  const { connections: up = 0, isAppShared } = slackHealth?.() ?? {};
  if (up > 0 && isAppShared) return [sharedApp];
  if (up > 0) return [findings.ok('Socket Mode is connected', `${up} connections are open`)];
  const fix = `Create an app-level token with the connections:write scope under “Basic Information” ${appPage}, and enable Socket Mode.`;
  if (appToken === undefined)
    return [findings.unknown('whether the app token is valid', 'the app token couldn’t be read')];
  const call = callAs(appToken);
  const answer = await call('apps.connections.open', {}).catch(toSlackError);
  if (answer instanceof SlackError) return [tokenFinding('app token', answer, fix)];
  return [findings.ok('the app token can open Socket Mode connections', 'apps.connections.open succeeded')];
}

/**
 * The maximum number of users to check. Each takes one `users.info` call, and Slack allows about 100 of those a
 * minute.
 */
const maxPeople = 30;

async function inspectPeople(
  call: SlackCall,
  people: ReadonlyMap<string, string>,
): Promise<readonly Finding[]> {
  const checked = [...people].slice(0, maxPeople);
  const unserved: string[] = [];
  const unanswered: string[] = [];
  for (const [id, where] of checked) {
    const answer = await call('users.info', { user: id }).catch(toSlackError);
    const why = answer instanceof SlackError ? unknownReason(answer) : ineligibleReason(answer);
    if (why !== undefined) unserved.push(`${id} in ${where} ${why}`);
    else if (answer instanceof SlackError) unanswered.push(`${id}: ${answer.code}`);
  }
  const gaps = [...beyondLimit('Slack', 'configured users', people.size, maxPeople)];
  if (unanswered.length > 0)
    gaps.push(findings.notRun('whether all configured users are workspace members', listSome(unanswered)));
  if (unserved.length > 0) {
    return [
      findings.warning(
        'the configuration lists users who can’t use the bot',
        listSome(unserved),
        'Correct the user IDs in groups and grants. You can copy an ID from the user’s Slack profile.',
      ),
      ...gaps,
    ];
  }
  return checked.length === 0 || gaps.length > 0
    ? gaps
    : [findings.ok('all configured users are workspace members', `${checked.length} checked with Slack`)];
}

function unknownReason(error: SlackError): string | undefined {
  return isUnknownPerson(error) ? 'doesn’t exist in Slack' : undefined;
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
