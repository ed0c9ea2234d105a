/** Doctor checks for the Git host's webhook. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { Text } from '../../../core/cards/card.ts';
import { shell } from '../../../core/cards/shell-command.ts';
import { fallBackOn, isKnownError } from '../../../core/errors.ts';
import { type Finding, findingsFor } from '../../../core/ports/doctor.ts';
import type { RepositoryInfo } from '../../../core/ports/git-host.ts';
import type { Connection } from './dialect.ts';
import { listPages } from './pagination.ts';
import { minSecretLength } from './webhooks.ts';

const findings = findingsFor('Git');

export interface WebhookDoctorOptions {
  /** The URL path that the Git host delivers to. The rest of the URL is unknown to the bot. */
  readonly path: string;
  readonly port: number;
  /** Throws if the secret can't be read. */
  readonly secret: () => string;
  /** Whether any process is listening on the port on this machine. */
  readonly listens: (call: Call) => Promise<boolean>;
  /** Whether this process serves the webhook. The CLI doesn't. */
  readonly isServed: boolean;
}

/** Checks the local port and secret, and the repository's webhook settings if the token can read them. */
export async function inspectWebhook(
  webhook: WebhookDoctorOptions,
  connection: Connection,
  info: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const [port, hook] = await Promise.all([
    inspectPort(webhook, call),
    inspectHook(webhook, connection, info, call),
  ]);
  return [checkSecret(webhook.secret), port, ...hook];
}

async function inspectPort({ port, listens, isServed }: WebhookDoctorOptions, call: Call): Promise<Finding> {
  const at = `port ${port} on this machine`;
  if (await listens(call)) return findings.ok('the webhook port is open', at);
  const command = shell`kubectl exec -n chatelaine deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js doctor`;
  return isServed
    ? findings.error(
        'the webhook port is closed',
        at,
        'Check the bot’s log for the reason, then restart the bot.',
      )
    : findings.unknown('whether the webhook port is open', `nothing is listening on ${at}`, [
        'Run this check in the bot’s pod: ',
        command,
      ]);
}

async function inspectHook(
  { path }: WebhookDoctorOptions,
  connection: Connection,
  { url }: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const hooks = await readHooks(connection, call);
  const page = `${url}/settings/hooks`;
  if (hooks === undefined) {
    return [
      findings.unknown(
        'whether the repository has a webhook for this bot, and whether its last delivery succeeded',
        'the bot’s token can’t list webhooks, and doesn’t need to',
        ['Ask a repository admin to check ', { code: page }],
      ),
    ];
  }
  const ours = hooks.filter((hook) => deliversTo(hook, path));
  const hook = ours.find((each) => hookProblem(each) === undefined) ?? ours[0];
  if (hook !== undefined) return checkHook(hook, page);
  return [
    findings.warning(
      'the repository has no webhook for this bot, so pull request updates are only detected by polling',
      `no webhook URL ends with ${path} (${hooks.length} checked)`,
      ['Add one at ', { code: page }, '. See the documentation for the settings.'],
    ),
  ];
}

/** Both hosts return these fields, except `last_response`, which only GitHub returns. */
export const Hook = z.object({
  active: z.boolean(),
  events: z.array(z.string()),
  config: z.object({ url: z.string().nullish(), content_type: z.string().nullish() }),
  last_response: z.object({ code: z.int().nullish() }).nullish(),
});

type Hook = z.infer<typeof Hook>;

/**
 * Returns undefined if the token can't list webhooks. That requires a permission that the bot doesn't otherwise need.
 */
async function readHooks(
  { host, dialect: { pageSize: size } }: Connection,
  call: Call,
): Promise<readonly Hook[] | undefined> {
  const request = { path: '/hooks', activity: 'listing the repository’s webhooks' };
  return listPages(host, Hook, { request, size }, call).catch(
    fallBackOn(['forge-denied', 'forge-missing'], undefined),
  );
}

function deliversTo(hook: Hook, path: string): boolean {
  return urlOf(hook)?.pathname.endsWith(path) === true;
}

/**
 * Parses a webhook's URL. Threat: webhook URLs often contain secrets. So findings may show only the hostname of the
 * bot's own webhook, and nothing of other webhooks' URLs.
 */
function urlOf({ config }: Hook): URL | null {
  return URL.parse(config.url ?? '');
}

/** Returns the reason why a webhook that points to the bot won't work, or undefined if its settings are correct. */
function hookProblem({ active, events, config }: Hook): string | undefined {
  if (!active) return 'is disabled';
  if (config.content_type !== 'json') return 'must use the content type application/json';
  if (events.includes('*') || events.includes('pull_request')) return undefined;
  return 'is not subscribed to pull request events';
}

function checkHook(hook: Hook, page: string): readonly Finding[] {
  const why = hookProblem(hook);
  const at = `to ${urlOf(hook)?.host ?? 'nowhere'}`;
  const fix: Text = ['Change it at ', { code: page }];
  if (why !== undefined) return [findings.warning(`the bot’s webhook ${why}`, at, fix)];
  return [findings.ok('the repository has a webhook for this bot', at), checkDelivery(hook, page)];
}

function checkDelivery({ last_response: last }: Hook, page: string): Finding {
  const code = last?.code ?? undefined;
  if (code === undefined || code === 0) {
    return findings.unknown(
      'whether the last webhook delivery succeeded',
      last == null
        ? 'this Git host only shows deliveries in its web interface'
        : 'there have been no deliveries yet',
      ['View the deliveries or send a test delivery at ', { code: page }],
    );
  }
  return code < 300
    ? findings.ok('the last webhook delivery succeeded', `HTTP ${code}`)
    : findings.warning('the last webhook delivery failed', `HTTP ${code}`, [
        'See the details at ',
        { code: page },
        '. The URL must reach the bot’s port, and the webhook and the bot must use the same secret.',
      ]);
}

/** A randomly generated secret has more distinct characters than this. */
const minDistinctCharacters = 8;

function checkSecret(read: () => string): Finding {
  const key = 'git.webhook.secret';
  const fix: Text = [
    'Generate a secret with ',
    { code: 'openssl rand -hex 32' },
    ', and set it for both the bot and the webhook.',
  ];
  try {
    const secret = read();
    if (secret.length < minSecretLength) {
      const what = 'the webhook secret is too short, so all deliveries are rejected';
      return findings.error(what, `${key}: fewer than ${minSecretLength} characters`, fix);
    }
    return new Set(secret).size < minDistinctCharacters
      ? findings.warning('the webhook secret is easy to guess', `${key}: too few distinct characters`, fix)
      : findings.ok('the webhook secret is set', `${key}: at least ${minSecretLength} characters`);
  } catch (error) {
    if (isKnownError(error)) return findings.fromError('error', error);
    throw error;
  }
}
