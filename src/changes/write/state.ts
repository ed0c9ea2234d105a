/** The journal state of an operation that writes a KV version. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../core/names/names.ts';
import type { Effect } from '../../core/permit.ts';
import type { ResultFacts } from '../../core/result/schema.ts';
import { listInProse, nameKeys, plural } from '../../core/text.ts';
import type { ChangeRoute, GatedChange, PlannedWrite } from '../../engine/gate.ts';
import type { Touched } from '../../engine/permissions/freeze-scope.ts';
import type { ValueWrite } from '../../keys/metadata/values/writes.ts';
import type { KeyChoice } from '../../keys/selection/nested.ts';
import { changeOfDelivery } from '../delivery/change.ts';
import { deliveryFacts, writeStates } from '../delivery/facts.ts';
import { touchedByWrite } from '../delivery/reach.ts';
import { deliveryFields } from '../delivery/state.ts';
import { gatedProgress, isWriteFinished, WriteProgress } from './write-step.ts';

const DroppedVersion = z.strictObject({
  key: KeyName,
  version: z.int(),
  protectsData: z.literal(true).optional(),
  /** The keys that someone has removed, and of which Vault has no later copy. It only changes the wording. */
  removed: z.array(KeyName).optional(),
});
export type DroppedVersion = z.infer<typeof DroppedVersion>;

export function reasonOfDrop({
  protectsData,
}: DroppedVersion): 'drops-encryption-key' | 'drops-working-version' {
  return protectsData ? 'drops-encryption-key' : 'drops-working-version';
}

export function describeDroppedVersion({ key, version, protectsData, removed = [] }: DroppedVersion): string {
  const loss = protectsData
    ? `it may have the last copy of an old value of ${key}, which old data and backups need`
    : `it is the last one in which ${key} is known to work`;
  const losses = [
    ...(removed.includes(key) ? [] : [loss]),
    ...(removed.length === 0 ? [] : [describeLastRemoved(removed)]),
  ];
  return `Vault’s limit on versions drops v${version} with this write, and ${losses.join(', and ')}`;
}

function describeLastRemoved(keys: readonly KeyName[]): string {
  return `it has Vault’s last copy of ${listInProse(keys)}, which someone removed. Copy ${plural(keys.length, 'it', 'them')} back first`;
}

/** The state of an operation that writes a version and delivers it, for its steps and its card. */
export interface VersionState
  extends Readonly<z.infer<z.ZodObject<typeof versionFields>>>,
    Pick<ValueWrite, 'issued' | 'removedTokens' | 'expiries'> {
  readonly properties: readonly KeyChoice[];
  /** For a rollback, the version that is copied. */
  readonly restores?: number | undefined;
  /** For a rollback, whether it brings a leaked value back, and which keys it removes. */
  readonly effects?:
    | {
        readonly isLeaked?: true | undefined;
        readonly leakedKeys?: KeyName[] | undefined;
        readonly removed?: KeyName[];
      }
    | undefined;
  readonly passwordChange?: 'none' | 'unknown' | undefined;
  readonly awaitedKeys?: KeyName[] | undefined;
  /** Set if a person writes the version with this command. */
  readonly command?: string | undefined;
  /** Set if nothing shows that the person's version replaces a leaked value. */
  readonly keepsLeak?: true | undefined;
}

