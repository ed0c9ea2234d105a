/** Doctor checks for the Git host's webhook. */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import type { Text } from '../../core/card.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Finding } from '../../ports/doctor.ts';
import { findingsFor } from '../../ports/doctor.ts';
import type { RepositoryInfo } from '../../ports/git-host.ts';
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
  const at = `port ${port} of this machine`;
  if (await listens(call)) return findings.ok('the webhook’s port listens', at);
  const command =
    'kubectl exec -n chatelaine deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js doctor';
  return isServed
    ? findings.error('the webhook’s port does not listen', at, 'Restart the bot; its log says why it closed.')
    : findings.unknown('whether the webhook’s port listens', `nothing does on ${at}`, [
        'Beside the bot: ',
        { code: command },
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
        'whether the repository has a hook for this bot, and whether its last delivery arrived',
        'the Git host tells the bot’s token nothing of hooks, and need not',
        ['Who administers the repository looks at ', { code: page }],
      ),
    ];
  }
  const ours = hooks.filter((hook) => deliversTo(hook, path));
  const hook = ours.find((each) => hookProblem(each) === undefined) ?? ours[0];
  if (hook !== undefined) return checkHook(hook, page);
  return [
    findings.warning(
      'no hook of the repository is for this bot: proposals are seen by polling alone',
      `none of ${hooks.length} has an address that ends with ${path}`,
      ['Add one at ', { code: page }, '; the guide says how.'],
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
  const request = { path: '/hooks', doing: 'looking at the repository’s hooks' };
  return listPages(host, Hook, { request, size }, call).catch((error: unknown) => {
    if (isKnownError(error, 'forge-denied', 'forge-missing')) return undefined;
    throw error;
  });
}

function deliversTo(hook: Hook, path: string): boolean {
  return urlOf(hook)?.pathname.endsWith(path) === true;
}

/**
 * Threat: webhook URLs often contain secrets. Other webhooks' URLs are never shown, and only the hostname of ours is.
 */
function urlOf({ config }: Hook): URL | undefined {
  return URL.canParse(config.url ?? '') ? new URL(config.url ?? '') : undefined;
}

/** Returns the reason why a webhook that points to the bot won't work, or undefined if its settings are correct. */
function hookProblem({ active, events, config }: Hook): string | undefined {
  if (!active) return 'is switched off';
  if (config.content_type !== 'json')
    return 'does not send application/json: what it sends is not understood';
  if (events.includes('*') || events.includes('pull_request')) return undefined;
  return 'does not tell of pull requests';
}

function checkHook(hook: Hook, page: string): readonly Finding[] {
  const why = hookProblem(hook);
  const at = `to ${urlOf(hook)?.host ?? 'nowhere'}`;
  const fix: Text = ['Change it at ', { code: page }];
  if (why !== undefined) return [findings.warning(`the hook for this bot ${why}`, at, fix)];
  return [findings.ok('the repository has a hook for this bot', at), checkDelivery(hook, page)];
}

function checkDelivery({ last_response: last }: Hook, page: string): Finding {
  const code = last?.code ?? undefined;
  if (code === undefined || code === 0) {
    return findings.unknown(
      'whether the hook’s last delivery arrived',
      last == null ? 'this Git host tells nobody but on its pages' : 'nothing was delivered yet',
      ['See its deliveries, or send one as a test, at ', { code: page }],
    );
  }
  return code < 300
    ? findings.ok('the hook’s last delivery arrived', `answered with ${code}`)
    : findings.warning('the hook’s last delivery failed', `answered with ${code}`, [
        'See why at ',
        { code: page },
        ': the address has to reach the bot’s port, and both have to have the same secret.',
      ]);
}

/** A randomly generated secret has more distinct characters than this. */
const minDistinctCharacters = 8;

function checkSecret(read: () => string): Finding {
  const key = 'git.webhook.secret';
  const fix: Text = ['Make one with ', { code: 'openssl rand -hex 32' }, ', for the bot and for the hook.'];
  try {
    const secret = read();
    if (secret.length < minSecretLength) {
      const what = 'the webhook’s secret is too short: no delivery is taken';
      return findings.error(what, `${key}: fewer than ${minSecretLength} characters`, fix);
    }
    return new Set(secret).size < minDistinctCharacters
      ? findings.warning('the webhook’s secret can be guessed', `${key}: few different characters`, fix)
      : findings.ok('the webhook’s secret is there', `${key}: at least ${minSecretLength} characters`);
  } catch (error) {
    if (isKnownError(error)) return findings.fromError('error', error);
    throw error;
  }
}
