/** Explains what a person must do about the values that a batch can't rotate. */

import { isReadable } from '../../../changes/lost/find.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { capitalise, findShellCommands } from '../../../core/cards/card.ts';
import { hasVaultCommand } from '../../../core/cards/commands.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { vaultHint } from '../../../core/cards/shell-command.ts';
import { isKnownError, isTransient } from '../../../core/errors.ts';
import { formatObjectName, type KeyName, namespaceOf } from '../../../core/names/names.ts';
import { shownVaultName, type Viewpoint } from '../../../core/ports/fleet.ts';
import type { KeyTree, SecretMetadata } from '../../../core/ports/vault.ts';
import type { ValueOrigin } from '../../../core/products/replacement.ts';
import { quoteIfWord } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { Context, RequestContext } from '../../../engine/operation.ts';
import { unsupportedPathLines } from '../../../engine/permissions/unsupported-paths.ts';
import { isIssuedElsewhere, type KeyAnswer } from '../../../keys/answer/answer.ts';
import type { ProtectionName } from '../../../keys/answer/protections.ts';
import { describeKeyReason, type KeyReason } from '../../../keys/answer/reason.ts';
import type { LeakedObjectName } from '../../../keys/leaks/leaked-objects.ts';
import type { Refusal } from '../../../keys/refusals/refusal.ts';
import { RefusalError } from '../../../keys/refusals/refusal-error.ts';
import { isHashOf } from '../../../keys/selection/hash-names.ts';
import { findLeaves, hasKey } from '../../../keys/selection/nested.ts';
import { takesWhole } from '../../../keys/selection/removed.ts';
import { keysNamedByReaders, keysUsedByTemplates } from '../../../keys/selection/select.ts';
import { readWithheld, type WithheldContext } from '../../todo/withheld.ts';
import { type PlannedPath, type SelectedSecret, unsupportedPathsAmong } from './selection.ts';
import type { ManualCause, PlannedManualStep } from './state.ts';

type DynamicRoleUse = LeakedObjectName & { readonly role: string };

function dynamicRolesOf(all: readonly SelectedSecret[]): readonly DynamicRoleUse[] {
  const uses = all.flatMap(({ secret }) =>
    (secret.dynamicRoles ?? []).map(
      ({ name }): DynamicRoleUse => ({ kind: 'dynamic-role', target: formatObjectName(secret), role: name }),
    ),
  );
  return uniqueBy(uses, (each) => `${each.target} ${each.role}`);
}

/**
 * Dynamic credentials need a manual step, because the old database users stay valid until they expire or are revoked.
 */
export function stepsForDynamicRoles(all: readonly SelectedSecret[]): readonly PlannedManualStep[] {
  return dynamicRolesOf(all).map(({ kind, target, role }) => ({
    cause: 'dynamic-role',
    object: { kind, target, role },
    what: `The dynamic credentials for ${target} (role ${role})`,
    next: `Get new ones with ${commandExample('secret rotate', { target, properties: [role] })}. The old ones stay valid until they expire or a Vault admin revokes their lease.`,
  }));
}

/**
 * Returns a manual step for each ExternalSecret that uses `dataFrom.find`. Such an entry names no path, so the bot
 * can't tell which paths to rotate.
 */
export function stepsForFindQueries(all: readonly SelectedSecret[]): readonly PlannedManualStep[] {
  const names = all
    .filter(({ secret }) => secret.reads.some(({ how }) => how === 'find'))
    .map(({ secret }) => formatObjectName(secret));
  return [...new Set(names)].map((what) => ({
    cause: 'in-vault',
    object: { kind: 'find-query', target: what },
    what,
    next: `${what} uses \`dataFrom.find\`, so Chatelaine can’t tell which paths it reads. Check those paths in Vault.`,
  }));
}

/** Returns a manual step for each ExternalSecret that reads a selected path that the bot can't name. */
export function stepsForUnsupportedPaths(
  all: readonly SelectedSecret[],
  mount: string,
): readonly PlannedManualStep[] {
  return [...Map.groupBy(unsupportedPathsAmong(all, mount), ({ reader }) => reader)].map(([what, paths]) => ({
    cause: 'unsupported-path',
    object: { kind: 'unsupported-path', target: what },
    what,
    next: `${unsupportedPathLines(paths).join(' ')} Until then, replace them directly in Vault.`,
  }));
}

/**
 * Returns manual steps for leaked values that can't be rotated, because the path's newest version no longer has their
 * keys.
 */