/** The schema of `VersionState`. It contains no value, and nothing from which a value could be derived. */
export const versionFields = {
  /** `media/jellyfin` */
  target: z.string(),
  /** `kv` */
  mount: z.string(),
  path: VaultPath,
  reason: z.string().optional(),
  /** The version when the operation was planned; the write is refused if there is a newer one. */
  before: z.int(),
  write: WriteProgress,
  ...deliveryFields,
  /** The last verified version when the operation was planned. */
  lastProvenVersion: z.int().optional(),
  /** Set if someone else wrote the version before, and no earlier write of the bot is left to verify. */
  hasNoEarlierWrite: z.literal(true).optional(),
  /** Set if an undo of this write has to name its version. */
  hasNoDefaultUndo: z.literal(true).optional(),
  /** It only changes the result's advice. */
  undoRestoresLeak: z.literal(true).optional(),
  /** Set if an ExternalSecret names a key that the write creates. It only changes the result's advice. */
  undoBreaksSync: z.literal(true).optional(),
  /** Set if the write replaces a leaked value, which mustn't wait for a slow check. */
  replacesLeak: z.literal(true).optional(),
  /** The written keys whose old values may contain another key's leaked value. */
  leakedCopies: z.array(KeyName).optional(),
  /** Set by `--no-restart`. */
  skipsRestart: z.literal(true).optional(),
  /** Set if Vault keeps only one version of the path, so that there is no way back. */
  destroysPrevious: z.boolean().optional(),
  /** Set if the write makes Vault drop the last version in which a key is known to work, or an old encryption key. */
  dropsWorking: DroppedVersion.optional(),
  /** The keys with an unconfirmed earlier write that this one settles, if it is verified. */
  confirms: z.array(KeyName).optional(),
  /** The delivered keys that no pod has run with, and no operator has applied. */
  unusedKeys: z.array(KeyName).optional(),
  /** The keys that get their first value. Only set if one has a check or has leaked. */
  created: z.array(KeyName).optional(),
  /** Set if the planned version has every key, so that the gate needn't read them again. */
  createsNoKey: z.literal(true).optional(),
  /** Set if the write creates some of its keys, and replaces the others. */
  replacesSomeKeys: z.literal(true).optional(),
  /** Set if an app failed with this version, and a later one has been verified since. */
  replacedBy: z.strictObject({ version: z.int(), isUndo: z.boolean() }).optional(),
  /** Whether the author of this version is recorded in custom_metadata. */
  recorded: z.boolean().optional(),
  /** The reason why the version's metadata could not be saved, for the card. */
  unrecorded: z.string().optional(),
  /** Why the records of expiry dates, leaks and revocations weren't updated. */
  untracked: z.enum(['writer-unknown', 'metadata-full']).optional(),
};

/** `api-key in media/jellyfin`. */
export function describeSubject(state: Pick<VersionState, 'properties' | 'target'>): string {
  return `${describeKeys(state)} in ${state.target}`;
}

/** `api-key`, `“user” and password`, `5 values`. */
export function describeKeys({ properties: keys }: Pick<VersionState, 'properties'>): string {
  return nameKeys(keys.map(({ name }) => name));
}

/** Everything that the operation changes, so that it can be checked against freezes. */
export function touchedByVersion(state: VersionState): Touched {
  return [...touchedByWrite(state), state.path];
}

/** A rotation generates its values, and any other route's are entered or restored. */
export function changeOfVersion(
  route: ChangeRoute,
  state: VersionState,
  more?: readonly Effect[],
): GatedChange {
  const { path, properties, restores, createsNoKey, replacesSomeKeys, write } = state;
  const keys = properties.map(({ name }) => name);
  const [generated, entered] = route === 'rotate' ? [keys, []] : [[], keys];
  const how = createsNoKey ? 'replace' : 'create';
  const change = changeOfDelivery(
    route === 'rotate' && state.replacesLeak ? 'leak' : route,
    state,
    [
      {
        path,
        generated,
        entered,
        how: restores === undefined ? how : 'restore',
        ...gatedProgress(write),
        ...cleanRestoreOf(state, route === 'automatic-undo' ? keys : undefined),
        ...limitCheckOf(state),
      },
    ],
    more,
  );
  return {
    ...change,
    overwrites: restores !== undefined || createsNoKey === true || replacesSomeKeys === true,
  };
}

function limitCheckOf({ before, restores, write, command }: VersionState): Pick<PlannedWrite, 'limitCheck'> {
  // The gate is passed while a write's intent is saved, so that state counts too. The bot can't stop a pasted command.
  const isOpen = !isWriteFinished(write) && command === undefined;
  return isOpen && before > 0 ? { limitCheck: { before, restores } } : {};
}

function cleanRestoreOf(
  { restores: version, effects, write }: VersionState,
  changed: readonly KeyName[] | undefined,
): Pick<PlannedWrite, 'cleanRestore'> {
  const isClean = version !== undefined && write.state === 'waiting' && !effects?.isLeaked;
  return isClean ? { cleanRestore: { version, changed } } : {};
}

export function versionFacts(state: VersionState): ResultFacts {
  const { mount, path, write, before, properties: keys } = state;
  const written = {
    mount,
    path,
    write: writeStates[write.state],
    version: write.version,
    previousVersion: before,
    restoredVersion: state.restores,
    keys: keys.map(({ name }) => name),
  };
  return { ...deliveryFacts(state), paths: [written] };
}
