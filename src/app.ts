/** Starts the bot, or the part of it that a terminal needs. */

import { createWebhookReceiver } from './adapters/clients/git/webhooks.ts';
import { assemble, type Parts, type TerminalRunner } from './app/assemble.ts';
import { awaitCaches } from './app/await-caches.ts';
import type { StartOptions } from './app/connect/adapters.ts';
import { connectMessaging } from './app/connect/messaging.ts';
import type { Metrics, ReplicaState } from './app/metrics/metrics.ts';
import { startConfiguredWatch } from './app/watchers/tasks.ts';
import { surfaceWithVaultCli } from './app/with-vault-cli.ts';
import { timeoutSignal } from './core/async/timer.ts';
import { describeUnknown } from './core/errors.ts';
import type { OperationSurface } from './core/ports/surface.ts';
import type { TerminalSigner } from './engine/records/signature.ts';
import { type ServedText, serveMetrics } from './interfaces/web/monitoring.ts';
import { type ServedPage, servePage } from './interfaces/web/page.ts';
import { type ServedWebhooks, serveWebhooks } from './interfaces/web/webhook.ts';
import { clusterAvailability } from './workflows/health/clusters.ts';
import type { ProposalServices } from './workflows/proposals/services.ts';
import { requestCheck } from './workflows/proposals/stored-proposals.ts';

export interface Bot {
  /**
   * Whether the caches are synced and, unless there is an Alertmanager, Slack is connected. No other problem counts,
   * because an unready pod gets no requests for the one-time page.
   */
  isReady(): boolean;
  /** Everything that is wrong, including the reasons why the bot isn't ready. */
  problems(): readonly string[];
  /**
   * Stops receiving requests, finishes running work or hands it over to another bot pod, and closes all connections.
   * Never throws.
   */
  close(): Promise<void>;
}

/**
 * Starts the bot, which sends alerts, answers Slack and resumes work that other bot pods left. Throws config-invalid,
 * slack-refused.
 */
export async function startBot(options: StartOptions): Promise<Bot> {
  const messaging = connectMessaging(options);
  const { slack, hasSlackAlerts } = messaging;
  const parts = await assemble(options, {
    surface: messaging.forAnyWork(options.loaded.configuration.alerts?.channel),
    signer: 'bot',
    answer: slack && ((request) => slack.answer(request)),
    slackHealth: slack && (() => slack.health()),
  });
  const shared = { ...options, clock: parts.kubernetes.clock };
  // The watchers start before Slack is connected. Alerts from that period are posted late, with their real times.
  const watch = startConfiguredWatch(shared, parts, {
    ...messaging,
    threads: surfaceWithVaultCli(messaging.surface, parts.connections.productOf),
    cards: surfaceWithVaultCli(messaging.forAnyWork(), parts.connections.productOf),
    refreshHomes: async (call) => slack?.refreshHomes(call),
  });
  const isReady = (): boolean =>
    parts.kubernetes.cluster.health().problems.length === 0 && messaging.isReady();
  const problems = (): readonly string[] => [
    ...parts.kubernetes.cluster.health().problems,
    ...messaging.problems(),
    ...watch.problems(),
  ];
  let page: ServedPage | undefined;
  let webhooks: ServedWebhooks | undefined;
  let servedMetrics: ServedText | undefined;
  try {
    servedMetrics = await startMetrics(options, parts.metrics, () => ({
      isReady: isReady(),
      isLeader: watch.role() === 'leader',
      slackConnections: slack?.health().connections,
      isSlackTokenRejected: slack?.health().isTokenRejected,
      hasSlackAlerts,
      readings: watch.readings(),
      clusters: clusterAvailability(parts.home.fleet),
    }));
    page = await startPage(shared, parts);
    webhooks = await startWebhook(shared, parts.gitops);
    await slack?.start(parts.dispatcher);
  } catch (error) {
    await Promise.all([page?.close(), webhooks?.close(), servedMetrics?.close()]);
    await watch.close();
    await parts.close();
    await slack?.close();
    throw error;
  }
  return {
    isReady,
    problems,
    async close() {
      await webhooks?.close();
      await watch.close();
      await slack?.close();
      await page?.close();
      await parts.close();
      await servedMetrics?.close();
    },
  };
}

async function startPage(
  { loaded, clock, log }: StartOptions,
  parts: Parts,
): Promise<ServedPage | undefined> {
  const page = loaded.configuration.web?.page;
  if (page === undefined || parts.requestStore === undefined) return undefined;
  const commandNames = loaded.configuration.slack?.commands;
  return servePage({
    ...page,
    store: parts.requestStore,
    handlers: parts.valueHandlers,
    commandNames,
    vaultProduct: parts.connections.productOf,
    clock,
    log,
  });
}

/** Starts the Prometheus metrics server, if one is configured. Throws config-invalid if the port is taken. */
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
 * Serves the Git host's webhook, if one is configured. When an event names one of the bot's pull requests, this pod
 * stores a request to check that pull request, so the leader finds the request even if another pod received the
 * event. Throws config-invalid.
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
      const call = { signal: timeoutSignal(checkRequestTimeoutMs), requestId: 'webhook' };
      requestCheck(gitops.proposals, number, clock, call).catch((error: unknown) => {
        log.warn(
          { reason: describeUnknown(error) },
          'webhook not processed: the pull request will be polled instead',
        );
      });
    },
  });
  return serveWebhooks(port, receiver);
}

/**
 * Starts a command runner for a terminal or an agent. It runs its own operations, and leaves other operations to the
 * bot.
 */
export async function startTerminal(
  options: StartOptions,
  surface: OperationSurface,
  signer: TerminalSigner = 'terminal',
): Promise<TerminalRunner> {
  const parts = await assemble(options, { surface, signer });
  return {
    ...parts,
    ready(signal, maxSilenceMs) {
      const others = parts.home.fleet.mounts.flatMap((mount) =>
        mount.clusters.map((name) => parts.connections.clusterOf(name, mount).cluster),
      );
      const waiting = { clock: options.clock, call: { signal }, isPersonal: options.own !== undefined };
      return awaitCaches(waiting, parts.kubernetes.cluster, others, maxSilenceMs);
    },
  };
}
