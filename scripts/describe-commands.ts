/** Generates docs/commands.md. */

import { commands } from '../commands/index.ts';
import type { Command } from '../src/dispatcher/command.ts';
import type { FormField } from '../src/dispatcher/fields.ts';
import { fieldsOf } from '../src/dispatcher/fields.ts';
import { describeConditions, usageOf } from '../src/dispatcher/help.ts';

/** Returns the help for every command, built from the same schemas as the argument parser and the modals. */
export function commandsPage(): string {
  const overview = commands.map(
    ({ name, summary, permission }) =>
      `| [\`/${name}\`](#${name.replaceAll(' ', '-')}) | ${summary} | \`${permission}\` |`,
  );
  return `# Commands

In Slack, type a command with a leading slash, such as \`/secret list\`. [In a terminal](cli.md), run \`chatelaine secret list\`, and add
\`--output json\` for machine-readable output. If an argument is missing or ambiguous, Slack shows a form and the CLI prints what to specify.

Identify a secret by the \`namespace/name\` of its ExternalSecret. You can omit the namespace if the name is unique among the secrets that
you can view.

| Command | Description | Permission |
|---|---|---|
${overview.join('\n')}

In a terminal, the exit code is 0 if the command succeeded, 1 if it failed or was refused, 2 if the arguments are invalid, and 3 if it
partly succeeded or the result couldn't be verified.

${commands.map(section).join('\n')}
---
This page is generated from the command schemas by \`npm run docs\`.
`;
}

function section(command: Command): string {
  const { name, summary, details, permission, writes, examples } = command;
  const fields = fieldsOf(command);
  const shown = writes ? 'Everyone in the channel can see the response.' : 'Only you can see the response.';
  return `## ${name}

${summary}.${details === undefined ? '' : ` ${details}`}

\`\`\`
${usageOf(command)}
\`\`\`

Requires the \`${permission}\` permission. ${shown}
${fields.length === 0 ? '' : `\n${fieldTable(fields)}\n`}
\`\`\`
${examples.map((example) => `/${example}`).join('\n')}
\`\`\`
`;
}

function fieldTable(fields: readonly FormField[]): string {
  const rows = fields.map((field) => {
    const name = field.isPositional ? field.label.toUpperCase() : `--${field.flag}`;
    return `| \`${name}\` | ${describeRequirement(field, fields)} | ${field.hint} | ${describeValues(field)} |`;
  });
  return ['| Argument | Usage | Description | Values |', '|---|---|---|---|', ...rows].join('\n');
}

function describeRequirement(field: FormField, fields: readonly FormField[]): string {
  const where = describeConditions(field, fields);
  if (field.required || field.requiredIfApplicable) return `required ${where}`.trim();
  return where === '' ? '' : `only ${where}`;
}

function describeValues({ kind, choices, meanings, min, max, flag }: FormField): string {
  if (choices.length > 0) {
    const explained = choices.map((each) => [`\`${each}\``, meanings[each]].filter(Boolean).join(': '));
    return explained.join(Object.keys(meanings).length > 0 ? '; ' : ', ');
  }
  if (kind === 'number') return `${min} to ${max}`;
  return kind === 'flag' ? `\`--${flag}\` or \`--no-${flag}\`` : 'text';
}