export async function stepsForDroppedKeys(
  context: Pick<RequestContext, 'secretSync' | 'vault'> & WithheldContext,
  { path, target, tree }: PlannedPath & { readonly tree: KeyTree },
  metadata: SecretMetadata,
  only: readonly KeyName[] | undefined,
): Promise<readonly PlannedManualStep[]> {
  const { secretSync, vault } = context;
  const existing = findLeaves(tree).names;
  const where = `${vault.mount}/${path}`;
  if (metadata.currentVersion > 0 && !isReadable(metadata)) {
    const next = `The newest version of ${where} is deleted, but the Secret may still have its leaked values. Chatelaine can only replace them once Vault has the keys again. To see how, run ${commandExample('secret status', { target })}.`;
    return [{ cause: 'deleted', what: target, next }];
  }
  const readers = secretSync.readersOf(path);
  const isLacking = keysNamedByReaders(readers, path, existing).some((key) => !hasKey(tree, key));
  const isWithheld = isLacking ? await readWithheld(context) : undefined;
  const inUse = readers.flatMap((reader) => {
    const name = formatObjectName(reader);
    const extracted = takesWhole(reader, path) ? (only ?? []) : [];
    const named = keysNamedByReaders([reader], path, existing);
    // An ExternalSecret that has never synced is waiting for the first values of these, so it has no leaked ones.
    const awaited = reader.refreshTime === undefined ? named : [];
    // `set` only creates a key that the ExternalSecret asks for.
    const advice = (key: KeyName): string => {
      if (isWithheld?.(path, key))
        return `It gets a new one from a pull request. To see what that is waiting for, run ${commandExample('secret status', { target: name })}.`;
      return [...named, ...keysUsedByTemplates([reader], path)].includes(key)
        ? `Enter a new one: ${commandExample('secret set', { target: name, properties: [key] })}.`
        : `If the app needs the key, put it back and replace it. For details, run ${commandExample('secret status', { target: name })}.`;
    };
    return [...new Set([...named, ...extracted])]
      .filter((key) => !hasKey(tree, key) && !awaited.includes(key) && (only?.includes(key) ?? true))
      .map(
        (key): PlannedManualStep => ({
          cause: 'missing',
          what: `${quoteIfWord(key)} in ${name}`,
          next: `The newest version of ${where} doesn’t have this key, so the Secret may still have the leaked value. ${advice(key)}`,
        }),
      );
  });
  const read = [...existing, ...keysNamedByReaders(readers, path, existing)];
  const unread = readers.some((each) => takesWhole(each, path))
    ? []
    : (only ?? []).filter((key) => !read.includes(key));
  const steps = [...inUse, ...unread.map((key) => stepForUnreadKey(target, where, key))];
  if (steps.length > 0 || tree.size > 0 || metadata.currentVersion === 0) return steps;
  const next = `Chatelaine can’t rotate any of the keys in ${where}. Replace the values and delete the old versions directly in Vault.`;
  return [
    { cause: 'in-vault', what: target, next, object: { kind: 'lost-values', target, role: path, path } },
  ];
}

/** A hash that is marked as not secret can't be reported, but its app still accepts the leaked password. */
export function stepsForMarkedHashes(
  { path, target }: Pick<PlannedPath, 'path' | 'target'>,
  selected: readonly KeyName[],
  leaked: readonly KeyName[],
): readonly PlannedManualStep[] {
  return selected
    .filter((key) => !leaked.includes(key) && leaked.some((password) => isHashOf(key, password)))
    .map((key) => ({
      cause: 'password-hash',
      object: { kind: 'password-hash', target, role: key, path },
      what: `${quoteIfWord(key)} in ${target}`,
      next: `The leaked password may work until you enter a new one’s hash: ${commandExample('secret set', { target, properties: [key] })}.`,
    }));
}

/**
 * Returns a manual step for a path that no longer exists in Vault, if an ExternalSecret ever synced it. That
 * ExternalSecret's Secret may still have the old values.
 */
export function stepsForMissingPath(
  { secretSync, vault }: Pick<RequestContext, 'secretSync' | 'vault'>,
  { path, target }: PlannedPath,
): readonly PlannedManualStep[] {
  if (secretSync.readersOf(path).every(({ refreshTime }) => refreshTime === undefined)) return [];
  const next = `${vault.mount}/${path} no longer exists in Vault, but the Secret may still have its old values. Enter new ones with ${commandExample('secret set', { target })}.`;
  return [
    { cause: 'missing', what: target, next, object: { kind: 'lost-values', target, role: path, path } },
  ];
}

/** Explains why one secret can't be rotated. Rethrows an error that must stop the whole batch, such as an outage. */
export function explainFailure(context: Context, error: unknown): string {
  const isOutage: boolean = isTransient(error);
  if (isOutage || !isRecoverable(error, context.call)) throw error;
  const { problem, next } = error;
  const vault = vaultOfCommands(context, next);
  return `${capitalise(problem)}. ${next}${vault === undefined ? '' : ` ${vaultHint(vault)}`}`;
}

/** A leaked key has to be replaced even if the suspicion is right, so it needs a step for that too. */
export function explainProtection(
  context: Context,
  protection: Refusal,
  target: string,
  isLeak: boolean,
): string {
  const text = explainFailure(context, new RefusalError(protection, `rotating ${target}`));
  if (!isLeak || protection.code !== 'suspected-encryption-key' || protection.isLikelyIssued) return text;
  const set = commandExample('secret set', {
    target,
    properties: [protection.key],
    replaceEncryptionKey: true,
  });
  return `${text} If it is one, re-encrypt the app’s data with a new key, then run ${set}.`;
}

