/** Shows a modal, whether or not the user already has one open. */

import type { ModalView } from '@slack/types';
import type { Interaction, SlackContext } from './context.ts';

/**
 * Returns Slack's response, and throws if the modal can't be shown. From inside a modal, `views.open` may report
 * success and show nothing, so the open modal is replaced or covered instead.
 *
 * A modal holds at most three views. Use `cover` only for a view without buttons, from which the user can only go back.
 */
export async function showModal(
  { call }: Pick<SlackContext, 'call'>,
  { triggerId, modal }: Pick<Interaction, 'triggerId' | 'modal'>,
  view: ModalView,
  ifOpen: 'replace' | 'cover' = 'replace',
): Promise<unknown> {
  // The hash stops a slow answer from replacing a form that the user has opened in the meantime.
  if (modal !== undefined && ifOpen === 'replace')
    return call('views.update', { view_id: modal.id, hash: modal.hash, view });
  if (triggerId === undefined) throw new Error('no trigger ID');
  const args = { trigger_id: triggerId, view };
  return modal === undefined ? call('views.open', args) : call('views.push', args);
}
