/** Defines an item of the to-do list, and what a kind of item has to provide. */

import type { UnmetReference } from '../../changes/apps/unmet.ts';
import type { Loss } from '../../changes/lost/find.ts';
import type { RemovedKey } from '../../changes/lost/removed-keys.ts';
import type { Text } from '../../core/cards/card.ts';
import type { SyncedSecret, SyncFailure } from '../../core/ports/secret-sync.ts';
import type { StaticRole } from '../../core/ports/vault.ts';
import type { PathSurroundings } from '../../keys/answer/read.ts';
import type { KeyCaution } from '../../keys/answer/reason.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import type { PathFacts } from '../../keys/catalog/path-facts.ts';
import type { LeakedObject } from '../../keys/leaks/leaked-objects.ts';
import type { RotationPolicy } from '../../keys/metadata/rotation-policy.ts';
import type { RenewalLink } from '../../keys/metadata/values/renewal-links.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import type { KeyState } from '../../keys/state/assess.ts';
import type { KeyWork } from '../../keys/state/open-work.ts';
import type { WayBack } from '../../keys/state/way-back.ts';

/** Something that can need work: a KV path, a static role, a failing ExternalSecret, or a Secret that workloads need. */
export interface Subject {
  /** The keys that are gone from Vault, and that an app may still have. */
  readonly removed?: readonly RemovedKey[] | undefined;
  /** A KV path, or a role's credentials path. A failing ExternalSecret has its first path that exists, if any. */
  readonly path: string | undefined;
  readonly mount?: string | undefined;
  /** The name to show, if it needn't be chosen among the readers. */
  readonly target?: string;
  readonly role?: StaticRole;
  readonly readers: readonly SyncedSecret[];
  readonly policies: readonly RotationPolicy[];
  readonly facts?: PathFacts;
  /** The bot's writes that the metadata doesn't show. */
  readonly unrecordedVersions?: readonly number[] | undefined;
  readonly keys?: readonly KeyState[];
  readonly keyWork: readonly KeyWork[];
  readonly failure?: SyncFailure;
  /** The keys that a failing ExternalSecret lacks. Empty if it extracts a missing path, and nothing names them. */
  readonly missingKeys?: readonly string[] | undefined;
  /** Set instead if its Secret has the last copy of a value. */
  readonly loss?: Loss | undefined;
  /** Set instead of `failure` if the ExternalSecret stays Ready although this version, the newest, is gone. */
  readonly goneVersion?: number | undefined;
  /** Set instead of `failure` if the ExternalSecret's store doesn't exist. */
  readonly missingStore?: { readonly kind: string; readonly name?: string } | undefined;
  /** The unmet references to one Secret. */
  readonly unmet?: readonly UnmetReference[];
  /** Set if a write outside the bot explains the failure, or a missing key. */
  readonly wayBack?: WayBack | undefined;
  /** Set if a static role has a leaked password. */
  readonly leakedAt?: string | undefined;
  readonly dailyLimit?:
    | (Pick<Catalog, 'vault'> & { readonly rotationsPerDay: number; readonly now: number })
    | undefined;
  /** Set for a KV path. */
  readonly surroundings?: Omit<PathSurroundings, 'readers'>;
  /** Set to defer the steps of overdue keys. It builds the subject again, so that a long list needn't keep it. */
  readonly readAgain?: (() => Subject) | undefined;
}

