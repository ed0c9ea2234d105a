/** Generates docs/json-output.md and the JSON schema of the `result` object. */

import { z } from 'zod';
import { errorCodes } from '../src/core/errors.ts';
import { planActions } from '../src/core/plan.ts';
import { resultVersion } from '../src/core/result/format.ts';
import { CommandResult } from '../src/core/result/schema.ts';

const actionMeanings = Object.entries(planActions)
  .map(([name, { meaning }]) => `\`${name}\`: ${meaning}.`)
  .join('\n');

/**
 * Returns the JSON schema of the `result` object. The schema allows unknown fields, because a release may add fields
 * without changing `result.version`.
 */
export function resultSchema(): object {
  const schema = z.toJSONSchema(CommandResult, {
    override({ jsonSchema }) {
      delete jsonSchema.additionalProperties;
      delete jsonSchema.readOnly;
      if (jsonSchema.enum?.join() === Object.keys(planActions).join())
        jsonSchema.description = actionMeanings;
    },
  });
  return { ...schema, title: 'The result object of Chatelaine’s JSON output' };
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
  done: '0 | The change is complete. For `secret rotate`, `secret set`, `secret undo` and `secret sync`, the bot has also verified that the change took effect.',
  warning: '0 | `secret policy` or `secret thaw` made the change, and the message has a warning about it.',
  answered: '0 | A read-only command completed. The result can still report a problem, so check its fields.',
  waiting:
    '0 | The command opened a pull request. See `pullRequest`. The change takes effect after someone merges it.',
  partial:
    '3 | The change was only partly completed, or the bot could not verify it. A new value may already have been written to Vault.',
  planned:
    '0 | Nothing was changed, because you specified `--dry-run`. `plan` lists what the command would do.',
  'not-started':
    '1 | Nothing was changed. Instead, the command asked a question, showed a preview, listed steps for you to do, or returned a link to a web form for entering the secret value.',
  'in-progress': '1 | The operation is still running in the background. Don’t run the command again.',
  failed: '1 | The command was refused or failed. See `error`.',
  invalid: '2 | The command or its arguments are not valid.',
};

export function resultPage(): string {
  return `# JSON output

With \`--output json\`, a command prints one JSON document, which never contains a secret value. Scripts should read its \`result\` object. MCP tools return the same object
in \`structuredContent.result\`. **The [JSON schema](reference/result.schema.json) describes every field.** Times are in ISO 8601 format.

\`\`\`
chatelaine secret rotate media/sonarr api-key --output json | jq .result
\`\`\`
\`\`\`json
${JSON.stringify(example, undefined, 2)}
\`\`\`

Apart from \`result\`, the document's top-level fields (\`state\`, \`title\`, \`lines\`, \`snippet\`, \`fields\`, \`table\`, \`steps\`, \`details\`, \`actions\`, \`links\`, \`askedBy\` and
\`requestId\`) contain the human-readable message. These fields won't be removed, but their text can change in any release.

## Versioning

\`result.version\` is ${resultVersion}. This number only changes if a field is removed or a field's meaning changes. Any release can add fields, error codes and
other enum values, so your scripts should ignore unknown fields. If a script sees an unknown \`outcome\` or \`state\`, it should not assume that the change took effect.

## Outcomes

| \`outcome\` | Exit code | Meaning |
|---|---|---|
${Object.entries(outcomes)
  .map(([name, row]) => `| \`${name}\` | ${row} |`)
  .join('\n')}

