/** Generates help text from the command definitions. */

import { BotCommand, botCommand, commandFromLine } from '../../core/cards/bot-command.ts';
import { type Card, capitalise } from '../../core/cards/card.ts';
import { withShownName } from '../../core/cards/command-names.ts';
import { commandExample } from '../../core/cards/message.ts';
import { guideLine } from '../../core/cards/packaged-files.ts';
import { argumentName, type FormField, fieldsOf } from './arguments/fields.ts';
import type { RawArguments } from './arguments/raw.ts';
import type { Command } from './command.ts';

const everyday = 'Everyday';

/** The default help shows the first group, and only names the others. */
const groups: Readonly<Record<string, readonly string[]>> = {
  [everyday]: ['list', 'todo', 'status', 'rotate', 'set', 'new', 'undo', 'leaked'].map(
    (word) => `secret ${word}`,
  ),
  Schedules: ['secret policy', 'secret classify'],
  'History and usage': ['secret history', 'secret activity', 'secret uses'],
  'Unfinished work': ['secret sync', 'secret revoke', 'secret revoked', 'secret dismiss', 'secret accept'],
  'Adoption and removal': ['secret adopt', 'secret remove'],
  Access: ['secret get', 'secret lease'],
  Freezes: ['secret freeze', 'secret thaw'],
  'Vault health': ['vault status', 'vault unseal', 'vault doctor'],
  'Vault recovery': ['vault snapshot', 'vault readiness', 'vault confirm'],
};

export const everydayCommands: readonly string[] = groups[everyday] ?? [];

/** Names the groups that the default help leaves out. */
export function describeOtherGroups(): string {
  const names = Object.keys(groups).filter((name) => name !== everyday);
  return `More commands: ${names.map((name) => name.replace(/^(?!Vault)./, (letter) => letter.toLowerCase())).join(', ')}.`;
}

/** Flags that a message offers when they are needed. The help in Slack explains them only under Details. */
export const rareFlags: ReadonlySet<string> = new Set([
  'alphabet',
  'answer',
  'before',
  'cancel',
  'from',
  'from-secret',
  'mount',
  'own-login',
  'path',
  'plan',
  'regenerate',
  'replace-encryption-key',
  'shared-database',
  'source',
]);

export function helpFor(command: Command): Card {
  const { name, summary, permission, examples } = command;
  const aliases = aliasesOf(command);
  const fields = fieldsOf(command);
  const { usual = [], rare = [] } = Object.groupBy(fields, ({ flag }) =>
    rareFlags.has(flag) ? 'rare' : 'usual',
  );
  return {
    state: 'info',
    title: `${commandExample(commandFromLine(name))}: ${summary}`,
    lines: [...examples.map((example) => [commandFromLine(example)]), ...helpParagraphs(command)],
    fields: usual.map((field) => ({ label: argumentName(field), value: describeBriefly(field, fields) })),
    details: [
      [commandFromLine(usageOf(command).slice(1))],
      `Requires the “${permission}” permission.`,
      ...(aliases.length === 0 ? [] : [`Aliases: ${aliases.join(', ')}.`]),
      ...rare.map((field) => `${argumentName(field)}: ${summariseField(field, fields)}`),
      ...fields.filter(hasExplainedChoices).flatMap(explainChoices),
    ],
  };
}

/** Returns the other last words that run the command. */
export function aliasesOf({ name, aliases = [] }: Command): readonly string[] {
  return withShownName(name) === name ? aliases : [name.replace(/^\S+ /, ''), ...aliases];
}

/** Lists a field's choices without their explanations, which wouldn't fit in a Slack message. */
function describeBriefly(field: FormField, fields: readonly FormField[]): string {
  const text = summariseField(field, fields);
  return hasExplainedChoices(field)
    ? `${text}. Values: ${field.choices.join(', ')}. See Details for what each value means`
    : text;
}

function explainChoices(field: FormField): readonly string[] {
  return field.choices.map((each) => `${argumentName(field)} ${each}: ${field.meanings[each] ?? ''}`);
}

/** Returns the command's description, followed by a reference to its guide. */
export function helpParagraphs({ details = [], guide }: Command): readonly string[] {
  return guide === undefined ? details : [...details, guideLine(guide)];
}

/** Returns the usage line, without the optional flags: `/secret rotate SECRET [KEYS…] [flags]`. */
export function usageOf(command: Command): string {
  const fields = fieldsOf(command);
  const positional = command.positional
    .flatMap((key) => fields.filter((field) => field.key === key))
    .map(placeholder);
  const flags = fields.filter((field) => !field.isPositional);
  const required = flags.filter((field) => field.required).map(flagForm);
  const optional = flags.length > required.length ? ['[flags]'] : [];
  return `/${[command.name, ...positional, ...required, ...optional].join(' ')}`;
}

