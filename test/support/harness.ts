/** A test harness that runs the real commands against in-memory fakes. */

import { randomBytes } from 'node:crypto';
import { commands } from '../../commands/index.ts';
import { operationKinds, valueHandlers } from '../../src/app/assemble.ts';
import { featureParts } from '../../src/app/features.ts';
import type { DeliveringOperation } from '../../src/changes/delivery/deliveries.ts';
import type { OwnLoginRestore } from '../../src/changes/operations/restore/write.ts';
import { PendingValues } from '../../src/changes/write/pending-values.ts';
import type { BotCommand } from '../../src/core/cards/bot-command.ts';
import type { Card, CommandReply } from '../../src/core/cards/card.ts';
import type { Log, LogFields } from '../../src/core/log.ts';
import type { Actor, RoleName } from '../../src/core/names/names.ts';
import type { DoctorCheck } from '../../src/core/ports/doctor.ts';
import type { GitHost } from '../../src/core/ports/git-host.ts';
import type { WorkerWithIssuers } from '../../src/core/ports/issuers.ts';
import type { Snapshots } from '../../src/core/ports/snapshots.ts';
import type { OperationSurface } from '../../src/core/ports/surface.ts';
import type { Random } from '../../src/core/secret-value.ts';
import type { Settings, View } from '../../src/engine/operation.ts';
import type { RunningOperations } from '../../src/engine/operations.ts';
import { permissionsFrom } from '../../src/engine/permissions/check-permission.ts';
import { type Grant, type Permission, permissionNames } from '../../src/engine/permissions/permissions.ts';
import type { RecordStore } from '../../src/engine/records/records.ts';
import type { Command } from '../../src/interfaces/dispatcher/command.ts';
import { createDispatcher } from '../../src/interfaces/dispatcher/dispatcher.ts';
import type { Dispatcher, ParseResult } from '../../src/interfaces/dispatcher/dispatcher-interface.ts';
import { renderCard } from '../../src/interfaces/terminal/render-card.ts';
import { createRequestStore, type RequestStore } from '../../src/interfaces/web/one-time-links.ts';
import type { ValueHandler } from '../../src/keys/values/request.ts';
import type { Freezes } from '../../src/workflows/freeze/store.ts';
import { Confirmations } from '../../src/workflows/health/confirmations.ts';
import { createDataChecks } from '../../src/workflows/lost-data/hold.ts';
import { approvedValues } from '../../src/workflows/proposals/approved-values.ts';
import type { ProposalServices } from '../../src/workflows/proposals/services.ts';
import { rollbackOperation } from '../../src/workflows/rollback/rollback.ts';
import { automaticRollback } from '../../src/workflows/rollback/trigger.ts';
import type { Schedule } from '../../src/workflows/rotation/batch/batch.ts';
import { startEngine } from './engine.ts';
import { certificate, FakeCertificates } from './fake-certificates.ts';
import { clusterPorts, externalSecret, FakeCluster, workload } from './fake-cluster.ts';
import { FakeFlux } from './fake-flux.ts';
import { FakeLeases } from './fake-leases.ts';
import { FakeVault } from './fake-vault.ts';
import type { FakeWorker } from './fake-worker.ts';
import { fastClock } from './fast-clock.ts';
import { onlyView } from './fleet-of-one.ts';
import { recordsIn } from './records.ts';

/** The value of every seeded secret. Tests search output for it to detect leaks. */
export const canary = 'CANARY-6f1c0d';

/** Has every permission. */
export const admin: Actor = { id: 'U0ADMIN', name: 'robin', surface: 'slack' };
/** Can read and rotate in the namespace `media`, for paths under `media/`. */
export const mediaPerson: Actor = { id: 'U0MEDIA', name: 'kim', surface: 'slack' };
/** Can read and sync in the namespace `media`. */
export const syncPerson: Actor = { id: 'U0SYNC', name: 'noor', surface: 'slack' };
/** Has no grant. */
export const stranger: Actor = { id: 'U0NOBODY', name: 'sam', surface: 'slack' };
export const shell: Actor = { id: 'terminal', name: 'root', surface: 'terminal' };

/** One entry of the configuration's grants. */
export function grant(
  key: number,
  to: string,
  may: readonly Permission[],
  namespaces: readonly string[],
  paths?: readonly string[],
): Grant {
  return {
    key: `grants[${key}]`,
    to: [to],
    actors: new Set(to === '@platform-admins' ? [admin.id, shell.id] : [to]),
    may: new Set(may),
    namespaces,
    paths,
  };
}

