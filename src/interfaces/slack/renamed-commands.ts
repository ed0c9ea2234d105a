/** Applies the configured command names to every card that is sent to Slack as a message. */
import { type CommandNames, renameCommandsInCard } from '../../core/cards/command-names.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import type { NotifyPerson } from './messages/notify-person.ts';

export function surfaceWithNames(surface: OperationSurface, names: CommandNames): OperationSurface {
  const { replace } = surface;
  return {
    replace:
      replace && ((place, card, ...rest) => replace(place, renameCommandsInCard(card, names), ...rest)),
    show: (place, card, ...rest) => surface.show(place, renameCommandsInCard(card, names), ...rest),
    update: (message, card, ...rest) => surface.update(message, renameCommandsInCard(card, names), ...rest),
    reply: (message, card, ...rest) => surface.reply(message, renameCommandsInCard(card, names), ...rest),
    remove: (message, call) => surface.remove(message, call),
  };
}

export function notifyWithNames(notify: NotifyPerson, names: CommandNames): NotifyPerson {
  return (recipient, card, ...rest) => notify(recipient, renameCommandsInCard(card, names), ...rest);
}
