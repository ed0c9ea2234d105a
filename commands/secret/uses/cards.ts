/** The card of `secret uses`. */

import {
  nameDeployers,
  nameWorkloads,
  partitionByAction,
} from '../../../src/changes/delivery/cards/workloads.ts';
import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import type { DatabaseUsage } from '../../../src/changes/delivery/plan/database-usage.ts';
import {
  type ConsumerProgress,
  type DatabaseUserProgress,
  formatWorkload,
  type OtherHolder,
  type ReaderProgress,
} from '../../../src/changes/delivery/state.ts';
import { isVisible, type Visibility } from '../../../src/changes/verdict/inventory.ts';
import {
  describeHidden,
  describeHolder,
  unusedSecretLines,
} from '../../../src/changes/verdict/inventory-cards.ts';
import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { formatObjectName, type KeyName } from '../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { newUserPath } from '../../../src/core/ports/vault.ts';
import { reconcilerOf } from '../../../src/core/ports/workloads.ts';
import { describeReason, describeReasonOf } from '../../../src/core/reasons/reason.ts';
import { listKeys, nameOrCount } from '../../../src/core/text.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';

/** A Vault path or role, with the ExternalSecrets that read it and the workloads that its rotation would reach. */
interface Source {
  readonly where: string;
  readonly readers: readonly SyncedSecret[];
  readonly consumers: readonly ConsumerProgress[];
}

export interface Usage {
  readonly keys: readonly KeyName[];
  readonly sources: readonly Source[];
  readonly planned: readonly ReaderProgress[];
  readonly others: readonly OtherHolder[];
  readonly databaseUsers: readonly DatabaseUserProgress[];
  /** Lines that say how a database picks up new values when the database or an app starts. */
  readonly startupNotes: readonly string[];
  readonly consumers: readonly ConsumerProgress[];
  /** A warning, if the cluster cache may be out of date. */
  readonly staleCacheNotes: readonly string[];
  /** Lines about the paths that the bot can't name, which may have the keys. */
  readonly unsupportedNotes: readonly string[];
  /** Why Vault wasn't read. */
  readonly vaultProblem?: string | undefined;
}

export interface VisibleUsage extends Usage {
  readonly readers: readonly SyncedSecret[];
  /** The number of objects that were left out. */
  readonly hidden: number;
}

function readersInUse(
  { readers }: Pick<Secret, 'readers'>,
  { keys, planned }: Pick<Usage, 'keys' | 'planned'>,
): readonly SyncedSecret[] {
  return readers.filter((reader) => keys.length === 0 || isPlanned(reader, planned));
}

/** Removes the objects that the requester may not see, and counts them. */
export function visibleUsage(
  secret: Pick<Secret, 'readers'>,
  usage: Usage,
  canSee: Visibility,
): VisibleUsage {
  const all = { ...usage, readers: readersInUse(secret, usage) };
  const keep = (each: Pick<OtherHolder, 'namespace'>): boolean => isVisible(each, canSee);
  return {
    ...usage,
    readers: all.readers.filter(keep),
    others: all.others.filter(keep),
    databaseUsers: all.databaseUsers.filter(keep),
    consumers: all.consumers.filter(keep),
    hidden: [...all.readers, ...all.others, ...all.databaseUsers, ...all.consumers].filter(
      (each) => !keep(each),
    ).length,
  };
}

export function usesCard(secret: Pick<Secret, 'name' | 'dynamicRoles'>, usage: VisibleUsage): Card {
  const { keys, planned, startupNotes, staleCacheNotes, vaultProblem } = usage;
  const { readers, others, databaseUsers, consumers, hidden } = usage;
  const scope = hidden === 0 ? '' : ' that you have access to';
  const { restarted, reconciled } = partitionByAction(consumers.filter(({ by }) => by !== 'nobody'));
  const subject = keys.length === 0 ? secret.name : `${listKeys(keys)} in ${secret.name}`;
  return {
    state: 'info',
    title:
      hidden > 0 && consumers.length === 0
        ? `${subject} is used in other namespaces`
        : titleOf(subject, usage),
    lines: [
      ...(readers.length + hidden + usage.unsupportedNotes.length > 0
        ? []
        : [
            [
              'Check the key name. To list the keys, run ',
              botCommand('secret status', { target: secret.name }),
            ],
          ]),
      restarted.length === 0
        ? `A rotation wouldn’t restart any workloads${scope}.`
        : `A rotation would restart ${nameOrCount(restarted.map(formatWorkload), 'workload')}.`,
      ...(reconciled.length === 0
        ? []
        : [`${nameDeployers(reconciled)} would reconcile ${nameWorkloads(reconciled)}.`]),
      ...databaseUsers.map(databaseLine),
      ...startupNotes,
      ...secret.dynamicRoles.map((role) => `This secret uses dynamic credentials from ${newUserPath(role)}.`),
      ...treeLines(usage),
      ...otherLines(others),
      ...(hidden === 0 ? [] : [describeHidden(hidden)]),
      ...usage.unsupportedNotes,
      ...staleCacheNotes,
      ...(vaultProblem === undefined
        ? []
        : [
            `Couldn’t read the key names: ${vaultProblem}. So this assumes that a rotation changes every key of these Secrets, and the real one may restart less.`,
          ]),
    ],
    details: [
      ...readers.map((reader) => readerLine(reader, planned)),
      'This list doesn’t include apps that read from Vault without External Secrets, or apps in clusters that Chatelaine doesn’t manage.',
    ],
    actions: [{ label: 'Status', command: botCommand('secret status', { target: secret.name }) }],
  };
}