const grants = [
  grant(0, '@platform-admins', permissionNames, ['*']),
  grant(1, mediaPerson.id, ['read', 'rotate'], ['media'], ['media/**']),
  grant(2, syncPerson.id, ['read', 'sync'], ['media'], ['media/**']),
];

/** How many times as fast as real time the clock runs, to shorten the pauses between retries. */
const haste = 20;

export const clock = fastClock(haste);

const settings: Settings = {
  rotationsPerDay: 5,
  pauseSeconds: 0,
  syncSeconds: 5,
  rolloutSeconds: 5,
  settleSeconds: 0,
  watchSeconds: 0,
};

export interface LogLine extends LogFields {
  readonly level: keyof Log;
  readonly message: string;
}

/** Wraps a port for one bot instance, so that a test can intercept its calls. */
export type Through = <T extends object>(port: string, target: T) => T;

/** An in-memory homelab with the real dispatcher, commands and operations. */
export interface Harness {
  readonly vault: FakeVault;
  readonly cluster: FakeCluster;
  readonly flux: FakeFlux;
  readonly operations: RunningOperations;
  readonly leases: FakeLeases;
  readonly records: RecordStore;
  readonly freezes: Freezes;
  readonly certificates: FakeCertificates;
  readonly dispatcher: Dispatcher;
  readonly view: View;
  readonly log: readonly LogLine[];
  /** The request store of the one-time page. */
  readonly store: RequestStore;
  readonly take: ValueHandler;
  /** For each message that an operation posted, every version of its card. */
  readonly messages: Card[][];
  /** Thread replies, by name. */
  readonly replies: Map<string, Card>;
  read(line: string, actor?: Actor): ParseResult;
  /** Parses and runs a command line. Returns the error card if the line can't be parsed. */
  ask(line: string | BotCommand, actor?: Actor): Promise<Card>;
  /** Like `ask`, for a command whose plan has a finding, which it answers. */
  runAnyway(line: string | BotCommand, actor?: Actor): Promise<Card>;
  run(
    parsed: ParseResult & { readonly kind: 'ready' },
    actor?: Actor,
    deliveryId?: string,
  ): Promise<CommandReply>;
}

