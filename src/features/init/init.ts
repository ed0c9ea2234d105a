/** Runs `chatelaine init`, from surveying the cluster to writing the manifests. */

import { attempt } from '../../core/async/interruption.ts';
import { isWeak } from '../../core/leave-one-out.ts';
import { isSameVault } from '../../core/names/vault-address.ts';
import type { ClusterSurvey, VaultStore } from '../../core/ports/survey.ts';
import { trimEndSlashes } from '../../core/text.ts';
import { describeUnit } from '../../repository/build-tool.ts';
import { describeScore } from '../../repository/naming/vault-paths.ts';
import { isRecord, type PlainMap } from '../../repository/yaml.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import { describeOmittedStores, sharesVault } from '../../setup/store-mounts.ts';
import { type Chart, platformValues } from './chart-source.ts';
import { collectAnswers, storeTokens } from './collect-answers.ts';
import { buildConfiguration, type Facts } from './configuration.ts';
import { confirmAndWrite } from './confirm-files.ts';
import { finishSetup } from './finish-setup.ts';
import { withRequirements } from './flux/requirements.ts';
import { hasVariables } from './flux/substitution.ts';
import { resolveVariables, type Variables } from './flux/variables.ts';
import { chooseStore } from './interview/choose-store.ts';
import { askForChart } from './interview/interview.ts';
import type { Prompt } from './interview/prompt.ts';
import { askVaultAddress } from './interview/questions.ts';
import { chooseSecretPath, describeSecretFiles } from './interview/secret-path.ts';
import { reportOutcome } from './next-steps.ts';
import type { InitOptions } from './options.ts';
import { refuseOverwrites } from './overwrites.ts';
import { noReview, type Review, type ReviewOptions, reviewFindings } from './review.ts';
import { type ChosenSite, chooseSite, readSiteContext } from './site/choose.ts';
import { mayHideLists } from './site/installations.ts';
import { learnSecretFiles } from './site/secret-files.ts';
import type { Site, SiteContext, SitePlan } from './site/site.ts';
import { findSiteProblem } from './site/verify.ts';
import { inferRefreshInterval } from './stores/conventions.ts';
import {
  describeCluster,
  describeStore,
  describeUnreadyRoutes,
  describeVault,
  emptySurvey,
  findClusterBlockers,
  isClusterReachable,
} from './survey-report.ts';
import { answersCreateSecret } from './tokens/storage.ts';
import { findVaultCa, hasPrivateCa, vaultCaFile } from './vault/authority.ts';
import { chooseNodeNames } from './vault/node-names.ts';
import { asksAboutVaultOnce } from './vault/offer.ts';
import { withDrafts } from './worker/drafts.ts';

/**
 * Inspects the cluster and its repository, asks for the remaining settings, and writes the manifests that install
 * Chatelaine. Nothing is written until the user confirms. Outside the clone, only the bot's Secret, its namespace,
 * its Vault settings and the locations of keys are changed, and only if the user agrees.
 * Returns whether the installation is complete.
 */
