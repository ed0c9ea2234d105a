/** Doctor checks for the Git repository. */

import type { Call } from '../../../core/async/call.ts';
import { type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { daysUntil, describeExpiryDate } from '../../../core/expiry-date.ts';
import { isSameLogin } from '../../../core/names/git.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../../../core/ports/doctor.ts';
import {
  approvalContext,
  describeUnsignedCommits,
  type GitHost,
  type LoginsByPerson,
  type RepositoryInfo,
  renewTokenAdvice,
  tokenNoticeDays,
} from '../../../core/ports/git-host.ts';
import {
  describeGitPermissions,
  gitPermissions,
  labelPermission,
} from '../../../core/ports/git-permissions.ts';
import type { Connection, Dialect, Protection } from './dialect.ts';
import { inspectWebhook, type WebhookDoctorOptions } from './webhook-doctor.ts';

export interface GitDoctorOptions extends Connection {
  readonly gitHost: GitHost;
  /** The label added to the bot's pull requests. */
  readonly label: string;
  readonly people: LoginsByPerson;
  readonly approval: 'second-person' | 'anybody';
  readonly webhook?: WebhookDoctorOptions | undefined;
}

const findings = findingsFor('Git');

/** Checks the repository, the base branch, the bot's permissions, and the accounts in `git.people`. */
export function createGitDoctorCheck(options: GitDoctorOptions): DoctorCheck {
  return {
    area: 'Git',
    async inspect(call) {
      try {
        const info = await options.gitHost.info(call);
        const results = await Promise.all([
          inspectBase(options, call),
          inspectPermissions(options, info, call),
          inspectProtection(options, call),
          inspectExpiry(options, call),
          options.webhook === undefined ? [] : inspectWebhook(options.webhook, options, info, call),
        ]);
        return [...checkRepository(info), ...results.flat(), ...checkPeople(options, info.bot)];
      } catch (error) {
        if (!isKnownError(error) || !error.code.startsWith('forge-')) throw error;
        return [await errorToFinding(options, error, call)];
      }
    },
  };
}

async function errorToFinding(
  { dialect }: GitDoctorOptions,
  error: ChatelaineError,
  call: Call,
): Promise<Finding> {
  const { code, status } = error;
  if (code === 'forge-rate-limited') return findings.fromError('unknown', error);
  // Look for a problem with the token after a 404 too, because GitHub returns 404 for resources that the token can't
  // access.
  const problem = status === 403 || status === 404 ? await dialect.tokenProblem(call) : undefined;
  return findings.fromError('error', problem ?? error);
}

/** A token that expires soon is only a note, because it still works, and a warning would change the exit code. */
async function inspectExpiry({ gitHost, host }: GitDoctorOptions, call: Call): Promise<readonly Finding[]> {
  const date = await gitHost.tokenExpiry(call);
  if (date === undefined) return [];
  const now = host.clock.now();
  const [what, evidence] = [`the bot’s Git token ${describeExpiryDate(date, now)}`, 'reported by GitHub'];
  return daysUntil(date, now) > tokenNoticeDays
    ? [findings.ok(what, evidence)]
    : [findings.note(what, evidence, renewTokenAdvice)];
}

async function inspectBase({ gitHost }: GitDoctorOptions, call: Call): Promise<readonly Finding[]> {
  const head = await gitHost.head(gitHost.base, call);
  if (head !== undefined)
    return [findings.ok('the base branch exists', `${gitHost.base} at ${head.slice(0, 8)}`)];
  return [
    findings.error(
      `the base branch ${gitHost.base} doesn’t exist`,
      gitHost.repository,
      'Set git.base to the branch that your cluster is deployed from.',
    ),
  ];
}

/**
 * Tests permissions by sending invalid requests. This works because hosts check permissions before they validate a
 * request.
 */
async function inspectPermissions(
  options: GitDoctorOptions,
  info: RepositoryInfo,
  call: Call,
): Promise<readonly Finding[]> {
  const { host, dialect } = options;
  const adminFindings = checkAdministration(options, info);
  // An archived repository rejects every write, so the probes would reveal nothing about the token.
  if (info.archived) return adminFindings;
  const refused = await Promise.all(
    Object.entries(dialect.probes).map(async ([permission, probe]) =>
      (await host.isForbidden(probe, call)) ? permission : undefined,
    ),
  );
  const missing = refused.filter((permission) => permission !== undefined);
  if (missing.length === 0) {
    const permissions = gitPermissions[dialect.host].join(', ');
    return [
      findings.ok('the token can open pull requests', permissions),
      ...(await inspectLabel(options, info.url, call)),
      ...adminFindings,
    ];
  }
  const problem = await dialect.tokenProblem(call);
  return [
    problem === undefined
      ? findings.error(
          'the token is missing permissions required to open pull requests',
          missing.join(', '),
          `Grant these permissions for this repository: ${describeGitPermissions(dialect.host)}.`,
        )
      : findings.fromError('error', problem),
    ...adminFindings,
  ];
}

/** Warns if the bot can't add its label to pull requests. This isn't an error, because nothing depends on the label. */
async function inspectLabel(
  { dialect, label }: GitDoctorOptions,
  url: string,
  call: Call,
): Promise<readonly Finding[]> {
  if (await dialect.canLabel(label, call)) return [];
  return [
    findings.warning(
      `pull requests won’t be labelled: the repository has no “${label}” label, and the token can’t create it`,
      'the label is optional',
      ['Create it at ', { code: `${url}/labels` }, `, or grant the permission ${labelPermission}.`],
    ),
  ];
}

function checkAdministration(
  { approval }: GitDoctorOptions,
  { isAdmin, bot }: RepositoryInfo,
): readonly Finding[] {
  if (isAdmin === 'no') return [findings.ok('the bot is not a repository admin', bot)];
  // If no second approver is required, accept an admin account whose token isn't known to have admin access. A sole
  // admin may have just one account, which necessarily administers the repository.
  if (isAdmin !== 'yes' && approval === 'anybody')
    return [findings.ok('the bot’s token has no admin access to the repository', bot)];
  const fix = 'Give the bot write access only. Admins can bypass branch protection.';
  const what = 'has admin access to the repository, which it doesn’t need';
  return isAdmin === 'yes'
    ? [findings.error(`the bot’s token ${what}`, bot, fix)]
    : [findings.warning(`the bot’s account ${what}`, `${bot} is a repository admin`, fix)];
}

async function inspectProtection(
  { dialect, gitHost }: GitDoctorOptions,
  call: Call,
): Promise<readonly Finding[]> {
  const protection = await dialect.protection(gitHost.base, call);
  const { isInPlan, requiredChecks = [], refusesBotCommits } = protection;
  if (isInPlan === false) {
    return [
      findings.ok(
        `${gitHost.base} is not protected: your plan doesn’t include branch protection for private repositories`,
        'the bot checks the approval itself before it writes to Vault',
      ),
      findings.note(
        `the bot’s token can merge pull requests and push directly to ${gitHost.base}`,
        stolenTokenRisk,
        'To prevent that, you need a GitHub plan with rulesets. See “Branch protection” in docs/git-host.md.',
      ),
    ];
  }
  const { problem, cause, fix } = describeUnsignedCommits(gitHost.base);
  return [
    ...checkBaseAccess(dialect.host, gitHost, protection),
    ...(refusesBotCommits === true ? [findings.warning(problem, cause, fix)] : []),
    ...(requiredChecks.includes(approvalContext)
      ? [
          findings.warning(
            `${approvalContext} is a required check on ${gitHost.base}, which blocks all pull requests except the bot’s`,
            `required: ${listSome(requiredChecks)}`,
            'Remove it from the required checks. The bot verifies approvals itself before it changes Vault.',
          ),
        ]
      : []),
  ];
}

const stolenTokenRisk = 'anyone who steals the token could change what the cluster runs';

const protectionAdvice: Record<Dialect['host'], string> = {
  github:
    'Add a ruleset for the branch with “Restrict updates”, and put only people on its bypass list. Auto-merge then likely stops working, because it ignores that list.',
  gitea:
    'Protect the branch in the repository settings, and put only people on its push and merge allowlists.',
};

/** Reports whether the token can change the base branch. Only a push on Gitea affects the doctor's exit code. */
function checkBaseAccess(
  host: Dialect['host'],
  { base }: GitHost,
  { botMayPush, botMayMerge = 'no' }: Protection,
): readonly Finding[] {
  const fix = `${protectionAdvice[host]} See “Branch protection” in docs/git-host.md.`;
  if (botMayPush === true) {
    const report = host === 'gitea' ? findings.warning : findings.note;
    const merging = botMayMerge === 'no' ? '' : ', and merge pull requests';
    return [report(`the bot can push directly to ${base}${merging}`, stolenTokenRisk, fix)];
  }
  const what = `the bot’s token can merge pull requests into ${base}`;
  if (botMayMerge === 'no') return [];
  if (botMayMerge === 'unknown')
    return [
      findings.note(
        `can’t tell whether ${what}`,
        'only an admin can see whom a classic branch protection rule allows',
        fix,
      ),
    ];
  if (botMayMerge === 'yes') return [findings.note(what, stolenTokenRisk, fix)];
  const risk =
    'unless you limit whose approval counts, the token can push to someone else’s pull request, approve it and merge it';
  return [findings.note(`${what} once they are approved`, risk, fix)];
}

function checkRepository({ repository, archived, bot, url }: RepositoryInfo): readonly Finding[] {
  if (archived) {
    const fix = 'Unarchive the repository, or set git.repository to the one you use now.';
    return [
      findings.error('the repository is archived, so the bot can’t open pull requests', repository, fix),
    ];
  }
  return [findings.ok('the repository is accessible', `${url}, as ${bot}`)];
}

function checkPeople({ people, approval }: GitDoctorOptions, bot: string): readonly Finding[] {
  // If merging counts as approval, account ownership doesn't matter. A sole admin may share their only account with
  // the bot.
  if (approval === 'anybody') return [];
  const owners = (login: string): readonly string[] =>
    [...people].filter(([, logins]) => logins.some((each) => isSameLogin(each, login))).map(([id]) => id);
  const shared = [...new Set([...people.values()].flat().map((login) => login.toLowerCase()))].filter(
    (login) => owners(login).length > 1,
  );
  const botOwners = owners(bot);
  return [
    ...(botOwners.length === 0
      ? []
      : [
          findings.error(
            `the bot uses a personal account: ${bot}`,
            `git.people.${botOwners[0]}`,
            'Create a dedicated account or app for the bot.',
          ),
        ]),
    ...(shared.length === 0
      ? []
      : [
          findings.warning(
            'some people share a Git account, so they can’t approve each other’s requests',
            listSome(shared),
            'Give each person their own account in git.people.',
          ),
        ]),
  ];
}