export function openHarness(
  options: {
    readonly settings?: Partial<Settings>;
    readonly inspectors?: readonly DoctorCheck[];
    readonly alerts?: { readonly channel?: string };
    readonly peopleInVault?: Readonly<Record<string, RoleName>>;
    /** Whether a one-time page is configured. */
    readonly page?: boolean;
    readonly grants?: readonly Grant[];
    readonly gitHost?: GitHost;
    readonly gitops?: (records: RecordStore) => ProposalServices;
    /**
     * Makes this a second bot instance of the given harness. It shares the servers and messages, and resumes unfinished
     * work.
     */
    readonly over?: Harness;
    /** Wraps the ports that operations use. */
    readonly through?: Through;
    /** The random source for generated values. */
    readonly random?: Random;
    readonly snapshots?: Snapshots;
    readonly schedule?: Schedule;
    /** Whether the bot watches ended operations and resumes others. By default, only a second instance does. */
    readonly watches?: boolean;
    readonly wasCtrlC?: () => boolean;
    /** Whether operations stop after lost data. This reads a Lease every second. */
    readonly checksData?: boolean;
    readonly worker?: FakeWorker;
    /** The setting `rollback.automatic`. Default: true. */
    readonly isRollbackAutomatic?: boolean;
    readonly ownLogin?: OwnLoginRestore;
    /** Replaces the bot's commands and operations. */
    readonly custom?: { readonly command: Command; readonly operation: DeliveringOperation };
    /** A bot instance counts as dead after this many seconds of real time without renewing its Lease. */
    readonly leaseSeconds?: number;
  } = {},
): Harness {
  const { over, through = (_port, target) => target } = options;
  const vault = over?.vault ?? seededVault();
  const cluster = over?.cluster ?? seededCluster();
  const flux = over?.flux ?? new FakeFlux();
  const certificates = over?.certificates ?? seededCertificates();
  const permissions = permissionsFrom([...grants, ...(options.grants ?? [])], {
    secretSync: cluster,
    deployer: flux,
  });
  const lines: LogLine[] = [];
  const log = keepingLog(lines);
  const messages = over?.messages ?? [];
  const replies = over?.replies ?? new Map<string, Card>();
  const { worker } = options;
  worker?.useVault(vault);
  const hand = new PendingValues();
  const leases = over?.leases ?? new FakeLeases();
  const reached = through('leases', leases);
  const records = recordsIn(reached, { clock, log });
  const { gitHost } = options;
  const gitops = options.gitops?.(records);
  const { custom } = options;
  const rollback = {
    hasWorker: worker !== undefined,
    isAutomatic: options.isRollbackAutomatic ?? true,
    settings: { ...settings, ...options.settings },
  };
  const { operations, freezes } = startEngine({
    records,
    gitops,
    createDataCheck: options.checksData ? createDataChecks({ records, clock }) : undefined,
    ports: {
      gitHost,
      vault: through('vault', vault),
      ...clusterPorts(through('cluster', cluster)),
      snapshots: options.snapshots,
      worker: worker && workerThrough(worker, through),
      deployer: through('deployer', flux),
      certificates: through('certificates', certificates),
      permissions,
    },
    surface: through('surface', keepingSurface({ messages, replies })),
    clock,
    log,
    ...(custom
      ? withRollback({ ...rollback, mention: [], origins: [custom.operation] })
      : operationKinds({
          pendingValues: hand,
          random: options.random ?? randomBytes,
          gitops,
          schedule: options.schedule,
          ownLogin: options.ownLogin,
          rollback,
        })),
    owner: over === undefined ? 'test' : 'other',
    leaseSeconds: (options.leaseSeconds ?? 15) * haste,
    takesOver: options.watches ?? over !== undefined,
    wasCtrlC: options.wasCtrlC,
  });
  const store = createRequestStore({
    records: recordsIn(leases, { clock }),
    clock,
    randomBytes,
    publicUrl: 'https://secrets.example.org',
  });
  const view = onlyView({
    ...clusterPorts(cluster),
    snapshots: options.snapshots,
    worker,
    deployer: flux,
    certificates,
    vault,
    permissions,
    gitHost,
  });
  const writer = {
    approved: (call) => approvedValues({ gitops, gitHost }, call),
    ...view,
    settings: { ...settings, ...options.settings },
    operations,
    pendingValues: hand,
    records,
    gitops,
    clock,
  };
  const take: ValueHandler = (brought, call) => {
    const create = valueHandlers[brought.request.kind];
    if (create === undefined) throw new Error(`nobody takes values for ${brought.request.kind}`);
    return create(writer)(brought, call);
  };
  const dispatcher = createDispatcher({
    ...featureParts,
    commands: custom ? [custom.command] : commands,
    records,
    ...view,
    operations,
    freezes,
    gitops,
    alerts: options.alerts ?? { channel: 'C0ALERTS' },
    inspectors: options.inspectors ?? [],
    peopleInVault: options.peopleInVault ?? {},
    settings: { ...settings, ...options.settings },
    recovery: {
      confirmations: new Confirmations(recordsIn(leases, { clock }), clock),
      shareHolders: [admin, mediaPerson],
      maxAgeMs: 13 * 3_600_000,
      docsUrl: 'https://docs.example.org/chatelaine/',
    },
    clock,
    log,
    ...(options.page === true ? { valueRequests: store } : {}),
  });
  let deliveries = 0;
  const harness: Harness = {
    vault,
    cluster,
    certificates,
    flux,
    operations,
    leases,
    records,
    freezes,
    dispatcher,
    view,
    log: lines,
    messages,
    replies,
    store,
    take,
    read: (line, actor = admin) => dispatcher.parse(line.split(' ').filter(Boolean), actor),
    async ask(command, actor = admin) {
      const line = typeof command === 'string' ? command : command.line;
      const parsed = harness.read(line, actor);
      if (parsed.kind !== 'ready') return parsed.card;
      const { card, operationCard: shown } = await harness.run(parsed, actor);
      const last = card ?? shown;
      if (last === undefined) throw new Error(`/${line} answered nothing`);
      return last;
    },
    async runAnyway(command, actor) {
      const question = await harness.ask(command, actor);
      const answer = question.actions?.find(({ confirms, command }) => confirms && 'plan' in command.args);
      if (answer === undefined) throw new Error(`nothing was asked: ${shownText(question)}`);
      return harness.ask(answer.command, actor);
    },
    run({ command, rawArgs }, actor = admin, deliveryId) {
      deliveries += 1;
      return dispatcher.run({
        command,
        rawArgs,
        actor,
        replyTo: { surface: 'test' },
        deliveryId: deliveryId ?? `delivery-${deliveries}`,
        signal: new AbortController().signal,
      });
    },
  };
  return harness;
}

