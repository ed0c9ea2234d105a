/** Asks for the settings and tokens that `init` can't discover, in order. */

import type { Call } from '../../../core/async/call.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { GitBranch } from '../../../core/ports/deployer.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import { usersWith } from '../../../setup/config/load.ts';
import type { Configuration } from '../../../setup/config/schema/schema.ts';
import { type Chart, isCommit, isPublished } from '../chart-source.ts';
import { adminGroup, type Facts, type GitBase, parseGitRemote } from '../configuration.ts';
import type { Review } from '../review.ts';
import type { Installation } from '../site/installations.ts';
import type { Tokens, TokensStorage } from '../tokens/storage.ts';
import { type Prompt, skipsOptional } from './prompt.ts';
import {
  askAdministrators,
  askAlertmanager,
  askAlerts,
  askApprovers,
  askChart,
  askChartRevision,
  askGit,
  askGitHost,
  askImage,
  askLogins,
  askPullRequests,
  askSlack,
  type CredentialChecks,
  noSlack,
  type Person,
} from './questions.ts';

export interface InterviewOptions {
  readonly prompt: Prompt;
  readonly checks: CredentialChecks;
  readonly source: GitBranch | undefined;
  readonly installation: Installation | undefined;
  /** The installation's configuration, with the chart's defaults. */
  readonly known: Configuration;
  readonly storage: TokensStorage['kind'];
  readonly review: (offersPullRequests: boolean) => Promise<Review>;
  readonly call: Call;
}

export interface UserAnswers
  extends Pick<Facts, 'administrators' | 'alerts' | 'alertmanager' | 'hasNoSlack' | 'git'> {
  readonly review: Review;
  /** Absent if the Secret exists, or can't be created, or the user has skipped a Slack token that the bot needs. */
  readonly tokens?: Tokens;
  /** The Git credentials to add to a Secret that already exists. */
  readonly additions?: Tokens;
}

/**
 * Asks for the tokens, the admins, the alerts channel, the worker and the Git settings. The admins and the channel are skipped if
 * an existing installation already configures them.
 */
export async function askUser(options: InterviewOptions): Promise<UserAnswers> {
  const { prompt, checks, known, storage } = options;
  const hasAdmins = isKnown(options, 'grants') || isKnown(options, 'groups');
  prompt.expect({
    administrators: !hasAdmins,
    alerts: !isKnown(options, 'alerts'),
    pullRequests: options.installation !== undefined && !isKnown(options, 'git'),
  });
  const isNewSecret = ['sops', 'cluster'].includes(storage);
  const slack = isNewSecret && known.slack !== undefined ? await askSlack(prompt, checks) : noSlack;
  const hasSkippedSlack = isNewSecret && slack.people.length === 0;
  const alertmanager = await askForAlertmanager(options, hasSkippedSlack);
  if (known.slack === undefined || (alertmanager.length > 0 && !mentionsSlack(options, slack.people))) {
    prompt.expect({ administrators: false, alerts: false });
    const rest = await reviewAndAskForGit(options, undefined, isNewSecret ? new Map() : undefined);
    return { alertmanager, hasNoSlack: true, ...rest };
  }
  return { alertmanager, ...(await askForSlackUsers(options, slack, hasAdmins)) };
}

/** A pipe isn't asked, because its replies are matched to the questions by their order. */
function askForAlertmanager(
  options: InterviewOptions,
  hasSkippedSlack: boolean,
): Promise<readonly string[]> | readonly [] {
  const { prompt, installation } = options;
  const isOffered = prompt.hasPerson && hasSkippedSlack && installation === undefined;
  const isAsked = !isKnown(options, 'alerts') && (isOffered || prompt.hasAnswer('alertmanager'));
  return isAsked ? askAlertmanager(prompt) : [];
}

function mentionsSlack({ prompt, installation }: InterviewOptions, members: readonly Person[]): boolean {
  const keys = ['administrators', 'alerts'] as const;
  return installation !== undefined || members.length > 0 || keys.some((key) => prompt.hasAnswer(key));
}

async function askForSlackUsers(
  options: InterviewOptions,
  { people: members, values }: typeof noSlack,
  hasAdmins: boolean,
): Promise<UserAnswers> {
  const { prompt, known } = options;
  const people = hasAdmins ? knownAdmins(known, members) : await askAdministrators(prompt, members);
  const alerts = isKnown(options, 'alerts') ? known.alerts?.channel : await askAlerts(prompt);
  return { alerts, ...(await reviewAndAskForGit(options, people, values.size > 0 ? values : undefined)) };
}

/** The admins in Slack. Undefined for an installation without Slack. */
type Admins = readonly Person[] | undefined;

/**
 * A new installation offers pull requests in the review list, if there is one. Otherwise, it asks. `tokens` is set if
 * this run creates the Secret.
 */
