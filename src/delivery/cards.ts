/** The parts of a card that describe a delivery. */

import type { Action, Field, Step, StepState, Text } from '../core/card.ts';
import { capitalise } from '../core/card.ts';
import { formatObjectName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { isReconciled, reconcilerOf } from '../ports/workloads.ts';
import type { ConsumerProgress, DatabaseUserProgress, DeliveryState, ReaderProgress } from './state.ts';
import { formatWorkload, isUnfinished, isUpToDate } from './state.ts';

const readerStates: Record<ReaderProgress['state'], StepState> = {
  waiting: 'waiting',
  working: 'working',
  live: 'done',
  unprovable: 'unsure',
  failed: 'failed',
  late: 'failed',
  gone: 'failed',
  skipped: 'skipped',
};

/** One step per reader; `version` is the one that it should get (`v8`). */
export function readerSteps(readers: readonly ReaderProgress[], version: string): readonly Step[] {
  return readers.map((reader) => ({
    state: readerStates[reader.state],
    text: readerText(reader, version),
    tookMs: reader.tookMs,
  }));
}

function readerText(reader: ReaderProgress, version: string): string {
  const name = formatObjectName(reader);
  const why = reader.why === undefined ? '' : `: ${reader.why}`;
  switch (reader.state) {
    case 'waiting':
      return `sync ${name}`;
    case 'working':
      return `${name} waiting for External Secrets`;
    case 'live':
      return `${name} Ready with ${version}${reader.regenerates === undefined ? '' : ' and new generated values'}`;
    case 'unprovable':
      return `${name} Ready, but ${version} can't be proven${why}`;
    case 'late':
      return `${name} has not answered in time${why}`;
    default:
      return `${name}${why}`;
  }
}

const databaseStates: Record<DatabaseUserProgress['state'], StepState> = {
  waiting: 'waiting',
  working: 'working',
  set: 'done',
  unprovable: 'unsure',
  failed: 'failed',
  late: 'failed',
  gone: 'failed',
  skipped: 'skipped',
};

export function databaseSteps(users: readonly DatabaseUserProgress[]): readonly Step[] {
  return users.map((each) => ({
    state: databaseStates[each.state],
    text: databaseText(each),
    tookMs: each.tookMs,
  }));
}

function databaseText({ state, user, server, operator, why = '' }: DatabaseUserProgress): string {
  switch (state) {
    case 'waiting':
      return `${operator} sets it for ${server}’s user ${user}`;
    case 'working':
      return `waiting until ${operator} has set it for ${server}’s user ${user}`;
    case 'set':
      return `${operator} set it for ${server}’s user ${user}`;
    case 'gone':
      return `${operator} no longer has a user ${user}`;
    default:
      return `${server}’s user ${user}: ${why}`;
  }
}

const consumerStates: Record<ConsumerProgress['state'], StepState> = {
  waiting: 'waiting',
  working: 'working',
  ready: 'done',
  failed: 'failed',
  late: 'failed',
  gone: 'failed',
  skipped: 'skipped',
};

export function consumerSteps(consumers: readonly ConsumerProgress[]): readonly Step[] {
  return consumers.map((consumer) => ({
    state: consumerStates[consumer.state],
    text: reconcileText(consumer) ?? consumerText(consumer),
    tookMs: consumer.tookMs,
  }));
}

/** Returns undefined for workloads that run pods. */
function reconcileText({ why = '', ...consumer }: ConsumerProgress): string | undefined {
  const deployer = reconcilerOf(consumer.kind)?.deployer;
  if (deployer === undefined) return undefined;
  const name = formatWorkload(consumer);
  switch (consumer.state) {
    case 'waiting':
      return `have ${deployer} reconcile ${name}`;
    case 'working':
      return `${name} waiting for ${deployer}`;
    case 'ready':
      return `${deployer} reconciled ${name} with the new value`;
    default:
      return `${name}: ${why}`;
  }
}

function consumerText({ why = '', ...consumer }: ConsumerProgress): string {
  const name = formatWorkload(consumer);
  const byReloader = consumer.by === 'reloader';
  switch (consumer.state) {
    case 'waiting':
      return byReloader ? `${name}, which Reloader restarts` : `restart ${name}`;
    case 'working':
      return `${name} restarting${byReloader ? ' by Reloader' : ''}`;
    case 'ready':
      return `${name} restarted${byReloader ? ' by Reloader' : ''} and ready (${why})`;
    case 'skipped':
      return `${name} ${why}`;
    default:
      return `${name}: ${why}`;
  }
}

/** ` media/jellyfin was restarted.` */
export function restartedWords({ readers, consumers }: Pick<DeliveryState, 'readers' | 'consumers'>): string {
  const done = consumers.filter(({ by, state }) => by !== 'nobody' && state === 'ready');
  const { restarted, reconciled } = partitionByAction(done);
  const byDeployer =
    reconciled.length === 0 ? '' : ` ${nameDeployers(reconciled)} reconciled ${nameWorkloads(reconciled)}.`;
  if (restarted.length === 0) return byDeployer;
  const names = nameOrCount(restarted.map(formatObjectName), 'workload');
  const isSame = names === nameOrCount(readers.map(formatObjectName), 'ExternalSecret');
  return isSame && !names.includes(' ')
    ? ` It was restarted.${byDeployer}`
    : ` ${names} ${plural(restarted.length, 'was', 'were')} restarted.${byDeployer}`;
}

type Consumers = readonly ConsumerProgress[];

/** Pods restart; Flux reconciles what it has filled a value into. */
export function partitionByAction(consumers: Consumers): {
  readonly restarted: Consumers;
  readonly reconciled: Consumers;
} {
  return {
    restarted: consumers.filter(({ kind }) => !isReconciled(kind)),
    reconciled: consumers.filter(({ kind }) => isReconciled(kind)),
  };
}

/** Names the deployers that reconcile these consumers: `Flux`. */
export function nameDeployers(consumers: Consumers): string {
  return [...new Set(consumers.flatMap(({ kind }) => reconcilerOf(kind)?.deployer ?? []))].join(' and ');
}

/** `Deployment media/sonarr and Deployment media/radarr`, `5 workloads`, `40 Kustomizations`. */
export function nameWorkloads(consumers: Consumers): string {
  const [kind, another] = new Set(consumers.map((each) => each.kind));
  const isOneReconciledKind = kind !== undefined && another === undefined && isReconciled(kind);
  return nameOrCount(consumers.map(formatWorkload), isOneReconciledKind ? kind : 'workload');
}

/** Who is concerned by a new value, for whoever is about to enter it. */
export function touchedFields(
  readers: readonly ReaderProgress[],
  consumers: readonly ConsumerProgress[],
): readonly Field[] {
  const used = consumers.map((each) => `${formatWorkload(each)} (${each.uses.join(', ')})`);
  return [
    {
      label: 'Read by',
      value: readers.length === 0 ? 'nobody in this cluster' : readers.map(formatObjectName).join(', '),
    },
    { label: 'Used by', value: used.length === 0 ? 'no workload that could be seen' : used.join(', ') },
  ];
}

interface DeliveryProblem {
  readonly title: string;
  readonly why: string;
}

/** The worst that is left after a delivery. `value`: `api-key`. Undefined if everything runs with the new version. */
export function findProblem(
  { readers, databaseUsers, consumers }: Pick<DeliveryState, 'readers' | 'databaseUsers' | 'consumers'>,
  value: string,
): DeliveryProblem | undefined {
  const outdated = readers.filter((each) => !isUpToDate(each));
  if (outdated.length > 0) {
    const names = nameOrCount(outdated.map(formatObjectName), 'ExternalSecret');
    const title = `${names} still ${plural(outdated.length, 'has', 'have')} the old ${value}`;
    return { title, why: reasons(outdated, formatObjectName, 'ExternalSecret') };
  }
  const unset = databaseUsers.find(({ state }) => state !== 'set' && state !== 'unprovable');
  if (unset !== undefined) return databaseProblem(unset, consumers, value);
  const { restarted } = partitionByAction(consumers.filter(({ by }) => by !== 'nobody'));
  const down = restarted.filter(({ state }) => state === 'failed' || state === 'late');
  if (down.length > 0) {
    const names = nameOrCount(down.map(formatWorkload), 'workload');
    const title = `${names} ${plural(down.length, 'is', 'are')} not ready after the restart`;
    return { title, why: reasons(down, formatWorkload, 'workload') };
  }
  const old = consumers.filter((each) =>
    each.by === 'nobody' ? each.outdated === true : each.state !== 'ready',
  );
  if (old.length > 0) {
    const areAllReconciled = partitionByAction(old).restarted.length === 0;
    const has = areAllReconciled
      ? plural(old.length, 'has', 'have')
      : `${plural(old.length, 'runs', 'run')} with`;
    const title = `${nameWorkloads(old)} still ${has} the old ${value}`;
    return { title, why: reasons(old, formatWorkload, 'workload') };
  }
  const unsure = databaseUsers.find(({ state }) => state === 'unprovable');
  if (unsure !== undefined) {
    return {
      title: `Whether ${unsure.server} has the new ${value} can’t be told`,
      why: `${capitalise(unsure.why ?? '')}.`,
    };
  }
  const unproven = readers.filter(({ state }) => state === 'unprovable');
  if (unproven.length === 0) return undefined;
  const names = nameOrCount(unproven.map(formatObjectName), 'ExternalSecret');
  return {
    title: `${names} can’t prove the new ${value}`,
    why: reasons(unproven, formatObjectName, 'ExternalSecret'),
  };
}

function databaseProblem(
  unset: DatabaseUserProgress,
  consumers: readonly ConsumerProgress[],
  value: string,
): DeliveryProblem {
  const { server, user, operator, why = `${operator} no longer has this user` } = unset;
  if (unset.state === 'skipped') {
    return {
      title: `Whether ${server} has the new ${value} can’t be told`,
      why: `${capitalise(why)}. So nothing was restarted.`,
    };
  }
  const isReloaded = consumers.some(({ by }) => by === 'reloader');
  return {
    title: `${server} still has the old ${value}`,
    why: `${capitalise(why)}. Running pods can log in as ${user}; one that starts now can’t, until ${server} has the new one.${isReloaded ? ' That includes what Reloader has restarted.' : ''}`,
  };
}

/** The first few, each once; the steps have all of them. */
function reasons<T extends { readonly why?: string | undefined }>(
  all: readonly T[],
  nameOf: (each: T) => string,
  noun: string,
): string {
  const namesByReason = Map.groupBy(
    all.filter(({ why }) => why !== undefined),
    ({ why = '' }) => why.replace(/\.$/, ''),
  );
  return [...namesByReason]
    .slice(0, 2)
    .map(([why, those]) => `${nameOrCount(those.map(nameOf), noun)}: ${why}.`)
    .join(' ');
}

/** What a person can do; each step says what is wrong with it. */
export function nextLines(state: DeliveryState, target: string, isFrozen = false): readonly Text[] {
  const { restarted, reconciled } = partitionByAction(state.consumers);
  const notReady = restarted.some((each) => each.state === 'failed' || each.state === 'late');
  const isLeft = (each: ConsumerProgress): boolean => each.by === 'nobody' && each.outdated === true;
  const unnoticed = state.databaseUsers.find(({ state: progress }) => progress === 'skipped');
  return [
    ...(unnoticed === undefined
      ? []
      : [
          [
            `If ${unnoticed.server} has it already, restart the apps: `,
            { code: `/secret sync ${target} --restart` },
          ],
        ]),
    ...(canSync(state)
      ? [
          [
            isFrozen ? 'After the thaw, ' : 'Once the cause is fixed, ',
            { code: `/secret sync ${target}` },
            ' finishes it, restarts included.',
          ],
        ]
      : []),
    ...(isFrozen && state.readers.some(isUnfinished)
      ? ['External Secrets reads it by itself at its next refresh: a freeze doesn’t stop that.']
      : []),
    ...(notReady ? ['Look at its pods and their events: they may still run with the old value.'] : []),
    ...(restarted.some(isLeft) ? ['It takes the new value when it is restarted.'] : []),
    ...reconciled.filter(isLeft).flatMap(manualUpdateLines).slice(0, 1),
  ];
}

/** Explains how to update an object that the bot can only read. Empty for other kinds. */
function manualUpdateLines(consumer: ConsumerProgress): readonly Text[] {
  const reconciler = reconcilerOf(consumer.kind);
  if (reconciler?.manualUpdate === undefined) return [];
  const { command, watchLabel } = reconciler.manualUpdate;
  return [
    [
      'To have it now: ',
      { code: command(consumer) },
      '. For the next time, add ',
      { code: watchLabel },
      ` to spec.target.template.metadata.labels of the ExternalSecret: then ${reconciler.deployer} upgrades it at once.`,
    ],
  ];
}

/** Whether another sync could help. What was skipped for a reason would only be skipped again. */
export function canSync({ readers, databaseUsers, consumers }: DeliveryState): boolean {
  return (
    databaseUsers.some(({ state }) => state === 'late' || state === 'failed') ||
    readers.some((each) => !isUpToDate(each) && each.state !== 'skipped') ||
    consumers.some((each) => each.by !== 'nobody' && each.state !== 'ready')
  );
}

export function syncAction(target: string, isFrozen = false): Action {
  const command = `secret sync ${target}`;
  return isFrozen ? { label: 'Sync after the thaw', command } : { label: 'Sync', command, style: 'primary' };
}