/** The context in which the schedule runs as `admin`. `night` must differ between runs, and moves the clock. */
export function nightContext({ view, operations, leases, freezes }: Harness, night = 0) {
  const requestId = `ab12c${String(night).padStart(3, '0')}`;
  return {
    ...view,
    ...featureParts,
    operations,
    freezes,
    settings,
    requestId,
    records: recordsIn(leases),
    actor: admin,
    replyTo: { surface: 'test' },
    call: { requestId, signal: new AbortController().signal },
    clock: { ...clock, now: () => Date.now() + night * 86_400_000 },
    log: keepingLog([]),
  };
}

/** Renders a card as uncoloured terminal text, with placeholders for the parts that differ between runs. */
export function shownText(card: Card): string {
  return renderCard(card, { colours: false, width: 100 })
    .replace(/ *\d+(?:\.\d+)? (?:ms|s)(?=   asked by|\.?$)/gm, ' TOOK')
    .replace(/--plan [0-9a-f]{12}/, '--plan ID')
    .replace(/--before \S+\.\d{3}Z/, '--before TIME')
    .replace(/Request [0-9a-f]{8}/, 'Request ID')
    .replace(/\d+ days ago|\d+ h (?:\d+ min )?ago|\d+ min (?:\d+ s )?ago/g, 'AGO');
}

function workerThrough(fake: FakeWorker, through: Through): WorkerWithIssuers {
  const worker = through('worker', fake);
  return {
    startRestore: (request) => worker.startRestore(request),
    awaitRestore: (request) => worker.awaitRestore(request),
    issuers: fake.issuers && through('issuers', fake.issuers),
    logins: fake.logins && through('logins', fake.logins),
    ambiguousPaths: fake.ambiguousPaths,
  };
}

function seededVault(): FakeVault {
  const vault = new FakeVault(Date.now);
  const known = { 'chatelaine-locations': 'api-key=vault-only', 'chatelaine-proven': 'v6' };
  vault.put('media/jellyfin', { 'api-key': canary }, known);
  vault.put(
    'home/paperless',
    { 'db-password': canary, 'secret-key': canary, 'smtp-password': canary },
    { 'chatelaine-locations': 'db-password=shared,smtp-password=external' },
  );
  vault.put('media/sonarr', { token: canary });
  vault.put('home/sonarr', { token: canary });
  vault.put('media/gallery', { user: canary });
  vault.put('shared/smtp', { password: canary });
  vault.put('security/dex', { secret: canary });
  return vault;
}

function seededCertificates(): FakeCertificates {
  const certificates = new FakeCertificates();
  certificates.add(certificate('media/web'), certificate('network/wildcard'));
  return certificates;
}

function seededCluster(): FakeCluster {
  const cluster = new FakeCluster();
  cluster.add(
    externalSecret('media/jellyfin', ['media/jellyfin#api-key']),
    externalSecret('home/homarr', ['media/jellyfin#api-key']),
    externalSecret('home/paperless', ['home/paperless']),
    externalSecret('media/sonarr', ['media/sonarr#token']),
    externalSecret('home/sonarr', ['home/sonarr#token']),
    externalSecret('media/gallery', ['media/gallery#user', 'shared/smtp#password']),
    externalSecret('home/search', ['find:home/paperless']),
    externalSecret('security/dex', ['security/dex#secret'], {
      ready: { status: 'False', reason: 'SecretSyncedError', message: 'permission denied' },
    }),
  );
  cluster.run(workload('media/jellyfin'));
  cluster.run(workload('home/homarr', { uses: ['volume'], reading: 'continuously' }));
  return cluster;
}

function keepingLog(lines: LogLine[]): Log {
  const at =
    (level: keyof Log) =>
    (fields: LogFields, message: string): void => {
      lines.push({ ...fields, level, message });
    };
  return { trace: at('trace'), debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

export function keepingSurface({
  messages,
  replies,
}: Pick<Harness, 'messages' | 'replies'>): OperationSurface {
  return {
    async show(_place, card) {
      messages.push([card]);
      return { message: String(messages.length - 1) };
    },
    async update(shown, card) {
      messages[Number(shown['message'])]?.push(card);
    },
    async remove(shown) {
      messages[Number(shown['message'])]?.splice(0);
    },
    async reply(_shown, card, _call, name) {
      replies.set(name, card);
    },
  };
}

function withRollback(policy) {
  return { kinds: [...policy.origins, rollbackOperation(policy)], rollback: automaticRollback(policy) };
}
