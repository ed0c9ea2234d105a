/** Runs `chatelaine init`, from surveying the cluster to writing the manifests. */

import type { Configuration } from '../config/schema.ts';
import type { Call } from '../core/call.ts';
import { isFault } from '../core/errors.ts';
import type { ObjectName, PropertyName } from '../core/names.ts';
import type { SecretValue } from '../core/secret-value.ts';
import { count, trimEndSlashes } from '../core/text.ts';
import type { Encrypter } from '../ports/encrypter.ts';
import type { FluxStatus } from '../ports/flux.ts';
import { isSameRepository } from '../ports/flux.ts';
import type { ClusterSurvey, VaultPod } from '../ports/inspector.ts';
import type { Checkout, NewFile } from './checkout.ts';
import { writeFiles } from './checkout.ts';
import type { Facts } from './configuration.ts';
import { buildConfiguration, completeConfiguration, readGitPlace } from './configuration.ts';
import type { AppLayout, Source } from './layout.ts';
import { readLayout } from './layout.ts';
import type { Chart, PlannedChange, PlanOptions } from './plan.ts';
import { needsAgeKey, planFiles } from './plan.ts';
import type { Conversation } from './prompt.ts';
import type { Checks, GitBase, Person } from './questions.ts';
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
import type { Place } from './release.ts';
import { choosePlace, findRelease, namespaceOf, releaseName, tokensName } from './release.ts';
import { describeStore, describeVault, isSeen, nothingSeen, tellRepository } from './survey-report.ts';
import type { TokensFile } from './tokens-file.ts';
import { chooseTokensFile, encryptTokens, findSopsRules } from './tokens-file.ts';

/** The external systems that `chatelaine init` uses. All access is read-only. */
export interface InitPorts {
  /** Throws if the cluster can't be reached at all. */
  survey(call: Call): Promise<ClusterSurvey>;
  vaultPods(address: string, call: Call): Promise<readonly VaultPod[]>;
  /** Whether a Deployment has a running pod. False if that can't be determined. */
  isRunning(deployment: ObjectName, call: Call): Promise<boolean>;
  readonly checks: Checks;
  readonly encrypter: Encrypter;
  /** Generates a key like `openssl rand -hex 32`. */
  signingKey(): SecretValue;
}

export interface InitOptions {
  readonly checkout: Checkout;
  readonly conversation: Conversation;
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
  const { conversation, checkout, ports, call } = options;
  conversation.say(
    `Looking at your cluster, and at ${checkout.folder}. Nothing is changed before you say so.`,
    '',
  );
  const survey = await look(options);
  const source = sourceOf(survey.flux, checkout);
  const layout = readLayout(checkout, survey.flux, source);
  tellRepository(conversation, layout, { survey, source, remote: checkout.remote });
  const store = await askStore(conversation, survey.stores);
  const vaultAddress = trimEndSlashes(store?.server ?? (await askVaultAddress(conversation)));
  const replicas = isSeen(survey) ? await ports.vaultPods(vaultAddress, call) : [];
  conversation.say(...(store === undefined ? [] : describeStore(store)));
  if (isSeen(survey)) conversation.say(...describeVault(replicas, vaultAddress));
  const place = await findPlace(options, layout);
  const { secret, ...answers } = await askAll(options, { place, source, layout });
  const configuration = buildConfiguration({ survey, store, vaultAddress, replicas, layout, ...answers });
  const { vault } = completeConfiguration({ ...configuration, ...place.release?.configuration });
  const chart = await chooseChart(options, place);
  const plan = { checkout, layout, place, configuration, chart, secret };
  const changes = planFiles(plan);
  if (!(await write(options, changes))) return false;
  const { namespace } = place;
  const isRunning = isSeen(survey) && (await ports.isRunning({ namespace, name: releaseName }, call));
  tellNext(options, place, [
    ...missingTokens(plan),
    ...missingReplicas(place, vault),
    ...openSteps(options, { isRunning, isWritten: changes.length > 0 }),
    `In Slack, /invite @chatelaine to the channel${answers.alerts === undefined ? '' : ' of alerts'}, then /vault doctor.`,
  ]);
  return true;
}

async function findPlace({ conversation, checkout }: InitOptions, layout: AppLayout): Promise<Place> {
  const known = findRelease(layout);
  if (known === undefined) return choosePlace(checkout, layout, await askNamespace(conversation));
  const place = choosePlace(checkout, layout, namespaceOf(known));
  conversation.say('', `Chatelaine is in ${place.folder} already. What is there stays as it is.`);
  return place;
}

/** Doesn't ask if the repository already has the HelmRelease. */
async function chooseChart({ conversation, chart }: InitOptions, { release }: Place): Promise<Chart> {
  const { version } = chart;
  if (release !== undefined) return { version, url: '' };
  const url = await askChart(conversation, chart.url);
  return url.startsWith('oci://') ? { url, version } : { url, version, image: await askImage(conversation) };
}

