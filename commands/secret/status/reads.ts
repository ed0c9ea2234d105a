/** Reads the status of each Vault path or role of a secret, for `secret status`. */

import type { OtherHolder } from '../../../src/changes/delivery/state.ts';
import type { ActiveUser } from '../../../src/changes/holders/active-user.ts';
import { findLastingDoubts } from '../../../src/changes/holders/doubts.ts';
import {
  type NewestValue,
  type NewestVersion,
  newestDynamicCredentials,
  newestPassword,
  newestVersion,
} from '../../../src/changes/holders/newest-value.ts';
import { findLosses, lossOf } from '../../../src/changes/lost/find.ts';
import { findRemovedKeys, isDismissed, recordedAmong } from '../../../src/changes/lost/removed-keys.ts';
import {
  describeLastCopy,
  describeSkipped,
  recoveryLines,
  removedKeyLines,
} from '../../../src/changes/lost/wording.ts';
import { expiryLines } from '../../../src/changes/write/version-expiry.ts';
import { type Field, mentionActor, type Text } from '../../../src/core/cards/card.ts';
import { adviceLine } from '../../../src/core/cards/error-card.ts';
import { quoted } from '../../../src/core/cards/message.ts';
import { type ChatelaineError, isKnownError } from '../../../src/core/errors.ts';
import { KeyName, type VaultPath } from '../../../src/core/names/names.ts';
import { shownVaultName } from '../../../src/core/ports/fleet.ts';
import {
  credentialsPath,
  type DynamicRole,
  describeMaxVersions,
  isExpiringSoon,
  newUserPath,
  type SecretMetadata,
  type StaticRole,
} from '../../../src/core/ports/vault.ts';
import { describeUnsupportedKeys } from '../../../src/core/reasons/unsupported-names.ts';
import type { ResultEntry } from '../../../src/core/result/schema.ts';
import { describeDuration } from '../../../src/core/time.ts';
import { uniqueBy } from '../../../src/core/unique-by.ts';
import type { Secret } from '../../../src/engine/permissions/visible-secrets.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { historyOf } from '../../../src/keys/metadata/history.ts';
import { locationLabels, readLocations, type StoredLocation } from '../../../src/keys/metadata/locations.ts';
import { readManager } from '../../../src/keys/metadata/manager.ts';
import type { RotationPolicy } from '../../../src/keys/metadata/rotation-policy.ts';
import { readVerifiedVersion, readVersionRecords } from '../../../src/keys/metadata/versions.ts';
import { inputsAt } from '../../../src/keys/selection/missing.ts';
import { findLeaves, readKeyTree } from '../../../src/keys/selection/nested.ts';
import { unprotectedKeys } from '../../../src/keys/selection/removed.ts';
import { keysNamedByReaders } from '../../../src/keys/selection/select.ts';
import { readMaxLifetimeMs } from '../../../src/workflows/rotation/kinds/dynamic-role.ts';
import { describeExpiry } from '../../../src/workflows/rotation/kinds/dynamic-role-cards.ts';
import { describePolicyStart } from '../../../src/workflows/rotation/schedule/policy-cards.ts';

declare module '../../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    describeSimilarPaths(
      context: CommandContext,
      lack: { readonly path: VaultPath; readonly keys: readonly KeyName[] },
    ): Promise<readonly string[]>;
  }
}

