/** Tells the user what is left to do after `init`. */

import { plainText } from '../../core/cards/card.ts';
import { tokensSecretName } from '../../core/names/own-secret.ts';
import { sanitise } from '../../core/sanitize.ts';
import { count, listInProse } from '../../core/text.ts';
import { checkApprovers } from '../../setup/config/doctor.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import { installedCli } from '../../setup/release.ts';
import { type Chart, isFluxBefore, skipsVerification } from './chart-source.ts';
import { saveUntracked } from './checkout.ts';
import type { Prompt } from './interview/prompt.ts';
import { layOutLastScreen } from './last-screen.ts';
import { describeRecorded } from './not-secret.ts';
import type { InitOptions } from './options.ts';
import type { SitePlan } from './site/site.ts';
import type { TokensStorage } from './tokens/storage.ts';
import { vaultCaFile } from './vault/authority.ts';
import type { VaultSetupState } from './vault/offer.ts';
import { countDrafts } from './worker/drafts.ts';

export interface Outcome extends Pick<InitOptions, 'checkout' | 'packagedFiles' | 'command'> {
  readonly plan: SitePlan;
  /** Undefined if the installation keeps its values where `init` can't read them. */
  readonly configuration: Configuration | undefined;
  readonly chart: Chart;
  /** The problems that were found along the way, each with its fix. */
  readonly blockers: readonly string[];
  readonly storage: TokensStorage;
  /** The keys of the Secret that got a value in this run. */
  readonly entered: readonly string[];
  readonly vaultSetup: VaultSetupState;
  readonly hasOwnAuthority: boolean;
  /** Whether a new installation got the default `gitops.paths`, because no directory pattern could be inferred. */
  readonly lacksPaths: boolean;
  readonly isRunning: boolean;
  readonly namespace: string;
  /** Whether this run has enabled the worker of an existing installation, or added to its lists. */
  readonly hasExtendedWorker: boolean;
  /** Whether a new installation has no worker. */
  readonly lacksWorker: boolean;
  /** The commands for the issuers' admin logins. */
  readonly adminSteps: readonly string[];
  readonly locationSteps: readonly string[];
  /** The rules to add to the NetworkPolicies in front of Vault. */
  readonly networkSteps: readonly string[];
  readonly notSecret: { readonly ticked: number; readonly recorded: number };
  /** The name of the Secret that this run has created in the cluster. */
  readonly createdSecret: string | undefined;
}

/**
 * Prints the remaining steps. A person gets one screen, and a file with the rest. Returns true if no problem blocks the
 * installation, and only routine or optional steps remain.
 */
export function reportOutcome(prompt: Prompt, outcome: Outcome): boolean {
  const { values } = outcome.plan;
  const blockers = [
    ...outcome.blockers,
    ...(outcome.plan.blockers ?? []),
    ...missingTokens(outcome),
    ...missingSettings(outcome),
    ...missingApprovers(outcome),
  ];
  const steps = [...blockers, ...usualSteps(outcome), ...optionalSteps(outcome)];
  const heading =
    blockers.length === 0 ? 'Next steps:' : '✗ The installation is incomplete. Remaining steps:';
  const lines = [
    heading,
    ...steps.map((step, index) => `  ${index + 1}. ${step.replaceAll('\n', '\n     ')}`),
    '',
    `The bot’s configuration is under \`config\` in ${values.path}. See docs/configuration.md for all keys.`,
    'To use the installed bot from a terminal, run the CLI in its pod:',
    `  ${installedCli(outcome.namespace)} secret list`,
  ];
  const summary = summarise(outcome);
  const file = prompt.hasPerson ? saveSteps(outcome, lines) : undefined;
  if (file === undefined) prompt.say('', ...(prompt.hasPerson ? summary : []), ...lines);
  else
    prompt.say(
      '',
      ...layOutLastScreen({ summary, heading, steps: [...blockers, ...briefSteps(outcome)], file }),
    );
  return blockers.length === 0;
}