export async function initialise(options: InitOptions): Promise<boolean> {
  const { prompt, checkout } = options;
  prompt.say(`Inspecting your cluster and ${checkout.folder}. Nothing is written until you confirm.`, '');
  expectUsualQuestions(options);
  const survey = await surveyCluster(options);
  const vault = await findVault(options, survey);
  const context = {
    ...(await readSiteContext(checkout, survey)),
    ignoresParentDecryption: answersCreateSecret(prompt),
  };
  const chosen = await chooseSite(prompt, context);
  const { site, installation } = chosen;
  prompt.expect({ chart: installation === undefined, image: installation === undefined });
  prompt.say('', ...describeChoice(context, chosen));
  const variables = await resolveVariables(prompt, installation);
  const layout = await chooseLayout(prompt, context, chosen, vault.store);
  // The chart comes first, so that a user without an image finds out before creating any tokens.
  const chart = await chooseChart(options, survey, chosen, vault.store);
  const existing = installation?.configuration;
  const caFile = chart.vaultCa && vaultCaFile;
  const replicas = writesVaultSection(chosen)
    ? await chooseNodeNames(options, vault.replicas)
    : vault.replicas;
  const isStoreChosen = prompt.hasAnswer('store');
  const facts = { survey, ...vault, replicas, isStoreChosen, caFile, ...layout, existing };
  const collected = await collectAnswers(options, context, chosen, {
    known: variables.complete({ ...existing }),
    review: (offersPullRequests) => askReview(options, facts, chosen, { variables, offersPullRequests }),
  });
  const { answers, review, tokens, storage, isRunning, secret } = collected;
  const { configuration, known, skipped } = await configure(
    { ...facts, ...answers, workerLists: review.worker.lists },
    chosen,
    variables,
  );
  const additions = skipped.includes('git') ? undefined : collected.additions;
  const files = withDrafts(checkout, site.plan({ chart, configuration, secret }), review.worker.drafts);
  const plan = await withRequirements(context, site, files);
  const unverified = await verifyPlan(context, site, plan);
  prompt.say(...describeOmissions(plan, known, survey));
  if (!(await confirmAndWrite(prompt, checkout, plan.changes, collected.newSecret))) return false;
  const { notStored, createdSecret } = await storeTokens(options, site, { ...collected, additions });
  return reportOutcome(prompt, {
    ...options,
    createdSecret,
    plan,
    chart,
    isRunning,
    storage,
    configuration: variables.isComplete ? known : undefined,
    blockers: [...notStored, ...unverified, ...findClusterBlockers(survey, vault.store)],
    entered: [...(tokens ?? additions ?? new Map<string, unknown>()).keys()],
    lacksPaths: installation === undefined && layout.appDirectory === undefined,
    hasOwnAuthority: hasPrivateCa(vault.store),
    ...(await finishSetup(options, { ...vault, survey, chosen, known, review, isRunning })),
  });
}

function expectUsualQuestions({ prompt, ports }: InitOptions): void {
  const hasLogin = ports.vault !== undefined;
  prompt.expect({
    chart: true,
    image: true,
    botToken: true,
    appToken: true,
    administrators: true,
    alerts: true,
    worker: true,
    review: true,
    write: true,
    setUpVault: hasLogin && !asksAboutVaultOnce(prompt),
    vaultWrite: hasLogin,
  });
}

/** The sections that are filled in from the cluster or the clone. The others only have Slack IDs that the user enters. */
const discoveredSections = new Set(['vault', 'git', 'gitops', 'recovery']);

/** Returns the settings to write, and the configuration that the bot will run with, if `init` can tell. */
async function configure(facts: Facts, chosen: ChosenSite, variables: Variables) {
  const { existing } = facts;
  const { worker, ...sections } = buildConfiguration(facts);
  const configuration: Record<string, unknown> = { ...(worker !== undefined && { worker }) };
  const skipped: string[] = [];
  for (const [name, section] of Object.entries(sections)) {
    const isAdded = existing !== undefined && !(name in existing) && discoveredSections.has(name);
    const hidden = isAdded
      ? await variables.hideOrSkip(section, `the ${name} section`)
      : variables.hide(section);
    if (hidden === undefined) skipped.push(name);
    else configuration[name] = hidden;
  }
  const complete = variables.complete(withExisting(configuration, existing));
  const isKnown = isReadable(chosen) && variables.isVaultKnown && !skipped.includes('vault');
  return { configuration, skipped, known: isKnown ? complete : undefined };
}

function describeOmissions(
  { notes = [] }: SitePlan,
  known: Configuration | undefined,
  { stores }: ClusterSurvey,
): readonly string[] {
  const isComparable = known !== undefined && !hasVariables([known.vault, known.vaults]);
  return [...(isComparable ? describeOmittedStores(known, stores) : []), ...notes.map((note) => `▲ ${note}`)];
}

