/** Sets the target of the commands in a card, and renders each of them in the form that the user has to type. */

import type { CommandLine } from './bot-command.ts';
import {
  type Card,
  findCommands,
  findShellCommands,
  type Inline,
  isShellCommand,
  type Text,
  textWithCommands,
} from './card.ts';
import {
  type CommandTarget,
  RenderedCommand,
  type ShellCommand,
  usesVaultCli,
  type VaultProduct,
} from './shell-command.ts';

/** Receives one of the bot's commands with its slash, such as `/secret list`. */
export type CommandFormatter = (command: string) => string;

/** Returns the product of the named Vault (by default the main one), if it is known yet. */
export type KnownProduct = (vault?: string) => VaultProduct | undefined;

/** Sets the cluster or Vault of each shell command that has none yet. */
export function targetCommands(text: Text, { cluster, vault }: CommandTarget): Text {
  return mapShellCommands(text, (command) => ({
    ...command,
    cluster: command.cluster ?? cluster,
    vault: command.vault ?? vault,
  }));
}

export function targetCommandsInCard(card: Card, target: CommandTarget): Card {
  return mapTexts(card, (text) => targetCommands(text, target));
}

/** Like `targetCommands`, for the bot's own text in the stored format, which can only hold a cluster. */
export function targetStoredCommands(stored: string, target: Pick<CommandTarget, 'cluster'>): string {
  return textWithCommands(targetCommands(findShellCommands(stored), target));
}

export function hasVaultCommand(text: Text): boolean {
  return [text].flat().some((part) => isShellCommand(part) && usesVaultCli(part));
}

/** Turns each shell command into a `RenderedCommand`. */
export function renderShellCommands(text: Text, productOf: KnownProduct): Text {
  return mapShellCommands(text, (command) => new RenderedCommand(command, productOf(command.vault)));
}

/** Changes every shell command, whether it is still data, already rendered, or in the stored format of an error. */
export function changeShellCommands(card: Card, change: (command: ShellCommand) => ShellCommand): Card {
  const inStored = (text: string): string =>
    textWithCommands(mapShellCommands(findShellCommands(text), change));
  const inPart = (part: Inline): Inline => {
    if (typeof part === 'string') return inStored(part);
    if (part instanceof RenderedCommand) return part.with(change);
    return isShellCommand(part) ? change(part) : part;
  };
  return mapTexts(card, (text) => (typeof text === 'string' ? inStored(text) : text.map(inPart)));
}

export function renderShellCommandsInCard(card: Card, productOf: KnownProduct): Card {
  return mapTexts(card, (text) => renderShellCommands(text, productOf));
}

/**
 * Turns each of the bot's own commands into a `{ code }` part: `{ command }` parts, and the commands that `suggest` and
 * `commandExample` wrote into strings.
 */
export function renderBotCommands(text: Text, format: CommandFormatter): Text {
  return mapBotCommands(text, (command) => ({ code: format(command) }));
}

export function mapBotCommands(text: Text, map: (command: CommandLine) => Inline): Text {
  const parts = [text].flat().flatMap((part) => (typeof part === 'string' ? findCommands(part) : [part]));
  if (!parts.some(isBotCommand)) return text;
  return parts.map((part) => (isBotCommand(part) ? map(part.command) : part));
}

/** A button's command is skipped, because the bot must still be able to run it. */
export function renderBotCommandsInCard(card: Card, format: CommandFormatter): Card {
  const fields = card.fields?.map((field) =>
    field.isCommand === true ? { ...field, label: format(field.label) } : field,
  );
  return mapTexts({ ...card, fields }, (text) => renderBotCommands(text, format));
}

function isBotCommand(part: Inline): part is { readonly command: CommandLine } {
  return typeof part !== 'string' && 'command' in part;
}

function mapShellCommands(text: Text, map: (command: ShellCommand) => Inline): Text {
  return typeof text === 'string' ? text : text.map((part) => (isShellCommand(part) ? map(part) : part));
}

/** Maps every text of a card that can contain a command. Table cells and string field values are data. */
export function mapTexts(card: Card, map: (text: Text) => Text): Card {
  const { title, lines, fields, steps, details } = card;
  return {
    ...card,
    title: map(title),
    ...(lines && { lines: lines.map((line) => map(line)) }),
    ...(fields && {
      fields: fields.map((each) =>
        typeof each.value === 'string' ? each : { ...each, value: map(each.value) },
      ),
    }),
    ...(steps && { steps: steps.map((step) => ({ ...step, text: map(step.text) })) }),
    ...(details && { details: details.map((line) => map(line)) }),
  };
}