/** The file also takes the note on where the docs are, which would otherwise follow the last screen. */
function saveSteps({ checkout, packagedFiles }: Outcome, lines: readonly string[]): string | undefined {
  const text = lines.join('\n').replace(/[^\n]+/g, sanitise);
  packagedFiles?.collect(text);
  return saveUntracked(checkout, 'chatelaine-next-steps', `${text}\n${packagedFiles?.footnote() ?? ''}`);
}

function summarise({
  checkout,
  plan,
  configuration,
  lacksWorker,
  createdSecret,
  vaultSetup,
  isRunning,
  notSecret,
}: Outcome): readonly string[] {
  const written =
    plan.changes.length === 0 ? 'Changed no files' : `Wrote ${count(plan.changes.length, 'file')}`;
  const drafts = countDrafts(checkout, plan);
  return [
    `✓ ${written}. The values are in ${plan.values.path}.`,
    drafts > 0 &&
      `▲ They have ${count(drafts, 'comment')} for incomplete entries. To fill them in, run init again.`,
    createdSecret !== undefined && `✓ The tokens are in the Secret ${createdSecret}.`,
    vaultSetup === 'done' && !isRunning && '✓ Vault has the policies and roles.',
    vaultSetup === 'unchecked' &&
      '▲ Some Vault settings were kept or left out. To check them, run init vault.',
    (vaultSetup === 'snapshots-declined' || vaultSetup === 'snapshots-failed') &&
      '▲ Vault isn’t set up for snapshots. To see what is missing, run init vault.',
    ...describeRecorded(notSecret.recorded, notSecret.ticked),
    configuration !== undefined && describeOff(configuration, lacksWorker),
  ].filter((each) => each !== false);
}

function describeOff({ git, alerts }: Configuration, lacksWorker: boolean): string | false {
  const off = [
    git === undefined && 'pull requests',
    alerts === undefined && 'alerts',
    lacksWorker && 'the worker',
  ].filter((each) => each !== false);
  return off.length > 0 && `▲ Off: ${listInProse(off)}. To change that, run init again.`;
}

function briefSteps(outcome: Outcome): readonly string[] {
  const { length } = outcome.adminSteps;
  const step = `Once the chart is deployed, set up ${count(length, 'admin login')} with the commands in the file below.`;
  return usualSteps({ ...outcome, adminSteps: length === 0 ? [] : [step] });
}

function missingTokens(outcome: Outcome): readonly string[] {
  const { storage, entered } = outcome;
  if (storage.kind === 'existing') return [];
  const gitKeys = gitKeysOf(outcome);
  if (storage.kind === 'git') {
    const { keys, path } = storage;
    return (keys === undefined ? entered : gitKeys.filter((key) => !keys.includes(key))).map(
      (key) =>
        `Add the key ${key} to the Secret in ${path}, which init can’t edit. The bot can’t start without it. If you use SOPS, run:\nsops edit ${path}`,
    );
  }
  if (entered.length === 0)
    return [
      `Run init again and provide the tokens for the Secret ${tokensSecretName}. The bot can’t start without it. If you don’t use SOPS, let init create the Secret in the cluster (createSecret: true in an answers file).`,
    ];
  return gitKeys.every((key) => entered.includes(key))
    ? []
    : [
        `Add the Git credentials to the Secret ${tokensSecretName}, or remove \`git\` from the configuration.`,
      ];
}

/** Returns the key of the Secret that `git.auth` refers to, if there is one. */
function gitKeysOf({ configuration }: Outcome): readonly string[] {
  const auth = configuration?.git?.auth;
  if (auth === undefined) return [];
  const [key, source] =
    'token' in auth ? (['git-token', auth.token] as const) : (['git-app-key', auth.app.privateKey] as const);
  return 'file' in source && source.file.startsWith('/var/run/secrets/git/') ? [key] : [];
}

function missingApprovers({ configuration }: Outcome): readonly string[] {
  return (configuration === undefined ? [] : checkApprovers(configuration)).map(
    ({ what, fix = '' }) => `With this configuration, ${what}. ${plainText(fix)}`,
  );
}

