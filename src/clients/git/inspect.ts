/** Doctor checks for the Git repository. */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import type { Text } from '../../core/card.ts';
import { type ChatelaineError, isFault } from '../../core/errors.ts';
import { isSameLogin } from '../../core/names.ts';
import {
  approvalContext,
  type GitHost,
  type LoginsByPerson,
  type RepositoryInfo,
} from '../../ports/git-host.ts';
import { type Finding, findingsFor, type Inspector, listSome } from '../../ports/inspector.ts';
import type { Dialect } from './dialect.ts';
import { type Host, listPages } from './request.ts';
import { minSecretLength } from './webhooks.ts';

export interface GitHostInspection {
  readonly host: Host;
  readonly dialect: Dialect;
  readonly gitHost: GitHost;
  /** The label added to the bot's pull requests. */
  readonly label: string;
  readonly people: LoginsByPerson;
  readonly approval: 'second-person' | 'anybody';
  readonly webhook?: WebhookInspection | undefined;
}

export interface WebhookInspection {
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

const findings = findingsFor('Git');

/** Checks the repository, the base branch, the bot's permissions, and the accounts in `git.people`. */
export function createGitHostInspector(inspection: GitHostInspection): Inspector {
  return {
    area: 'Git',
    async inspect(call) {
      try {
        const facts = await inspection.gitHost.info(call);
        const asked = await Promise.all([
          inspectBase(inspection, call),
          inspectRights(inspection, facts, call),
          inspectProtection(inspection, call),
          inspection.webhook === undefined ? [] : inspectWebhook(inspection.webhook, inspection, facts, call),
        ]);
        return [...checkRepository(facts), ...asked.flat(), ...checkPeople(inspection, facts.bot)];
      } catch (error) {
        if (!isFault(error) || !error.code.startsWith('forge-')) throw error;
        return [await explain(inspection, error, call)];
      }
    },
  };
}

async function explain({ dialect }: GitHostInspection, error: ChatelaineError, call: Call): Promise<Finding> {
  const { code, status } = error;
  if (code === 'forge-rate-limited') return findings.fromError('unknown', error);
  // GitHub returns 404 for resources that the token can't access.
  const problem = status === 403 || status === 404 ? await dialect.tokenProblem(call) : undefined;
  return findings.fromError('error', problem ?? error);
}

async function inspectBase({ gitHost }: GitHostInspection, call: Call): Promise<readonly Finding[]> {
  const head = await gitHost.head(gitHost.base, call);
  if (head !== undefined)
    return [findings.ok('the base branch is there', `${gitHost.base} at ${head.slice(0, 8)}`)];
  return [
    findings.error(
      `the base branch ${gitHost.base} is not there`,
      gitHost.repository,
      'Name the branch that Flux reads in git.base.',
    ),
  ];
}

/**
 * Tests permissions by sending invalid requests. This works because hosts check permissions before they validate a
 * request.
 */
async function inspectRights(
  inspection: GitHostInspection,
  { may, bot, archived, url }: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const { host, dialect } = inspection;
  const tooMuch = checkAdministration(may.administer, bot, inspection.approval);
  // An archived repository rejects every write, so the probes would reveal nothing about the token.
  if (archived) return tooMuch;
  const refused = await Promise.all(
    dialect.probes.map(async (probe) => ((await host.isForbidden(probe, call)) ? probe.right : undefined)),
  );
  const missing = refused.filter((right) => right !== undefined);
  if (missing.length === 0) {
    const rights = dialect.probes.map(({ right }) => right).join(', ');
    return [
      findings.ok('the token may propose', rights),
      ...(await inspectLabel(inspection, url, call)),
      ...tooMuch,
    ];
  }
  const problem = await dialect.tokenProblem(call);
  return [
    problem === undefined
      ? findings.error(
          'the token lacks rights that a proposal needs',
          missing.join(', '),
          'Give the token or the app these rights on this one repository; the guide lists all.',
        )
      : findings.fromError('error', problem),
    ...tooMuch,
  ];
}

/** Nothing depends on the label, so a missing label is only a warning. */
async function inspectLabel(
  { dialect, label }: GitHostInspection,
  url: string,
  call: Call,
): Promise<readonly Finding[]> {
  if (await dialect.canLabel(label, call)) return [];
  return [
    findings.warning(
      `proposals get no label: the repository has no “${label}”, and the token may not create it`,
      'they work without it',
      ['Create it at ', { code: `${url}/labels` }, ', or give the token Issues: write.'],
    ),
  ];
}

function checkAdministration(
  administer: RepositoryInfo['may']['administer'],
  bot: string,
  approval: GitHostInspection['approval'],
): readonly Finding[] {
  if (administer === 'no') return [findings.ok('the bot does not administer the repository', bot)];
  // A sole admin may have just one account, which necessarily administers the repository.
  if (administer !== 'yes' && approval === 'anybody')
    return [findings.ok('the bot’s token does not administer the repository', bot)];
  const fix = 'Make it a collaborator who may write and no more: who administers can merge past every rule.';
  const what = 'administers the repository, which is more than it needs';
  return administer === 'yes'
    ? [findings.error(`the bot’s token ${what}`, bot, fix)]
    : [findings.warning(`the bot’s account ${what}`, `${bot} is an administrator there`, fix)];
}

async function inspectProtection(
  { dialect, gitHost }: GitHostInspection,
  call: Call,
): Promise<readonly Finding[]> {
  const { isInPlan, requiredChecks = [], botMayPush } = await dialect.protection(gitHost.base, call);
  if (isInPlan === false) {
    return [
      findings.ok(
        `${gitHost.base} has no protection: this plan has none for a private repository`,
        'the bot itself looks at the approval before it writes to Vault',
      ),
    ];
  }
  return [
    ...(botMayPush === true
      ? [
          findings.warning(
            `the bot may push to ${gitHost.base} itself`,
            gitHost.repository,
            `It needs pull requests alone. In the repository’s settings, “Branches”, protect ${gitHost.base}, and list who may push there: yourselves, and not the bot.`,
          ),
        ]
      : []),
    ...(requiredChecks.includes(approvalContext)
      ? [
          findings.warning(
            `${approvalContext} is a required check of ${gitHost.base}: it blocks every pull request but the bot’s`,
            `required: ${listSome(requiredChecks)}`,
            'Take it out of the required checks: the bot looks at the approval itself before it acts.',
          ),
        ]
      : []),
  ];
}

/** Checks the local port and secret, and the repository's webhook settings if the token can read them. */
export async function inspectWebhook(
  webhook: WebhookInspection,
  inspection: Pick<GitHostInspection, 'host' | 'dialect'>,
  facts: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const [port, hook] = await Promise.all([
    inspectPort(webhook, call),
    inspectHook(webhook, inspection, facts, call),
  ]);
  return [checkSecret(webhook.secret), port, ...hook];
}

async function inspectPort({ port, listens, isServed }: WebhookInspection, call: Call): Promise<Finding> {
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
  { path }: WebhookInspection,
  inspection: Pick<GitHostInspection, 'host' | 'dialect'>,
  { url }: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const hooks = await readHooks(inspection, call);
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
  { host, dialect: { pageSize: size } }: Pick<GitHostInspection, 'host' | 'dialect'>,
  call: Call,
): Promise<readonly Hook[] | undefined> {
  const request = { path: '/hooks', doing: 'looking at the repository’s hooks' };
  return listPages(host, Hook, { request, size }, call).catch((error: unknown) => {
    if (isFault(error, 'forge-denied', 'forge-missing')) return undefined;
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
  const there: Text = ['Change it at ', { code: page }];
  if (why !== undefined) return [findings.warning(`the hook for this bot ${why}`, at, there)];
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
    if (isFault(error)) return findings.fromError('error', error);
    throw error;
  }
}

function checkRepository({ repository, archived, bot, url }: RepositoryInfo): readonly Finding[] {
  if (archived) {
    const fix = 'Its owner takes it out of the archive, or git.repository names the one in use.';
    return [findings.error('the repository is archived: nothing can be proposed', repository, fix)];
  }
  return [findings.ok('the repository is there', `${url}, as ${bot}`)];
}

function checkPeople(
  { people, approval }: Pick<GitHostInspection, 'people' | 'approval'>,
  bot: string,
): readonly Finding[] {
  // If merging counts as approval, account ownership doesn't matter. A sole admin may share their only account with
  // the bot.
  if (approval === 'anybody') return [];
  const owners = (login: string): readonly string[] =>
    [...people].filter(([, logins]) => logins.some((each) => isSameLogin(each, login))).map(([id]) => id);
  const shared = [...new Set([...people.values()].flat().map((login) => login.toLowerCase()))].filter(
    (login) => owners(login).length > 1,
  );
  const botIs = owners(bot);
  return [
    ...(botIs.length === 0
      ? []
      : [
          findings.error(
            `the bot uses the account of a person: ${bot}`,
            `git.people.${botIs[0]}`,
            'Give the bot an account or an app of its own: its proposals are opened by it.',
          ),
        ]),
    ...(shared.length === 0
      ? []
      : [
          findings.warning(
            'accounts belong to several people: neither can approve what the other asked for',
            listSome(shared),
            'Give each person their own account in git.people.',
          ),
        ]),
  ];
}
