/** Wires the adapters, the engine and the dispatcher together, for the bot and for the CLI. */

import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { commands } from '../../commands/index.ts';
import type { KubernetesAdapter } from '../adapters/cluster/connect.ts';
import type { DeliveringOperation } from '../changes/delivery/deliveries.ts';
import type { ValueFiles } from '../changes/entry/terminal.ts';
import { restoreOperation } from '../changes/operations/restore/restore.ts';
import type { OwnLoginRestore } from '../changes/operations/restore/write.ts';
import { revocation } from '../changes/operations/revocation/revocation.ts';
import { setByHand } from '../changes/operations/set/by-hand.ts';
import { handleSetValues, setOperation } from '../changes/operations/set/set.ts';
import { sync } from '../changes/operations/sync/sync.ts';
import { PendingValues } from '../changes/write/pending-values.ts';
import type { Clock } from '../core/clock.ts';
import { defaultView, type ViewName } from '../core/ports/fleet.ts';
import type { OperationSurface, StoredRequest } from '../core/ports/surface.ts';
import type { AutomaticRollback, Fleet, Operation, Operations, View } from '../engine/operation.ts';
import { createOperations } from '../engine/operations.ts';
import type { RecordStore } from '../engine/records/records.ts';
import type { Signer } from '../engine/records/signature.ts';
import { mountViews, openStoredView } from '../engine/views.ts';
import type { Feature, OperationSources, ValueWriter } from '../features/feature.ts';
import { createDispatcher } from '../interfaces/dispatcher/dispatcher.ts';
import type { Dispatcher } from '../interfaces/dispatcher/dispatcher-interface.ts';
import { createRequestStore, type RequestStore } from '../interfaces/web/one-time-links.ts';
import type { ValueHandler } from '../keys/values/request.ts';
import { maxSnapshotAge, mentionedUsers, shareHolderIds } from '../setup/config/load.ts';
import { Configuration } from '../setup/config/schema/schema.ts';
import { createFreezeChecks } from '../workflows/freeze/check.ts';
import { Freezes } from '../workflows/freeze/store.ts';
import { createPassGate } from '../workflows/gate/gate.ts';
import { Confirmations, type Recovery } from '../workflows/health/confirmations.ts';
import { createDataChecks } from '../workflows/lost-data/hold.ts';
import { approvedValues } from '../workflows/proposals/approved-values.ts';
import { type ProposalServices, servicesInView } from '../workflows/proposals/services.ts';
import { type RollbackOptions, rollbackOperation } from '../workflows/rollback/rollback.ts';
import { automaticRollback } from '../workflows/rollback/trigger.ts';
import { batchOperation, type Schedule } from '../workflows/rotation/batch/batch.ts';
import { rotationOperations } from '../workflows/rotation/kinds/kinds.ts';
import { staged } from '../workflows/rotation/staged/staged.ts';
import { openGit, type StartOptions, serviceSourceOf } from './connect/adapters.ts';
import { connectFleet, type FleetConnections } from './connect/fleet.ts';
import { openFleet } from './connect/views.ts';
import { type Adapters, createDoctorChecks } from './doctor/checks.ts';
import { featureParts, features, fromFeatures } from './features.ts';
import { createMetrics, type Metrics } from './metrics/metrics.ts';
import { prepareRecords } from './signing-keys.ts';
import { dispatcherWithVaultCli, surfaceWithVaultCli } from './with-vault-cli.ts';

interface AssembleOptions {
  readonly surface: OperationSurface;
  /** Whose keys sign this process's records. Only the bot resumes work that other processes left. */
  readonly signer: Signer;
  /** Answers requests that other bot pods left unanswered. */
  readonly answer?: (request: StoredRequest) => Promise<void>;
  /** Absent in a terminal, and without Slack. */
  readonly slackHealth?: Adapters['slackHealth'];
}

export type Parts = CommandRunner & {
  readonly operations: Operations;
  readonly gitops?: ProposalServices;
  /** The bot's own cluster. */
  readonly kubernetes: KubernetesAdapter;
  /** The ports (Vault, cluster, Git host) for the main KV mount. Its `fleet` gives access to any others. */
  readonly home: View;
  readonly connections: FleetConnections;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  /** Identifies this process as the owner of Leases. */
  readonly owner: string;
  readonly requestStore: RequestStore | undefined;
  /** The handlers for values that users enter on the one-time page, by kind of request. */
  readonly valueHandlers: ReadonlyMap<string, ValueHandler>;
  /** Absent if metrics aren't configured. */
  readonly metrics?: Metrics;
};

