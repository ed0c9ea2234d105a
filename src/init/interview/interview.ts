/** Asks for the settings and tokens that `init` can't discover, in order. */

import type { Call } from '../../core/async/call.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { GitBranch } from '../../ports/deployer.ts';
import { type Chart, isCommit, isPublished } from '../chart-source.ts';
import { type Facts, parseGitRemote } from '../configuration.ts';
import type { Installation } from '../site/installations.ts';
import type { Tokens } from '../tokens/storage.ts';
import type { Prompt } from './prompt.ts';
import {
  askAdministrators,
  askAlerts,
  askChart,
  askChartRevision,
  askGit,
  askGitHost,
  askImage,
  askLogins,
  askSlack,
  askWorker,
  type CredentialChecks,
  type GitBase,
  noSlack,
  type Person,
} from './questions.ts';

export interface InterviewOptions {
  readonly prompt: Prompt;
  readonly checks: CredentialChecks;
  readonly source: GitBranch | undefined;
  readonly installation: Installation | undefined;
  /** Whether a new Secret can be stored. If not, no tokens are asked for. */
  readonly needsTokens: boolean;
  readonly call: Call;
}

export interface UserAnswers extends Pick<Facts, 'administrators' | 'alerts' | 'hasWorker' | 'git'> {
  /** Absent unless the user entered both Slack tokens. */
  readonly tokens?: Tokens;
}

/**
 * Asks for the tokens, the admins, the alerts channel and the Git settings. The admins and the channel are skipped if
 * an existing installation already configures them. The worker is only offered for a new installation.
 */
export async function askUser(options: InterviewOptions): Promise<UserAnswers> {
  const { prompt, checks, installation, needsTokens } = options;
  const isKnown = (section: string): boolean =>
    installation !== undefined && section in (installation.configuration ?? { [section]: true });
  const slack = needsTokens ? await askSlack(prompt, checks) : noSlack;
  const people = isKnown('groups') ? [] : await askAdministrators(prompt, slack.people);
  const alerts = isKnown('alerts') ? undefined : await askAlerts(prompt);
  const hasWorker = installation === undefined && (await askWorker(prompt));
  // The Git token is stored in the same Secret as the Slack tokens. Without Slack tokens that Secret isn't written,
  // so skip the Git questions.
  if (slack.values.size === 0)
    return { administrators: withoutProposals(people).administrators, alerts, hasWorker };
  const { administrators, git, values } = await askProposals(options, people, options.source);
  return { administrators, git, alerts, hasWorker, tokens: new Map([...slack.values, ...values]) };
}

interface Proposals extends Pick<Facts, 'administrators' | 'git'> {
  readonly values: readonly (readonly [KeyName, SecretValue])[];
}

function withoutProposals(people: readonly Person[]): Proposals {
  return { administrators: people.map(({ id }) => ({ id, logins: [] })), values: [] };
}

/** Asks which Git host receives pull requests, and how the bot authenticates to it. */
async function askProposals(
  { prompt, checks, call }: InterviewOptions,
  people: readonly Person[],
  source: GitBranch | undefined,
): Promise<Proposals> {
  const found = source && parseGitRemote(source.url);
  if (found === undefined) {
    prompt.say(
      '',
      '▲ The bot won’t be able to open pull requests. That requires a repository on GitHub, Gitea or Forgejo.',
    );
    return withoutProposals(people);
  }
  const remote: GitBase = { ...(await askGitHost(prompt, found)), base: source?.branch ?? 'main' };
  const git = await askGit(prompt, checks, { remote, call });
  if (git === undefined) return withoutProposals(people);
  // A sole admin approves by merging, so branch protection only matters with several admins.
  if (people.length > 1 && !git.plan.canProtect) {
    prompt.say(
      `  ▲ Your plan doesn’t offer branch protection, so anyone with write access to ${remote.base} can merge without approval. The bot won’t write any values if a pull request is merged without approval.`,
    );
  }
  const logins = people.length > 1 ? await askLogins(prompt, people, remote) : [];
  return {
    administrators: people.map(({ id }, index) => ({ id, logins: logins.slice(index, index + 1) })),
    git: { ...remote, app: git.app },
    values: [...git.values],
  };
}

/** The chart that belongs to this version of the CLI, as far as the CLI can tell. It supplies the default answers. */
export interface KnownChart {
  /** Absent if the chart's publisher is unknown. */
  readonly url?: string | undefined;
  readonly version: string;
  /** The commit that the CLI runs from. Absent unless it runs from a clone. */
  readonly commit?: string | undefined;
}

export async function askForChart(prompt: Prompt, deployer: string, known: KnownChart): Promise<Chart> {
  const { version } = known;
  const url = await askChart(prompt, deployer, known.url);
  if (isPublished({ url })) return { url, version };
  const image = await askImage(prompt);
  const tag = image.slice(image.lastIndexOf(':') + 1);
  return {
    url,
    version,
    image,
    revision: await askChartRevision(prompt, isCommit(tag) ? tag : known.commit),
  };
}
