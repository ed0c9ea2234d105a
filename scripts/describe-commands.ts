/** Generates docs/commands.md. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commands } from '../commands/index.ts';
import { capitalise } from '../src/core/cards/card.ts';
import { withShownName } from '../src/core/cards/command-names.ts';
import { type FormField, fieldsOf } from '../src/interfaces/dispatcher/arguments/fields.ts';
import type { Command } from '../src/interfaces/dispatcher/command.ts';
import { hasExplainedChoices, summariseField, usageOf } from '../src/interfaces/dispatcher/help.ts';

/** Returns the help for every command, built from the same schemas as the argument parser and the modals. */
export function commandsPage(): string {
  const overview = commands.map(
    ({ name, summary, permission }) =>
      `| [\`/${withShownName(name)}\`](#${anchorOf(withShownName(name))}) | ${summary} | \`${permission}\` |`,
  );
  return `# Commands

This page lists every command with its arguments, flags and permission.

In Slack, type a command with a leading slash, such as \`/secret list\`. [In a terminal](interfaces.md#the-cli), the same command is
\`chatelaine secret list\`. Add \`--output json\` for machine-readable output.

If an argument is missing or ambiguous, Chatelaine opens a form in Slack. In a terminal, it tells you which argument to add.

Identify a secret by the \`namespace/name\` of its ExternalSecret. You can omit the namespace if the name is unique among the secrets that
you can view.

| Command | Description | Permission |
|---|---|---|
${overview.join('\n')}

In a terminal, commands return the following exit codes:

| Exit code | Meaning |
|---|---|
| 0 | The command succeeded. |
| 1 | The command failed, was refused, or changed nothing because it needs an answer or a confirmation. |
| 2 | The arguments are invalid. |
| 3 | The command partly succeeded, or its result couldn't be verified. |

${commands.map(section).join('\n')}
---
This page is generated from the command schemas by \`npm run docs\`.
`;
}

function section(command: Command): string {
  const { name, summary, details = [], guide, permission, writes, examples } = command;
  const fields = fieldsOf(command);
  const audience = writes ? 'everyone in the channel' : 'only you';
  const blocks = [
    ...(withShownName(name) === name ? [] : [`<a id="${anchorOf(name)}"></a>`]),
    `## ${withShownName(name)}`,
    `${summary}.`,
    ...details.map(withShownNames).map(withCodeSpans),
    ...(guide === undefined ? [] : [`For more information, see [${titleOf(guide)}](${guide}).`]),
    codeBlock([withShownName(usageOf(command))]),
    `Requires the \`${permission}\` permission. In Slack, ${audience} can see the response.`,
    ...(fields.length === 0 ? [] : [fieldTable(fields)]),
    ...fields.filter(hasExplainedChoices).map(valueTable),
    examples.length === 1 ? 'Example:' : 'Examples:',
    codeBlock(examples.map((example) => `/${withShownName(example)}`)),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function anchorOf(name: string): string {
  return name.replaceAll(' ', '-');
}

/** Returns the heading of a page under docs/. Throws if the page doesn't exist. */
function titleOf(guide: string): string {
  const [page = ''] = guide.split('#');
  const [heading = ''] = readFileSync(join(import.meta.dirname, '../docs', page), 'utf8').split('\n');
  return heading.replace(/^# /, '');
}

function withShownNames(text: string): string {
  return text.replace(/\/(?:secret|vault) [a-z]+/g, withShownName);
}

function codeBlock(lines: readonly string[]): string {
  return ['```', ...lines, '```'].join('\n');
}

/** Formats flags and wildcard patterns as code, unless they are in a code span already. */
function withCodeSpans(text: string): string {
  return text.replace(
    /`[^`]*`|(--(?:kind|category) (?:typed|certificate|bootstrap|ssh|htpasswd|password)\b(?!,)|--[a-z-]+|\w+\/\*+)/g,
    (match, bare) => (bare === undefined ? match : `\`${match}\``),
  );
}

function nameOf({ isPositional, label, flag }: FormField): string {
  return `\`${isPositional ? label.toUpperCase() : `--${flag}`}\``;
}

function fieldTable(fields: readonly FormField[]): string {
  const rows = fields.map((field) => {
    const name = `${nameOf(field)}${field.required ? ' (required)' : ''}`;
    const range = field.kind === 'number' ? ` Range: ${field.min} to ${field.max}.` : '';
    return `| ${name} | ${withCodeSpans(summariseField(field, fields))}.${range} |`;
  });
  return ['| Argument | Description |', '|---|---|', ...rows].join('\n');
}

function valueTable(field: FormField): string {
  const rows = field.choices.map((each) => `| \`${each}\` | ${capitalise(field.meanings[each] ?? '')} |`);
  return [`| Value for ${nameOf(field)} | Meaning |`, '|---|---|', ...rows].join('\n');
}