Three commands can return a non-zero exit code even though their outcome is \`answered\`:

- \`vault status\` exits with 1 if Vault is unavailable.
- \`secret status\` exits with 1 if a workload is failing. If a [deleted ExternalSecret](removing-secrets.md#paths-that-nothing-reads) may still be needed, its outcome is \`failed\`.
- \`doctor\` exits with 1 if it finds an error, and otherwise with 3 if it finds a warning, or a check had no result.

If a workload only has an old value, \`secret status\` exits with 0 by default. To detect old values, check \`result.upToDate\`.

## States

The \`state\` field of an ExternalSecret, workload or database user tells you whether that object has the newest value from Vault.

| \`state\` | Meaning |
|---|---|
| \`verified\` | The object has the newest value. |
| \`stale\` | The object has an older value. |
| \`unverifiable\` | The bot can't tell which value the object has. If a sync, restart or other step failed or was skipped, the \`cause\` field gives the reason. |
| \`pending\` | The object hasn't been updated yet. Either the command only showed a preview, or it stopped before it reached this object. |
| \`failing\` | The workload doesn't work, for example because its pods crash. It may have the new value. |
| \`unaffected\` | The change doesn't affect the object. For example, an ExternalSecret might read the same key from two Vault paths, and use the value from the path that didn't change. |
| \`no-restart-needed\` | The workload gets new values without a restart. For example, it is known to reread its mounted file, or it is a CronJob that reads the Secret on each run. |
| \`no-workload\` | A Secret in \`otherHolders\` that was synced, but that no workload uses. Something else may read it. This doesn't prevent success, except after a leak. |

## Plan actions

With \`--dry-run\`, every command that changes something returns \`plan\`. The schema explains the \`action\` of each step.

## Fields by command

| Command | Fields |
|---|---|
| \`secret rotate\`, \`secret set\`, \`secret undo\` | \`secret\`, \`paths\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\` |
| \`secret rotate\` or \`secret undo\` for a Vault database role | The same fields as in the previous row, with \`roles\` instead of \`paths\` |
| \`secret rotate\` or \`secret status\` for a certificate | \`certificate\` |
| \`secret rotate\` for several secrets, or \`secret leaked\` | \`batch\` |
| \`secret sync\` | \`secret\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\`. Workloads that were already up to date are not listed. |
| \`secret status\` | \`secret\`, \`upToDate\`, \`todo\`, \`paths\`, \`roles\`, \`externalSecrets\`, \`workloads\` |
| \`secret uses\` | \`secret\`, \`paths\`, \`roles\`, \`externalSecrets\`, \`workloads\`, \`databaseUsers\`. The entries have no \`state\` field. |
| \`secret history\` | \`secret\`, \`paths\`. Each path includes a \`versions\` list. |
| \`secret list\` | \`externalSecrets\`, \`keys\`, \`todo\`, \`unmanagedExternalSecrets\`, \`freezes\`, \`outages\`, \`skippedWorkloads\`, and \`workloads\` with only the failing ones |
| \`secret new\`, \`secret remove\`, \`secret adopt\` | \`pullRequest\` |
| \`secret revoke\` | \`secret\`, \`externalSecrets\`, \`workloads\`, \`credentials\`. A rotation, an undo and \`secret status\` also have \`credentials\` if an issuer manages the key. |
| \`secret todo\`, \`secret revoked\`, \`secret dismiss\` | \`todo\`. During an outage, \`secret todo\` also has \`outages\`. |
| \`secret status\` or \`secret todo\` while a pull request is waiting | \`pullRequests\`. If the secret doesn't exist yet, \`secret status\` still fails. |
| \`secret list --overdue\` | \`overdue\` |
| \`vault status\` | \`vault\`, \`freezes\` |
| \`doctor\` | \`findings\` |

Commands that aren't in the table return only the common fields: \`version\`, \`command\` and \`outcome\`. Where relevant, they also return \`operation\`, \`error\`
and \`unchecked\`.

## Unchecked data

If a command can't read or verify some of the data that it needs, the \`unchecked\` field lists that data.

| Value | Data that wasn't checked |
|---|---|
| \`cluster\` | The current state of the Kubernetes cluster |
| \`vault\` | Information from Vault |
| \`pods\` | The pods of some workloads |
| \`apps\` | Whether some pods are stuck or outdated, in \`secret list\` and \`secret todo\`. This doesn't affect \`--exit-code\` |
| \`dates\` | The ages and policies of some keys in \`secret list\`. This doesn't affect \`--exit-code\` |
| \`freezes\` | Active freezes |
| \`grants\` | Whether the bot would let you run the command. Only [without a configuration file](own-login.md#look-without-changing-anything) |
| \`proposals\` | Pull requests that the bot is tracking |
| \`role-policies\` | Rotation policies of database roles |
| \`confirmations\` | Manual disaster recovery checks that people have confirmed with \`/vault confirm\` |

## Without a signing key

If a configured CLI has no [signing key](upgrading.md#signing-keys) in \`signing.terminalKeys\`, read-only commands list the records that they can't verify in \`unchecked\`. All other commands fail with \`config-invalid\`, and change nothing.

## Error codes

The \`error.code\` field contains one of the following codes. In codes that start with \`forge-\`, "forge" means the Git host, such as GitHub or Gitea.

${asCode(errorCodes)}

---
Generated by \`npm run docs\`.
`;
}
