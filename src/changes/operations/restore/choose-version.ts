/** Chooses the version that `/secret undo` restores. */

import { commandExample, say, storedCommand, suggest, type Wording } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { KeyName, type VaultPath } from '../../../core/names/names.ts';
import type { IssuerEntry } from '../../../core/ports/issuers.ts';
import { type SecretMetadata, undeleteCommand } from '../../../core/ports/vault.ts';
import type { Context } from '../../../engine/operation.ts';
import { findKeysChangedBetween, readLastRestore } from '../../../keys/metadata/restores.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import { issuerEntriesAt, managedKeysAt } from '../../../keys/selection/issuer-entries.ts';
import { pathStateOf } from '../../../keys/state/path.ts';
import { findEffects, type RestoreEffects } from './effects.ts';

interface VersionChoice {
  readonly target: string;
  readonly path: VaultPath;
  /** By default, the version on which the workloads were last healthy. */
  readonly version: number | undefined;
}

export interface ChosenRestore {
  readonly restores: number;
  /** The keys of the current version and of the one to restore. A rollback can change, add or remove any of them. */
  readonly keys: readonly KeyName[];
  /** Those that get another value, or go. Absent if that isn't on record. */
  readonly reverts: readonly KeyName[] | undefined;
  readonly effects: RestoreEffects;
  /** The entries whose credentials may change. Absent if there are none. */
  readonly issuers: readonly IssuerEntry[] | undefined;
  /** The newest version, from which the rest was worked out. */
  readonly current: number;
}

/** Throws bad-argument, with advice, if there is no version that Vault can restore. Changes nothing. */
export async function findRestore(
  { vault, call, clock, worker }: Pick<Context, 'vault' | 'call' | 'clock' | 'worker'>,
  { target, path, version }: VersionChoice,
): Promise<ChosenRestore> {
  const [metadata, current] = await Promise.all([
    vault.metadata(path, call),
    existingKeyNames(vault, path, call),
  ]);
  const where = `${vault.mount}/${path}`;
  const restores = version ?? findDefaultVersion(target, metadata);
  assertRestorable(target, where, metadata, restores);
  const restored = (await vault.versionKeys(path, restores, call)).flatMap(
    ([name]) => KeyName.safeParse(name).data ?? [],
  );
  const keys = [...new Set([...current, ...restored])].toSorted();
  const removed = current.filter((name) => !restored.includes(name));
  const effects = findEffects(metadata, restores, { keys, removed }, clock.now());
  const lost = managedKeysAt({ worker }, path).find((key) => removed.includes(key));
  if (lost !== undefined)
    throw undoError(
      target,
      `v${restores} has no \`${lost}\`, so its credential would leave Vault but stay valid at its issuer`,
      historyAdvice(target),
    );
  const mayChangeAny = effects.mayRevertOthers || (readLastRestore(metadata)?.version ?? 0) > restores;
  const issuers = issuerEntriesAt({ worker }, path).filter(
    ({ secretKey }) => restored.includes(secretKey) && (mayChangeAny || effects.reverted.includes(secretKey)),
  );
  const written = findKeysChangedBetween(metadata, restores, metadata.currentVersion);
  return {
    restores,
    keys,
    reverts: written && [...written, ...effects.reverted, ...removed],
    effects,
    issuers: issuers.length === 0 ? undefined : issuers,
    current: metadata.currentVersion,
  };
}

function findDefaultVersion(target: string, metadata: SecretMetadata): number {
  const { currentVersion, versions } = metadata;
  const version = pathStateOf(metadata).lastHealthy();
  const last = readLastRestore(metadata);
  const isRestored =
    last?.version === currentVersion && last.restores === version && versions.at(-1)?.state === 'live';
  if (isRestored)
    throw undoError(
      target,
      `there is nothing to undo: v${currentVersion} is already a copy of v${version}`,
      historyAdvice(target),
    );
  if (version !== undefined) return version;
  throw undoError(
    target,
    'Chatelaine can’t choose a version for you, because no earlier version is known to have been deployed successfully',
    say`Specify the version to go back to with ${commandExample('secret undo', { target, version: 'N' })}. ${historyAdvice(target)}`,
  );
}

function assertRestorable(target: string, where: string, metadata: SecretMetadata, version: number): void {
  const { versions, currentVersion } = metadata;
  const found = versions.find((each) => each.version === version && version < currentVersion);
  if (found === undefined)
    throw undoError(target, `${where} has no earlier version numbered ${version}`, historyAdvice(target));
  if (found.state === 'live') return;
  // Warn even if the version isn't recorded as leaked, because it may have been deleted without such a record.
  const warning = pathStateOf(metadata).hasLeaked(version)
    ? `Warning: v${version} was reported as leaked. Going back to it would put the leaked values back into use.`
    : 'Don’t go back to it if it was deleted because of a leak.';
  const undelete = `${warning} To go back to it anyway, ask a Vault admin to undelete it first: ${storedCommand(undeleteCommand(where, version))}.`;
  throw undoError(
    target,
    `version ${version} of ${where} can’t be used for an undo, because it has been ${found.state}`,
    found.state === 'deleted' ? undelete : historyAdvice(target),
  );
}

function historyAdvice(target: string): Wording {
  return say`To list the versions, run ${suggest('secret history', { target })}.`;
}

export function undoError(target: string, problem: string, next: Wording): ChatelaineError {
  const activity = `undoing the change to ${target}`;
  return errorBeforeChange({ code: 'bad-argument', activity, problem, next });
}