export type TerminalRunner = CommandRunner & Pick<Parts, 'home' | 'connections'>;

export interface CommandRunner {
  readonly dispatcher: Dispatcher;
  /**
   * Resolves when the caches are filled. Throws the reason if they can't be, at the latest when the signal is
   * aborted. With `maxSilenceMs`, a terminal's runner also resolves once no object has arrived for that long.
   */
  ready(signal: AbortSignal, maxSilenceMs?: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * Creates everything that a command needs. `surface` is where operations show their progress, such as Slack or a
 * terminal.
 */
export async function assemble(
  options: StartOptions,
  { surface, signer, answer, slackHealth }: AssembleOptions,
): Promise<Parts> {
  const { loaded, log } = options;
  const { configuration } = loaded;
  const { noSigningKey, openRecords } = prepareRecords(options, signer);
  const git = openGit(options);
  const connections = await connectFleet(options);
  connections.start();
  const { home: kubernetes, main: vault } = connections;
  const { clock } = kubernetes;
  const records = openRecords(kubernetes);
  const clusterOf = connections.clusterOf.bind(connections);
  const source = serviceSourceOf(options, { clusterOf, records });
  const { gitops, manifestServices } = fromFeatures(({ services }) => services?.(source));
  const freezes = new Freezes({ records, clock });
  const fleet = openFleet({ loaded, connections, gitHost: git?.gitHost });
  const home = fleet.viewOf(defaultView(fleet));
  const shared = { ...home, ...featureParts, freezes, clock, log, gitops };
  const owner = `${hostname()}-${randomUUID().slice(0, 8)}`;
  const pendingValues = new PendingValues();
  const { kinds, rollback } = operationKinds({
    pendingValues,
    random: randomBytes,
    gitops,
    schedule: scheduleOf(options),
    ownLogin: options.ownLogin,
    rollback: {
      ...restorersOf(options, fleet),
      isAutomatic: configuration.rollback.automatic,
      settings: configuration.limits,
    },
  });
  const metrics = configuration.web?.metrics && createMetrics({ commands, kinds });
  const operations = createOperations({
    ...shared,
    records,
    createFreezeCheck: createFreezeChecks(shared),
    passGate: createPassGate({ ...shared, records }),
    createDataCheck: createDataChecks({ records, clock }),
    surface: surfaceWithVaultCli(surface, connections.productOf),
    kinds,
    rollback,
    owner,
    leaseSeconds: configuration.operations.leaseSeconds,
    takesOver: signer === 'bot',
    wasCtrlC: options.wasCtrlC,
    answer,
    onEnd: metrics?.countOperation,
  });
  const requestStore = createValueRequestStore(options, { records, clock });
  const dispatcher = createDispatcher({
    ...shared,
    commands,
    records,
    operations,
    // Agents get no links to the one-time page. Threat: an agent opens the link and enters a value itself.
    valueRequests: signer === 'agent' ? undefined : requestStore,
    valueFiles: valueFilesOf(options, pendingValues),
    ownCluster: options.own?.topology,
    manifestServices,
    // The doctor's probes need the bot's own credentials.
    inspectors: options.own
      ? []
      : createDoctorChecks(options, {
          fleet: connections,
          vault,
          kubernetes,
          git,
          records,
          kinds,
          slackHealth,
          isBot: signer === 'bot',
        }),
    alerts: configuration.alerts,
    peopleInVault: configuration.vault.people,
    settings: configuration.limits,
    recovery: createRecovery(options, { records, clock }),
    onEnd: metrics?.countCommand,
    noSigningKey,
  });
  const writerIn = (name: ViewName | undefined): ValueWriter => {
    const view = { ...shared, ...openStoredView(fleet, name), gitops: servicesInView(gitops, name) };
    const approved: ValueWriter['approved'] = (call) => approvedValues(view, call);
    return {
      ...view,
      operations,
      records,
      storedView: name,
      approved,
      settings: configuration.limits,
      pendingValues,
    };
  };
  return {
    dispatcher: dispatcherWithVaultCli(dispatcher, connections.productOf),
    metrics,
    operations,
    gitops,
    kubernetes,
    records,
    freezes,
    owner,
    requestStore,
    home,
    connections,
    valueHandlers: new Map(
      Object.entries(valueHandlers).map(([kind, create]): [string, ValueHandler] => [
        kind,
        async (entered, call) => create(writerIn(entered.request.view))(entered, call),
      ]),
    ),
    ready: (signal) => kubernetes.ready(signal),
    async close() {
      await operations.close();
      await Promise.all([connections.close(), git?.close()]);
    },
  };
}

/** Creates the handler of each kind of request on the one-time page. */
export const valueHandlers: NonNullable<Feature['valueHandlers']> = {
  set: handleSetValues,
  ...fromFeatures((feature) => feature.valueHandlers),
};

/** Lists every kind of operation, so that any bot pod can resume any of them, and the rule that starts a rollback. */
export function operationKinds(
  options: OperationSources & {
    readonly schedule?: Schedule | undefined;
    readonly rollback?: Omit<RollbackOptions, 'mention' | 'origins'>;
    readonly ownLogin?: OwnLoginRestore | undefined;
  },
): { readonly kinds: readonly Operation[]; readonly rollback: AutomaticRollback } {
  const { pendingValues, schedule } = options;
  const origins: readonly DeliveringOperation[] = [
    ...rotationOperations,
    revocation,
    batchOperation(options.schedule),
    sync,
    staged,
    setOperation(pendingValues),
    setByHand,
    restoreOperation(options.ownLogin),
    ...features.flatMap(({ operations }) => operations?.(options) ?? []),
  ];
  const policy = { ...noRollback, ...options.rollback, mention: schedule?.mention ?? [], origins };
  return { kinds: [...origins, rollbackOperation(policy)], rollback: automaticRollback(policy) };
}

/** With a configuration file, the user's own token only restores what `undo --own-login` asks for. */
function restorersOf(
  { own, ownLogin }: StartOptions,
  fleet: Fleet,
): Pick<RollbackOptions, 'hasWorker' | 'ownLogin'> {
  // The CLI runs the worker's code itself.
  if (own?.mayWrite !== undefined) return { hasWorker: true, ownLogin };
  return { hasWorker: mountViews(fleet).some(({ worker }) => worker !== undefined) };
}

/** For callers that only read journals. */
const noRollback = { hasWorker: false, isAutomatic: false, settings: Configuration.shape.limits.parse({}) };

function scheduleOf({ loaded: { configuration } }: StartOptions): Schedule | undefined {
  const { alerts } = configuration;
  if (alerts === undefined) return undefined;
  return {
    hours: { ...alerts.autoRotation, zone: alerts.reminders.zone },
    mention: mentionedUsers(configuration).map((id) => ({ id, name: id, surface: 'slack' })),
  };
}

interface RecordParts {
  readonly records: RecordStore;
  /** The API server's clock, because bot pods compare the times that they store. */
  readonly clock: Clock;
}

/**
 * Creates the store for requests to enter values on the one-time page. Returns undefined if no such page is
 * configured. A process that doesn't serve the page, such as the CLI, also gets a store, so that it can create links
 * to the page.
 */
function createValueRequestStore(
  { loaded }: StartOptions,
  { records, clock }: RecordParts,
): RequestStore | undefined {
  const page = loaded.configuration.web?.page;
  return page === undefined
    ? undefined
    : createRequestStore({ records, clock, randomBytes, publicUrl: page.publicUrl });
}

function createRecovery({ loaded }: StartOptions, { records, clock }: RecordParts): Recovery {
  const { configuration } = loaded;
  return {
    confirmations: new Confirmations(records, clock),
    shareHolders: shareHolderIds(configuration).map((id) => ({ id, name: id, surface: 'slack' })),
    maxAgeMs: maxSnapshotAge(configuration),
    docsUrl: configuration.docsUrl,
  };
}

function valueFilesOf(
  { readValueFile, promptForValues }: StartOptions,
  pendingValues: PendingValues,
): ValueFiles | undefined {
  return readValueFile && { read: readValueFile, exists: existsSync, prompt: promptForValues, pendingValues };
}
