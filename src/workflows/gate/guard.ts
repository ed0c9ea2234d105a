/** The input and result types of a guard. */

import type { PathMetadata } from '../../changes/checks/change.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { Action, Text } from '../../core/cards/card.ts';
import { type ChatelaineError, isDenial } from '../../core/errors.ts';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { KeyTree } from '../../core/ports/vault.ts';
import type { GatedChange, PlannedWrite } from '../../engine/gate.ts';
import type { Context, RequestContext } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { VaultLosses } from '../lost-data/open-losses.ts';
import type { ProposalServices } from '../proposals/services.ts';
import type { FindingCode, GateGuard } from './rules.ts';

export interface GuardContext extends Context, Pick<RequestContext, 'addNote'> {
  readonly records: RecordStore;
  /** The features' guards. */
  readonly guards: Guards;
  readonly gitops?: ProposalServices | undefined;
  /** Set for the run just before an effect. */
  readonly isAfterPlan?: boolean;
  /** Ties the permit to a version whose keys a guard relies on. */
  readonly noteVersion?: (path: VaultPath, version: number) => void;
  /** Throws Kubernetes errors. */
  losses(): Promise<readonly VaultLosses[]>;
}

/** A write that is still to come, reduced to the keys that Vault doesn't have. */
export interface Creation extends PlannedWrite {
  /** `generated` and `entered`. */
  readonly keys: readonly KeyName[];
  readonly existing: readonly KeyName[];
  readonly tree: KeyTree;
  readonly metadata: PathMetadata;
}

export interface InspectedChange extends Omit<GatedChange, 'route'> {
  readonly creations: readonly Creation[];
}

export interface GuardFinding {
  readonly code: FindingCode;
  /** Identifies what was found, and may name what the requester can't see. It mustn't change while the finding holds. */
  readonly subject: string;
  /** Set if a plan shows the same thing as a surprise, whose answer then counts. */
  readonly id?: string;
  /** For the note with this code. */
  readonly names: readonly string[];
  /** More lines for the question, and its first button. */
  readonly advice?: readonly Text[];
  readonly instead?: Action | undefined;
  /** Another way to go ahead, which also answers the question for later changes. */
  readonly lasting?: { readonly label: string; save(): Promise<void> } | undefined;
  /** Set if the guard's read was denied, which another attempt wouldn't change. */
  readonly isDenied?: boolean | undefined;
  /** Replaces the usual error if the finding stops the change. */
  readonly error?: ChatelaineError;
}

/** Changes nothing. Throws to refuse a change that no answer could allow. */
export type Guard = (change: InspectedChange, context: GuardContext) => Promise<readonly GuardFinding[]>;

export type Guards = Readonly<Partial<Record<GateGuard, Guard>>>;

/** The answer of a guard whose read has failed. */
export function unchecked(error: unknown, { call }: GuardContext): readonly GuardFinding[] {
  if (!isRecoverable(error, call)) throw error;
  return [{ code: 'last-copies-unchecked', subject: '', names: [error.problem], isDenied: isDenial(error) }];
}