export interface PathStatus {
  /** The full path, such as `kv/media/jellyfin`. */
  readonly where: string;
  /** Says who wrote the newest version and when, or why that is unknown. */
  readonly line: Text;
  /** Names the keys that the bot can't manage. The version covers them too, so they don't affect the result. */
  readonly notes?: readonly string[];
  /** Set if `delete_version_after` may apply. */
  readonly expiry?: { readonly lines: readonly Text[]; readonly isSoon: boolean };
  readonly fields: readonly Field[];
  readonly details: readonly Text[];
  readonly newest?: NewestValue | NewestVersion;
  /** Doubts from earlier writes that running pods can't settle, such as a possible copy in another key. */
  readonly doubts?: readonly OtherHolder[];
  /** The keys that the ExternalSecret reads from this path, but Vault doesn't have. */
  readonly missing: readonly KeyName[];
  readonly known: boolean;
  /** Every top-level key, including those whose names the bot doesn't accept. */
  readonly topKeys?: readonly string[];
  /** Set if the Secret may have the last copy of a value. The lines say so, and how to get it back. */
  readonly lost?: { readonly isCertain: boolean; readonly lines: readonly Text[] } | undefined;
  /** Names the existing paths that the ExternalSecret may have meant. */
  readonly similar?: readonly string[] | undefined;
  /** Names the ordinary keys that a workload loses at its next start. */
  readonly removed?: readonly Text[];
  /** Whether `secret new` would refuse to give one of those keys a first value. */
  readonly needsOldValue?: boolean;
  readonly facts: ResultEntry<'paths'> | ResultEntry<'roles'>;
}

/**
 * Reads the status of a KV path. A Vault error becomes part of the status, so that the card can still show the
 * cluster's state.
 */
export async function readPath(
  context: CommandContext,
  secret: Secret,
  path: VaultPath,
): Promise<PathStatus> {
  const { vault, call, clock } = context;
  const where = `${vault.mount}/${path}`;
  try {
    const [metadata, tree] = await Promise.all([vault.metadata(path, call), readKeyTree(vault, path, call)]);
    const keys = [...tree.keys()].flatMap((name) => KeyName.safeParse(name).data ?? []).toSorted();
    const { names: leaves, unsupported } = findLeaves(tree);
    const locations = readLocations(metadata, leaves);
    const proven = readVerifiedVersion(metadata);
    const missing = missingKeys(secret, path, keys);
    const [loss, limit] = await Promise.all([
      readLoss(context, secret, path, leaves),
      vault.versionLimit(metadata, call),
    ]);
    return {
      where,
      line: versionLine(where, metadata, clock.now()),
      notes: unsupported.length === 0 ? [] : [describeUnsupportedKeys(where, unsupported)],
      expiry: {
        lines: expiryLines(where, metadata, clock.now()),
        isSoon: isExpiringSoon(metadata, clock.now()),
      },
      fields: [
        { label: 'Keys', value: keys.join(', ') || 'none' },
        ...managerFields(metadata),
        ...historyOf(metadata)
          .policies(leaves)
          .map((due) => dueField(due, clock.now())),
      ],
      details: [
        ...leaves.map((name) => `${name}: ${describeLocation(locations.get(name))}`),
        `${where} keeps ${describeMaxVersions(limit)}.`,
        ...(proven === undefined ? [] : [`The last delivered version was v${proven}.`]),
      ],
      newest: newestVersion(path, metadata),
      doubts: await findLastingDoubts(context, { target: secret.name, path, metadata, existing: leaves }),
      missing,
      topKeys: [...tree.keys()],
      ...(loss ? { lost: loss } : await readRemoval(context, secret, { path, metadata }, leaves)),
      known: true,
      facts: {
        mount: vault.mount,
        path,
        version: metadata.currentVersion,
        verifiedVersion: proven,
        keys,
        missingKeys: missing,
      },
    };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return unreadPath(context, secret, path, error);
  }
}

