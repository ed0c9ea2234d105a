/** Renders a card as the annotations of an alert, for a receiver as small as a phone's notification. */

import { botCommand } from '../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  findCommands,
  type Inline,
  isShellCommand,
  plainText,
  type Text,
} from '../../core/cards/card.ts';
import { type CommandFormatter, renderBotCommands } from '../../core/cards/commands.ts';
import { RenderedCommand } from '../../core/cards/shell-command.ts';
import { sanitise } from '../../core/sanitize.ts';

export type Annotations = Readonly<Record<'summary' | 'description', string>>;

/** Pushover cuts a message at 1,024 characters, and its default template starts with the description. */
const maxLength = { summary: 200, description: 800 };

const showTodo: Action = { label: 'Show to-do list', command: botCommand('secret todo') };

/** Commands are written for a shell, because the reader may have no Slack, or Slack may be down. */
export function annotationsOf(card: Card, format: CommandFormatter, isOver = false): Annotations {
  const render = (text: Text): string =>
    // Threat: a freeze's reason mentions people through a receiver that posts to Slack or Discord.
    sanitise(plainText(renderBotCommands(withoutMentions(text), format))).replace(/<(?=[@!#])/g, '‹');
  const summary = render(card.title);
  return {
    summary: summary.length > maxLength.summary ? `${summary.slice(0, maxLength.summary - 1)}…` : summary,
    description: joinWholeLines(linesOf(card, isOver).map(render)) || render(actionLine(showTodo)),
  };
}

/** The next step comes first. If the card doesn't start with a command, that is its first button or link. */
function linesOf(card: Card, isOver: boolean): readonly Text[] {
  const [body, steps, details] = [bodyOf(card), stepsOf(card), card.details ?? []];
  if (isOver || hasCommand(body[0] ?? '')) return [...body, ...steps, ...details];
  const [first = body.find(hasCommand) ?? actionLine(showTodo)] = steps;
  return [first, ...[...body, ...steps].filter((line) => line !== first), ...details];
}

function bodyOf({ lines = [], fields = [], table }: Card): readonly Text[] {
  return [
    ...lines,
    ...fields.map(({ label, value }) => [`${label}: `, value].flat()),
    ...[...(table?.rows ?? [])].map((row) => row.filter(Boolean).join(' · ')),
  ];
}

/** Threat: whoever receives an alert opens a one-time link, and enters a value. */
function stepsOf({ actions = [], links = [] }: Card): readonly Text[] {
  return [
    ...actions.map(actionLine),
    ...links.filter(({ linkId }) => linkId === undefined).map(({ label, url }) => `${label}: ${url}`),
  ];
}

function actionLine({ label, command, inTerminal = command }: Action): Text {
  return [`${label}: `, inTerminal];
}

function hasCommand(text: Text): boolean {
  return [text]
    .flat()
    .flatMap((part) => (typeof part === 'string' ? findCommands(part) : [part]))
    .some(
      (part) =>
        typeof part !== 'string' &&
        (isShellCommand(part) || part instanceof RenderedCommand || 'command' in part),
    );
}

/** Stops at the first line that doesn't fit. Half a command is worse than none, and a later line may depend on it. */
function joinWholeLines(lines: readonly string[]): string {
  const kept: string[] = [];
  for (const line of lines.filter(Boolean)) {
    if ([...kept, line].join('\n').length > maxLength.description) break;
    kept.push(line);
  }
  return kept.join('\n');
}

const separators: ReadonlySet<Inline | undefined> = new Set([' ', ': ', undefined]);

/** Drops the people whom a line addresses. A person who is a part of its sentence stays, without a mention. */
function withoutMentions(text: Text): Text {
  const parts = [text].flat();
  while (personOf(parts[0]) !== undefined && separators.has(parts[1])) parts.splice(0, 2);
  return parts.map((part, index) => {
    const person = personOf(part);
    if (person === undefined) return part;
    if (person.surface !== 'slack' || person.name !== person.id) return person.name;
    return index === 0 ? 'Someone' : 'someone';
  });
}

function personOf(part: Inline | undefined): Extract<Inline, { person: unknown }>['person'] | undefined {
  return typeof part === 'object' && 'person' in part ? part.person : undefined;
}