async function reviewAndAskForGit(
  options: InterviewOptions,
  people: Admins,
  tokens: Tokens | undefined,
): Promise<UserAnswers> {
  const { prompt } = options;
  const isPossible = canSetUpGit(options, people, tokens);
  const isImplied = impliesPullRequests(options);
  const isListed = options.installation === undefined && skipsOptional(prompt, 'pullRequests');
  const review = await options.review(isPossible && !isImplied && isListed);
  const isWanted = isPossible && (isImplied || (review.wantsPullRequests ?? (await askPullRequests(prompt))));
  const proposals = isWanted ? await askProposals(options, people) : withoutProposals(people);
  return { review, ...withTokens(proposals, tokens) };
}

/** Values that `init` can't read are assumed to have every section. */
function isKnown({ installation }: InterviewOptions, section: string): boolean {
  return installation !== undefined && section in (installation.configuration ?? { [section]: true });
}

function knownAdmins(known: Configuration, members: readonly Person[]): readonly Person[] {
  return (known.groups[adminGroup] ?? usersWith('propose', known)).map(
    (id) => members.find((each) => each.id === id) ?? { id, name: id, handle: id },
  );
}

/** The Git credentials are stored with the other tokens, so they are only asked for if that Secret will exist. */
function canSetUpGit(options: InterviewOptions, people: Admins, tokens: Tokens | undefined): boolean {
  const canAdd = ['existing', 'git'].includes(options.storage) && !isKnown(options, 'git');
  // Who can approve depends on the admins, so wait until they are known.
  return (tokens !== undefined || canAdd) && (people?.length !== 0 || isKnown(options, 'git'));
}

function withTokens(
  { values, ...answers }: Proposals,
  tokens: Tokens | undefined,
): Omit<UserAnswers, 'review'> {
  if (tokens !== undefined) return { ...answers, tokens: new Map([...tokens, ...values]) };
  return values.length === 0 ? answers : { ...answers, additions: new Map(values) };
}

function impliesPullRequests(options: InterviewOptions): boolean {
  const { prompt, storage, installation } = options;
  // A Secret without an installation in this repository may belong to another bot, so always ask before changing it.
  const mustAsk = prompt.hasAnswer('pullRequests') || (storage === 'existing' && installation === undefined);
  const isImplied = isKnown(options, 'git') || prompt.hasAnswer('git') || prompt.hasAnswer('gitToken');
  return isImplied && !mustAsk;
}

interface Proposals extends Pick<Facts, 'administrators' | 'git'> {
  readonly values: readonly (readonly [KeyName, SecretValue])[];
}

function withoutProposals(people: Admins = []): Proposals {
  return { administrators: people.map(({ id }) => ({ id, logins: [] })), values: [] };
}

/** Asks which Git host receives pull requests, and how the bot authenticates to it. */
async function askProposals(
  { prompt, checks, source, call }: InterviewOptions,
  people: Admins,
): Promise<Proposals> {
  const found = source && parseGitRemote(source.url);
  if (found === undefined) {
    prompt.say(
      '',
      '▲ The bot won’t be able to open pull requests. That requires a repository on GitHub, Gitea or Forgejo.',
    );
    return withoutProposals(people);
  }
  prompt.expect({ git: true, gitToken: true, gitAccounts: people?.length !== 1 });
  const remote: GitBase = { ...(await askGitHost(prompt, found)), base: source?.branch ?? 'main' };
  const git = await askGit(prompt, checks, { remote, call });
  if (git === undefined) return withoutProposals(people);
  const administrators = await askForAccounts(prompt, people, remote);
  // A sole admin approves by merging, so branch protection only matters with several admins.
  if (administrators.length > 1 && !git.plan.canProtect) {
    prompt.say(
      `  ▲ Your plan doesn’t offer branch protection, so anyone with write access to ${remote.base} can merge without approval. The bot won’t write any values if a pull request is merged without approval.`,
    );
  }
  return { administrators, git: { ...remote, app: git.app }, values: [...git.values] };
}

async function askForAccounts(
  prompt: Prompt,
  people: Admins,
  remote: GitBase,
): Promise<Facts['administrators']> {
  if (people === undefined) return (await askApprovers(prompt, remote)).map((id) => ({ id, logins: [id] }));
  const logins = people.length > 1 ? await askLogins(prompt, people, remote) : [];
  return people.map(({ id }, index) => ({ id, logins: logins.slice(index, index + 1) }));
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
  const offered = isCommit(tag) ? tag : known.commit;
  const isSettled = isCommit(tag) && skipsOptional(prompt, 'chartRevision');
  return { url, version, image, revision: isSettled ? tag : await askChartRevision(prompt, offered) };
}
