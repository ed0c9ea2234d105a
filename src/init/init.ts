/** Runs `chatelaine init`, from surveying the cluster to writing the manifests. */

import type { Configuration } from '../config/schema.ts';
import type { Call } from '../core/call.ts';
import { isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import type { SecretValue } from '../core/secret-value.ts';
import { count, trimEndSlashes } from '../core/text.ts';
import type { Deployments } from '../ports/deployer.ts';
import type { Encrypter } from '../ports/encrypter.ts';
import type { ClusterSurvey, VaultPod } from '../ports/survey.ts';
import type { Chart } from './chart-source.ts';
import type { Checkout, NewFile } from './checkout.ts';
import { writeFiles } from './checkout.ts';
import type { Facts } from './configuration.ts';
import { buildConfiguration, completeConfiguration, parseGitRemote } from './configuration.ts';
import type { AppLayout, Source } from './layout.ts';
import { readLayout } from './layout.ts';
import type { PlannedChange, PlanOptions } from './plan.ts';
import { needsAgeKey, planFiles } from './plan.ts';
import type { Prompt } from './prompt.ts';
import type { CredentialChecks, GitBase, Person } from './questions.ts';
import {
  askAdministrators,
  askAlerts,
  askChart,
  askGit,
  askGitHost,
  askImage,
  askLogins,
  askNamespace,
  askSlack,
  askStore,
  askVaultAddress,
  noSlack,
} from './questions.ts';
import type { ReleaseLocation } from './release.ts';
import { chooseLocation, findRelease, namespaceOf, releaseName, tokensSecretName } from './release.ts';
import {
  describeStore,
  describeVault,
  emptySurvey,
  isClusterReachable,
  reportRepository,
} from './survey-report.ts';
import type { TokensFile } from './tokens-file.ts';
import { chooseTokensFile, encryptTokens, findSopsRules } from './tokens-file.ts';

/** The external systems that `chatelaine init` uses. All access is read-only. */
export interface InitPorts {
  /** Throws if the cluster can't be reached at all. */
  survey(call: Call): Promise<ClusterSurvey>;
  vaultPods(address: string, call: Call): Promise<readonly VaultPod[]>;
  /** Whether a Deployment has a running pod. False if that can't be determined. */
  isRunning(deployment: ObjectName, call: Call): Promise<boolean>;
  readonly checks: CredentialChecks;
  readonly encrypter: Encrypter;
  /** Generates a key like `openssl rand -hex 32`. */
  signingKey(): SecretValue;
}

export interface InitOptions {
  readonly checkout: Checkout;
  readonly prompt: Prompt;
  readonly ports: InitPorts;
  /** The Helm chart that matches this CLI. `url` is absent if its publisher is unknown. */
  readonly chart: { readonly url?: string | undefined; readonly version: string };
  /** The command that the user types to run `init` again. */
  readonly command: string;
  readonly call: Call;
}

/**
 * Inspects the cluster and its repository, asks for the remaining settings, and writes the Flux manifests that
 * install Chatelaine. Nothing is written before the last answer, and nothing outside the clone is changed. Returns
 * whether the manifests are in place.
 */
export async function initialise(options: InitOptions): Promise<boolean> {
  const { prompt, checkout, ports, call } = options;
  prompt.say(`Inspecting your cluster and ${checkout.folder}. Nothing is written until you confirm.`, '');
  const survey = await surveyCluster(options);
  const source = sourceOf(survey.deployments, checkout);
  const layout = readLayout(checkout, survey.deployments, source);
  reportRepository(prompt, layout, { survey, source, remote: checkout.remote });
  const store = await askStore(prompt, survey.stores);
  const vaultAddress = trimEndSlashes(store?.server ?? (await askVaultAddress(prompt)));
  const replicas = isClusterReachable(survey) ? await ports.vaultPods(vaultAddress, call) : [];
  prompt.say(...(store === undefined ? [] : describeStore(store)));
  if (isClusterReachable(survey)) prompt.say(...describeVault(replicas, vaultAddress));
  const location = await findLocation(options, layout);
  const { secret, ...answers } = await askUser(options, { location, source, layout });
  const configuration = buildConfiguration({ survey, store, vaultAddress, replicas, layout, ...answers });
  const { vault } = completeConfiguration({ ...configuration, ...location.release?.configuration });
  const chart = await chooseChart(options, location);
  const plan = { checkout, layout, location, configuration, chart, secret };
  const changes = planFiles(plan);
  if (!(await confirmAndWrite(options, changes))) return false;
  const { namespace } = location;
  const isRunning =
    isClusterReachable(survey) && (await ports.isRunning({ namespace, name: releaseName }, call));
  printNextSteps(options, location, [
    ...missingTokens(plan),
    ...missingReplicas(location, vault),
    ...remainingSteps(options, { isRunning, isWritten: changes.length > 0 }),
    `In Slack, run /invite @chatelaine in ${answers.alerts === undefined ? 'a' : 'the alerts'} channel, then run /vault doctor.`,
  ]);
  return true;
}

async function findLocation({ prompt, checkout }: InitOptions, layout: AppLayout): Promise<ReleaseLocation> {
  const known = findRelease(layout);
  if (known === undefined) return chooseLocation(checkout, layout, await askNamespace(prompt));
  const location = chooseLocation(checkout, layout, namespaceOf(known));
  prompt.say('', `Found an existing installation in ${location.folder}. Its settings will be kept.`);
  return location;
}

/** Doesn't ask if the repository already has the HelmRelease. */
async function chooseChart({ prompt, chart }: InitOptions, { release }: ReleaseLocation): Promise<Chart> {
  const { version } = chart;
  if (release !== undefined) return { version, url: '' };
  const url = await askChart(prompt, chart.url);
  return url.startsWith('oci://') ? { url, version } : { url, version, image: await askImage(prompt) };
}

/** If the cluster is unreachable, `init` continues, and asks for the settings that it would have discovered, or omits them. */
async function surveyCluster({ prompt, ports, call }: InitOptions): Promise<ClusterSurvey> {
  try {
    const survey = await ports.survey(call);
    prompt.say(
      `  ✓ connected to the cluster at ${survey.server}: ${count(survey.namespaces.length, 'namespace')}`,
    );
    for (const each of survey.unseen) prompt.say(`  ▲ ${each}`);
    if (!survey.hasAdmissionPolicies) {
      prompt.say(
        '  ✗ this cluster doesn’t support ValidatingAdmissionPolicy (Kubernetes 1.30 or later), so the bot won’t restart workloads or force syncs',
      );
    }
    return survey;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    prompt.say(`  ✗ can’t connect to the cluster: ${error.wrong}. ${error.next}`);
    prompt.say('    Continuing without the cluster. You will be asked for the missing settings.');
    return emptySurvey;
  }
}

/** Returns the URL and branch that Flux fetches, falling back to the clone's own remote and branch. */
function sourceOf(deployments: Deployments | undefined, { remote, branch }: Checkout): Source | undefined {
  if (remote === undefined) return undefined;
  return deployments?.followedBranch(remote) ?? { url: remote, branch: branch ?? 'main' };
}

interface UserAnswers extends Pick<Facts, 'administrators' | 'alerts' | 'git'> {
  readonly secret?: NewFile | undefined;
}

interface Discovered {
  readonly location: ReleaseLocation;
  readonly source: Source | undefined;
  readonly layout: AppLayout;
}

/** Asks for the settings that can't be discovered, skipping those that an earlier run has written. */
async function askUser(options: InitOptions, found: Discovered): Promise<UserAnswers> {
  const { prompt, ports } = options;
  const unlessKnown = async <Answer>(
    section: string,
    ask: () => Promise<Answer>,
    otherwise: Answer,
  ): Promise<Answer> => (hasSection(found.location, section) ? otherwise : ask());
  const file = findTokensFile(options, found);
  const slack = file === undefined ? noSlack : await askSlack(prompt, ports.checks);
  const people = await unlessKnown('groups', () => askAdministrators(prompt, slack.people), []);
  const alerts = await unlessKnown('alerts', () => askAlerts(prompt), undefined);
  // The Git token is stored in the same encrypted file as the Slack tokens. Without those, the file isn't written
  // yet, so skip the Git questions.
  if (file === undefined || slack.values.size === 0) return { ...withoutProposals(people), alerts };
  const git = await unlessKnown(
    'git',
    () => askProposals(options, people, found.source),
    withoutProposals(people),
  );
  const secret = await encryptWithSigningKeys(options, { file, location: found.location }, [
    ...slack.values,
    ...git.values,
  ]);
  return { administrators: git.administrators, git: git.git, alerts, secret };
}

function hasSection({ release }: ReleaseLocation, section: string): boolean {
  return release !== undefined && section in release.configuration;
}

interface Proposals extends Pick<Facts, 'administrators' | 'git'> {
  readonly values: Values;
}

function withoutProposals(people: readonly Person[]): Proposals {
  return { administrators: people.map(({ id }) => ({ id, logins: [] })), values: [] };
}

type Values = readonly (readonly [PropertyName, SecretValue])[];

function encryptWithSigningKeys(
  { ports }: InitOptions,
  { file, location: { namespace } }: { readonly file: TokensFile; readonly location: ReleaseLocation },
  tokens: Values,
): Promise<NewFile> {
  const keys = ['signing-keys', 'terminal-keys'].map(
    (name) => [name as PropertyName, ports.signingKey()] as const,
  );
  return encryptTokens(ports.encrypter, file, { namespace, values: new Map([...tokens, ...keys]) });
}

/** Asks which Git host receives pull requests, and how the bot authenticates to it. */
async function askProposals(
  { prompt, ports, call }: InitOptions,
  people: readonly Person[],
  source: Source | undefined,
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
  const git = await askGit(prompt, ports.checks, { remote, call });
  if (git === undefined) return withoutProposals(people);
  // A sole admin approves by merging, so branch protection only matters with several admins.
  if (people.length > 1 && !git.plan.canProtect) {
    prompt.say(
      `  ▲ Your plan doesn’t offer branch protection, so anyone with write access to ${remote.base} can merge without approval. The bot writes no value for an unapproved merge.`,
    );
  }
  const logins = people.length > 1 ? await askLogins(prompt, people, remote) : [];
  return {
    administrators: people.map(({ id }, index) => ({ id, logins: logins.slice(index, index + 1) })),
    git: { ...remote, app: git.app },
    values: [...git.values],
  };
}

/** Returns undefined, after printing the reason, if encrypted tokens can't be stored in this repository. */
function findTokensFile(
  { prompt, checkout, ports }: InitOptions,
  { location, layout }: Discovered,
): TokensFile | undefined {
  if (location.hasSecret) return undefined;
  const refuse = (why: string, next: string): undefined => {
    prompt.say('', `✗ Can’t store the tokens in this repository: ${why}. ${next}`);
    prompt.say('  Everything except the Secret can still be written now.');
    return undefined;
  };
  const rules = findSopsRules(checkout, location.folder);
  if (rules === undefined) {
    return refuse(
      'it has no .sops.yaml',
      'Add one with your age public key (https://fluxcd.io/flux/guides/mozilla-sops/#encrypting-secrets-using-age), then run init again.',
    );
  }
  if (layout.decryption === undefined) {
    return refuse(
      'Flux isn’t set up to decrypt files here, so an encrypted file would block the whole Kustomization',
      `Add spec.decryption with your age key to the Kustomization ${layout.covering?.id.name}, then run init again.`,
    );
  }
  try {
    return chooseTokensFile(ports.encrypter, checkout, { folder: location.folder, rules });
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return refuse(error.wrong, error.next);
  }
}

/**
 * Shows the planned changes, and writes them if the user confirms. Returns whether the repository is now up to date.
 */
async function confirmAndWrite(
  { prompt, checkout }: InitOptions,
  changes: readonly PlannedChange[],
): Promise<boolean> {
  if (changes.length === 0) {
    prompt.say('', '✓ All files are up to date.');
    return true;
  }
  prompt.say('', `Files to write in ${checkout.folder}:`);
  for (const { path, text, why } of changes) {
    const before = checkout.files.get(path);
    prompt.say(`  ${before === undefined ? 'new' : 'changed'}  ${path}: ${why}`);
    if (before !== undefined) prompt.say(...describeDifference(before, text).map((line) => `      ${line}`));
  }
  const isWanted = await prompt.confirm({
    key: 'write',
    ask: 'Write these files?',
    hint: 'Nothing is committed or pushed, so you can review the changes with Git first.',
    default: true,
  });
  if (!isWanted) {
    prompt.say('', 'Nothing was written.');
    return false;
  }
  writeFiles(checkout, changes);
  prompt.say('', `✓ Wrote ${count(changes.length, 'file')}.`);
  return true;
}

/**
 * Returns a minimal diff with + and - markers. It only trims the common start and end, which is enough because `init`
 * changes one region of each file.
 */
export function describeDifference(before: string, after: string): readonly string[] {
  const [old, now] = [before.split('\n'), after.split('\n')];
  let start = 0;
  while (start < Math.min(old.length, now.length) && old[start] === now[start]) start += 1;
  let end = 0;
  while (end < Math.min(old.length, now.length) - start && old.at(-1 - end) === now.at(-1 - end)) end += 1;
  return [
    ...old.slice(start, old.length - end).map((line) => `- ${line}`),
    ...now.slice(start, now.length - end).map((line) => `+ ${line}`),
  ];
}

function missingTokens(plan: PlanOptions): readonly string[] {
  const { namespace, hasSecret } = plan.location;
  return [
    ...(hasSecret || plan.secret !== undefined
      ? []
      : [
          `Run init again when you can provide the tokens for the Secret ${tokensSecretName}. The bot’s pods can’t start without it.`,
        ]),
    ...(needsAgeKey(plan)
      ? [
          `Copy the Secret with your age key to the namespace ${namespace}. Flux needs it there to decrypt the tokens.`,
        ]
      : []),
  ];
}

/** A Service URL reaches one node at a time, so the bot needs each node's own URL to find a sealed one. */
function missingReplicas(location: ReleaseLocation, vault: Configuration['vault']): readonly string[] {
  if (vault.replicas.length > 0) return [];
  return [
    [
      `List your Vault nodes, so that the bot can detect a sealed one. In ${releaseFile(location)}, under spec.values.config.vault, add:`,
      'replicas:',
      `  - { name: vault, address: ${vault.address} }`,
      'This example is for a single node. If you have several, list each with its own URL, such as http://vault-0.vault-internal.security.svc:8200.',
    ].join('\n'),
  ];
}

/**
 * Lists the remaining installation steps. If the bot is already running, `doctor` reports any missing Vault setup
 * instead.
 */
function remainingSteps(
  { command }: InitOptions,
  { isRunning, isWritten }: { readonly isRunning: boolean; readonly isWritten: boolean },
): readonly string[] {
  return [
    ...(isRunning
      ? []
      : [
          `Create the bot’s Vault policy and role. This command shows the changes, and applies them if you confirm:\n${command} vault`,
        ]),
    ...(isRunning && !isWritten
      ? []
      : ['Commit and push. Flux installs the bot at its next reconciliation.']),
  ];
}

function releaseFile({ folder, release }: ReleaseLocation): string {
  return release?.path ?? `${folder}/helmrelease.yaml`;
}

function printNextSteps({ prompt }: InitOptions, location: ReleaseLocation, steps: readonly string[]): void {
  const numbered = steps.map((step, index) => `  ${index + 1}. ${step.replaceAll('\n', '\n     ')}`);
  prompt.say('', 'Next steps:', ...numbered);
  prompt.say(
    '',
    `The bot’s configuration is under \`config\` in ${releaseFile(location)}. See docs/configuration.md for all keys.`,
  );
}
