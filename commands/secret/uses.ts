/** `secret uses`: shows what uses a secret, as a preview of its rotation. */

import { z } from 'zod';
import type { Card } from '../../src/core/card.ts';
import type { PropertyName } from '../../src/core/names.ts';
import { formatObjectName } from '../../src/core/names.ts';
import type { ResultFacts } from '../../src/core/result.ts';
import { nameOrCount, plural } from '../../src/core/text.ts';
import { nameDeployers, nameWorkloads, partitionByAction } from '../../src/delivery/cards.ts';
import type { DatabaseSide } from '../../src/delivery/databases.ts';
import { findDatabaseSide } from '../../src/delivery/databases.ts';
import { previewDelivery } from '../../src/delivery/plan.ts';
import type { Recipients } from '../../src/delivery/recipients.ts';
import { recipientsOfCredentials, recipientsOfKeys } from '../../src/delivery/recipients.ts';
import type { ConsumerProgress, DatabaseUserProgress, ReaderProgress } from '../../src/delivery/state.ts';
import { formatWorkload } from '../../src/delivery/state.ts';
import { defineCommand, secretProperties, secretTarget } from '../../src/dispatcher/command.ts';
import { externalSecretFacts, uncheckedSources } from '../../src/dispatcher/query-facts.ts';
import type { Secret } from '../../src/permissions/visible-secrets.ts';
import { staleCacheLines } from '../../src/ports/cluster.ts';
import type { SyncedSecret } from '../../src/ports/secret-sync.ts';
import { newUserPath } from '../../src/ports/vault.ts';
import { reconcilerOf } from '../../src/ports/workloads.ts';

export const uses = defineCommand({
  name: 'secret uses',
  notDone: (target) => `What uses ${target} can’t be shown`,
  summary: 'Show who uses a secret, and what a rotation would restart',
  examples: ['secret uses media/jellyfin'],
  permission: 'read',
  writes: false,
  args: z.object({ target: secretTarget(), properties: secretProperties().default([]) }),
  positional: ['target', 'properties'],
  async handler(context, { target, properties }) {
    const secret = context.secrets.find(target, 'read', properties);
    const changes = await Promise.all(
      secret.paths.map(async (path) => {
        const named = properties.length > 0 ? properties : await context.vault.properties(path, context.call);
        const change = { readers: context.secretSync.readersOf(path), path, properties: named };
        return { ...change, databases: await findDatabaseSide(context, change, context.call) };
      }),
    );
    const atStart = changes.flatMap(({ databases }) => startLines(databases));
    const { staticRoles, dynamicRoles, target: reader } = secret;
    const preview = (recipients: Recipients, isOtherLogin = false) =>
      previewDelivery(context, recipients, { mode: 'needed', isOtherLogin });
    const plans = await Promise.all([
      ...changes.map((change) => preview(recipientsOfKeys(context, change))),
      ...staticRoles.map((role) =>
        preview(
          recipientsOfCredentials(context, context.secretSync.readersOfRole(role)),
          reader.dualLogin !== undefined,
        ),
      ),
      ...(dynamicRoles.length === 0 ? [] : [preview(recipientsOfCredentials(context, [reader]))]),
    ]);
    const consumers = uniqueConsumers(plans.flatMap((plan) => plan.consumers));
    const planned = plans.flatMap((plan) => plan.readers);
    const databaseUsers = plans.flatMap((plan) => plan.databaseUsers);
    const lastSeen = staleCacheLines(context.cluster);
    const usage = { properties, planned, databaseUsers, atStart, consumers, lastSeen };
    const { mount } = context.vault;
    return {
      card: cardOf(secret, usage),
      facts: () => ({
        unchecked: uncheckedSources(context.cluster),
        paths: changes.map(({ path, properties: keys }) => ({ mount, path, keys })),
        ...usageFacts(secret, usage),
      }),
    };
  },
});

function uniqueConsumers(consumers: readonly ConsumerProgress[]): readonly ConsumerProgress[] {
  return [...new Map(consumers.map((each) => [formatWorkload(each), each])).values()];
}

interface Usage {
  readonly properties: readonly PropertyName[];
  readonly planned: readonly ReaderProgress[];
  readonly databaseUsers: readonly DatabaseUserProgress[];
  /** Lines that say how a database picks up new values when the database or an app starts. */
  readonly atStart: readonly string[];
  readonly consumers: readonly ConsumerProgress[];
  /** A warning, if the cluster cache may be out of date. */
  readonly lastSeen: readonly string[];
}

function readersInUse(
  { readers }: Pick<Secret, 'readers'>,
  { properties, planned }: Pick<Usage, 'properties' | 'planned'>,
): readonly SyncedSecret[] {
  return readers.filter((reader) => properties.length === 0 || isPlanned(reader, planned));
}

