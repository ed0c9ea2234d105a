/** Chooses where in the repository the bot is installed. */

import { dirname } from 'node:path/posix';
import { isInside } from '../../../core/directories.ts';
import { type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { isWeak, type Score } from '../../../core/leave-one-out.ts';
import { formatObjectName, Namespace } from '../../../core/names/names.ts';
import { isServiceUrl } from '../../../core/names/repository-url.ts';
import { deployerOf, type GitBranch } from '../../../core/ports/deployer.ts';
import type { ClusterSurvey } from '../../../core/ports/survey.ts';
import { count, trimSlashes } from '../../../core/text.ts';
import { describeUnit } from '../../../repository/build-tool.ts';
import { releaseName } from '../../../setup/release.ts';
import { findArgoSites, manualArgoSite } from '../argo-cd/sites.ts';
import type { Release } from '../chart-source.ts';
import type { Checkout } from '../checkout.ts';
import { initError } from '../errors.ts';
import { findFluxSites, guessFluxSite } from '../flux/sites.ts';
import { type Prompt, skipsOptional } from '../interview/prompt.ts';
import { askNamespace } from '../interview/questions.ts';
import { isClusterReachable } from '../survey-report.ts';
import { buildUnits, objectsInFile } from './applied.ts';
import { existingSite } from './existing.ts';
import { helmSite } from './helm.ts';
import { findReleases, type Installation } from './installations.ts';
import { scoreSite } from './score.ts';
import { ranks, type Site, type SiteContext } from './site.ts';
import { classifyUnits } from './unit-roles.ts';
import { refuseHiddenInstallation, refuseUnreadValues } from './unread.ts';
import { findSiteProblem } from './verify.ts';

/** Works out which files the Flux Kustomizations and Argo CD Applications in the cluster apply from this clone. */
export async function readSiteContext(checkout: Checkout, survey: ClusterSurvey): Promise<SiteContext> {
  const { remote } = checkout;
  if (remote === undefined) return { checkout, survey, source: undefined, units: [] };
  const deployers = [survey.deployments, survey.argoCd?.deployments].filter((each) => each !== undefined);
  const [followed] = deployers.flatMap((each) => each.followedBranch(remote) ?? []);
  // `init` has to reach the Git host from outside the cluster.
  const url = followed === undefined || isServiceUrl(followed.url) ? remote : followed.url;
  const source = resolveBranch(checkout, { url, branch: followed?.branch ?? 'HEAD' });
  const built = await buildUnits(
    checkout.files,
    deployers.flatMap((each) => each.unitsFollowing(source)),
  );
  const parents = (survey.argoCd?.applications ?? []).filter(({ children }) => children.length > 0);
  return { checkout, survey, source, units: classifyUnits(built, new Set(parents.map(formatObjectName))) };
}

/**
 * Replaces the branch name `HEAD` with the clone's default branch, or with its current branch if the default is
 * unknown.
 */
function resolveBranch(
  { defaultBranch, branch: current = 'main' }: Checkout,
  followed: GitBranch,
): GitBranch {
  const branch = followed.branch === 'HEAD' ? (defaultBranch ?? current) : followed.branch;
  return { url: followed.url, branch, isDefault: (defaultBranch ?? branch) === branch };
}

export interface ChosenSite {
  readonly site: Site;
  /** Set if the bot is already installed at the site. */
  readonly installation?: Installation;
  /** How many apps are placed like this. Absent for an existing installation. */
  readonly score?: Score;
  /** The nearest file that is already applied. */
  readonly example?: string | undefined;
}

/**
 * Chooses where the bot's files go, preferring an existing installation, and asks the user if the choice is unclear.
 * Throws config-invalid if Flux applies this repository, but no place in it would work, or if the repository may have
 * an installation that `init` can't read.
 */
export async function chooseSite(prompt: Prompt, context: SiteContext): Promise<ChosenSite> {
  const chosen = await chooseAnySite(prompt, context);
  refuseUnreadValues(context.checkout.files, chosen.installation);
  return chosen;
}

async function chooseAnySite(prompt: Prompt, context: SiteContext): Promise<ChosenSite> {
  const existing = await Promise.all(
    findReleases(context.checkout.files).map(async (installation) => ({
      installation,
      site: await existingSite(context, installation),
    })),
  );
  // Ignore an installation that this cluster doesn't deploy, because it may belong to another cluster that shares the
  // repository.
  const deployed = existing.filter(
    ({ site }) => site.unit !== undefined || site.isManual || context.units.length === 0,
  );
  const own = deployed.filter(({ installation }) => installation.otherName === undefined);
  if (own.length > 0) return chooseAmong(prompt, own, own.length === 1 ? own[0] : undefined);
  refuseHiddenInstallation(context.checkout.files, deployed[0]?.installation);
  const chosen = await chooseNewSite(prompt, context);
  return (
    existing.find(({ installation: { path } }) => [path, dirname(path)].includes(chosen.site.path)) ?? chosen
  );
}

async function chooseNamespace(prompt: Prompt): Promise<Namespace> {
  if (!skipsOptional(prompt, 'namespace')) return askNamespace(prompt);
  prompt.say('', `✓ Namespace: ${releaseName}. For another, set \`namespace\` in a file for --answers.`);
  return Namespace.parse(releaseName);
}

async function chooseNewSite(prompt: Prompt, context: SiteContext): Promise<ChosenSite> {
  const sites = await findSites(context, await chooseNamespace(prompt));
  const choices = sites.map((site) => ({
    site,
    score: scoreSite(site, context.units),
    example: exampleNear(site, context),
  }));
  const [best] = choices;
  if (isClearlyBest(sites)) {
    const isUnsure = choices.length > 1 && best !== undefined && isWeak(best.score);
    return chooseAmong(prompt, choices, isUnsure && prompt.isInteractive ? undefined : best);
  }
  // With `--yes`, the best guess is taken, unless the bot could do harm there.
  if (prompt.isInteractive || prompt.hasAnswer('location') || best?.site.rank === ranks.doubtful)
    return chooseAmong(prompt, choices, undefined);
  prompt.say(
    '',
    `▲ Several directories fit: ${sites.map(({ path }) => path).join(', ')}. To use another, set \`location\` in your answers.`,
    ...choices.map((choice) => `  ${choice.site.path} (${describeSite(choice)})`),
  );
  return chooseAmong(prompt, choices, best);
}

/** Returns the sites that would work, best first. */
async function findSites(context: SiteContext, namespace: Namespace): Promise<readonly Site[]> {
  const candidates = [...findFluxSites(context, namespace), ...findArgoSites(context, namespace)]
    .map((site) => ({
      site,
      matches: site.rank > ranks.withApps ? 0 : scoreSite(site, context.units).matches,
    }))
    .toSorted((a, b) => b.matches - a.matches || a.site.rank - b.site.rank || b.site.apps - a.site.apps)
    .map(({ site }) => site);
  const problems = await Promise.all(candidates.map((site) => tryPlan(context, site)));
  const working = candidates.filter((_, index) => problems[index] === undefined);
  const distinct = withoutRepeats(working);
  const [best] = distinct;
  if (best?.deployer === 'Argo CD' && best.rank === ranks.doubtful)
    return withoutRepeats([...distinct, manualArgoSite(context, namespace)]);
  if (best !== undefined) return distinct;
  if (context.units.some(({ unit }) => deployerOf(unit.id) === 'Flux')) throw noSiteError(problems);
  return [fallbackSite(context, namespace)];
}

/** Keeps the first site of each path. */
function withoutRepeats(sites: readonly Site[]): readonly Site[] {
  return sites.filter((site, index) => sites.findIndex(({ path }) => path === site.path) === index);
}

const sampleRelease: Release = {
  chart: { url: 'oci://registry.invalid/chatelaine', version: '0' },
  configuration: {},
};

async function tryPlan(context: SiteContext, site: Site): Promise<string | undefined> {
  try {
    return await findSiteProblem(context, site, site.plan(sampleRelease));
  } catch (error) {
    if (!isKnownError(error, 'manifest-not-editable')) throw error;
    return `${error.activity}: ${error.problem}`;
  }
}

/**
 * Returns the site to use when no candidate works: a manually applied Application, the usual Flux directory, or the
 * Helm CLI. The choice depends on whether the cluster runs Argo CD or Flux. If `init` couldn't find that out, it
 * guesses from the manifests in the repository.
 */
function fallbackSite(context: SiteContext, namespace: Namespace): Site {
  const { survey, checkout, units } = context;
  const mentions = (group: string): boolean =>
    [...checkout.files].some(([path, text]) =>
      objectsInFile({ path, text }).some(({ apiVersion }) => apiVersion.startsWith(`${group}/`)),
    );
  const isKnown = isClusterReachable(survey) && survey.isDeployerUnknown !== true;
  const [hasFlux, hasArgo] = isKnown
    ? [survey.deployments !== undefined, survey.argoCd !== undefined]
    : [true, mentions('argoproj.io')];
  if (hasArgo && (units.length > 0 || !hasFlux || !mentions('kustomize.toolkit.fluxcd.io')))
    return manualArgoSite(context, namespace);
  return hasFlux ? guessFluxSite(context, namespace) : helmSite(namespace);
}

function isClearlyBest([best, next]: readonly Site[]): boolean {
  if (best?.unit === undefined) return true;
  if (best.rank === ranks.doubtful) return false;
  return next?.rank !== best.rank || best.apps > 2 * next.apps;
}

/** Returns the obvious choice without asking, unless there is none or the answers file sets `location`. */
async function chooseAmong<Choice extends ChosenSite>(
  prompt: Prompt,
  choices: readonly Choice[],
  obvious: Choice | undefined,
): Promise<Choice> {
  if (obvious !== undefined && !prompt.hasAnswer('location')) return obvious;
  return askLocation(prompt, choices, (choice) => [choice.site.path, describeSite(choice)]);
}

/** Asks the user where the bot's manifests go. `describe` returns the path and a remark to show for each choice. */
export function askLocation<Choice>(
  prompt: Prompt,
  choices: readonly Choice[],
  describe: (choice: Choice) => readonly [path: string, remark: string],
): Promise<Choice> {
  const described = choices.map(describe);
  const paths = described.map(([path]) => path);
  const list = described.map(([path, remark], index) => `  ${index + 1}. ${path} (${remark})`);
  return prompt.ask<Choice>({
    key: 'location',
    ask: 'Where should the bot’s manifests go?',
    hint: ['Enter a number or a path:', ...list].join('\n'),
    required: `init can’t tell where the manifests should go. Choose one of: ${paths.join(', ')}`,
    read: (typed) => {
      const index = /^\d+$/.test(typed)
        ? Number(typed) - 1
        : paths.indexOf(trimSlashes(typed.replace(/^\.\//, '')));
      const choice = choices[index];
      return choice === undefined ? { problem: `enter one of: ${paths.join(', ')}` } : { answer: choice };
    },
  });
}

/** Finds the applied file with the longest directory in common with a site, which shows what that place is used for. */
function exampleNear({ path, unit }: Site, { units }: SiteContext): string | undefined {
  if (unit === undefined) return undefined;
  const applied = units.flatMap(({ files }) => files.map((file) => file.path)).toSorted();
  for (let folder = dirname(path); folder !== '.'; folder = dirname(folder)) {
    const found = applied.find((file) => isInside(folder, file));
    if (found !== undefined) return found;
  }
  return units.find((each) => each.unit === unit)?.files[0]?.path;
}

function describeSite({ site: { unit, apps, deployer }, example }: ChosenSite): string {
  const applier =
    unit === undefined ? `for ${deployer}, applied by you` : `applied by the ${describeUnit(unit)}`;
  const others = apps === 0 ? '' : `, like ${count(apps, 'other app')}`;
  return `${applier}${others}${example === undefined ? '' : `, near ${example}`}`;
}

function noSiteError(problems: readonly (string | undefined)[]): ChatelaineError {
  const reasons = [...new Set(problems)].slice(0, 5).join('; ');
  return initError(
    'looking for a place for the bot in this repository',
    reasons ||
      'the init command couldn’t find a place for the bot’s manifests, because every directory that Flux deploys belongs to another app',
    'Create a new directory, and add a Flux Kustomization named apps that points to it. Don’t set targetNamespace. After Flux has applied the Kustomization, run init again.',
  );
}