/** An existing installation keeps its sections, apart from the worker's lists. */
function withExisting(configuration: PlainMap, existing: PlainMap = {}): PlainMap {
  const { worker } = configuration;
  const merged = isRecord(worker) && { worker: { ...(existing['worker'] as object), ...worker } };
  return { ...configuration, ...existing, ...merged };
}

const mergedValuesNote =
  '▲ The release also takes values from elsewhere, whose worker.checks and worker.issuers init would replace. To have init add entries, put both lists in the release itself, even if they are empty.';

async function askReview(
  { prompt, ports, checkout, call }: InitOptions,
  facts: Omit<Facts, 'administrators'>,
  chosen: ChosenSite,
  { variables, offersPullRequests }: Pick<ReviewOptions, 'variables' | 'offersPullRequests'>,
): Promise<Review> {
  if (!isReadable(chosen) || !variables.isVaultKnown) return noReview;
  const { installation } = chosen;
  if (installation !== undefined && mayHideLists(installation)) {
    prompt.say('', mergedValuesNote);
    return noReview;
  }
  const { existing } = facts;
  const { vault } = variables.complete(
    withExisting(buildConfiguration({ ...facts, administrators: [] }), existing),
  );
  const stores = findOwnStores(prompt, facts, vault);
  return reviewFindings({
    offersPullRequests,
    login: ports.vault,
    variables,
    prompt,
    discover: stores.length === 0 ? undefined : () => ports.discover(stores, vault.namespace, call),
    vault,
    current: installation && { ...(installation.values['worker'] as object) },
    file: (installation && checkout.files.get(installation.path)) ?? '',
    call,
  });
}

function findOwnStores(
  prompt: Prompt,
  { survey, store, vaultAddress }: Omit<Facts, 'administrators'>,
  vault: Configuration['vault'],
): readonly VaultStore[] {
  if (store === undefined) return [];
  const isOwn = (url: string): boolean =>
    [vault.address, ...vault.knownAs].some((each) => isSameVault(each, url));
  const stores = survey.stores.filter(
    (each) => sharesVault(each, store) && [vaultAddress, each.server].some(isOwn),
  );
  if (stores.length === 0)
    prompt.say(
      '',
      `▲ Didn’t look for login checks and issuers, because no store is known to use the Vault at ${vault.address}.`,
    );
  return stores;
}

async function chooseChart(
  { prompt, checkout, chart, ports, call }: InitOptions,
  survey: ClusterSurvey,
  { installation, site }: ChosenSite,
  store: VaultStore | undefined,
): Promise<Chart> {
  // An existing installation may be pinned to an older chart, which rejects values that it doesn't know.
  if (installation !== undefined) return { version: chart.version, url: '' };
  const source = await askForChart(prompt, site.deployer, chart);
  refuseOverwrites(checkout, [site.plan({ chart: source, configuration: {} }).values]);
  return {
    ...source,
    ...(site.deployer === 'Flux' && { sourceController: survey.sourceController }),
    platform: platformValues(survey),
    vaultCa: hasPrivateCa(store) ? await findVaultCa(prompt, ports.authority, store, call) : undefined,
  };
}

/** Works out the settings for new secrets. An existing installation keeps those that it has. */
async function chooseLayout(
  prompt: Prompt,
  context: SiteContext,
  { site, installation }: ChosenSite,
  store: VaultStore | undefined,
) {
  const { files } = context.checkout;
  const isSet = installation?.configuration?.['gitops'] !== undefined;
  const secretFiles = learnSecretFiles(context, site.appDirectory);
  if (!isSet) prompt.say(...describeSecretFiles(secretFiles));
  return {
    ...secretFiles,
    secretPath: isSet ? undefined : await chooseSecretPath(prompt, store, files),
    refreshInterval: inferRefreshInterval(files),
  };
}

