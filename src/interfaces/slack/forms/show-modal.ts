/** Shows a modal, whether or not the user already has one open. */

import type { ModalView } from '@slack/types';
import type { Interaction, SlackContext } from '../context.ts';

/**
 * Shows a modal and returns Slack's response, or throws if it can't be shown. If the user already has a modal open,
 * it is replaced or covered, because `views.open` may then report success and show nothing.
 *
 * Slack stacks at most three views in a modal. So use `cover` only for a view without buttons, from which the user
 * can't open another.
 */
export async function showModal(
  { call }: Pick<SlackContext, 'call'>,
  { triggerId, modal }: Pick<Interaction, 'triggerId' | 'modal'>,
  content: ModalView,
  ifOpen: 'replace' | 'cover' = 'replace',
): Promise<unknown> {
  // The hash stops a slow answer from replacing a form that the user has opened in the meantime.
  if (modal !== undefined && ifOpen === 'replace')
    return call('views.update', { view_id: modal.id, hash: modal.hash, view: content });
  if (triggerId === undefined) throw new Error('no trigger ID');
  const args = { trigger_id: triggerId, view: content };
  return modal === undefined ? call('views.open', args) : call('views.push', args);
}
