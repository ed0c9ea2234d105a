/** Generates docs/json-output.md and the JSON schema of the `result` object. */

import { z } from 'zod';
import { errorCodes } from '../src/core/errors.ts';
import { CommandResult, resultVersion } from '../src/core/result.ts';

interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

/**
 * Returns the JSON schema of the `result` object. The schema allows unknown fields, because a release may add fields
 * without changing `result.version`.
 */
export function resultSchema(): object {
  const schema = z.toJSONSchema(CommandResult, {
    override({ jsonSchema }) {
      delete jsonSchema.additionalProperties;
      delete jsonSchema.readOnly;
    },
  });
  return { ...schema, title: 'The result object of Chatelaine’s JSON output' };
}

function fieldRows({ properties = {}, required = [] }: Schema, prefix: string): readonly string[] {
  return Object.entries(properties).flatMap(([name, field]) => {
    const path = `${prefix}${name}`;
    const always = required.includes(name) ? 'yes' : '';
    return [
      `| \`${path}\` | ${describeType(field)} | ${always} | ${field.description ?? ''} |`,
      ...(field.items === undefined ? fieldRows(field, `${path}.`) : fieldRows(field.items, `${path}[].`)),
    ];
  });
}

function describeType({ type = '', enum: choices, items }: Schema): string {
  if (items !== undefined) return `list of ${describeType(items)}`;
  return choices === undefined ? type : asCode(choices);
}

function asCode(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

const example: CommandResult = {
  version: resultVersion,
  command: 'secret rotate',
  outcome: 'done',
  operation: 'rotate',
  secret: 'media/sonarr',
  paths: [
    {
      mount: 'kv',
      path: 'media/sonarr',
      write: 'written',
      version: 8,
      previousVersion: 7,
      keys: ['api-key'],
    },
  ],
  externalSecrets: [{ name: 'media/sonarr', state: 'verified' }],
  workloads: [{ kind: 'Deployment', name: 'media/sonarr', restartedBy: 'bot', state: 'verified' }],
  databaseUsers: [],
};

const outcomes: Readonly<Record<CommandResult['outcome'], string>> = {
  done: '0 | The change is complete. For a rotation, `set`, `undo` or `sync`, it was also verified.',
  warning:
    '0 | A command such as `policy` or `freeze` ended with a warning. Read the message to see what it did.',
  answered: '0 | A read-only command completed. The result can still report a problem, so check its fields.',
  waiting: '0 | The request is waiting for a person, for example to merge a pull request.',
  partial: '3 | The operation finished only in part, or could not be verified. Vault may have a new value.',
  'not-started':
    '1 | Nothing was changed. The response is a question, a preview or a link for entering a value.',
  'in-progress': '1 | The operation continues in the background. Don’t start it again.',
  failed: '1 | The command was refused or failed. See `error`.',
  invalid: '2 | The command or its arguments are not valid.',
};

export function resultPage(): string {
  return `# JSON output

With \`--output json\`, a terminal command prints one JSON document. Scripts should read its \`result\` object, which contains structured data
and does not depend on the wording of messages. It never contains a secret value. [MCP tools](agents.md) return the same object as
\`structuredContent.result\`.

\`\`\`
chatelaine secret rotate media/sonarr api-key --output json | jq .result
\`\`\`
\`\`\`json
${JSON.stringify(example, undefined, 2)}
\`\`\`

The other top-level fields (\`state\`, \`title\`, \`lines\`, \`fields\`, \`table\`, \`steps\`, \`details\`, \`actions\`, \`links\`, \`askedBy\` and
\`requestId\`) contain the human-readable message. These fields won't be removed, but their text can change in any release.

## Versioning

\`result.version\` is ${resultVersion}. It changes only if a field is removed or its meaning changes. A release may add fields, error codes and
other enum values, so ignore unknown fields and treat an unknown outcome or state as "not verified".
The [JSON schema](reference/result.schema.json) describes the current release.

## Outcomes

| \`outcome\` | Exit code | Meaning |
|---|---|---|
${Object.entries(outcomes)
  .map(([name, row]) => `| \`${name}\` | ${row} |`)
  .join('\n')}

Two commands can return a non-zero exit code even though their outcome is \`answered\`. \`vault status\` exits with 1 if Vault is
unavailable. \`doctor\` exits with 1 if it finds an error, and with 3 if it finds only warnings. \`secret status\` exits with 0 even if a workload
is out of date, so check its \`upToDate\` field.

## States

| \`state\` of an ExternalSecret, workload or database user | Meaning |
|---|---|
| \`verified\` | It has the newest value. |
| \`stale\` | It has an older value. |
| \`unverifiable\` | The bot can't tell which value it has. If a step failed or was skipped, \`cause\` gives the reason. |
| \`pending\` | It hasn't been updated yet, because the operation was only planned or stopped early. |
| \`unaffected\` | The change doesn't affect it, for example because the same key from another Vault path takes precedence. |
| \`no-restart-needed\` | The workload gets new values without a restart, for example from a mounted volume or at its next run. |

## Fields by command

| Command | Fields |
|---|---|
| \`secret rotate\`, \`set\`, \`undo\` | \`secret\`, \`paths\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\` |
| \`secret rotate\` or \`undo\` of a database role | The same fields as in the previous row, with \`roles\` instead of \`paths\` |
| \`secret rotate\` or \`status\` of a certificate | \`certificate\` |
| \`secret rotate\` of several secrets, \`secret leaked\` | \`batch\` |
| \`secret sync\` | \`secret\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\`. Workloads that were already up to date are not listed. |
| \`secret status\` | \`secret\`, \`upToDate\`, \`paths\`, \`roles\`, \`externalSecrets\`, \`workloads\` |
| \`secret uses\` | \`secret\`, \`paths\`, \`roles\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\`, without states |
| \`secret history\` | \`secret\`, \`paths\` with \`versions\` |
| \`secret list\` | \`externalSecrets\` and \`freezes\`, or \`overdue\` with \`--overdue\` |
| \`vault status\` | \`vault\`, \`freezes\` |
| \`doctor\` | \`findings\` |

Other commands return only \`version\`, \`command\`, \`outcome\` and, if they apply, \`operation\`, \`error\` and \`unchecked\`.

## Without a signing key

Read-only commands work without \`signing.terminalKeys\`. Without a key, however, the CLI can't verify the bot's records of freezes, pull requests,
confirmations and the rotation policies of database roles. The message says what was not checked, and \`unchecked\` lists it.
Every other command fails with \`config-invalid\` and changes nothing.

## Field reference

Times are in ISO 8601 format. A required field is always present if its parent object is present.

| Field | Type | Required | Description |
|---|---|---|---|
${fieldRows(resultSchema(), '').join('\n')}

## Error codes

${asCode(errorCodes)}

---
This page is generated from src/core/result.ts by \`npm run docs\`.
`;
}
