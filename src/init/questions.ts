/** Defines the questions that `chatelaine init` asks. */

import type { Call } from '../core/call.ts';
import { closestMatch } from '../core/closest-match.ts';
import { GitLogin } from '../core/git-names.ts';
import type { PropertyName } from '../core/names.ts';
import { Namespace } from '../core/names.ts';
import { quote } from '../core/sanitize.ts';
import { SecretValue } from '../core/secret-value.ts';
import { trimEndSlashes } from '../core/text.ts';
import type { VaultStore } from '../ports/survey.ts';
import type { GitRemote } from './configuration.ts';
import type { Checked, Prompt } from './prompt.ts';

/** A full member of the Slack workspace. */
export interface Person {
  readonly id: string;
  readonly name: string;
  readonly handle: string;
}

/** Validates credentials as soon as they are entered, without changing anything. */
export interface CredentialChecks {
  /** Authenticates to Slack with the bot token, and lists the workspace members. */
  slackMembers(token: () => string): Promise<Checked<readonly Person[]>>;
  appToken(token: () => string): Promise<Checked<true>>;
  /** Checks that the bot could open pull requests, and reports the features of the repository's pricing plan. */
  git(remote: GitBase, credentials: GitCredentials, call: Call): Promise<Checked<GitPlanFeatures>>;
}

export interface GitPlanFeatures {
  /** Whether the base branch can be protected. */
  readonly canProtect: boolean;
}

export type GitBase = GitRemote & { readonly base: string };

export type GitCredentials =
  | { readonly token: () => string }
  | { readonly app: GitApp; readonly privateKey: () => string };

export interface GitApp {
  readonly id: string;
  readonly installation: string;
}

type Values = ReadonlyMap<PropertyName, SecretValue>;

const secretKey = (name: string): PropertyName => name as PropertyName;

export async function askStore(
  prompt: Prompt,
  stores: readonly VaultStore[],
): Promise<VaultStore | undefined> {
  const [first, ...others] = stores;
  if (first === undefined || others.length === 0) return first;
  const nameOf = ({ namespace, name }: VaultStore): string =>
    namespace === undefined ? name : `${namespace}/${name}`;
  return prompt.ask({
    key: 'store',
    ask: 'Which store reads the secrets that Chatelaine is to keep?',
    hint: `${stores.map((store) => `${nameOf(store)}: ${store.server}, ${store.paths.length} paths`).join('; ')}. One Chatelaine keeps one mount.`,
    default: nameOf(first),
    read: (typed) => {
      const found = stores.find((store) => nameOf(store) === typed);
      return found === undefined ? { wrong: `there is no store ${quote(typed)}` } : { answer: found };
    },
  });
}

