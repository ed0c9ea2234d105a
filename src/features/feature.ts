/** Defines what a feature adds to the bot. src/app/features.ts has the only list of them. */

import type { DeliveringOperation } from '../changes/delivery/deliveries.ts';
import type { PageOptions } from '../changes/entry/page.ts';
import type { PendingValues } from '../changes/write/pending-values.ts';
import type { Call } from '../core/async/call.ts';
import type { Clock } from '../core/clock.ts';
import type { ChatelaineError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { ClusterName, Namespace } from '../core/names/names.ts';
import type { FetchSchema } from '../core/ports/cluster.ts';
import type { DoctorCheck } from '../core/ports/doctor.ts';
import type { Encrypter } from '../core/ports/encrypter.ts';
import { ViewName } from '../core/ports/fleet.ts';
import type { GitHost } from '../core/ports/git-host.ts';
import type { Random } from '../core/secret-value.ts';
import type { RecordCheck } from '../engine/doctor.ts';
import type { View } from '../engine/operation.ts';
import type { RecordStore } from '../engine/records/records.ts';
import type { CommandContext, CommandParts } from '../interfaces/dispatcher/command.ts';
import type { DispatchOptions } from '../interfaces/dispatcher/dispatcher.ts';
import type { CliOptions } from '../interfaces/terminal/command-line.ts';
import type { openProcessOutput } from '../interfaces/terminal/process-output.ts';
import type { ValueHandler } from '../keys/values/request.ts';
import type { Configuration } from '../setup/config/schema/schema.ts';
import type { Guards } from '../workflows/gate/guard.ts';
import type { ProposalServices } from '../workflows/proposals/services.ts';
import type { HomeSection } from '../workflows/review/home.ts';
import type { TodoSource } from '../workflows/todo/items.ts';
import type { BackgroundTask, TaskContext } from './tasks.ts';

export interface Feature {
  /** The name of its folder. */
  readonly name: string;
  /** The features that it builds on. It imports only their `exports.ts`. */
  readonly uses?: readonly Feature[];
  /** The services that it adds to the context of every command. */
  readonly services?: (source: ServiceSource) => FeatureServices;
  readonly operations?: (sources: OperationSources) => readonly DeliveringOperation[];
  /** Take the values from the one-time page, by kind of request. */
  readonly valueHandlers?: Readonly<Record<string, (writer: ValueWriter) => ValueHandler>>;
  readonly guards?: Guards;
  readonly tasks?: (context: TaskContext) => readonly BackgroundTask[];
  readonly todoSources?: readonly TodoSource[];
  readonly openHomes?: DispatchOptions['openHomes'];
  readonly homeSections?: readonly HomeSection[];
  readonly doctorChecks?: (source: DoctorSource) => readonly DoctorCheck[];
  /** One for each kind of record that it stores. */
  readonly records?: readonly RecordCheck[];
  readonly commandParts?: Partial<CommandParts>;
  /** The commands that exist only in a terminal, by name. Each returns the exit code. */
  readonly terminalCommands?: Readonly<
    Record<string, (session: TerminalSession) => Promise<number> | number>
  >;
  /** Returns the bot's namespace if the directory is in a repository that installs it. */
  readonly findInstallation?: (folder: string) => Namespace | undefined;
}

export type FeatureServices = Pick<DispatchOptions, 'gitops' | 'manifestServices'>;

export interface ServiceSource {
  readonly configuration: Configuration;
  readonly version: string;
  readonly records: RecordStore;
  readonly encrypter: Encrypter;
  readonly clusterOf: (name: ClusterName | undefined, mount: ViewName) => ClusterSchemas;
}

interface ClusterSchemas extends Pick<View, 'secretSync'> {
  schemaOf(kind: Parameters<FetchSchema>[0], call: Call): ReturnType<FetchSchema>;
}

export interface OperationSources {
  readonly pendingValues: PendingValues;
  readonly random: Random;
  readonly gitops: ProposalServices | undefined;
}

/** Works with the Vault, mount and cluster that were stored with the request for the values. */
export type ValueWriter = PageOptions &
  View &
  Pick<CommandContext, 'records' | 'gitops' | 'operations' | 'log'>;

/** Each part is absent if it isn't configured or couldn't be created. */
export interface DoctorSource {
  readonly configuration: Configuration;
  readonly records: RecordStore | undefined;
  readonly gitHost: GitHost | undefined;
  readonly ownCluster:
    | (Pick<View, 'cluster' | 'secretSync' | 'permissions'> & { waitForCaches(call: Call): Promise<void> })
    | undefined;
}

export interface TerminalSession extends Pick<CliOptions, 'config' | 'output' | 'words'> {
  readonly terminal: ReturnType<typeof openProcessOutput>;
  readonly input: NodeJS.ReadStream;
  readonly env: NodeJS.ProcessEnv;
  /** Whether both the input and the output are a terminal. */
  readonly isInteractive: boolean;
  /** The directory in which the user typed the command. */
  readonly folder: string;
  /** The file that Node was started with. */
  readonly script: string;
  /** The directory that this CLI is installed in. */
  readonly ownFolder: string;
  readonly version: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly recordChecks: readonly RecordCheck[];
  /** Returns a signal that is aborted on Ctrl-C. */
  abortOnStop(reason?: () => ChatelaineError): AbortSignal;
  /** Prints the problem, and returns the exit code. */
  usageError(problem: string): number;
}