/** What a kind of item has found. */
export interface WorkFinding
  extends Pick<KeyWork, 'doubt' | 'isSetInApp' | 'isByHand' | 'isUntested' | 'hold'>,
    Pick<Subject, 'missingKeys' | 'missingStore' | 'loss' | 'unmet' | 'wayBack'> {
  readonly key?: string | undefined;
  /** Set if `key` is the secret of a credential, and the finding also applies to its ID. */
  readonly idKey?: string | undefined;
  /** Identifies this occurrence, so that dismissing it doesn't also dismiss the next one. */
  readonly occurrence: string;
  /** When the value expires, was due or was reported as leaked, or when the problem began (ISO 8601). */
  readonly date?: string | undefined;
  /** The KV version with the value that the item is about. */
  readonly version?: number;
  /** Set if the secret was changed outside the bot, so the item may no longer apply. */
  readonly isUncertain?: boolean;
  readonly next: 'revoke' | 'set' | 'rotate' | 'sync' | 'resume' | 'inspect' | 'confirm' | 'delete';
  /** Why the bot would refuse to replace the value, until a person changes something. */
  readonly obstacle?: Refusal;
  readonly policy?: RotationPolicy;
  /** Why the schedule skips the key. */
  readonly caution?: KeyCaution;
  /** The keys that the next step changes: all that the schedule would, or one that stands for the whole secret. */
  readonly dueKeys?: readonly string[];
  /** Set if the key already has another value in Vault. */
  readonly isReplaced?: boolean;
  /** Set if the removed key is a marked or suspected encryption key. */
  readonly protectsData?: boolean;
  /** Set if the removed value was reported as leaked. */
  readonly hasLeaked?: boolean;
  /** Set if a version has leaked whose keys couldn't be listed. */
  readonly isUnlisted?: boolean;
  /** Set if a leaked value can't be replaced until its path has a readable version. */
  readonly awaitsRecovery?: boolean;
  /** Set if the key's last rotation broke its app, so that the next one starts with a question. */
  readonly isRetry?: boolean;
  /** Set if the version made a workload fail, so that a sync only helps once that has recovered. */
  readonly needsUndo?: boolean;
  /** The keys that a pull request has added, and that their ExternalSecret doesn't fetch. */
  readonly unreadKeys?: readonly string[];
  /** Set if an operation is still delivering the version. */
  readonly isBeingChecked?: boolean;
  /** Set if a running batch is about to replace the leaked value. */
  readonly isQueued?: boolean;
  /** Set if the key gets its value from a pull request that is still waiting. */
  readonly isWithheld?: boolean;
  /** Set if the step was deferred. Until `withStep`, `next` is a placeholder, and the fields that explain it are unset. */
  readonly readStep?: (() => Partial<WorkFinding> | undefined) | undefined;
}

/** Also drops the `sortKey`, which assumed that nothing stands in the way. */
export function withStep<Found extends WorkFinding>(found: Found): Found {
  const { readStep } = found;
  return readStep === undefined
    ? found
    : { ...found, ...readStep(), readStep: undefined, sortKey: undefined };
}

export interface LocatedFinding extends WorkFinding, Pick<Subject, 'path' | 'role' | 'readers' | 'failure'> {
  /** The ExternalSecret to name in messages and commands. */
  readonly target: string;
  /** Set if the leaked value is neither a KV key nor a static role's password. */
  readonly object?: LeakedObject;
  /** The number of the pull request that was merged without an approval. */
  readonly pullRequest?: number;
  /** Set if no ExternalSecret reads the path any more, or its metadata is gone. `target` is one that read it. */
  readonly isOrphaned?: boolean;
  /** Set if someone may have copied a leaked value into the path, whose metadata doesn't show that. */
  readonly isCopy?: boolean;
  /** Set if the key and the target alone don't say which value is meant. */
  readonly showsPath?: boolean | undefined;
  /** The workloads of `target` in which to watch a value that `isUntested`. */
  readonly toWatch?: readonly string[];
  /** Those among them that mount the value, and that the bot can't restart. */
  readonly toRestart?: readonly string[];
  readonly link?: RenewalLink | undefined;
  /** Set if another system also stores the key's value. */
  readonly isShared?: boolean | undefined;
  /** Set if a third party issued it. */
  readonly isExternal?: boolean | undefined;
  readonly issuer?: string | undefined;
  readonly isLikelySetting?: true;
}

export type FindWork = (subject: Subject, now: number) => readonly WorkFinding[];

export interface KindOfWork {
  /** For a table cell. */
  readonly label: string;
  /** Set if a secret with such an item must not be shown as green, even if every workload has its newest value. */
  readonly isWarning?: true;
  /** Absent if only a feature finds such items. */
  readonly find?: FindWork;
  /** Says what is wrong and what to do. `what` names the key and its secret. */
  readonly describe: (what: string, item: LocatedFinding, now: number) => Text;
}