function missingSettings(outcome: Outcome): readonly string[] {
  const { configuration, chart, hasOwnAuthority, plan, vaultSetup, command } = outcome;
  const isUnpinned = chart.image !== undefined && chart.revision === undefined;
  const missing = [
    vaultSetup === 'unfinished' && `Finish setting up Vault, as described above. Then run:\n${command} vault`,
    isFluxBefore(3, chart) && 'Upgrade Flux to 2.3 or later, which the HelmRelease requires.',
    configuration?.grants.length === 0 &&
      'Run init again and enter at least one admin. Until then, no one can use the bot.',
    hasOwnAuthority &&
      configuration !== undefined &&
      configuration.vault.caFile === undefined &&
      `In ${plan.values.path}, set vaultCa to Vault’s CA certificate (PEM), and config.vault.caFile to ${vaultCaFile}.`,
    isUnpinned &&
      'Pin the chart to the commit that you built the image from. The chart currently tracks main, so it could become newer than your image. See docs/upgrading.md#upgrade-the-bot.',
  ];
  return missing.filter((each) => each !== false);
}

function usualSteps({
  command,
  isRunning,
  plan,
  configuration,
  vaultSetup,
  chart,
  hasExtendedWorker,
  adminSteps,
  locationSteps,
  networkSteps,
  namespace,
}: Outcome): readonly string[] {
  const steps = [
    vaultSetup === 'skipped' &&
      `Create the Vault policies and roles. This command shows the changes, and applies them if you confirm:\n${command} vault`,
    ...networkSteps,
    skipsVerification(chart) &&
      'Verify the chart’s signature yourself, because that requires Flux 2.8 or later. See docs/init.md.',
    hasExtendedWorker &&
      'If the installed chart is older than this CLI, upgrade it together with these values. See docs/upgrading.md#upgrade-the-bot.',
    ...(isRunning && plan.changes.length === 0 ? [] : plan.deploySteps),
    ...adminSteps,
    ...(configuration === undefined || isRunning ? [] : firstTimeSteps(configuration)),
    doctorStep(configuration, isRunning, namespace),
    ...locationSteps,
  ];
  return steps.filter((each) => each !== false);
}

function firstTimeSteps({ git, alerts }: Configuration): readonly (string | false)[] {
  return [
    git !== undefined &&
      `Protect ${git.base}, so that only people can push or merge. Otherwise, the bot’s Git token can change what the cluster runs. See docs/git-host.md.`,
    alerts?.alertmanager !== undefined &&
      'Add the bot’s routes to Alertmanager, or a seal may wait five minutes. See docs/alertmanager.md.',
  ];
}

function doctorStep(configuration: Configuration | undefined, isRunning: boolean, namespace: string): string {
  if (configuration !== undefined && configuration.slack === undefined)
    return `Once the bot runs, check the installation:\n${installedCli(namespace)} doctor`;
  const isWelcomed = configuration?.welcome === true && !isRunning;
  return `In Slack, run /invite @chatelaine in ${configuration?.alerts?.channel === undefined ? 'a' : 'the alerts'} channel${isWelcomed ? '. Once the bot runs, it checks the installation and sends you the result.' : ', then run /vault doctor.'}`;
}

function optionalSteps({ lacksPaths, configuration }: Outcome): readonly string[] {
  if (configuration === undefined) return [];
  const { git, web, slack } = configuration;
  const steps = [
    git === undefined && 'Optional: to let the bot open pull requests, run init again. See docs/git-host.md.',
    git !== undefined &&
      lacksPaths &&
      'Optional: set gitops.paths to choose where the files for new secrets go. Use a directory that is deployed to the cluster. No common directory was found for your apps. See docs/repository-layout.md.',
    `Optional: run ${slack ? '/secret classify in Slack' : 'chatelaine secret classify'}, to record which keys are safe to rotate. Otherwise, the bot asks at a key’s first rotation.`,
    web?.page === undefined &&
      'Optional: to enter your own values in a browser, enable the one-time page. See docs/recipes.md#enable-the-one-time-page.',
  ];
  return steps.filter((each) => each !== false);
}
