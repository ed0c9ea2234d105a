/** Wires the adapters, the engine and the dispatcher together, for the bot and for the CLI. */

import { randomBytes, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { commands } from '../../commands/index.ts';
import type { VaultAdapter } from '../adapters/clients/vault/connect.ts';
import type { KubernetesAdapter } from '../adapters/cluster/connect.ts';
import type { DeliveringOperation } from '../changes/delivery/deliveries.ts';
import type { PageOptions } from '../changes/entry/page.ts';
import type { ValueFiles } from '../changes/entry/terminal.ts';
import { restoreOperation } from '../changes/operations/restore/restore.ts';
import type { OwnLoginRestore } from '../changes/operations/restore/write.ts';
import { revocation } from '../changes/operations/revocation/revocation.ts';
import { setByHand } from '../changes/operations/set/by-hand.ts';
import { handleSetValues, setOperation } from '../changes/operations/set/set.ts';
import { sync } from '../changes/operations/sync/sync.ts';
import { PendingValues } from '../changes/write/pending-values.ts';
import type { Clock } from '../core/clock.ts';
import { defaultView } from '../core/ports/fleet.ts';
import type { GitHost } from '../core/ports/git-host.ts';
import type { OperationSurface, StoredRequest } from '../core/ports/surface.ts';
import type {
  AutomaticRollback,
  Fleet,
  Operation,
  Operations,
  RequestContext,
  View,
} from '../engine/operation.ts';
import { createOperations } from '../engine/operations.ts';
import type { RecordStore } from '../engine/records/records.ts';
import type { Signer } from '../engine/records/signature.ts';
import { mountViews, openStoredView } from '../engine/views.ts';
import { access } from '../features/access/access.ts';
import { renew } from '../features/certificates/renew/renew.ts';
import { moveIn } from '../features/first-values/move-in/operation.ts';
import { firstValuesOperation } from '../features/first-values/write/operation.ts';
import { handleFirstValues } from '../features/first-values/write/start.ts';
import { firstValuesType } from '../features/first-values/write/state.ts';
import { createFreezeChecks } from '../features/freeze/check.ts';
import { Freezes } from '../features/freeze/store.ts';
import { createPassGate } from '../features/gate/gate.ts';
import { createDataChecks } from '../features/incidents/data/hold.ts';
import { type ApplyOptions, applyOperation } from '../features/proposals/apply/apply.ts';
import { approvedValues } from '../features/proposals/first-values.ts';
import { bootstrapValueHandler } from '../features/proposals/plan/bootstrap-values.ts';
import { proposeOperation } from '../features/proposals/propose/propose.ts';
import { type ProposalServices, servicesInView } from '../features/proposals/services.ts';
import { Confirmations } from '../features/recovery/confirmations.ts';
import type { Recovery } from '../features/recovery/readiness.ts';
import { takeSnapshot } from '../features/recovery/snapshot/snapshot.ts';
import { type RollbackOptions, rollbackOperation } from '../features/rollback/rollback.ts';
import { automaticRollback } from '../features/rollback/trigger.ts';
import { batchOperation, type Schedule } from '../features/rotation/batch/batch.ts';
import { rotationOperations } from '../features/rotation/kinds/kinds.ts';
import { staged } from '../features/rotation/staged/staged.ts';
import { createDispatcher } from '../interfaces/dispatcher/dispatcher.ts';
import type { Dispatcher } from '../interfaces/dispatcher/dispatcher-interface.ts';
import { createRequestStore, type RequestStore } from '../interfaces/web/one-time-links.ts';
import type { ValueHandler } from '../keys/values/request.ts';
import { maxSnapshotAge, mentionedUsers, shareHolderIds } from '../setup/config/load.ts';
import { Configuration } from '../setup/config/schema/schema.ts';
import {
  createManifestServices,
  createProposalServices,
  openGit,
  type StartOptions,
} from './connect/adapters.ts';
import { connectFleet, type FleetConnections } from './connect/fleet.ts';
import { openFleet } from './connect/views.ts';
import { createDoctorChecks } from './doctor/checks.ts';
import { createMetrics, type Metrics } from './metrics/metrics.ts';
import { prepareRecords } from './signing-keys.ts';
import { dispatcherWithVaultCli, surfaceWithVaultCli } from './with-vault-cli.ts';

interface AssembleOptions {
  readonly surface: OperationSurface;
  /** Whose keys sign this process's records. Only the bot resumes work that other processes left. */
  readonly signer: Signer;
  /** Answers requests that other bot pods left unanswered. */
  readonly answer?: (request: StoredRequest) => Promise<void>;
  /** Number of open connections to Slack. Absent in a terminal. */
  readonly connectionCount?: () => number;
}

export type Parts = CommandRunner & {
  readonly operations: Operations;
  readonly gitops?: ProposalServices;
  readonly gitHost?: GitHost;
  /** The bot's own cluster. */
  readonly kubernetes: KubernetesAdapter;
  /** The main Vault. */
  readonly vault: VaultAdapter;
  /** The ports (Vault, cluster, Git host) for the main KV mount. Its `fleet` gives access to any others. */
  readonly home: View;
  readonly connections: FleetConnections;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  /** Identifies this process as the holder of Leases. */
  readonly holder: string;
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
   * aborted.
   */
  ready(signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/**
 * Creates everything that a command needs. `surface` is where operations show their progress, such as Slack or a
 * terminal.
 */
export async function assemble(
  options: StartOptions,
  { surface, signer, answer, connectionCount }: AssembleOptions,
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
  const gitops = createProposalServices(options, { git, clusterOf, records });
  const freezes = new Freezes({ records, clock });
  const fleet = openFleet({ loaded, connections, gitHost: git?.gitHost });
  const home = fleet.viewOf(defaultView(fleet));
  const shared = { ...home, freezes, clock, log, gitops };
  const holder = `${hostname()}-${randomUUID().slice(0, 8)}`;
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
    passGate: createPassGate({ records, gitops }),
    createDataCheck: createDataChecks({ records, clock }),
    surface: surfaceWithVaultCli(surface, connections.productOf),
    kinds,
    rollback,
    holder,
    leaseSeconds: configuration.operations.leaseSeconds,
    takesOver: signer === 'bot',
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
    discover: options.own?.discover,
    manifestServices: (view) => createManifestServices(configuration, clusterOf, view),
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
          connectionCount,
        }),
    alerts: configuration.alerts,
    peopleInVault: configuration.vault.people,
    settings: configuration.limits,
    recovery: createRecovery(options, { records, clock }),
    onEnd: metrics?.countCommand,
    noSigningKey,
  });
  /**
   * Wraps a handler for the values that a user entered on the one-time page, so that it works with the Vault, mount
   * and cluster (the "view") that were stored with the request for those values.
   */
  const inStoredView =
    (
      create: (view: typeof shared & Pick<RequestContext, 'operations' | 'storedView'>) => ValueHandler,
    ): ValueHandler =>
    async (entered, call) => {
      const { view: name } = entered.request;
      const view = {
        ...shared,
        ...openStoredView(fleet, name),
        gitops: servicesInView(gitops, name),
        operations,
        storedView: name,
      };
      return create(view)(entered, call);
    };
  const writerIn = (
    view: typeof shared & Pick<RequestContext, 'operations' | 'storedView'>,
  ): PageOptions => ({
    ...view,
    approved: (call) => approvedValues(view, call),
    settings: configuration.limits,
    pendingValues,
  });
  return {
    dispatcher: dispatcherWithVaultCli(dispatcher, connections.productOf),
    metrics,
    operations,
    gitops,
    gitHost: git?.gitHost,
    kubernetes,
    vault,
    records,
    freezes,
    holder,
    requestStore,
    home,
    connections,
    valueHandlers: new Map([
      ['set', inStoredView((view) => handleSetValues(writerIn(view)))],
      [firstValuesType.kind, inStoredView((view) => handleFirstValues({ ...writerIn(view), records }))],
      ['new', inStoredView(bootstrapValueHandler)],
    ]),
    ready: (signal) => kubernetes.ready(signal),
    async close() {
      await operations.close();
      await Promise.all([connections.close(), git?.close()]);
    },
  };
}

/** Lists every kind of operation, so that any bot pod can resume any of them, and the rule that starts a rollback. */
export function operationKinds(
  options: ApplyOptions & {
    readonly pendingValues: PendingValues;
    readonly schedule?: Schedule | undefined;
    readonly rollback?: Omit<RollbackOptions, 'mention' | 'origins'>;
    readonly ownLogin?: OwnLoginRestore | undefined;
  },
): { readonly kinds: readonly Operation[]; readonly rollback: AutomaticRollback } {
  const { pendingValues, gitops, schedule } = options;
  const origins: readonly DeliveringOperation[] = [
    ...rotationOperations,
    revocation,
    batchOperation(options.schedule),
    renew,
    sync,
    staged,
    setOperation(pendingValues),
    setByHand,
    firstValuesOperation(options),
    moveIn,
    restoreOperation(options.ownLogin),
    takeSnapshot,
    access,
    proposeOperation(gitops),
    applyOperation(options),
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
  return readValueFile && { read: readValueFile, prompt: promptForValues, pendingValues };
}