function usageFacts(secret: Secret, usage: Usage): ResultFacts {
  return {
    secret: secret.name,
    roles: [
      ...secret.staticRoles.map(({ mount, name }) => ({ mount, name, type: 'static' as const })),
      ...secret.dynamicRoles.map(({ mount, name }) => ({ mount, name, type: 'dynamic' as const })),
    ],
    externalSecrets: readersInUse(secret, usage).map(externalSecretFacts),
    workloads: usage.consumers.map((each) => ({
      kind: each.kind,
      name: formatObjectName(each),
      restartedBy: each.by,
    })),
    databaseUsers: usage.databaseUsers.map((each) => ({
      kind: each.kind,
      name: formatObjectName(each),
      user: each.user,
    })),
  };
}

function cardOf(
  secret: Pick<Secret, 'name' | 'where' | 'readers' | 'dynamicRoles'>,
  { properties, planned, databaseUsers, atStart, consumers, lastSeen }: Usage,
): Card {
  const { restarted, reconciled } = partitionByAction(consumers.filter(({ by }) => by !== 'nobody'));
  const subject = properties.length === 0 ? secret.name : `${properties.join(', ')} of ${secret.name}`;
  const readers = readersInUse(secret, { properties, planned });
  return {
    state: 'info',
    title: titleOf(subject, readers, consumers),
    lines: [
      ...(readers.length > 0
        ? []
        : [['Is the name right? These are there: ', { code: `/secret status ${secret.name}` }]]),
      restarted.length === 0
        ? 'A rotation would restart nothing.'
        : `A rotation would restart ${nameOrCount(restarted.map(formatWorkload), 'workload')}.`,
      ...(reconciled.length === 0
        ? []
        : [`${nameDeployers(reconciled)} would reconcile ${nameWorkloads(reconciled)}.`]),
      ...databaseUsers.map(databaseLine),
      ...atStart,
      ...secret.dynamicRoles.map((role) => `Vault makes it a user of its own at ${newUserPath(role)}.`),
      ...consumers.map(consumerLine),
      ...lastSeen,
    ],
    details: [
      ...readers.map((reader) => readerLine(reader, planned)),
      `Path: ${secret.where}`,
      'What reads Vault without External Secrets, or from another cluster, can’t be seen from here.',
    ],
    actions: [{ label: 'Status', command: `secret status ${secret.name}` }],
  };
}

function titleOf(
  subject: string,
  readers: readonly SyncedSecret[],
  consumers: readonly ConsumerProgress[],
): string {
  if (consumers.length > 0)
    return `${nameOrCount(consumers.map(formatWorkload), 'workload')} ${plural(consumers.length, 'uses', 'use')} ${subject}`;
  return readers.length === 0
    ? `Nothing in this cluster reads ${subject}`
    : `No workload was seen to use ${subject}`;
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
  if (plan === undefined) return 'would not be touched, it reads none of the properties that are there';
  if (plan.why !== undefined) return plan.why;
  const [unprovable] = reader.unprovable;
  return unprovable === undefined
    ? 'would be synced, and proven'
    : `would be synced; not provable: ${unprovable}`;
}

function databaseLine({ server, user, operator, why }: DatabaseUserProgress): string {
  return `${server}’s user ${user} logs in with it: ${why ?? `${operator} would set the new one`}`;
}

function startLines({ atStart }: DatabaseSide): readonly string[] {
  const { ofApps, ofServers, byHand, ofSuperuser, takenOnce } = atStart;
  const say = (names: readonly PropertyName[], what: string): readonly string[] =>
    [...new Set(names)].map((name) => `${name}: ${what}.`);
  return [
    ...say(ofApps, 'the app’s init container would set the new one in PostgreSQL'),
    ...say(ofServers, 'the database would take the new one at its restart'),
    ...say(byHand, 'the database takes a new one when you restart it'),
    ...say(ofSuperuser, 'nothing sets it for PostgreSQL’s superuser, so it would not be rotated'),
    ...say(takenOnce, 'the database took it when it was new, and takes no other, so it would not be rotated'),
  ];
}

function consumerLine(consumer: ConsumerProgress): string {
  const reconciler = reconcilerOf(consumer.kind);
  const then = {
    bot:
      reconciler?.updates === 'on-request'
        ? `${reconciler.deployer} would be asked to reconcile it`
        : 'would be restarted',
    reloader: 'would be restarted by Reloader',
    flux: 'Flux would reconcile it by itself',
    nobody: consumer.why ?? 'would not be restarted',
  };
  return `${formatWorkload(consumer)} (${consumer.uses.join(', ')}): ${then[consumer.by]}`;
}
