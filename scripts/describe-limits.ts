/** Generates docs/limits.md and src/LIMITS.md from the constants that enforce each limit. */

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

const userLimits: readonly Limit[] = [
  ['Size of an entered value', 'src/keys/values/entered.ts', 'maxValueBytes', bytes],
  [
    'Paths in one bulk rotation or `/secret leaked`',
    'src/workflows/rotation/batch/state.ts',
    'maxPaths',
    number,
  ],
  [
    'Paths of one mount in one `/secret policy` or `/secret classify NAMESPACE`',
    'commands/secret/policy/scope.ts',
    'maxPaths',
    number,
  ],
  ['Answers in one `/secret classify`', 'commands/secret/classify/classify.ts', 'maxAnswers', number],
  ['Names or patterns in one command', 'src/engine/permissions/freeze-scope.ts', 'maxScopes', number],
  ['Wildcards in a pattern', 'src/engine/permissions/freeze-scope.ts', 'maxWildcards', number],
  ['Keys named in one `/secret leaked`', 'commands/secret/leaked/leaked.ts', 'maxKeys', number],
  [
    'Keys in one request for an app’s first values',
    'src/workflows/new-values/request.ts',
    'maxOfferedKeys',
    number,
  ],
  [
    'Paths or ExternalSecrets in that request',
    'src/features/first-values/offer/offer.ts',
    'maxPaths',
    number,
  ],
  ['Rotation interval', 'src/keys/metadata/rotation-policy.ts', 'maxDays', withUnit('days')],
  [
    'Wait for Reloader to start a rollout',
    'src/changes/delivery/steps/restart.ts',
    'reloaderTimeoutMs',
    duration,
  ],
  ['Wait for a read that decides a change', 'src/core/async/decision.ts', 'decisionTimeoutMs', duration],
  [
    'Wait of the CLI or MCP server for more of a cluster’s objects',
    'src/app/run/runner.ts',
    'maxSilenceMs',
    duration,
  ],
  ['New keys in one pull request', 'src/keys/values/sources.ts', 'maxNewKeys', number],
  [
    'Manifests in a pull request that you have edited',
    'src/features/pull-requests/revisions/find.ts',
    'maxFiles',
    number,
  ],
  [
    'Paths that its ExternalSecret reads',
    'src/features/pull-requests/revisions/destination.ts',
    'maxPaths',
    number,
  ],
  ['DNS names in a new certificate', 'src/workflows/proposals/request.ts', 'maxDnsNames', number],
  ['Size of a file that the bot reads from Git', 'src/adapters/clients/git/trees.ts', 'maxFileBytes', bytes],
  ['Files that it searches for a Vault path', 'src/repository/references.ts', 'maxFilesSearched', number],
  ['Length of a Slack command', 'src/interfaces/slack/tokenize-input.ts', 'maxTypedLength', characters],
  [
    'Concurrent tool calls from a coding agent',
    'src/interfaces/terminal/mcp/tool-runner.ts',
    'maxCalls',
    number,
  ],
  ['Login checks, including those of issuers', 'src/core/ports/login-job.ts', 'maxChecks', number],
  ['Length of a renewal link', 'src/keys/metadata/values/renewal-links.ts', 'maxLength', characters],
  ['Length of a dismissal’s reason', 'src/keys/metadata/dismissals.ts', 'maxDismissalReason', characters],
  ['Active freezes', 'src/workflows/freeze/state.ts', 'maxFreezes', number],
  ['Length of a freeze’s reason', 'src/workflows/freeze/state.ts', 'maxReasonLength', characters],
  [
    'Paths on which the doctor checks permissions',
    'src/adapters/clients/vault/doctor/doctor.ts',
    'maxPathsToInspect',
    number,
  ],
];

const internalLimits: readonly Limit[] = [
  [
    'Minimum entropy of a secret value that the bot generates',
    'src/keys/values/generate.ts',
    'minBits',
    withUnit('bits'),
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
  [
    'Existing manifest files that the bot reads to prepare a pull request, counted per namespace in each Flux Kustomization',
    'src/repository/survey.ts',
    'maxFilesRead',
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
    'Time that an MCP tool call waits for its operation to finish. After this time, the call returns a progress report, and the operation continues.',
    'src/interfaces/terminal/mcp/tool-runner.ts',
    'answerTimeoutMs',
    duration,
  ],
  [
    'Past incidents, such as Vault outages, that the bot keeps in its history',
    'src/features/alerts/history.ts',
    'maxPastIncidents',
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
];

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

function table(limits: readonly Limit[]): string {
  return ['| Limit | Value |', '|---|---|', ...limits.map(row)].join('\n');
}

export function internalLimitsPage(): string {
  return `# Internal limits

These are the limits that [the manual's table](../docs/limits.md) leaves out. Each value is a maximum unless stated otherwise.

${table(internalLimits)}

---
Generated by \`npm run docs\`.
`;
}

export function limitsPage(): string {
  return `# Limits

These maximums are fixed. You can [configure](configuration.md#limits) the rate limits, and the waits for syncs and rollouts.

Keep a Vault path below about 70 keys, or fewer if their names have more than 24 characters. Above that, its custom metadata can run out of room for schedules and leak records.

${table(userLimits)}

---
Generated by \`npm run docs\`.
`;
}