/** Returns the command with arguments that a user gave it, in the order of its schema. */
export function typedCommand(command: Command, rawArgs: RawArguments): BotCommand {
  const given = fieldsOf(command).filter(({ key }) => rawArgs[key] !== undefined);
  return new BotCommand(command.name, Object.fromEntries(given.map(({ key }) => [key, rawArgs[key]])));
}

export function helpCommand({ name }: Command): BotCommand {
  return new BotCommand(name, { help: true });
}

function placeholder(field: FormField): string {
  const name = `${field.label.toUpperCase().replaceAll(' ', '-')}${field.isList ? '…' : ''}`;
  return field.required ? name : `[${name}]`;
}

function flagForm(field: FormField): string {
  return `--${field.flag} ${field.kind === 'number' ? 'N' : 'TEXT'}`;
}

/** Describes a field and all its choices in one paragraph. */
export function describeField(field: FormField, fields: readonly FormField[]): string {
  const text = summariseField(field, fields);
  if (!hasExplainedChoices(field)) return text;
  const choices = field.choices.map((each) => {
    const meaning = field.meanings[each];
    return meaning === undefined ? each : `${each} (${meaning})`;
  });
  return `${text}. Values: ${choices.join(', ')}`;
}

/** Describes a field without the choices that have explanations, so that the caller can show those as a table. */
export function summariseField(field: FormField, fields: readonly FormField[]): string {
  const { hint, choices, defaultChoice, requiredIfApplicable } = field;
  const where = describeConditions(field, fields);
  return [
    hint,
    ...(where === '' ? [] : [`${requiredIfApplicable ? 'Required' : 'Only applies'} ${where}`]),
    ...(choices.length === 0 || hasExplainedChoices(field) ? [] : [`Values: ${choices.join(', ')}`]),
    ...(defaultChoice === undefined ? [] : [`Default: ${defaultChoice}`]),
  ].join('. ');
}

export function hasExplainedChoices({ choices, meanings }: FormField): boolean {
  return choices.some((each) => meanings[each] !== undefined);
}

/** Describes when a field applies, such as `if --category is certificate`. Empty if it always applies. */
function describeConditions(field: FormField, fields: readonly FormField[]): string {
  const conditions = Object.entries(field.onlyWith).map(([key, choices]) => {
    const lead = fields.find((each) => each.key === key);
    const listed = choices.join(', ').replace(/, ([^,]+)$/, ' or $1');
    return `if ${lead === undefined ? key : argumentName(lead)} is ${listed}`;
  });
  return conditions.join(' and ');
}

/** Lists the everyday commands. With `vault` as the first word, it lists the Vault commands instead. */
export function helpOverview(commands: readonly Command[], first?: string): Card {
  if (first === 'vault') return fullHelpOverview(commands, first);
  const card = overviewCard(
    'Everyday commands',
    everydayCommands.flatMap((name) => commands.filter((each) => each.name === name)),
  );
  const all = botCommand('secret help', { all: true });
  return {
    ...card,
    lines: [...(card.lines ?? []), [`${describeOtherGroups()} To list them, run `, all]],
    actions: [{ label: 'Show all commands', command: all }],
  };
}

/** Lists all commands, or those that start with a given word. */
export function fullHelpOverview(commands: readonly Command[], first?: string): Card {
  const shown = commands.filter(({ name }) => first === undefined || name.startsWith(`${first} `));
  return overviewCard(`${capitalise(first ?? 'Chatelaine')} commands`, byGroup(shown));
}

function overviewCard(title: string, shown: readonly (Command & { readonly group?: string })[]): Card {
  return {
    state: 'info',
    title,
    // Fields are used instead of a table, because a phone would truncate nearly every table row.
    fields: shown.map(({ name, summary, group }) => ({
      label: `/${name}`,
      value: summary,
      isCommand: true,
      group,
    })),
    lines: [
      [
        'In Slack, a form asks for any missing arguments. For details on a command, run ',
        commandFromLine(`${shown[0]?.name ?? 'secret'} --help`),
      ],
    ],
  };
}

/** Sorts commands by group. Commands that belong to no group come last. */
function byGroup(commands: readonly Command[]): readonly (Command & { readonly group: string })[] {
  const grouped = Object.entries(groups).flatMap(([group, names]) =>
    names.flatMap((name) =>
      commands.filter((each) => each.name === name).map((each) => ({ ...each, group })),
    ),
  );
  const others = commands.filter(({ name }) => !grouped.some((each) => each.name === name));
  return [...grouped, ...others.map((each) => ({ ...each, group: 'Other' }))];
}
