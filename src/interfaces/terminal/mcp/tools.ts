/** Presents commands and their results in the shape of MCP tools. */

import type { CallToolResult, Tool } from '@modelcontextprotocol/server';
import { z } from 'zod';
import { type Card, plainText } from '../../../core/cards/card.ts';
import { packagedFilesNote } from '../../../core/cards/packaged-files.ts';
import type { CommandResult, ResultEntry } from '../../../core/result/schema.ts';
import { sanitise } from '../../../core/sanitize.ts';
import { count } from '../../../core/text.ts';
import { fieldsOf } from '../../dispatcher/arguments/fields.ts';
import { type Command, isReadOnly } from '../../dispatcher/command.ts';
import { describeField } from '../../dispatcher/help.ts';
import { renderCard } from '../render-card.ts';
import { exitCodeOf, exitCodes, type Report } from '../result.ts';

function toolName({ name }: Command): string {
  return name.replaceAll(' ', '_');
}

export function toolOf(command: Command): Tool {
  const { summary, details = [], writes, needsPerson } = command;
  const more =
    needsPerson?.({}) === true
      ? 'Only a person can do this. The response contains the command that they must run.'
      : details.join(' ');
  return {
    name: toolName(command),
    description: [`${summary}.`, more].filter(Boolean).join(' '),
    inputSchema: inputSchemaOf(command),
    annotations: { readOnlyHint: isReadOnly(command), destructiveHint: writes, openWorldHint: false },
  };
}

function inputSchemaOf(command: Command): Tool['inputSchema'] {
  const fields = fieldsOf(command);
  const { $schema: _, ...schema } = z.toJSONSchema(command.args, {
    io: 'input',
    override({ jsonSchema, path }) {
      const field =
        path.length === 2 && path[0] === 'properties' && fields.find(({ key }) => key === path[1]);
      for (const key of Object.keys(jsonSchema)) if (isFormMetadata(key)) delete jsonSchema[key];
      if (field) jsonSchema.description = describeField(field, fields);
    },
  });
  return { ...schema, additionalProperties: false } as Tool['inputSchema'];
}

/** Whether a schema keyword is only meant for the bot's own forms. */
function isFormMetadata(key: string): boolean {
  return [
    'title',
    'field',
    'isFreeText',
    'isTime',
    'acceptsSeveral',
    'isAskedLater',
    'requiredIfApplicable',
    'requiredUnless',
    'meanings',
    'onlyWith',
  ].includes(key);
}

/**
 * The most lines of text, and the most entries of each list, in a tool result. An agent has to read the whole result,
 * and MCP clients reject very long ones.
 */
const maxLines = 300;

export function toolResult(report: Report): CallToolResult {
  const { result, ...card } = report;
  const [title = '', ...lines] = renderCard(withoutRepeatedTable(card, result), {
    colours: false,
    width: 200,
  })
    .trimEnd()
    .split('\n');
  const left = lines.length - maxLines;
  const kept = left > 0 ? [...lines.slice(0, maxLines), `  … and ${count(left, 'more line')}`] : lines;
  const shown = [...kept, ...packagedFilesNote(kept.join('\n')).map((note) => `  ${plainText(note)}`)];
  // An agent repeats a call that failed, which would start a running operation a second time.
  const isError = exitCodeOf(report) !== exitCodes.done && result.outcome !== 'in-progress';
  const first = isError ? changeLines(result) : [];
  return {
    content: [{ type: 'text', text: [...first, title, ...shown].join('\n') }],
    structuredContent: {
      state: card.state,
      title: sanitise(plainText(card.title)),
      lines: [...first, ...shown.map((line) => line.trim())],
      ...(card.snippet && { snippet: card.snippet.map(sanitise) }),
      result: forAgent(result),
    },
    isError,
  };
}

const maxRepeatedRows = 20;

/** A long table of secrets would reach the agent three times: as text, in `lines`, and as data. */
function withoutRepeatedTable(card: Card, { externalSecrets = [], keys }: CommandResult): Card {
  const { table, ...rest } = card;
  if (table === undefined || keys === undefined || externalSecrets.length <= maxRepeatedRows) return card;
  const line = `The secrets are in \`structuredContent.result\`. For a table, list up to ${maxRepeatedRows} of them, such as one namespace.`;
  return { ...rest, lines: [line, ...(card.lines ?? [])] };
}

/** Warns that a call that counts as an error has had an effect, so that the agent doesn't repeat it. */
function changeLines(result: CommandResult): readonly string[] {
  const writes = writesOf(result);
  if (writes.includes('written'))
    return ['This call wrote to Vault. Don’t repeat it. Report the result below to your user.'];
  return result.outcome === 'partial' || result.error?.mayHaveChanged === true || writes.includes('uncertain')
    ? ['This call may have changed something. Check the current state before you repeat it.']
    : [];
}

type Write = ResultEntry<'paths'>['write'];

function writesOf({ paths = [], roles = [], batch }: CommandResult): readonly Write[] {
  const ofItems = batch?.items.map(({ version, state }): Write => {
    if (version !== undefined || state === 'verified') return 'written';
    return state === 'not-started' ? 'not-written' : 'uncertain';
  });
  return [...[...paths, ...roles].map(({ write }) => write), ...(ofItems ?? [])];
}

/** Prepares a result for an agent: cuts each list to `maxLines` entries, and sanitises every string. */
function forAgent(result: CommandResult): object {
  let truncated: true | undefined;
  const json = JSON.stringify(result, (_key, value: unknown) => {
    if (typeof value === 'string') return sanitise(value);
    if (!Array.isArray(value) || value.length <= maxLines) return value;
    truncated = true;
    return value.slice(0, maxLines) as unknown;
  });
  return { ...(JSON.parse(json) as object), truncated };
}