/** If the cluster is unreachable, `init` continues, and asks for the missing facts or omits them. */
async function look({ conversation, ports, call }: InitOptions): Promise<ClusterSurvey> {
  try {
    const survey = await ports.survey(call);
    conversation.say(`  ✓ the cluster at ${survey.server}: ${count(survey.namespaces.length, 'namespace')}`);
    for (const each of survey.unseen) conversation.say(`  ▲ ${each}`);
    if (!survey.hasAdmissionPolicies) {
      conversation.say(
        '  ✗ this Kubernetes has no ValidatingAdmissionPolicy (it has from 1.30 on): without it the bot restarts nothing, and syncs nothing',
      );
    }
    return survey;
  } catch (error) {
    if (!isFault(error) || call.signal.aborted) throw error;
    conversation.say(`  ✗ the cluster can’t be seen: ${error.wrong}. ${error.next}`);
    conversation.say('    It goes on without; what the cluster would have said is asked.');
    return nothingSeen;
  }
}

/** Returns the URL and branch that Flux fetches, falling back to the clone's own remote and branch. */
function sourceOf(flux: FluxStatus, { remote, branch }: Checkout): Source | undefined {
  if (remote === undefined) return undefined;
  const sources = flux.state === 'installed' ? flux.sources : [];
  const found = sources.find((each) => each.branch !== undefined && isSameRepository(each.url, remote));
  if (found?.branch !== undefined) return { url: found.url, branch: found.branch };
  return { url: remote, branch: branch ?? 'main' };
}

interface PersonalAnswers extends Pick<Facts, 'administrators' | 'alerts' | 'git'> {
  readonly secret?: NewFile | undefined;
}

interface Found {
  readonly place: Place;
  readonly source: Source | undefined;
  readonly layout: AppLayout;
}

/** Asks for the settings that can't be discovered, skipping those that an earlier run has written. */
async function askAll(options: InitOptions, found: Found): Promise<PersonalAnswers> {
  const { conversation, ports } = options;
  const unlessKnown = async <Answer>(
    section: string,
    ask: () => Promise<Answer>,
    otherwise: Answer,
  ): Promise<Answer> => (hasSection(found.place, section) ? otherwise : ask());
  const file = findTokensFile(options, found);
  const slack = file === undefined ? noSlack : await askSlack(conversation, ports.checks);
  const people = await unlessKnown('groups', () => askAdministrators(conversation, slack.people), []);
  const alerts = await unlessKnown('alerts', () => askAlerts(conversation), undefined);
  // The Git token is stored in the same encrypted file as the Slack tokens. Without those, the file isn't written
  // yet, so skip the Git questions.
  if (file === undefined || slack.values.size === 0) return { ...withoutProposals(people), alerts };
  const git = await unlessKnown(
    'git',
    () => askProposals(options, people, found.source),
    withoutProposals(people),
  );
  const secret = await encrypt(options, { file, place: found.place }, [...slack.values, ...git.values]);
  return { administrators: git.administrators, git: git.git, alerts, secret };
}

function hasSection({ release }: Place, section: string): boolean {
  return release !== undefined && section in release.configuration;
}

interface Proposals extends Pick<Facts, 'administrators' | 'git'> {
  readonly values: Values;
}

function withoutProposals(people: readonly Person[]): Proposals {
  return { administrators: people.map(({ id }) => ({ id, logins: [] })), values: [] };
}

type Values = readonly (readonly [PropertyName, SecretValue])[];

function encrypt(
  { ports }: InitOptions,
  { file, place: { namespace } }: { readonly file: TokensFile; readonly place: Place },
  tokens: Values,
): Promise<NewFile> {
  const keys = ['signing-keys', 'terminal-keys'].map(
    (name) => [name as PropertyName, ports.signingKey()] as const,
  );
  return encryptTokens(ports.encrypter, file, { namespace, values: new Map([...tokens, ...keys]) });
}

/** Asks which Git host receives pull requests, and how the bot authenticates to it. */
async function askProposals(
  { conversation, ports, call }: InitOptions,
  people: readonly Person[],
  source: Source | undefined,
): Promise<Proposals> {
  const found = source && readGitPlace(source.url);
  if (found === undefined) {
    conversation.say(
      '',
      '▲ Nothing can be proposed here: that takes a repository on GitHub, Gitea or Forgejo.',
    );
    return withoutProposals(people);
  }
  const place: GitBase = { ...(await askGitHost(conversation, found)), base: source?.branch ?? 'main' };
  const git = await askGit(conversation, ports.checks, { place, call });
  if (git === undefined) return withoutProposals(people);
  // A sole admin approves by merging, so branch protection only matters with several admins.
  if (people.length > 1 && !git.plan.canProtect) {
    conversation.say(
      `  ▲ ${place.base} can’t be protected on this plan: whoever may write there can skip the approval. The bot writes no value then.`,
    );
  }
  const logins = people.length > 1 ? await askLogins(conversation, people, place) : [];
  return {
    administrators: people.map(({ id }, index) => ({ id, logins: logins.slice(index, index + 1) })),
    git: { ...place, app: git.app },
    values: [...git.values],
  };
}

