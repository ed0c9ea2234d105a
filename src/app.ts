import { randomBytes, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { commands } from '../commands/index.ts';
import { access } from './access/access.ts';
import { renew } from './certificates/renew.ts';
import { createWebhookReceiver } from './clients/git/webhooks.ts';
import type { VaultAdapter } from './clients/vault/connect.ts';
import { maxSnapshotAge, shareHolderIds } from './config/load.ts';
import type { StartOptions } from './connect.ts';
import {
  createGitOps,
  findMissingTerminalKey,
  keylessRecordStore,
  openGit,
  openKubernetes,
  openVault,
  readSigningKeys,
} from './connect.ts';
import type { Clock } from './core/call.ts';
import { ChatelaineError, describeUnknown, isKnownError } from './core/errors.ts';
import type { Dispatcher } from './dispatcher/command.ts';
import { createDispatcher } from './dispatcher/dispatcher.ts';
import { createInspectors } from './doctor.ts';
import type { Operation, Operations } from './engine/operation.ts';
import { createOperations } from './engine/operations.ts';
import type { Signer, TerminalSigner } from './engine/record-signature.ts';
import { RecordStore } from './engine/records.ts';
import { createGates, Freezes } from './freeze/freeze.ts';
import type { KubernetesAdapter } from './integrations/connect.ts';
import type { Metrics, ReplicaState } from './metrics.ts';
import { createMetrics } from './metrics.ts';
import { permissionsFrom } from './permissions/check-permission.ts';
import type { GitHost } from './ports/git-host.ts';
import type { OperationSurface, StoredRequest } from './ports/surface.ts';
import type { ApplyOptions } from './proposals/apply.ts';
import { applyOperation } from './proposals/apply.ts';
import { bootstrapValueHandler } from './proposals/bootstrap-values.ts';
import { approvedValues, createFirstValueCheck } from './proposals/first-values.ts';
import { proposeOperation } from './proposals/propose.ts';
import type { ProposalServices } from './proposals/services.ts';
import { requestCheck } from './proposals/stored-proposals.ts';
import { Confirmations } from './recovery/confirmations.ts';
import type { Recovery } from './recovery/readiness.ts';
import { snapshot } from './recovery/snapshot.ts';
import { rotateBatch } from './rotation/batch.ts';
import { switchDualLogin } from './rotation/dual-login.ts';
import { rotateDynamicRole } from './rotation/dynamic-role.ts';
import { rotate } from './rotation/kv.ts';
import { rotateStaticRole } from './rotation/static-role.ts';
import { handleSetValues, setByHand, setOperation } from './secrets/set.ts';
import { sync } from './secrets/sync.ts';
import type { ValueHandler } from './secrets/value-request.ts';
import { PendingValues } from './secrets/value-request.ts';
import { slackCardsOnly } from './slack/card-surface.ts';
import type { SlackAdapter } from './slack/connect.ts';
import { connectSlack } from './slack/connect.ts';
import { startConfiguredWatch } from './watch.ts';
import type { ServedText } from './web/monitoring.ts';
import { serveMetrics } from './web/monitoring.ts';
import type { RequestStore } from './web/one-time-links.ts';
import { createRequestStore } from './web/one-time-links.ts';
import type { ServedPage } from './web/page.ts';
import { servePage } from './web/page.ts';
import type { ServedWebhooks } from './web/webhook.ts';
import { serveWebhooks } from './web/webhook.ts';

export interface Bot {
  /** Why it isn't ready; empty if it is. */
  problems(): readonly string[];
  /** Stops receiving, finishes running work or hands it over, and closes all connections. Never throws. */
  close(): Promise<void>;
}

/**
 * Starts the bot: it answers Slack, and resumes work that other replicas left. Throws config-invalid, slack-refused.
 */
export async function startBot(options: StartOptions): Promise<Bot> {
  const slack = connectToSlack(options);
  const parts = await assemble(options, {
    surface: slackCardsOnly(slack.surface),
    signer: 'bot',
    answer: (request) => slack.answer(request),
    connectionCount: () => slack.health().connections,
  });
  const shared = { ...options, clock: parts.kubernetes.clock };
  // Started before Slack is connected: alerts from that time are posted late, with their real times.
  const watch = startConfiguredWatch(shared, parts, {
    threads: slack.surface,
    checkMember: (user) => slack.checkMember(user),
    cards: slackCardsOnly(slack.surface),
    refreshHomes: (call) => slack.refreshHomes(call),
  });
  const problems = (): readonly string[] => [
    ...parts.kubernetes.cluster.health().problems,
    ...slack.health().problems,
    ...(slack.health().connections === 0 ? ['no connection to Slack'] : []),
    ...watch.problems(),
  ];
  let page: ServedPage | undefined;
  let webhooks: ServedWebhooks | undefined;
  let servedMetrics: ServedText | undefined;
  try {
    servedMetrics = await startMetrics(options, parts.metrics, () => ({
      isReady: problems().length === 0,
      isLeader: watch.role() === 'leader',
      slackConnections: slack.health().connections,
      readings: watch.readings(),
    }));
    page = await startPage(shared, parts);
    webhooks = await startWebhook(shared, parts.gitops);
    await slack.start(parts.dispatcher);
  } catch (error) {
    await Promise.all([page?.close(), webhooks?.close(), servedMetrics?.close()]);
    await watch.close();
    await parts.close();
    await slack.close();
    throw error;
  }
  return {
    problems,
    async close() {
      await webhooks?.close();
      await watch.close();
      await slack.close();
      await page?.close();
      await parts.close();
      await servedMetrics?.close();
    },
  };
}

function connectToSlack({ loaded, clock, log }: StartOptions): SlackAdapter {
  const { slack } = loaded.configuration;
  if (slack === undefined) {
    throw new ChatelaineError({
      code: 'config-invalid',
      doing: 'starting the bot',
      wrong: 'the configuration has no section slack',
      state: 'Chatelaine did not start.',
      next: 'Add it, or say which command to run here: secret list, for example.',
    });
  }
  const token = (source: typeof slack.appToken): string =>
    source === undefined ? '' : loaded.secret(source)();
  return connectSlack({
    mode:
      slack.mode === 'socket'
        ? { mode: 'socket', appToken: token(slack.appToken) }
        : {
            mode: 'http',
            signingSecret: token(slack.signingSecret),
            port: slack.port,
            path: '/slack/events',
          },
    botToken: token(slack.botToken),
    commands: { [slack.commands.secret]: 'secret', [slack.commands.vault]: 'vault' },
    editsPerMinute: slack.editsPerMinute,
    clock,
    log,
    slackApiUrl: slack.apiUrl,
  });
}

interface AssembleOptions {
  readonly surface: OperationSurface;
  /** Whose keys sign its work. Only the bot goes on with what other replicas left. */
  readonly signer: Signer;
  /** Answers requests that they left. */
  readonly answer?: (request: StoredRequest) => Promise<void>;
  /** Number of open connections to Slack. Absent in a terminal. */
  readonly connectionCount?: () => number;
}

type Parts = CommandRunner & {
  readonly operations: Operations;
  readonly gitops?: ProposalServices;
  readonly gitHost?: GitHost;
  readonly kubernetes: KubernetesAdapter;
  readonly vault: VaultAdapter;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  /** Identifies this process among the replicas. */
  readonly holder: string;
  readonly requestStore: RequestStore | undefined;
  /** By kind of request: what receives the values that people enter. */
  readonly valueHandlers: ReadonlyMap<string, ValueHandler>;
  /** Absent if nobody reads them. */
  readonly metrics?: Metrics;
};

export interface CommandRunner {
  readonly dispatcher: Dispatcher;
  /**
   * Resolves when the caches are filled. Throws the reason if they can't be, at the latest when the signal is
   * aborted.
   */
  ready(signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** Creates everything that a command needs, with one surface for its cards. */
async function assemble(
  options: StartOptions,
  { surface, signer, answer, connectionCount }: AssembleOptions,
): Promise<Parts> {
  const { loaded, log } = options;
  const { configuration } = loaded;
  const noSigningKey = findMissingTerminalKey(loaded, signer);
  const keys = noSigningKey ?? readSigningKeys(loaded, signer);
  const vault = openVault(options);
  const git = openGit(options);
  const kubernetes = await openKubernetes(options);
  vault.start();
  const { cluster, secretSync, workloads, databases, snapshots, deployer, certificates, clock } = kubernetes;
  const permissions = permissionsFrom(loaded.grants, secretSync);
  const records = isKnownError(keys)
    ? keylessRecordStore(keys, { clock, log })
    : new RecordStore({ leases: kubernetes.leases, clock, log, keys });
  const gitops = createGitOps(options, { git, kubernetes, records });
  const freezes = new Freezes({ records, clock });
  const shared = {
    vault: vault.vault,
    cluster,
    secretSync,
    workloads,
    databases,
    snapshots,
    deployer,
    certificates,
    gitHost: git?.gitHost,
    permissions,
    freezes,
    clock,
    log,
    gitops,
  };
  const holder = `${hostname()}-${randomUUID().slice(0, 8)}`;
  const pendingValues = new PendingValues();
  const kinds = operationKinds({ pendingValues, random: randomBytes, gitops });
  const metrics = configuration.web?.metrics && createMetrics({ commands, kinds });
  const operations = createOperations({
    ...shared,
    records,
    createGate: createGates(shared),
    surface,
    kinds,
    holder,
    leaseSeconds: configuration.operations.leaseSeconds,
    takesOver: signer === 'bot',
    answer,
    onEnd: metrics?.countOperation,
  });
  const requestStore = createStore(options, { records, clock });
  const dispatcher = createDispatcher({
    ...shared,
    commands,
    records,
    operations,
    // Threat: an agent that is shown the link to the one-time page, and enters a value itself.
    valueRequests: signer === 'agent' ? undefined : requestStore,
    inspectors: createInspectors(options, {
      vault,
      kubernetes,
      git,
      records,
      kinds,
      connectionCount,
    }),
    peopleInVault: configuration.vault.people,
    settings: configuration.limits,
    recovery: createRecovery(options, { records, clock }),
    onEnd: metrics?.countCommand,
    noSigningKey,
  });
  return {
    dispatcher,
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
    valueHandlers: new Map([
      [
        'set',
        handleSetValues({
          ...shared,
          approved: (call) => approvedValues(shared, call),
          assertApproved: createFirstValueCheck(gitops),
          settings: configuration.limits,
          operations,
          pendingValues: pendingValues,
        }),
      ],
      ['new', bootstrapValueHandler({ ...shared, operations })],
    ]),
    ready: (signal) => kubernetes.ready(signal),
    async close() {
      await operations.close();
      await Promise.all([vault.close(), kubernetes.close(), git?.close()]);
    },
  };
}

/** Every kind of operation, so that another replica can resume it. */
export function operationKinds(
  options: ApplyOptions & { readonly pendingValues: PendingValues },
): readonly Operation[] {
  const { pendingValues, gitops } = options;
  return [
    rotate,
    rotateBatch,
    rotateStaticRole,
    rotateDynamicRole,
    switchDualLogin,
    renew,
    sync,
    setOperation(pendingValues),
    setByHand,
    snapshot,
    access,
    proposeOperation(gitops),
    applyOperation(options),
  ];
}

interface RecordParts {
  readonly records: RecordStore;
  /** The API server's: replicas compare what they store. */
  readonly clock: Clock;
}

/**
 * Undefined if no one-time page is configured. A process that doesn't serve the page can create requests for it, too.
 */
function createStore({ loaded }: StartOptions, { records, clock }: RecordParts): RequestStore | undefined {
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

async function startPage(
  { loaded, clock, log }: StartOptions,
  parts: Parts,
): Promise<ServedPage | undefined> {
  const page = loaded.configuration.web?.page;
  if (page === undefined || parts.requestStore === undefined) return undefined;
  return servePage({ ...page, store: parts.requestStore, handlers: parts.valueHandlers, clock, log });
}

/** Throws config-invalid if the port is taken. */
async function startMetrics(
  { loaded }: StartOptions,
  metrics: Metrics | undefined,
  state: () => ReplicaState,
): Promise<ServedText | undefined> {
  const port = loaded.configuration.web?.metrics?.port;
  if (port === undefined || metrics === undefined) return undefined;
  return serveMetrics(port, () => metrics.read(state()));
}

const checkRequestTimeoutMs = 10_000;

/**
 * Serves the Git host's webhook, if one is configured. The proposals that it reports are checked soon, whichever
 * replica is the leader. Throws config-invalid.
 */
export async function startWebhook(
  { loaded, clock, log }: StartOptions,
  gitops: Pick<ProposalServices, 'proposals'> | undefined,
): Promise<ServedWebhooks | undefined> {
  const { git } = loaded.configuration;
  if (git?.webhook === undefined || gitops === undefined) return undefined;
  const { port, secret } = git.webhook;
  const receiver = createWebhookReceiver({
    host: git.host,
    repository: git.repository,
    secret: loaded.secret(secret),
    clock,
    log,
    onProposal(number) {
      const call = { signal: AbortSignal.timeout(checkRequestTimeoutMs), requestId: 'webhook' };
      requestCheck(gitops.proposals, number, clock, call).catch((error: unknown) => {
        log.warn({ reason: describeUnknown(error) }, 'webhook not processed: the proposal is polled');
      });
    },
  });
  return serveWebhooks(port, receiver);
}

/** For terminals and agents. They run their own operations, and leave those of others to the replicas. */
export function startTerminal(
  options: StartOptions,
  surface: OperationSurface,
  signer: TerminalSigner = 'terminal',
): Promise<CommandRunner> {
  return assemble(options, { surface, signer });
}

/** The same as in package.json, which a test checks: the bundle has no package.json beside it. */
export const version = '0.1.0';
