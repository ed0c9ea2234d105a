/** Finds the ExternalSecrets and workloads that a changed value reaches. */

import { formatObjectName, type VaultPath } from '../../../core/names/names.ts';
import type { SecretLocation, ValueLocations } from '../../../core/ports/other-holders.ts';
import type {
  ForeignReader,
  SecretEffect,
  SyncedSecret,
  VaultWrite,
} from '../../../core/ports/secret-sync.ts';
import type { StaticRole } from '../../../core/ports/vault.ts';
import type { SyncDoubt } from '../../../core/reasons/external-secrets.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { UpdateBlocker } from '../../../core/reasons/update-blockers.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import { formatWorkload, type OtherHolder, unverifiableHolder } from '../state.ts';
import { affectedWorkloads, type SecretChange } from './affected-workloads.ts';
import type { PlanContext } from './context.ts';
import type { DatabaseUsage } from './database-usage.ts';
import { type UnloadedCluster, unloadedClusters } from './loading-clusters.ts';

/** Everything that must receive a new value. */
export interface Recipients {
  readonly readers: readonly SyncedSecret[];
  readonly consumers: readonly Consumer[];
  /** The workloads of the Secrets that may keep their old values through a sync. */
  readonly possibleConsumers?: readonly Consumer[];
  readonly others?: readonly OtherHolder[];
  /** The clusters that weren't loaded when `readers` was listed, and so are missing from it. */
  readonly unloaded?: readonly UnloadedCluster[];
  /**
   * The Secrets, paths and roles to search from when looking for other objects with the value, such as copies of a
   * Secret.
   */
  readonly locations: ValueLocations;
  /** The result of that search, if the caller has already run it. */
  readonly holders?: readonly OtherHolder[];
  /** The databases whose operators set the value as a password. */
  readonly databases?: DatabaseUsage;
  /** Returns why an ExternalSecret will never sync the new value, or undefined if it will. */
  readonly updateBlockerOf?: (reader: SyncedSecret) => UpdateBlocker | undefined;
  /** Whether an ExternalSecret that can't be force-synced has already read the newest value. */
  readonly hasRefreshed?: (reader: SyncedSecret) => boolean;
  /** Returns why a successful sync doesn't show that the Secret has the new value, or undefined if it does. */
  readonly doubtAbout?: (reader: SyncedSecret) => SyncDoubt | undefined;
}

/** The workloads that get the value, or may get it. */
export function allConsumers({ consumers, possibleConsumers = [] }: Recipients): readonly Consumer[] {
  return [...consumers, ...possibleConsumers];
}

/**
 * The doubts that a sync settles. The template was given the new value, so its output has either that value or none.
 * Only the workloads stay in doubt, until they have restarted.
 */
const templateDoubts: ReadonlySet<SyncDoubt['code']> = new Set(['template-unreadable', 'template-unclear']);

interface Prediction {
  readonly changes: readonly SecretChange[];
  /** The readers that may take the keys from another store instead. */
  readonly overridable: readonly SyncedSecret[];
}

/** Reads key names from Vault. It doesn't look for workloads that override a key, which `recipientsOfKeys` adds. */
export async function predictRecipients(
  context: Omit<PlanContext, 'settings'>,
  write: VaultWrite,
): Promise<Recipients & Prediction> {
  const { secretSync, vault, call } = context;
  const unloaded = unloadedClusters(context.cluster);
  const all = await secretSync.predictEffects(write, vault, call);
  const effects = all.filter(isRecipient);
  const byName = new Map(effects.map((effect) => [formatObjectName(effect.reader), effect]));
  const consumers = affectedWorkloads(context, possibleChanges(effects.filter(needsRestarts)));
  const changes = possibleChanges(effects);
  const possible = affectedWorkloads(context, changes);
  const certain = new Set(consumers.map(({ workload }) => formatWorkload(workload)));
  const isCertain = ({ workload }: Consumer): boolean => certain.has(formatWorkload(workload));
  const secrets = changes.flatMap(secretLocation);
  return {
    changes,
    overridable: effects.flatMap(({ reader, mayBeOverridden }) => (mayBeOverridden ? reader : [])),
    readers: effects.map(({ reader }) => reader),
    unloaded,
    consumers: possible.filter(isCertain),
    possibleConsumers: possible.filter((each) => !isCertain(each)),
    others: [
      ...all.flatMap((effect) => (effect.state === 'overridden' ? overriddenHolder(context, effect) : [])),
      ...secretSync.foreignReadersOf(write).map(foreignHolder),
    ],
    locations: { secrets, paths: [write.path] },
    updateBlockerOf: (reader) => reader.updateBlocker ?? pinBlocker(byName.get(formatObjectName(reader))),
    doubtAbout(reader) {
      const effect = byName.get(formatObjectName(reader));
      return effect?.state === 'unknown' && !templateDoubts.has(effect.doubt.code) ? effect.doubt : undefined;
    },
  };
}