/** Returns undefined, after printing the reason, if encrypted tokens can't be stored in this repository. */
function findTokensFile(
  { conversation, checkout, ports }: InitOptions,
  { place, layout }: Found,
): TokensFile | undefined {
  if (place.hasSecret) return undefined;
  const refuse = (why: string, next: string): undefined => {
    conversation.say('', `✗ Tokens can’t be kept in this repository: ${why}. ${next}`);
    conversation.say('  All but the Secret is written now.');
    return undefined;
  };
  const rules = findSopsRules(checkout, place.folder);
  if (rules === undefined) {
    return refuse(
      'it has no .sops.yaml',
      'Add one with the public half of your age key (https://fluxcd.io/flux/guides/mozilla-sops/#encrypting-secrets-using-age), and run this again.',
    );
  }
  if (layout.decryption === undefined) {
    return refuse(
      'Flux opens no encrypted files here, and would apply nothing any more',
      `Give the Kustomization ${layout.covering?.name} spec.decryption with your age key, and run this again.`,
    );
  }
  try {
    return chooseTokensFile(ports.encrypter, checkout, { folder: place.folder, rules });
  } catch (error) {
    if (!isFault(error)) throw error;
    return refuse(error.wrong, error.next);
  }
}

/**
 * Shows the planned changes, and writes them if the user confirms. Returns whether the repository is now up to date.
 */
async function write(
  { conversation, checkout }: InitOptions,
  changes: readonly PlannedChange[],
): Promise<boolean> {
  if (changes.length === 0) {
    conversation.say('', '✓ Nothing is missing: no file has to change.');
    return true;
  }
  conversation.say('', `To write in ${checkout.folder}:`);
  for (const { path, text, why } of changes) {
    const before = checkout.files.get(path);
    conversation.say(`  ${before === undefined ? 'new' : 'changed'}  ${path}: ${why}`);
    if (before !== undefined)
      conversation.say(...describeDifference(before, text).map((line) => `      ${line}`));
  }
  const isWanted = await conversation.confirm({
    key: 'write',
    ask: 'Write it?',
    hint: 'Nothing is committed or pushed: Git shows you first what is new.',
    default: true,
  });
  if (!isWanted) {
    conversation.say('', 'Nothing was written.');
    return false;
  }
  writeFiles(checkout, changes);
  conversation.say('', `✓ Wrote ${count(changes.length, 'file')}.`);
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
  const { namespace, hasSecret } = plan.place;
  return [
    ...(hasSecret || plan.secret !== undefined
      ? []
      : [
          `Run this again once you have what the Secret ${tokensName} takes: it asks for that alone. Until then no pod starts.`,
        ]),
    ...(needsAgeKey(plan)
      ? [
          `Put the Secret with your age key into the namespace ${namespace}, as your others have it: Flux looks for it there.`,
        ]
      : []),
  ];
}

/** The Vault Service hides sealed nodes, so the bot needs each node's own URL. */
function missingReplicas(place: Place, vault: Configuration['vault']): readonly string[] {
  if (vault.replicas.length > 0) return [];
  return [
    [
      `Say where Vault’s replicas are, so that a sealed one is noticed. In ${releaseFile(place)}, below spec.values.config.vault:`,
      'replicas:',
      `  - { name: vault, address: ${vault.address} }`,
      'This is right for a single Vault. Of several, name each by its own address, such as http://vault-0.vault-internal.security.svc:8200.',
    ].join('\n'),
  ];
}

/**
 * Lists the remaining installation steps. If the bot is already running, `doctor` reports any missing Vault setup
 * instead.
 */
function openSteps(
  { command }: InitOptions,
  { isRunning, isWritten }: { readonly isRunning: boolean; readonly isWritten: boolean },
): readonly string[] {
  return [
    ...(isRunning
      ? []
      : [`Let Vault know the bot. This shows the commands, and runs them if you say so:\n${command} vault`]),
    ...(isRunning && !isWritten
      ? []
      : ['Commit and push. Flux applies it within the interval of its source.']),
  ];
}

function releaseFile({ folder, release }: Place): string {
  return release?.path ?? `${folder}/helmrelease.yaml`;
}

function tellNext({ conversation }: InitOptions, place: Place, steps: readonly string[]): void {
  const numbered = steps.map((step, index) => `  ${index + 1}. ${step.replaceAll('\n', '\n     ')}`);
  conversation.say('', 'What is left to you:', ...numbered);
  conversation.say(
    '',
    `Its configuration is below \`config\` in ${releaseFile(place)}; docs/configuration.md has every key.`,
  );
}
