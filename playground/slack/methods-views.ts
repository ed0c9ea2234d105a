/** The `views.*` methods of the mock Slack Web API. */

import { checkView } from './block-kit.ts';
import { findUser, type Method, type MethodContext } from './method.ts';
import { newView } from './modals.ts';
import { SlackError, stringArgument } from './read-call.ts';
import { type Fields, type OpenView, stringOf } from './shapes.ts';
import type { Origin } from './short-lived-ids.ts';

/** A view as the Web API and payloads represent it. */
export function viewObject({ workspace }: Pick<MethodContext, 'workspace'>, view: OpenView): Fields {
  const { seed } = workspace;
  return {
    ...view.definition,
    id: view.id,
    team_id: seed.team.id,
    state: { values: view.values },
    hash: view.hash,
    previous_view_id: null,
    root_view_id: view.id,
    app_id: seed.app.id,
    app_installed_team_id: seed.team.id,
    bot_id: seed.app.botId,
  };
}

const triggerErrors = {
  expired: 'expired_trigger_id',
  used: 'exchanged_trigger_id',
  unknown: 'invalid_trigger_id',
} as const;

/** Consumes a trigger ID and returns the action that it was issued for. Throws SlackError. */
function redeemTrigger({ shortLivedIds }: MethodContext, args: Fields): Origin {
  const exchanged = shortLivedIds.useTrigger(stringArgument(args, 'trigger_id'));
  if ('refused' in exchanged) throw new SlackError(triggerErrors[exchanged.refused]);
  return exchanged.origin;
}

const open: Method = {
  token: 'bot',
  run(context, args) {
    const view = checkView(args['view']);
    const { user, isInModal } = redeemTrigger(context, args);
    // If the app opens a modal from inside another open modal, report success but show nothing, as some Slack clients
    // do.
    const isLost = isInModal === true && context.modals.of(user) !== undefined;
    return { view: viewObject(context, isLost ? newView(user, view) : context.modals.open(user, view)) };
  },
};

const push: Method = {
  token: 'bot',
  run(context, args) {
    const view = checkView(args['view']);
    const { user, isInModal } = redeemTrigger(context, args);
    if (isInModal !== true) throw new SlackError('not_found');
    return { view: viewObject(context, context.modals.push(user, view)) };
  },
};

const update: Method = {
  token: 'bot',
  run(context, args) {
    const definition = checkView(args['view']);
    const id = stringArgument(args, 'view_id');
    return { view: viewObject(context, context.modals.update(id, definition, stringOf(args['hash']))) };
  },
};

const publish: Method = {
  token: 'bot',
  run(context, args) {
    const definition = checkView(args['view'], 'home');
    const { id } = findUser(context, stringArgument(args, 'user_id'));
    return { view: viewObject(context, context.modals.publish(id, definition, stringOf(args['hash']))) };
  },
};

export const viewMethods: Readonly<Record<string, Method>> = {
  'views.open': open,
  'views.publish': publish,
  'views.push': push,
  'views.update': update,
};