export function askVaultAddress(prompt: Prompt): Promise<string> {
  return prompt.ask<string>({
    key: 'vault',
    ask: 'Where is Vault or OpenBao, as pods reach it?',
    hint: 'The address of its service, with namespace and port. The ClusterSecretStore of External Secrets has it, too.',
    default: 'http://vault.security.svc:8200',
    read: (typed) =>
      /^https?:\/\/[^\s/@?#]+$/.test(trimEndSlashes(typed)) && URL.canParse(typed)
        ? { answer: trimEndSlashes(typed) }
        : { wrong: 'this has to be an address such as http://vault.security.svc:8200' },
  });
}

export function askNamespace(prompt: Prompt): Promise<Namespace> {
  return prompt.ask<Namespace>({
    key: 'namespace',
    ask: 'In which namespace shall it run?',
    hint: 'One of its own is best: whoever may write Leases beside it could disturb its work.',
    default: 'chatelaine',
    read: (typed) => {
      const namespace = Namespace.safeParse(typed);
      return namespace.success
        ? { answer: namespace.data }
        : { wrong: `a namespace ${namespace.error.issues[0]?.message}` };
    },
  });
}

const slackAppsUrl = 'https://api.slack.com/apps';

interface SlackAnswers {
  readonly people: readonly Person[];
  readonly values: Values;
}

/** The result when the user skips the Slack tokens. */
export const noSlack: SlackAnswers = { people: [], values: new Map() };

/** Asks for both Slack tokens. Also returns the workspace members, listed with the bot token. */
export async function askSlack(prompt: Prompt, checks: CredentialChecks): Promise<SlackAnswers> {
  const bot = await prompt.askSecret({
    key: 'botToken',
    ask: 'Slack’s bot token (not shown; Enter leaves Slack for later)',
    hint: `${slackAppsUrl}: “Create New App”, “From a manifest”, paste manifests/slack/app-manifest.yaml, install it. Then “OAuth & Permissions”: xoxb-…`,
    read: (typed) => checks.slackMembers(typed),
  });
  if (bot === undefined) return noSlack;
  const app = await prompt.askSecret({
    key: 'appToken',
    ask: 'Slack’s app-level token (not shown)',
    hint: `${slackAppsUrl}: “Basic Information”, “App-Level Tokens”, with the scope connections:write: xapp-…`,
    read: (typed) => checks.appToken(typed),
  });
  if (app === undefined) return { ...noSlack, people: bot.answer };
  const values = new Map([
    [secretKey('bot-token'), bot.value],
    [secretKey('app-token'), app.value],
  ]);
  return { people: bot.answer, values };
}

const maxListed = 30;

/**
 * Asks for the admins, who get every permission. Accepts names if the member list is available, and otherwise only
 * IDs.
 */
export function askAdministrators(prompt: Prompt, people: readonly Person[]): Promise<readonly Person[]> {
  const [only, ...others] = people;
  const list = people
    .slice(0, maxListed)
    .map(({ name, handle }) => (name === handle ? name : `${name} (${handle})`));
  const more = people.length > maxListed ? ` and ${people.length - maxListed} more` : '';
  const hint =
    people.length === 0
      ? 'Their Slack ids, U…, with commas between them: in a person’s profile, ⋮, “Copy member ID”. Enter to say it later.'
      : `With commas between them. Members: ${list.join(', ')}${more}.`;
  return prompt.ask({
    key: 'administrators',
    ask: 'Who administrates the secrets?',
    hint,
    default: others.length > 0 ? undefined : (only?.handle ?? ''),
    read: (typed) => (typed === '' && people.length === 0 ? { answer: [] } : findPeople(typed, people)),
  });
}

function findPeople(typed: string, people: readonly Person[]): Checked<readonly Person[]> {
  const names = typed
    .split(',')
    .map((name) => name.trim().replace(/^@/, ''))
    .filter((name) => name !== '');
  const found = names.map((name) => {
    const isThis = (text: string): boolean => text.toLowerCase() === name.toLowerCase();
    const matching = people.filter(({ id, name: full, handle }) => [id, full, handle].some(isThis));
    if (matching.length > 1)
      return `${quote(name)} is the name of ${matching.length} people: give the id of one`;
    if (matching[0] !== undefined) return matching[0];
    if (people.length === 0) {
      const isId = /^[UW][A-Z0-9]{2,20}$/.test(name);
      return isId ? { id: name, name, handle: name } : `${quote(name)} is no id of Slack: U…`;
    }
    const close = closestMatch(
      name.toLowerCase(),
      people.map(({ handle }) => handle.toLowerCase()),
    );
    return `nobody is called ${quote(name)}${close === undefined ? '' : `; did you mean ${close}?`}`;
  });
  const wrong = found.find((each) => typeof each === 'string');
  if (wrong !== undefined) return { wrong };
  return found.length === 0 ? { wrong: 'somebody has to' } : { answer: found as readonly Person[] };
}

export function askAlerts(prompt: Prompt): Promise<string | undefined> {
  return prompt.ask({
    key: 'alerts',
    ask: 'Which channel shall hear of a sealed Vault, or of secrets that fail?',
    hint: 'Its link or its id, since the bot may not look up names. In Slack: right-click the channel, “Copy”, “Copy link”. Enter for none.',
    default: '',
    read: (typed) => {
      if (typed === '') return { answer: undefined };
      const id =
        /^(?:https:\/\/[a-z0-9.-]+\/(?:archives|client\/T[A-Z0-9]+)\/)?([CG][A-Z0-9]{2,20})(?:[/?].*)?$/.exec(
          typed,
        )?.[1];
      return id === undefined
        ? { wrong: 'this has to be the channel’s link, or its id, C…: the bot may not look up names' }
        : { answer: id };
    },
  });
}

/** Asks for the kind of Git host, which the URL of a self-hosted server doesn't reveal. */
export async function askGitHost(prompt: Prompt, remote: GitRemote): Promise<GitRemote> {
  const { hostname } = new URL(remote.address);
  if (hostname === 'github.com') return remote;
  const host = await prompt.ask<GitRemote['host']>({
    key: 'gitHost',
    ask: `What is ${hostname}? (gitea, github)`,
    hint: 'gitea: Gitea or Forgejo. github: an Enterprise Server of GitHub.',
    default: remote.host,
    read: (typed) =>
      typed === 'gitea' || typed === 'github' ? { answer: typed } : { wrong: 'gitea or github' },
  });
  return { ...remote, host };
}

interface GitAnswers {
  readonly app?: GitApp;
  readonly values: Values;
  readonly plan: GitPlanFeatures;
}

/** Asks how the bot authenticates to the Git host. Returns undefined if the user doesn't want pull requests. */
export async function askGit(
  prompt: Prompt,
  checks: CredentialChecks,
  { remote, call }: { readonly remote: GitBase; readonly call: Call },
): Promise<GitAnswers | undefined> {
  const { hostname } = new URL(remote.address);
  const methods = remote.host === 'github' ? ['token', 'app', 'none'] : ['token', 'none'];
  const method = await prompt.ask({
    key: 'git',
    ask: `How does it sign in to ${hostname}, to propose new secrets as pull requests? (${methods.join(', ')})`,
    hint:
      remote.host === 'github'
        ? 'app: a GitHub App of yours. token: a token of an account that is the bot’s alone. docs/install.md has the rights of both.'
        : 'token: of an account that is the bot’s alone, which may write to the repository.',
    default: 'token',
    read: (typed) =>
      methods.includes(typed) ? { answer: typed } : { wrong: `one of ${methods.join(', ')}` },
  });
  if (method === 'app') return askGitApp(prompt, checks, { remote, call });
  if (method === 'none') return undefined;
  const token = await prompt.askSecret({
    key: 'gitToken',
    ask: `The token of the bot’s account on ${hostname} (not shown; Enter leaves it out)`,
    hint:
      remote.host === 'github'
        ? 'https://github.com/settings/personal-access-tokens, as the bot: Contents and Pull requests, read and write'
        : `${remote.address}/user/settings/applications, as the bot: repository and issue, read and write`,
    read: (typed) => checks.git(remote, { token: typed }, call),
  });
  return token && { values: new Map([[secretKey('git-token'), token.value]]), plan: token.answer };
}

async function askGitApp(
  prompt: Prompt,
  checks: CredentialChecks,
  { remote, call }: { readonly remote: GitBase; readonly call: Call },
): Promise<GitAnswers | undefined> {
  const number = (typed: string): Checked<string> =>
    /^[0-9]{1,20}$/.test(typed) ? { answer: typed } : { wrong: 'this has to be a number' };
  const id = await prompt.ask({
    key: 'gitAppId',
    ask: 'The app’s id',
    hint: `${remote.address}/settings/apps: your app, “About”, App ID`,
    read: number,
  });
  const installation = await prompt.ask({
    key: 'gitAppInstallation',
    ask: 'The id of its installation',
    hint: `${remote.address}/settings/installations: “Configure”; the number at the end of that page’s address`,
    read: number,
  });
  const key = await prompt.askSecret({
    key: 'gitAppKey',
    ask: 'The file with its private key (Enter leaves the Git host out)',
    hint: 'Your app, “Private keys”, “Generate a private key”: the .pem file that your browser has saved',
    isInFile: true,
    read: (privateKey) => checks.git(remote, { app: { id, installation }, privateKey }, call),
  });
  return (
    key && {
      app: { id, installation },
      values: new Map([[secretKey('git-app-key'), key.value]]),
      plan: key.answer,
    }
  );
}

/** Asks for the admins' Git accounts, which the bot uses to recognise a second person's approval. */
export function askLogins(
  prompt: Prompt,
  people: readonly Person[],
  { address }: GitRemote,
): Promise<readonly GitLogin[]> {
  return prompt.ask<readonly GitLogin[]>({
    key: 'gitAccounts',
    ask: `Which accounts on ${new URL(address).hostname} are theirs? In this order: ${people.map(({ name }) => name).join(', ')}`,
    hint: 'With commas between them. A change counts as approved if the account of somebody else has approved it. Enter to add them later.',
    default: '',
    read: (typed) => {
      const names = typed.split(',').map((name) => name.trim().replace(/^@/, ''));
      if (typed === '') return { answer: [] };
      if (names.length !== people.length) return { wrong: `${people.length} accounts, one for each` };
      const logins = names.flatMap((name) => GitLogin.safeParse(name).data ?? []);
      return logins.length === names.length
        ? { answer: logins }
        : { wrong: 'one of these is no name of an account' };
    },
  });
}

/** Asks where Flux should get the Helm chart. */
export function askChart(prompt: Prompt, known: string | undefined): Promise<string> {
  return prompt.ask<string>({
    key: 'chart',
    ask: 'Whose releases of Chatelaine do you use?',
    hint: 'The account on GitHub that you have Chatelaine from. If you don’t know it: `git remote -v`, in the folder of Chatelaine, shows github.com/ACCOUNT/chatelaine. If it has published none: the address of that repository, https://…',
    default: known,
    read: (typed) => {
      if (/^https?:\/\/[^\s@?#]{1,300}$/.test(typed)) return { answer: typed };
      if (/^oci:\/\/[a-z0-9.:-]+\/[a-z0-9._/-]{1,200}$/.test(typed)) return { answer: typed };
      return /^[A-Za-z0-9][A-Za-z0-9-]{0,38}$/.test(typed)
        ? { answer: `oci://ghcr.io/${typed.toLowerCase()}/charts/chatelaine` }
        : { wrong: 'this has to be the name of an account on GitHub, or begin with oci:// or https://' };
    },
  });
}

/** Asks for the image that the user has built. Only needed if no release has been published. */
export function askImage(prompt: Prompt): Promise<string> {
  return prompt.ask<string>({
    key: 'image',
    ask: 'Which image of Chatelaine have you built?',
    hint: 'With `npm run image`, and pushed to where your nodes can pull it: registry.example.org/chatelaine:0.1.0',
    read: (typed) =>
      /^[a-z0-9][a-z0-9.:/_-]{0,200}:[\w][\w.-]{0,127}$/.test(typed)
        ? { answer: typed }
        : { wrong: 'this has to be the name of an image with its tag' },
  });
}