async function unreadPath(
  context: CommandContext,
  secret: Secret,
  path: VaultPath,
  error: ChatelaineError,
): Promise<PathStatus> {
  const { vault } = context;
  const where = `${vault.mount}/${path}`;
  const facts = { mount: vault.mount, path, errorCode: error.code };
  const isGone = isKnownError(error, 'vault-missing', 'vault-deleted');
  const lost = isGone ? await readLoss(context, secret, path, undefined) : undefined;
  const nothing = { where, fields: [], details: [], facts, lost };
  if (error.code === 'vault-missing') {
    const missing = missingKeys(secret, path, []);
    return {
      ...nothing,
      similar:
        secret.target.secretHolds &&
        (await context.commandParts.describeSimilarPaths?.(context, { path, keys: missing })),
      line: `${where} doesn’t exist in Vault${lost === undefined ? ' yet' : ''}.`,
      missing,
      known: true,
      facts: { ...facts, missingKeys: missing },
    };
  }
  const cause = `Can’t read ${where}${inVault(context)}: ${error.problem}.`;
  return {
    ...nothing,
    // The lines about a loss have their own way back.
    line: isGone && lost === undefined ? [`${cause} `, ...adviceLine(error)] : cause,
    missing: [],
    known: false,
  };
}

/** Without Vault's history, the ExternalSecret alone decides. */
async function readLoss(
  context: CommandContext,
  { target }: Secret,
  path: VaultPath,
  keys: readonly KeyName[] | undefined,
): Promise<PathStatus['lost']> {
  try {
    const { losses, metadata } = await findLosses(context, [target], path, keys ?? []);
    const [loss] = losses;
    if (loss === undefined) return undefined;
    if (loss.mayBeSkipped && metadata === undefined)
      return { isCertain: false, lines: [describeSkipped(loss)] };
    const lines = [`${describeLastCopy(loss)}.`, ...(await recoveryLines(loss, context, metadata))];
    return { isCertain: loss.isCertain, lines };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const loss = lossOf(target, path, keys);
    return loss && { isCertain: loss.isCertain, lines: [`${describeLastCopy(loss)}.`] };
  }
}

/** An ordinary key only changes the result after a delivery without it. Until then, its workloads are outdated anyway. */
async function readRemoval(
  context: CommandContext,
  { target }: Secret,
  used: { readonly path: VaultPath; readonly metadata: SecretMetadata },
  existing: readonly KeyName[],
): Promise<Pick<PathStatus, 'lost' | 'removed' | 'needsOldValue'>> {
  const recorded = recordedAmong(context, used, [target], existing).filter(
    (each) => !isDismissed(each, used.metadata),
  );
  const all = uniqueBy([...(await findRemovedKeys(context, used, [target])), ...recorded], ({ key }) => key);
  const lines = await removedKeyLines(context, all, used.metadata);
  const keys = all.map(({ key }) => key);
  return recorded.length > 0 || all.some(({ protectsData }) => protectsData)
    ? { lost: { isCertain: true, lines } }
    : { removed: lines, needsOldValue: unprotectedKeys(target, used.path, keys).length > 0 };
}

function inVault({ fleet, view }: CommandContext): string {
  const name = shownVaultName(fleet, view.vault);
  return name === undefined ? '' : ` in the ${name} Vault`;
}

/** Reads the status of a static role. Vault sets its password, which has no versions. */
export async function readStaticRole(
  { vault, call, clock, rotations, noSigningKey }: CommandContext,
  role: StaticRole,
  activeUser: ActiveUser | undefined,
): Promise<PathStatus> {
  const named = { mount: role.mount, name: role.name, type: 'static' } as const;
  const nothing = {
    where: credentialsPath(role),
    fields: [],
    details: [`Vault role: ${role.mount}/${role.name}`],
    missing: [],
  };
  try {
    const read = await vault.staticRole(role, call);
    const { user, lastRotation } = read;
    const due = noSigningKey === undefined ? await rotations.rolePolicy(role, read, call) : undefined;
    const found = { ...nothing, known: true, facts: { ...named, user } };
    const fields = due === undefined ? [] : [dueField(due, clock.now())];
    const age = clock.now() - Date.parse(lastRotation);
    const when = Number.isNaN(age) ? 'at an unknown time' : `${describeDuration(age)} ago`;
    const line = `Vault last set the password for ${user} ${when}.`;
    if (activeUser !== undefined && credentialsPath(activeUser.idle.role) === credentialsPath(role))
      return { ...found, line: `${line} The next rotation will switch the apps to this user.`, fields };
    return { ...found, line, fields, newest: newestPassword(role, read, activeUser) };
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return {
      ...nothing,
      line: `Can’t read Vault role ${role.name}: ${error.problem}.`,
      known: false,
      facts: { ...named, errorCode: error.code },
    };
  }
}

