/** Decides from the caches whether External Secrets does its work. */

import type { Clock } from '../../core/clock.ts';
import { Namespace, type ObjectName, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import {
  type SyncHealth,
  type SyncOutage,
  type SyncProblem,
  terminationMs,
} from '../../core/ports/sync-health.ts';
import { parseDuration } from '../../core/time.ts';
import type { SecretIndex } from './secret-index.ts';
import { checkedMountOf } from './stores/stores.ts';

/** A Deployment that runs a part of External Secrets. */
export interface OperatorDeployment extends PlainObjectName {
  readonly part: 'controller' | 'webhook';
  readonly desired: number;
  readonly available: number;
  readonly isDeleted?: true;
}

export interface HealthSources {
  readonly index: SecretIndex;
  readonly deployments: () => readonly OperatorDeployment[];
  /** Whether the caches follow the cluster. In an outdated cache, every refresh looks overdue. */
  readonly isCurrent: () => boolean;
  readonly clock: Pick<Clock, 'now'>;
}

/** How late a refresh may be while nothing else syncs either. It allows for a restart of the controller. */
const stalledMs = 90_000;

/** How late a refresh may be while others sync. A busy controller can have a long queue. */
const backlogMs = 15 * 60_000;

/** Only the leader keeps testing the webhook, so another pod's result must expire. */
const webhookResultMs = 60_000;

/** A stored problem needs a Deployment, also if the webhook's was deleted before this process started. No message names it. */
const unseenWebhook: OperatorDeployment = {
  part: 'webhook',
  namespace: Namespace.parse('external-secrets'),
  name: ResourceName.parse('external-secrets-webhook'),
  desired: 0,
  available: 0,
  isDeleted: true,
};

interface Schedule {
  readonly refreshedAt: number;
  /** Infinite if a missing refresh would show nothing. */
  readonly dueAt: number;
}

export class OperatorHealth {
  readonly #sources: HealthSources;
  /** Parsing the times of 10,000 ExternalSecrets for every check would be most of an idle bot's work. */
  readonly #schedules = new WeakMap<SyncedSecret, Schedule>();
  /** By cached list, so that a command on one secret doesn't go through all the others. */
  readonly #overall = new WeakMap<readonly SyncedSecret[], Schedule>();
  /** When the controller was first seen to be down, and the last refresh at that time. */
  #stop: { readonly at: number; readonly lastRefresh: number } | undefined;
  readonly #lastSeen = new Map<OperatorDeployment['part'], OperatorDeployment>();
  readonly #usualReplicas = new Map<string, number>();
  /** `isCallable` is undefined until a dry run has had a clear result. */
  #webhook: { readonly isCallable?: boolean | undefined; readonly testedAt: number } = {
    testedAt: Number.NEGATIVE_INFINITY,
  };

  constructor(sources: HealthSources) {
    this.#sources = sources;
  }

  /** Implements `SecretSync.syncHealth`. */
  read(): readonly SyncHealth[] {
    const { index, isCurrent, clock } = this.#sources;
    if (!isCurrent()) return [];
    const secrets = index.unsorted();
    const { refreshedAt: lastRefresh, dueAt: firstDue } = this.#overall.getOrInsertComputed(secrets, () =>
      this.#combinedSchedule(secrets),
    );
    const now = clock.now();
    const limit = now - (now - lastRefresh > stalledMs ? stalledMs : backlogMs);
    const overdue = firstDue < limit ? secrets.filter((each) => this.#scheduleOf(each).dueAt < limit) : [];
    const outages = this.#outages(secrets, overdue, lastRefresh).filter((each) => each.secrets.length > 0);
    const controllers = this.#deploymentsOf('controller');
    const hasController = controllers.some(({ available }) => available > 0);
    const isBehind = firstDue < now - stalledMs;
    return [
      {
        outages,
        lastRefresh,
        expectsRefresh: Number.isFinite(firstDue),
        isBehind,
        hasController,
        isWebhookInDoubt: secrets.length > 0 && this.#webhook.isCallable !== true,
        controllers: controllers.map((each) => ({ ...each, usualReplicas: this.#usualReplicasOf(each) })),
      },
    ];
  }

  /** The last refresh of any ExternalSecret, and the first that is due. */
  #combinedSchedule(secrets: readonly SyncedSecret[]): Schedule {
    let [refreshedAt, dueAt] = [0, Number.POSITIVE_INFINITY];
    for (const secret of secrets) {
      const own = this.#scheduleOf(secret);
      refreshedAt = Math.max(refreshedAt, own.refreshedAt);
      dueAt = Math.min(dueAt, own.dueAt);
    }
    return { refreshedAt, dueAt };
  }

  #usualReplicasOf({ namespace, name, desired }: OperatorDeployment): number | undefined {
    const key = `${namespace}/${name}`;
    if (desired > 0) this.#usualReplicas.set(key, desired);
    return this.#usualReplicas.get(key);
  }

  /** If all Deployments of a part have been deleted, returns the last one that this process saw, without pods. */
  #deploymentsOf(part: OperatorDeployment['part']): readonly OperatorDeployment[] {
    const found = this.#sources.deployments().filter((each) => each.part === part);
    const last = found[0] ?? this.#lastSeen.get(part);
    if (last === undefined) return [];
    this.#lastSeen.set(part, last);
    return found.length > 0 ? found : [{ ...last, desired: 0, available: 0, isDeleted: true }];
  }

  /** Implements `SecretSync.testWebhook`. If the bot has seen no webhook Deployment, it stops once a dry run has passed. */
  async testWebhook(
    maxAgeMs: number,
    test: (secret: ObjectName) => Promise<boolean | undefined>,
  ): Promise<void> {
    const { index, clock } = this.#sources;
    const { isCallable, testedAt } = this.#webhook;
    if (isCallable !== false && Math.abs(clock.now() - testedAt) < maxAgeMs) return;
    const [secret] = index.sample(1);
    if (secret === undefined || (isCallable && this.#deploymentsOf('webhook').length === 0)) return;
    this.#webhook = { isCallable: (await test(secret.name)) ?? isCallable, testedAt: clock.now() };
  }

  #webhookProblem(webhooks: readonly OperatorDeployment[]): SyncProblem | undefined {
    // A webhook that is scaled to zero may have been turned off together with its configuration. The dry run tells.
    const wanted = webhooks.filter(({ desired }) => desired > 0);
    const stopped = firstIfAllDown(wanted);
    if (stopped !== undefined) return { code: 'webhook-down', deployment: stopped };
    const { isCallable, testedAt } = this.#webhook;
    const first = wanted[0] ?? webhooks[0] ?? unseenWebhook;
    if (isCallable !== false || this.#sources.clock.now() - testedAt > webhookResultMs) return undefined;
    return { code: wanted.length > 0 ? 'webhook-failing' : 'webhook-down', deployment: nameOf(first) };
  }

  #outages(
    secrets: readonly SyncedSecret[],
    overdue: readonly SyncedSecret[],
    lastRefresh: number,
  ): readonly SyncOutage[] {
    const { index } = this.#sources;
    const controller = this.#deploymentsOf('controller');
    const stopped = this.#stoppedController(controller, lastRefresh);
    if (stopped !== undefined)
      return [{ problem: { code: 'controller-down', deployment: stopped }, secrets }];
    const webhookProblem = this.#webhookProblem(this.#deploymentsOf('webhook'));
    const running = controller.find(({ available }) => available > 0);
    return [
      { problem: { code: 'overdue', ...(running && { deployment: nameOf(running) }) }, secrets: overdue },
      ...index.failingStores().map(({ store: summary, users }): SyncOutage => {
        const { kind, namespace, name, login = { method: 'other' } } = summary;
        const checkedMount = checkedMountOf(summary);
        const store = { kind, name, ...(namespace && { namespace }) };
        return {
          problem: { code: 'store-not-ready', store, login, ...(checkedMount && { checkedMount }) },
          secrets: users,
        };
      }),
      ...(webhookProblem ? [{ problem: webhookProblem, secrets }] : []),
    ];
  }

  /** A refresh long after the last pod has gone shows that another controller, which the bot can't find, does the work. */
  #stoppedController(
    controllers: readonly OperatorDeployment[],
    lastRefresh: number,
  ): NamedDeployment | undefined {
    const stopped = firstIfAllDown(controllers);
    const stop = stopped && (this.#stop ?? { at: this.#sources.clock.now(), lastRefresh });
    this.#stop = stop;
    // The controller's clock may be ahead, so the refresh must also be a new one.
    return stop && lastRefresh > Math.max(stop.at + terminationMs, stop.lastRefresh) ? undefined : stopped;
  }

  #scheduleOf(secret: SyncedSecret): Schedule {
    const known = this.#schedules.get(secret);
    if (known !== undefined) return known;
    const refreshedAt = Date.parse(secret.refreshTime ?? '') || 0;
    const intervalMs =
      refreshedAt > 0 && refreshesOnSchedule(secret) ? parseDuration(secret.refreshInterval) : 0;
    const schedule = { refreshedAt, dueAt: intervalMs > 0 ? refreshedAt + intervalMs : firstDueAt(secret) };
    this.#schedules.set(secret, schedule);
    return schedule;
  }
}

