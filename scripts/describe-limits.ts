/** Generates docs/limits.md from the constants that enforce each limit. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { count } from '../src/core/text.ts';

type Format = (value: number) => string;

type Limit = readonly [description: string, file: string, constant: string, format: Format];

const number: Format = (value) => value.toLocaleString('en');

function withUnit(unit: string): Format {
  return (value) => `${number(value)} ${unit}`;
}

/**
 * Returns a formatter that shows a value in the largest unit that gives a whole number, such as 2 minutes for 120,000
 * ms.
 */
function scaled(units: Readonly<Record<string, number>>, label: (n: number, unit: string) => string): Format {
  return (value) => {
    const found = Object.entries(units).find(([, size]) => value % size === 0);
    if (found === undefined) throw new Error(`${value} has no exact unit`);
    return label(value / found[1], found[0]);
  };
}

const duration = scaled({ day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1_000 }, count);
const bytes = scaled({ MiB: 1024 * 1024, KiB: 1024, bytes: 1 }, (amount, unit) => `${amount} ${unit}`);
const characters = withUnit('characters');

const sections: Readonly<Record<string, readonly Limit[]>> = {
  Values: [
    [
      'Minimum entropy of a secret value that the bot generates',
      'src/keys/values/generate.ts',
      'minBits',
      withUnit('bits'),
    ],
    [
      'Size of a secret value that a user enters in the bot’s web form',
      'src/keys/values/entered.ts',
      'maxValueBytes',
      bytes,
    ],
    [
      'Lifetime of a single-use link to that web form',
      'src/interfaces/web/one-time-links.ts',
      'linkLifetimeMs',
      duration,
    ],
    [
      'Time that `/secret set` waits for you to write the value, if you use your own Vault login instead of the web form',
      'src/changes/entry/wait.ts',
      'commandTimeoutMs',
      duration,
    ],
    [
      'Versions of each Vault path for which the bot keeps a record of the author',
      'src/keys/metadata/versions.ts',
      'maxVersionRecords',
      number,
    ],
  ],
  Rotation: [
    [
      'Vault paths that one command can rotate, either in a bulk rotation or with `/secret leaked`',
      'src/workflows/rotation/batch/state.ts',
      'maxPaths',
      number,
    ],
    [
      'Interval between rotations that you can set in a secret’s rotation policy',
      'src/keys/metadata/rotation-policy.ts',
      'maxDays',
      withUnit('days'),
    ],
    [
      'ExternalSecrets that the bot syncs in parallel during one operation',
      'src/changes/delivery/steps/sync.ts',
      'maxConcurrentSyncs',
      number,
    ],
    [
      'Workloads that the bot restarts in parallel during one operation',
      'src/changes/delivery/steps/restart.ts',
      'maxConcurrentRestarts',
      number,
    ],
    [
      'Time that the bot waits for Stakater Reloader to start a rollout, if Reloader manages the workload',
      'src/changes/delivery/steps/restart.ts',
      'reloaderTimeoutMs',
      duration,
    ],
    [
      'Time that the bot waits for Vault to rotate the password of a static database role',
      'src/workflows/rotation/kinds/static-role.ts',
      'rotationTimeoutMs',
      duration,
    ],
    [
      'Time that the bot waits for cert-manager to renew a certificate',
      'src/features/certificates/renew/plan.ts',
      'waitMs',
      duration,
    ],
  ],
  'Pull requests': [
    ['Keys that one pull request can add to a secret', 'src/keys/values/sources.ts', 'maxNewKeys', number],
    ['DNS names in a new certificate', 'src/workflows/proposals/request.ts', 'maxDnsNames', number],
    [
      'Size of a file that the bot reads from Git',
      'src/adapters/clients/git/trees.ts',
      'maxFileBytes',
      bytes,
    ],
    [
      'Existing manifest files that the bot reads to prepare a pull request, counted per namespace in each Flux Kustomization',
      'src/repository/survey.ts',
      'maxFilesRead',
      number,
    ],
    [
      'Files in the Git repository that the bot searches for references to a Vault path',
      'src/repository/references.ts',
      'maxFilesSearched',
      number,
    ],
    [
      'Time that the bot waits for a merged pull request to be applied',
      'src/features/pull-requests/apply/deploy-commit.ts',
      'manualApplyTimeoutMs',
      duration,
    ],
    [
      'Time that the bot waits for Flux or Argo CD if the change needed no pull request',
      'src/workflows/proposals/proposal.ts',
      'defaultApplyTimeoutMs',
      duration,
    ],
  ],
  Commands: [
    ['Length of a Slack command', 'src/interfaces/slack/tokenize-input.ts', 'maxTypedLength', characters],
    ['Arguments in a command', 'src/interfaces/dispatcher/arguments/parse-words.ts', 'maxWords', number],
    ['Options shown in a Slack menu', 'src/interfaces/slack/forms/build.ts', 'maxOptions', number],
    [
      'Secrets whose latest changes are shown on a user’s Home tab in Slack. Users with more secrets can run `/secret activity` instead.',
      'src/features/overview/home/home.ts',
      'maxSecretsToRead',
      number,
    ],
    [
      'Time that a requested operation can wait to start. After this time, the bot drops the request.',
      'src/engine/run.ts',
      'maxPendingMs',
      duration,
    ],
    [
      'Number of times that an interrupted operation can be resumed by another bot pod',
      'src/engine/operation.ts',
      'maxTakeOvers',
      number,
    ],
    [
      'Time that a teammate has to approve a request for temporary credentials (`/secret lease`)',
      'commands/secret/lease.ts',
      'approvalTimeoutMs',
      duration,
    ],
    [
      'Time that `/vault snapshot` waits for the Vault snapshot to finish',
      'commands/vault/snapshot.ts',
      'waitMs',
      duration,
    ],
    [
      'Concurrent tool calls from a coding agent to Chatelaine’s Model Context Protocol (MCP) server',
      'src/interfaces/terminal/mcp/tool-runner.ts',
      'maxCalls',
      number,
    ],
    [
      'Time that an MCP tool call waits for its operation to finish. After this time, the call returns a progress report, and the operation continues.',
      'src/interfaces/terminal/mcp/tool-runner.ts',
      'answerTimeoutMs',
      duration,
    ],
  ],
  'Freezes and incidents': [
    [
      'Freezes that can be active at once. A freeze stops the bot from changing some or all secrets until someone lifts it.',
      'src/workflows/freeze/state.ts',
      'maxFreezes',
      number,
    ],
    [
      'Length of the reason that you give for a freeze',
      'src/workflows/freeze/state.ts',
      'maxReasonLength',
      characters,
    ],
    [
      'Wildcards in the pattern that selects which secrets to freeze, such as `media/**`',
      'src/engine/permissions/freeze-scope.ts',
      'maxWildcards',
      number,
    ],
    [
      'Past incidents, such as Vault outages, that the bot keeps in its history',
      'src/features/alerts/history.ts',
      'maxPastIncidents',
      number,
    ],
  ],
  Doctor: [
    [
      'Vault paths on which the diagnostic command `/vault doctor` checks the bot’s permissions',
      'src/adapters/clients/vault/doctor/doctor.ts',
      'maxPathsToInspect',
      number,
    ],
    [
      'Namespaces in which `/vault doctor` checks whether the bot has more permissions than it needs',
      'src/adapters/account/excess-permissions.ts',
      'maxNamespaces',
      number,
    ],
    [
      'Vault database roles that `/vault doctor` checks',
      'src/adapters/databases/doctor/context.ts',
      'maxRoles',
      number,
    ],
    [
      'Slack users from the configuration that `/vault doctor` looks up',
      'src/interfaces/slack/doctor.ts',
      'maxPeople',
      number,
    ],
  ],
};