/**
 * Whether the workloads that may use the changed keys are restarted. A sync regenerates values whatever was written.
 * The workloads of a pinned ExternalSecret are included too, so that they are reported as outdated.
 */
function needsRestarts(effect: SecretEffect): boolean {
  const isRegenerated = effect.reader.generated?.some(({ by }) => by !== 'hidden-template') === true;
  return effect.state !== 'unknown' || templateDoubts.has(effect.doubt.code) || isRegenerated;
}

function isRecipient({ state }: SecretEffect): boolean {
  return state !== 'unchanged' && state !== 'overridden';
}

/** The Secrets that a write may change, each with the keys that may change. */
export function possibleChanges(effects: readonly SecretEffect[]): readonly SecretChange[] {
  return effects.filter(isRecipient).map(possibleChange);
}

function possibleChange(effect: SecretEffect): SecretChange {
  const { reader } = effect;
  if (effect.state !== 'changed' || reader.generated !== undefined) return { reader, keys: undefined };
  return { reader, keys: effect.possibleKeys && [...effect.keys, ...effect.possibleKeys] };
}

function secretLocation({ reader, keys }: SecretChange): readonly SecretLocation[] {
  return keys?.length === 0 ? [] : [{ namespace: reader.namespace, name: reader.targetSecret, keys }];
}

function pinBlocker(effect: SecretEffect | undefined): UpdateBlocker | undefined {
  if (effect?.state !== 'pinned') return undefined;
  return { code: 'pinned', versions: [...new Set(effect.versions)] };
}

/**
 * Describes an ExternalSecret whose Secret won't change, because the same key from another path takes precedence.
 * That path is named only if the actor may read it. Threat: someone learns the key names of a path that they may not
 * read.
 */
function overriddenHolder(
  { permissions, actor, vault }: Pick<PlanContext, 'permissions' | 'actor' | 'vault'>,
  { reader: { namespace, name }, by: path }: Extract<SecretEffect, { state: 'overridden' }>,
): OtherHolder {
  const isVisible = path !== undefined && permissions.allows(actor, 'read', { namespace, path });
  const reason: Reason = { code: 'key-overridden', by: isVisible ? `${vault.mount}/${path}` : undefined };
  return { kind: 'ExternalSecret', namespace, name, state: 'unaffected', reason };
}

function foreignHolder({ namespace, name, storeKind, isStoreMissing }: ForeignReader): OtherHolder {
  const reason: Reason = { code: isStoreMissing ? 'store-missing' : 'store-unrecognised', storeKind };
  return unverifiableHolder({ kind: 'ExternalSecret', namespace, name, reason });
}

/**
 * The recipients of new credentials from Vault's database engine, given the ExternalSecrets that read them. `role` is
 * the static role that gets a new password, if there is one.
 */
export function recipientsOfCredentials(
  context: PlanContext,
  readers: readonly SyncedSecret[],
  role?: StaticRole,
): Recipients {
  const changes = readers.map((reader) => ({ reader, keys: undefined }));
  return {
    readers,
    consumers: affectedWorkloads(context, changes),
    locations: { secrets: changes.flatMap(secretLocation), roles: role === undefined ? [] : [role] },
    updateBlockerOf: (reader) => reader.updateBlocker,
  };
}

/** Everything that a write to a path can reach, assuming that it changes every key of these readers' Secrets. */
export function possibleRecipients(
  context: PlanContext,
  readers: readonly SyncedSecret[],
  path: VaultPath,
): Recipients {
  const { locations, ...recipients } = recipientsOfCredentials(context, readers);
  return {
    ...recipients,
    unloaded: unloadedClusters(context.cluster),
    others: context.secretSync.foreignReadersOf({ path, keys: undefined }).map(foreignHolder),
    locations: { secrets: locations.secrets, paths: [path] },
  };
}