/** Draws each path with its Secrets, and each Secret with its workloads. */
function treeLines({ sources, readers }: VisibleUsage): readonly string[] {
  const visible = new Set(readers.map(formatObjectName));
  return sources.flatMap((source) => [
    source.where,
    ...branches(
      source.readers
        .filter((reader) => visible.has(formatObjectName(reader)))
        .map((reader) => [
          `Secret ${reader.namespace}/${reader.targetSecret}`,
          ...branches(
            source.consumers
              .filter((each) => each.readers.includes(formatObjectName(reader)))
              .map((each) => [consumerLine(each)]),
          ),
        ]),
    ),
  ]);
}

/** Draws subtrees, each given as its lines. */
function branches(subtrees: readonly (readonly string[])[]): readonly string[] {
  return subtrees.flatMap((lines, index) => {
    const [first, rest] = index === subtrees.length - 1 ? ['└─ ', '   '] : ['├─ ', '│  '];
    return lines.map((line, at) => `${at === 0 ? first : rest}${line}`);
  });
}

function titleOf(subject: string, { readers, consumers, unsupportedNotes }: VisibleUsage): string {
  if (consumers.length > 0)
    return `${subject} is used by ${nameOrCount(consumers.map(formatWorkload), 'workload')}`;
  if (unsupportedNotes.length > 0) return `Can’t tell what uses ${subject}`;
  return readers.length === 0
    ? `No ExternalSecret reads ${subject}`
    : `Found no workloads that use ${subject}`;
}

function isPlanned(reader: SyncedSecret, planned: readonly ReaderProgress[]): boolean {
  return planned.some((each) => formatObjectName(each) === formatObjectName(reader));
}

function readerLine(reader: SyncedSecret, planned: readonly ReaderProgress[]): string {
  const how = [...new Set(reader.reads.map((read) => read.how))].join(', ');
  return `ExternalSecret ${formatObjectName(reader)} (${how}): ${onRotation(reader, planned)}`;
}

function onRotation(reader: SyncedSecret, planned: readonly ReaderProgress[]): string {
  const name = formatObjectName(reader);
  const plan = planned.find((each) => formatObjectName(each) === name);
  if (plan === undefined) return 'would not be touched, because its Secret wouldn’t change';
  if (plan.reason !== undefined) return describeReason(plan.reason);
  const [unverifiable] = reader.unverifiable;
  return unverifiable === undefined
    ? 'would be synced and verified'
    : `would be synced, but can’t be verified: ${describeReason(unverifiable)}`;
}

function otherLines(others: readonly OtherHolder[]): readonly string[] {
  const holders = others.map(otherHolder);
  return [
    ...holders.filter(({ state }) => state !== 'no-workload').map(describeHolder),
    ...unusedSecretLines(holders),
  ];
}

function databaseLine({ server, user, operator, reason }: DatabaseUserProgress): string {
  const why = describeReasonOf({ reason });
  return `The ${server} user ${user} logs in with this secret${why === undefined ? `. During a rotation, ${operator} would update the password in the database.` : `: ${why}`}`;
}

const startupSentences = {
  setByApps: (key) =>
    `When the app restarts, its init container would apply the new “${key}” value to PostgreSQL.`,
  readByServers: (key) => `The database would load the new “${key}” value when it restarts.`,
  needManualRestart: (key) =>
    `You would need to restart the database yourself to load the new “${key}” value.`,
  superuser: (key) =>
    `The “${key}” key would not be rotated, because it is the PostgreSQL superuser password. Changing it in Vault wouldn’t change it in the database.`,
  readOnce: (key) =>
    `The “${key}” key would not be rotated, because the database only reads it during initial setup.`,
  inLikelyChart: (key) => `The chart’s database probably only reads “${key}” during initial setup.`,
} satisfies Record<string, (key: KeyName) => string>;

export function startupLines({ atStart }: DatabaseUsage): readonly string[] {
  const kinds = Object.keys(startupSentences) as (keyof typeof startupSentences)[];
  return kinds.flatMap((kind) => [...new Set(atStart[kind])].map(startupSentences[kind]));
}

function consumerLine(consumer: ConsumerProgress): string {
  const reconciler = reconcilerOf(consumer.kind);
  const then = {
    bot:
      reconciler?.updates === 'on-request'
        ? `would be reconciled by ${reconciler.deployer}`
        : 'would be restarted',
    reloader: 'would be restarted by Reloader',
    flux: 'would be reconciled automatically by Flux',
    kubelet: 'would start without a restart',
    nobody: describeReasonOf(consumer) ?? 'would not be restarted',
  };
  const how = consumer.uses.join(', ') || 'Reloader annotation';
  const note = consumer.outdated === false ? ', although it only uses other keys of the Secret' : '';
  return `${formatWorkload(consumer)} (${how}): ${then[consumer.by]}${note}`;
}
