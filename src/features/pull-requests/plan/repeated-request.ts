/** Lets a removed or reverted secret or key be requested again, with the values that Vault has kept. */

import { isKnownError } from '../../../core/errors.ts';
import { formatFullName, formatPlainName } from '../../../core/names/locate.ts';
import type { KeyName, ObjectName, PlainObjectName, VaultPath } from '../../../core/names/names.ts';
import type { SecretMetadata } from '../../../core/ports/vault.ts';
import { nameKeys, plural } from '../../../core/text.ts';
import { LeakedObjects } from '../../../keys/leaks/leaked-objects.ts';
import { leakedPathsOf } from '../../../keys/leaks/leaked-paths.ts';
import { wasReverted } from '../../../keys/metadata/reverted.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { whyUnfit } from '../../../keys/state/unfit.ts';
import {
  describeValueSources,
  keyNamesOf,
  type ProposedKey,
  type ValueSource,
} from '../../../keys/values/sources.ts';
import type { ProposeState, UnfitValue } from '../../../workflows/proposals/proposal.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';
import { seesEveryCluster } from '../../unread-paths/exports.ts';

export interface RequestedValues {
  readonly target: PlainObjectName;
  readonly path: VaultPath;
  readonly sources: readonly ValueSource[];
}

/** Whether Vault still has the values that an earlier, reverted request wrote for the same secret, keys and formats. */
export async function isRepeatedRequest(
  { vault, call, view }: Pick<ProposalContext, 'vault' | 'call' | 'view'>,
  { target, path, sources }: RequestedValues,
): Promise<boolean> {
  try {
    const metadata = await vault.metadata(path, call);
    const version = metadata.currentVersion;
    if (!wasReverted(metadata, { target: formatFullName(view, target), sources, version })) return false;
    const existing = await existingKeyNames(vault, path, call);
    return keyNamesOf(sources).every((key) => existing.includes(key));
  } catch (error) {
    if (!isKnownError(error, 'vault-missing', 'vault-deleted')) throw error;
    return false;
  }
}

export type KeptContext = Pick<
  ProposalContext,
  | 'vault'
  | 'call'
  | 'view'
  | 'fleet'
  | 'records'
  | 'clock'
  | 'worker'
  | 'cluster'
  | 'secretSync'
  | 'workloads'
>;

/**
 * Returns the requested keys that a path has, but that its ExternalSecret doesn't pass on. Threat: a team asks for a
 * key that another namespace reads from a shared path, and reviewers are told that it was merely kept.
 */
export async function findKeptKeys(
  { secretSync, vault, call }: KeptContext,
  { target, path, sources }: RequestedValues,
  existing: readonly KeyName[],
): Promise<readonly KeyName[]> {
  if (!secretSync.readersOf(path).some((each) => formatPlainName(each) === formatPlainName(target)))
    return [];
  const isNeighbour = (reader: ObjectName): boolean =>
    formatPlainName(reader).startsWith(`${target.namespace}/`) && reader.name !== target.name;
  const kept = storedKeys(sources, existing).map(async (key) => {
    const effects = await secretSync.predictEffects({ path, keys: [key] }, vault, call);
    return effects.every(({ reader, state }) => state === 'unchanged' || isNeighbour(reader)) ? [key] : [];
  });
  return storedKeys(sources, (await Promise.all(kept)).flat());
}

/** Half of a key pair can't be kept, because the other half can't be generated for it. */
export function storedKeys(
  sources: readonly ValueSource[],
  existing: readonly KeyName[],
): readonly KeyName[] {
  return sources
    .map((each) => keyNamesOf([each]))
    .flatMap((keys) => (keys.every((key) => existing.includes(key)) ? keys : []));
}

/** Whether nothing reads or writes the path. False if the bot can't check every cluster and tool. */
export async function isUnused(context: KeptContext, path: VaultPath): Promise<boolean> {
  const { secretSync, workloads, call } = context;
  if (!seesEveryCluster(context) || secretSync.possibleReadersOf(path).length > 0) return false;
  return (
    (await workloads.otherHolders({ secrets: [], paths: [path], writtenPaths: [path] }, call)).length === 0
  );
}

export type UnfitContext = Pick<
  KeptContext,
  'vault' | 'call' | 'view' | 'fleet' | 'records' | 'clock' | 'worker'
>;

const causes = { leaked: 'has leaked', revoked: 'was revoked', expired: 'has expired' } as const;

export function describeUnfit({ key, cause }: UnfitValue, where: string): string {
  return `the value of ${key} that ${where} has kept ${causes[cause]}`;
}

/** Finds the keys whose values in the newest version must not be used again. */
export async function findUnfitValues(
  context: UnfitContext,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  keys: readonly KeyName[],
): Promise<readonly UnfitValue[]> {
  if (keys.length === 0) return [];
  const given = { now: context.clock.now(), isOnRecord: await hasLeakRecord(context, path) };
  return keys.flatMap((key): readonly UnfitValue[] => {
    const cause = whyUnfit(keyStateOf(setupOf(context, path), metadata, key), metadata, { ...given, key });
    return cause === undefined ? [] : [{ key, cause }];
  });
}

/** Other tools overwrite Vault's metadata, so the signed record counts too. */
async function hasLeakRecord(context: UnfitContext, path: VaultPath): Promise<boolean> {
  const { records, call } = context;
  const { paths } = await new LeakedObjects(records).list(call);
  return leakedPathsOf(context, records)
    .among(paths)
    .some((each) => each.path === path);
}

/** The keys of a plan that get no new value. */
export function keptKeysOf({
  progress,
  sources,
}: Pick<ProposeState, 'progress' | 'sources'>): readonly string[] {
  if (progress.change !== 'new' && progress.change !== 'add') return [];
  const written: readonly string[] = keyNamesOf(sources);
  return progress.where === undefined ? [] : progress.properties.filter((key) => !written.includes(key));
}

export function withoutKept(
  sources: readonly ValueSource[],
  kept: readonly KeyName[],
): readonly ValueSource[] {
  return sources.filter((each) => !keyNamesOf([each]).some((key) => kept.includes(key)));
}

/** Describes each key's value for the pull request. */
export function describeProposedKeys(
  sources: readonly ValueSource[],
  kept: readonly KeyName[],
): readonly ProposedKey[] {
  return describeValueSources(sources).map((each) =>
    kept.includes(each.key) ? { key: each.key, made: 'stays as it is in Vault' } : each,
  );
}

/** Overwriting a kept value isn't safe, because stored data or another system may depend on it. */
export function keptNotes(kept: readonly KeyName[]): readonly string[] {
  if (kept.length === 0) return [];
  const values = plural(kept.length, 'value', 'values');
  return [
    `${nameKeys(kept)} ${plural(kept.length, 'keeps', 'keep')} the ${values} that Vault already has. Check that ${plural(kept.length, 'it is', 'they are')} meant for this secret. To get ${plural(kept.length, 'a new one', 'new ones')}, rotate the secret.`,
  ];
}