/** The Vault that the commands in some advice are for. Undefined if there are none, or there is only one Vault. */
export function vaultOfCommands({ fleet, view }: Viewpoint, advice: string): string | undefined {
  return hasVaultCommand(findShellCommands(advice)) ? shownVaultName(fleet, view.vault) : undefined;
}

const todoAfterLeak: Partial<Record<ManualCause, Pick<PlannedManualStep, 'todo'>>> = {
  external: { todo: { kind: 'leaked', next: 'revoke', isExternal: true } },
  'location-unknown': { todo: { kind: 'leaked', next: 'revoke' } },
};

/** The step for a key that isn't rotated because of where else its value is, or may be, stored. */
export function stepForAnswer(
  context: Pick<RequestContext, 'permissions' | 'actor' | 'secretSync'>,
  key: PlannedPath & { readonly what: string; readonly name: KeyName },
  answer: KeyAnswer,
  isLeak: boolean,
): PlannedManualStep {
  const { what, target, path, name } = key;
  const cause = causeOf(answer);
  const origin = cause === 'external' ? answer.origin : undefined;
  const whomToAsk = permissionAdvice(context, key, cause);
  const reads = context.secretSync.readersOf(path).flatMap((reader) => reader.reads);
  const isPinned = reads.some((read) => read.path === path && read.version !== undefined);
  const canEnter = (cause === 'shared' || cause === 'external') && whomToAsk === '' && !isPinned;
  const entry = { target, key: name, ...(reads.some((read) => read.path !== path) && { path }) };
  const next = adviceFor(what, answer, cause, isLeak) + whomToAsk;
  const step = { cause: withGuess(cause, answer), what, next, origin };
  return isLeak ? { ...step, ...(canEnter && { entry }), ...todoAfterLeak[cause] } : step;
}

const causes: Partial<Record<ProtectionName, ManualCause>> = {
  elsewhere: 'shared',
  'no-location': 'location-unknown',
  'key-pair': 'key-pair',
};

function causeOf(answer: KeyAnswer): ManualCause {
  if (isIssuedElsewhere(answer)) return 'external';
  return answer.objections.flatMap(({ protection }) => causes[protection] ?? [])[0] ?? 'refused';
}

const guessedCauses: Partial<Record<KeyReason['kind'], ManualCause>> = {
  setting: 'likely-setting',
  issued: 'likely-issued',
  'password-hash': 'password-hash',
};

function withGuess(cause: ManualCause, { appearance }: KeyAnswer): ManualCause {
  return (cause === 'location-unknown' && guessedCauses[appearance.kind]) || cause;
}

/** A new value doesn't invalidate a leaked one, so the revocation comes first. Only the table's link comes with a page. */
function describeIssuer({ issuer, page, url }: ValueOrigin, isLeak: boolean): string {
  if (issuer === undefined)
    return `A third party issued this value.${isLeak ? ' Revoke it there first.' : ''}`;
  const where = page === undefined ? '' : ` (${[page, url].filter(Boolean).join(', ')})`;
  return isLeak ? `Revoke it at ${issuer} now${where}.` : `${issuer} issued this value${where}.`;
}

function adviceFor(what: string, answer: KeyAnswer, cause: ManualCause, isLeak: boolean): string {
  const { target, key, appearance, origin = {} } = answer;
  const named = { target, properties: [key] };
  if (cause === 'shared')
    return `Another system also stores this value. Change it there first, then run ${commandExample('secret set', named)}.`;
  if (cause === 'external')
    return `${describeIssuer(origin, isLeak)} Get a new one from them, then run ${commandExample('secret set', named)}.`;
  if (cause === 'key-pair')
    return `${what} is part of a key pair. Create a new pair under another name, then update everything that uses either key.`;
  const guess =
    appearance.kind === 'unknown'
      ? 'Another system or stored data might depend on this value.'
      : describeKeyReason({ key, ...appearance });
  const mayNeedRevoking = isLeak && appearance.kind !== 'setting';
  return `${guess} Run ${commandExample('secret rotate', named)}, which asks you first.${mayNeedRevoking ? ' If a third party issued it, revoke it there first.' : ''}`;
}

/** Returns advice on whom to ask if the actor lacks permission for the manual step, or else an empty string. */
function permissionAdvice(
  { permissions, actor }: Pick<RequestContext, 'permissions' | 'actor'>,
  { path, target }: PlannedPath,
  cause: ManualCause,
): string {
  const namespace = namespaceOf(target);
  try {
    permissions.require(actor, cause === 'location-unknown' ? 'policy' : 'set', { namespace, path });
    return '';
  } catch (error) {
    if (!isKnownError(error, 'not-permitted')) throw error;
    return ` ${error.next}`;
  }
}

/** The report names a key that both Vault and the ExternalSecrets have dropped. */
function stepForUnreadKey(target: string, where: string, key: KeyName): PlannedManualStep {
  return {
    cause: 'missing',
    what: `${quoteIfWord(key)} in ${target}`,
    next: `The newest version of ${where} doesn’t have this key, and no ExternalSecret reads it, but a running pod may still have the leaked value. Make sure that nothing accepts it.`,
  };
}