/**
 * Returns the value of a top-level constant that is a number or a product of numbers. Reading the source text lets the
 * constants stay private to their files. Throws if there is no such constant.
 */
export function constantValue(source: string, name: string): number {
  const product = new RegExp(`^(?:export )?const ${name} = ([\\d_]+(?: \\* [\\d_]+)*);$`, 'm').exec(
    source,
  )?.[1];
  if (product === undefined)
    throw new Error(`No numeric constant ${name} was found. Update scripts/describe-limits.ts.`);
  return product.split(' * ').reduce((total, factor) => total * Number(factor.replaceAll('_', '')), 1);
}

function row([description, file, constant, format]: Limit): string {
  const source = readFileSync(join(import.meta.dirname, '..', file), 'utf8');
  return `| ${description} | ${format(constantValue(source, constant))} |`;
}

export function limitsPage(): string {
  const tables = Object.entries(sections).map(([title, limits]) =>
    [`## ${title}`, '| Limit | Value |', '|---|---|', ...limits.map(row)].join('\n'),
  );
  return `# Limits

This page lists the limits that are built into the Chatelaine bot and can't be changed. Each value is a maximum unless stated otherwise.
An *operation* is a task with several steps, such as rotating a secret and restarting the workloads that use it.

Other limits are adjustable, and are described in [Configuration](configuration.md). They include how often a secret can be rotated, how long the bot waits
for syncs and rollouts, and when pull requests expire. For the number of bot pods that you can run, see [High availability](recipes.md#high-availability).
For unsupported setups, see [Compatibility](compatibility.md).

Keep a Vault path below about 70 keys, or fewer if their names have more than 24 characters. Above that, its custom metadata can run out of room for schedules and leak records.

${tables.join('\n\n')}

---
This page is generated from the source code by \`npm run docs\`.
`;
}