function isReadable({ installation }: ChosenSite): boolean {
  return installation === undefined || installation.configuration !== undefined;
}

/** If the cluster is unreachable, `init` continues, and asks for the settings that it would have discovered, or omits them. */
async function surveyCluster({ prompt, ports, call }: InitOptions): Promise<ClusterSurvey> {
  return attempt(call, async () => {
    const survey = await ports.survey(call);
    prompt.say(...describeCluster(survey));
    return survey;
  }).recover((error) => {
    prompt.say(`  ✗ can’t connect to the cluster: ${error.problem}. ${error.next}`);
    prompt.say('    Continuing without the cluster. You will be asked for the missing settings.');
    return emptySurvey;
  });
}

async function findVault({ prompt, ports, call }: InitOptions, survey: ClusterSurvey) {
  const store = await chooseStore(prompt, survey.stores);
  const vaultAddress = trimEndSlashes(store?.server ?? (await askVaultAddress(prompt)));
  if (!isClusterReachable(survey)) return { store, vaultAddress, replicas: [] };
  const replicas = await ports.vaultPods(vaultAddress, call);
  const active = await ports.activeService(vaultAddress, call);
  prompt.say(
    ...(store === undefined ? [] : describeStore(store, survey.stores)),
    ...describeVault(replicas, vaultAddress),
  );
  if (active !== undefined) prompt.say(`  ✓ A new installation reaches the active node at ${active}`);
  if (replicas.length > 1) {
    const urls = [vaultAddress, ...survey.stores.map(({ server }) => trimEndSlashes(server))].filter((url) =>
      isSameVault(url, vaultAddress),
    );
    for (const line of describeUnreadyRoutes(await ports.unreadyRoutes(urls, call))) prompt.say(line);
  }
  return { store, vaultAddress: active ?? vaultAddress, replicas };
}

function describeSiteScore(score: ChosenSite['score']): readonly string[] {
  if (score === undefined || score.total < 2) return [];
  const statement = `That directory ${describeScore(score, 'app')}`;
  return [isWeak(score) ? `▲ ${statement}. Check it before you commit.` : `✓ ${statement}`];
}

function describeChoice(
  { source }: SiteContext,
  { site, installation, score }: ChosenSite,
): readonly string[] {
  const { path, unit, deployer } = site;
  const lines = [
    installation !== undefined && `Found an existing installation in ${path}. Its settings will be kept.`,
    unit !== undefined &&
      `✓ The bot’s manifests: ${path}, applied by the ${describeUnit(unit)} from the branch ${source?.branch}`,
    ...describeSiteScore(score),
    deployer === 'Helm' &&
      installation === undefined &&
      '▲ Neither Flux nor Argo CD runs in this cluster, so you will install the chart with Helm.',
    source === undefined &&
      '▲ This clone has no remote, so the bot can’t open pull requests until you add `git` to its configuration.',
  ];
  return lines.filter((line) => line !== false);
}

/**
 * Checks that Flux or Argo CD would apply the planned files. Returns an instruction for the user if it wouldn't, or
 * if that can't be checked.
 */
async function verifyPlan(context: SiteContext, site: Site, plan: SitePlan): Promise<readonly string[]> {
  const { survey } = context;
  if (!isClusterReachable(survey) || (survey.isDeployerUnknown === true && site.unit === undefined)) {
    return [
      `Check that ${site.deployer} applies ${site.path}. The init command can check this for you if you have permission to list ${site.deployer} resources.`,
    ];
  }
  const problem = await findSiteProblem(context, site, plan);
  return problem === undefined ? [] : [`Make ${site.deployer} apply the bot’s files: ${problem}.`];
}

function writesVaultSection(chosen: ChosenSite): boolean {
  return isReadable(chosen) && chosen.installation?.configuration?.['vault'] === undefined;
}