/**
 * Reads the status of a dynamic role. The bot can't list the users that Vault created, so it relies on the
 * ExternalSecret's last sync time.
 */
export async function readDynamicRole(
  context: CommandContext,
  { target }: Secret,
  role: DynamicRole,
): Promise<PathStatus> {
  const { clock } = context;
  const age = clock.now() - Date.parse(target.refreshTime ?? '');
  return {
    where: newUserPath(role),
    line: Number.isNaN(age)
      ? 'Vault has not created a user for this secret yet.'
      : `Vault created a user for this secret ${describeDuration(age)} ago. That user ${describeExpiry(await readMaxLifetimeMs(context, role))}.`,
    fields: [],
    details: [`Vault role: ${role.mount}/${role.name}`],
    newest: newestDynamicCredentials(target),
    facts: { mount: role.mount, name: role.name, type: 'dynamic' },
    missing: [],
    known: true,
  };
}

/** Describes the current version, such as `v8 of kv/media/jellyfin was written 3 min ago at the request of @ada.` */
function versionLine(where: string, metadata: SecretMetadata, now: number): Text {
  const { currentVersion, versions } = metadata;
  const current = versions.find(({ version }) => version === currentVersion);
  const record = readVersionRecords(metadata).find(({ version }) => version === currentVersion);
  const age =
    current === undefined
      ? ''
      : ` was written ${describeDuration(now - Date.parse(current.createdTime))} ago`;
  const state =
    current === undefined || current.state === 'live' ? '' : `, and has since been ${current.state}`;
  const vaultUser = current?.createdBy && ` by the Vault user ${quoted(current.createdBy)}`;
  const by =
    record === undefined || record.actor === '?'
      ? (vaultUser ?? ' (author unknown)')
      : ` at the request of ${record.actor}`;
  return mentionActor(record?.actor, `Version ${currentVersion} of ${where}${age}${by}${state}.`);
}

function describeLocation(location: StoredLocation | undefined): string {
  return location === undefined ? 'location not confirmed' : locationLabels[location];
}

/** Names the tool that manages the path, because that tool would revert a value that the bot changes. */
function managerFields(metadata: SecretMetadata): readonly Field[] {
  const manager = readManager(metadata)?.slice(0, 60);
  if (manager === undefined) return [];
  return [{ label: 'Written by', value: manager === 'external-secrets' ? 'a PushSecret' : manager }];
}

function missingKeys({ target }: Secret, path: VaultPath, keys: readonly KeyName[]): readonly KeyName[] {
  // While the sync works, a name that the template doesn't find is optional.
  const inputs = target.ready.status === 'True' ? [] : inputsAt(target, path, () => true);
  const named = [...keysNamedByReaders([target], path, keys), ...inputs];
  return [...new Set(named.filter((each) => !keys.includes(each)))];
}

function dueField(policy: RotationPolicy, now: number): Field {
  const { key, days, by, due, isPaused, autoBy } = policy;
  const left = Date.parse(due) - now;
  const when = left > 0 ? `due in ${describeDuration(left)}` : `overdue for ${describeDuration(-left)}`;
  const automatic = left > 0 ? 'Rotates automatically' : 'The schedule hasn’t rotated it yet';
  const mode = autoBy === undefined ? 'Reminder only' : automatic;
  const who = by === undefined ? '' : ` by ${by}`;
  return {
    label: key === undefined ? 'Rotation' : `Rotation of ${key}`,
    value: mentionActor(
      by,
      `every ${days === 1 ? 'day' : `${days} days`}, ${when}. ${describePolicyStart(policy)}${who}. ${isPaused ? 'Automatic rotation is paused after an undo' : mode}`,
    ),
  };
}
