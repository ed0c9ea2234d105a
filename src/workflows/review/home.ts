/** The interface of the home pages, and what a feature can add to them. */

import type { Call } from '../../core/async/call.ts';
import type { Action, Card, Link, Text } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import type { Actor } from '../../core/names/names.ts';
import type { Snapshots } from '../../core/ports/snapshots.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordListing, RecordStore } from '../../engine/records/records.ts';
import type { ProposalRecord } from '../proposals/proposal.ts';
import type { ProposalServices } from '../proposals/services.ts';

/** Something that the user can do now. */
export interface Task {
  readonly text: Text;
  readonly action?: Action;
  readonly link?: Link | undefined;
  readonly isUrgent?: true | undefined;
}

/** A card without a title, so that each task's buttons are next to its text. */
export function taskCard({ text, action, link }: Task): Card {
  return { state: 'info', title: '', lines: [text], actions: action && [action], links: link && [link] };
}

/** The personal home page of each user. */
export interface Homes {
  /**
   * Builds the page: the user's tasks, failing secrets and the Vault status. Throws not-permitted if the user may not
   * read anything. A section that can't be loaded becomes a warning card.
   */
  cards(actor: Actor, call: Call): Promise<readonly Card[]>;
  /** Records that a user opened their home page. Throws if the Lease can't be accessed. */
  opened(person: string, call: Call): Promise<void>;
  /**
   * Lists the users who recently opened their home page through any bot pod, and when. Throws if the Lease can't be
   * accessed.
   */
  recentlyOpened(call: Call): Promise<readonly { readonly person: string; readonly since: string }[]>;
}

export type SharedRead<T> = () => Promise<T>;

export interface HomeSource extends View {
  readonly gitops?: ProposalServices | undefined;
  readonly records: RecordStore;
  readonly clock: Clock;
  readonly snapshots?: Snapshots | undefined;
  readonly proposals: SharedRead<RecordListing<ProposalRecord>>;
}

/** How many secrets of one kind a card names. */
export const maxSecretsOnHome = 5;

/** Lists a feature's tasks for one user. `notes` say why the list may be incomplete. `cards` go near the end of the page. */
export type HomeSection = (
  source: HomeSource,
  actor: Actor,
  call: Call,
) => Promise<{
  readonly tasks: readonly Task[];
  readonly notes: readonly Text[];
  readonly cards?: readonly Card[];
}>;
