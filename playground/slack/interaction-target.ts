/** Finds the element in a message or view that a user interacts with. */

import type { Chosen } from './element-state.ts';
import { elementsOf } from './modals.ts';
import type { Block, OpenView, StoredMessage } from './shapes.ts';
import type { UserActionContext } from './user-action.ts';
import { latestVersion } from './workspace.ts';

/** A button click or a selection, in a message or a view. */
export interface PressInput {
  readonly user: string;
  readonly message?: { readonly channel: string; readonly ts: string };
  readonly viewId?: string;
  readonly actionId: string;
  /** Required if two blocks have the same action ID. */
  readonly blockId?: string;
  /** The selected value. Absent for a button. */
  readonly value?: Chosen;
  /** The values that the user has entered in the view so far, by action ID or block ID. */
  readonly values?: Readonly<Record<string, Chosen>>;
}

/** The element that a user interacts with, in a message that they can see or a view that they have open. */
export interface InteractionTarget {
  readonly block: Block;
  readonly element: Block;
  readonly place: { readonly message: StoredMessage } | { readonly view: OpenView };
}

/** Finds the element of an interaction. Throws if it doesn't exist or the user can't see it. */
export function findTarget(
  context: UserActionContext,
  at: Omit<PressInput, 'value' | 'values'>,
): InteractionTarget {
  const place = findContainer(context, at);
  const blocks = 'message' in place ? shownBlocks(place.message, at.blockId) : place.view.definition.blocks;
  for (const block of blocks) {
    if (at.blockId !== undefined && block.block_id !== at.blockId) continue;
    const element = elementsOf(block).find((each) => each['action_id'] === at.actionId);
    if (element !== undefined) return { block, element, place };
  }
  throw new Error(`nothing here has the action ${at.actionId}`);
}

/**
 * Returns the blocks that the user had on screen. A click can race with an edit of the message, and Slack still
 * delivers it. The block ID tells which version was clicked.
 */
function shownBlocks(message: StoredMessage, blockId: string | undefined): readonly Block[] {
  const clicked = message.versions.findLast(({ blocks }) =>
    blocks.some(({ block_id: id }) => id === blockId),
  );
  return (clicked ?? latestVersion(message)).blocks;
}

export function findContainer(
  context: UserActionContext,
  at: Pick<PressInput, 'user' | 'message' | 'viewId'>,
): InteractionTarget['place'] {
  if (at.message === undefined) {
    const view = at.viewId === undefined ? context.modals.of(at.user) : context.modals.find(at.viewId);
    if (view === undefined || view.user !== at.user) throw new Error('no such view is open');
    return { view };
  }
  const { channel, ts } = at.message;
  const message = context.workspace.message(channel, ts);
  const seen = context.workspace.conversation(at.user, channel).some((each) => each.ts === ts);
  if (message === undefined || !seen) throw new Error('no such message is seen');
  return { message };
}
