/** Runs `chatelaine doctor`. */

import { randomUUID } from 'node:crypto';
import { doctor, doctorAnswer } from '../../../commands/vault/doctor/doctor.ts';
import { runChecks } from '../../../commands/vault/doctor/run-checks.ts';
import { flagName } from '../../core/cards/bot-command.ts';
import { type KnownProduct, renderShellCommandsInCard } from '../../core/cards/commands.ts';
import { isKnownError } from '../../core/errors.ts';
import type { ClusterName } from '../../core/names/names.ts';
import { type Area, type DoctorCheck, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { isFleetOfOne } from '../../core/ports/fleet.ts';
import { RecordStore } from '../../engine/records/records.ts';
import { checkArguments } from '../../interfaces/dispatcher/arguments/check.ts';
import { parseWords } from '../../interfaces/dispatcher/arguments/parse-words.ts';
import { helpFor } from '../../interfaces/dispatcher/help.ts';
import { type CliContext, print } from '../../interfaces/terminal/cli.ts';
import { exitCodes, reportAnswer, reportUsage } from '../../interfaces/terminal/result.ts';
import { configurationErrorFindings } from '../../setup/config/doctor.ts';
import { layoutOf } from '../../setup/config/fleet-layout.ts';
import { checkConfigurationFile, type LoadedConfiguration } from '../../setup/config/load.ts';
import { openGit, openKubernetes, openVault, type StartOptions } from '../connect/adapters.ts';
import { connectFleet } from '../connect/fleet.ts';
import { readSigningKeys } from '../signing-keys.ts';
import { type Adapters, createDoctorChecks } from './checks.ts';

/**
 * Checks the installation from a terminal. To work on a broken installation, it waits for no cache and accepts an
 * invalid configuration. Returns the exit code: 1 for errors, 3 for warnings or checks that couldn't run.
 *
 * The user needs no grant (a permission in the configuration): no grants exist before the first start, and anyone who
 * can read the configuration and its credentials could run the same checks by hand.
 */
export async function runDoctor(
  options: Omit<StartOptions, 'loaded'> & { readonly config: string },
  context: Pick<CliContext, 'output' | 'style' | 'write' | 'signal'>,
  words: readonly string[],
): Promise<number> {
  const { rawArgs, errors } = parseWords(doctor, words);
  const { args, problems } = checkArguments(doctor, rawArgs);
  if (errors.length > 0 || args === undefined) {
    const isHelp = words.includes('--help') || words.includes('help');
    const help = helpFor(doctor);
    const invalid = Object.entries(problems).map(([key, problem]) => `--${flagName(key)} ${problem}`);
    const title = `Couldn’t check the installation: ${[...errors, ...invalid].join('; ')}`;
    print(context, reportUsage(isHelp ? help : { ...help, state: 'failure', title }));
    return isHelp ? exitCodes.done : exitCodes.usage;
  }
  const { loaded, fileFindings } = readConfiguration(options.config);
  const examination = await openDoctorSession({ ...options, loaded }, fileFindings);
  try {
    const call = { signal: context.signal, requestId: randomUUID().slice(0, 8) };
    const found = await runChecks(examination.inspectors, call);
    const answer = doctorAnswer(found, rawArgs['all'] === true, homeCluster(loaded), true);
    const { product = () => undefined } = examination;
    const card = reportAnswer(doctor, {
      ...answer,
      card: answer.card && renderShellCommandsInCard(answer.card, product),
    });
    print(context, card);
    if (card.state === 'failure') return exitCodes.failed;
    return card.state === 'warning' ? exitCodes.partial : exitCodes.done;
  } finally {
    await examination.close();
  }
}

function readConfiguration(config: string): {
  readonly loaded: StartOptions['loaded'] | undefined;
  readonly fileFindings: readonly Finding[];
} {
  try {
    const { loaded, faults } = checkConfigurationFile(config);
    return { loaded, fileFindings: configurationErrorFindings(faults) };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return { loaded: undefined, fileFindings: [findingsFor('Configuration').fromError('error', error)] };
  }
}

function homeCluster(loaded: LoadedConfiguration | undefined): ClusterName | undefined {
  return loaded && layoutOf(loaded.configuration)?.home;
}

export interface DoctorSession {
  readonly inspectors: readonly DoctorCheck[];
  readonly product?: KnownProduct | undefined;
  close(): Promise<void>;
}

const unreadableConfiguration: DoctorCheck = {
  area: 'Configuration',
  inspect: async () => [
    findingsFor('Configuration').unknown(
      'everything else',
      'Slack, Vault, the cluster and the Git host can’t be checked until the configuration is valid',
    ),
  ],
};

/**
 * Connects to each configured system, even if others fail, and starts no work. `fileFindings` are the errors in the
 * configuration file. Without `loaded`, only those are reported.
 */
export async function openDoctorSession(
  options: Omit<StartOptions, 'loaded'> & { readonly loaded: LoadedConfiguration | undefined },
  fileFindings: readonly Finding[],
): Promise<DoctorSession> {
  const { loaded } = options;
  const fileInspector: DoctorCheck = { area: 'Configuration', inspect: async () => fileFindings };
  if (loaded === undefined)
    return { inspectors: [fileInspector, unreadableConfiguration], close: async () => undefined };
  const complete = { ...options, loaded };
  const broken: DoctorCheck[] = [];
  const { vault, kubernetes, fleet } = await connectClustersAndVaults(complete, broken);
  const git = await connectOrReport(async () => openGit(complete), 'Git', broken);
  const keys = await connectOrReport(async () => readSigningKeys(loaded, 'bot'), 'Configuration', broken);
  const records =
    kubernetes === undefined || keys === undefined
      ? undefined
      : new RecordStore({ ...complete, leases: kubernetes.leases, keys });
  return {
    inspectors: [
      fileInspector,
      ...broken,
      ...createDoctorChecks(complete, { vault, kubernetes, fleet, git, records }),
    ],
    product: fleet?.productOf ?? vault?.product,
    async close() {
      await Promise.all(
        (fleet === undefined ? [vault, kubernetes, git] : [fleet, git]).map(async (each) => each?.close()),
      );
    },
  };
}

async function connectClustersAndVaults(
  options: StartOptions,
  broken: DoctorCheck[],
): Promise<Pick<Adapters, 'vault' | 'kubernetes' | 'fleet'>> {
  if (!isFleetOfOne(layoutOf(options.loaded.configuration))) {
    const fleet = await connectOrReport(() => connectFleet(options), 'Configuration', broken);
    return { fleet, vault: fleet?.main, kubernetes: fleet?.home };
  }
  return {
    vault: await connectOrReport(async () => openVault(options), 'Vault', broken),
    kubernetes: await connectOrReport(() => openKubernetes(options), 'Kubernetes', broken),
  };
}

async function connectOrReport<Part>(
  connect: () => Promise<Part>,
  area: Area,
  broken: DoctorCheck[],
): Promise<Part | undefined> {
  try {
    return await connect();
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const fault = findingsFor(area).fromError('error', error);
    broken.push({ area, inspect: async () => [fault] });
    return undefined;
  }
}

/** The arguments of `chatelaine doctor` or `chatelaine vault doctor`; undefined for any other command. */
export function doctorArguments(words: readonly string[]): readonly string[] | undefined {
  const rest = words[0] === 'vault' ? words.slice(1) : words;
  return rest[0] === 'doctor' ? rest.slice(1) : undefined;
}