/** An ExternalSecret without a status is due from its creation, which shows a controller that has never run. */
function firstDueAt({ ready, refreshTime, syncsSince, hasSyncWindows }: SyncedSecret): number {
  const isUntouched = ready.status === 'Unknown' && refreshTime === undefined && !hasSyncWindows;
  return (isUntouched ? syncsSince : undefined) ?? Number.POSITIVE_INFINITY;
}

/** A failing ExternalSecret keeps its `refreshTime`, and is reported as failing. */
function refreshesOnSchedule({ ready, refreshPolicy, hasSyncWindows, updateBlocker }: SyncedSecret): boolean {
  const isSynced = ready.status === 'True' && ready.reason === 'SecretSynced';
  return isSynced && refreshPolicy === 'Periodic' && !hasSyncWindows && updateBlocker === undefined;
}

type NamedDeployment = ReturnType<typeof nameOf>;

function firstIfAllDown(deployments: readonly OperatorDeployment[]): NamedDeployment | undefined {
  const [first] = deployments.toSorted((a, b) => b.desired - a.desired);
  return first !== undefined && deployments.every(({ available }) => available === 0)
    ? nameOf(first)
    : undefined;
}

function nameOf({ namespace, name, desired, isDeleted }: OperatorDeployment) {
  return { namespace, name, isScaledDown: desired === 0, ...(isDeleted && { isDeleted }) };
}
