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
    ['Minimum entropy of a generated value', 'src/secrets/generate.ts', 'minBits', withUnit('bits')],
    ['Size of an entered value', 'src/web/form.ts', 'maxValueBytes', bytes],
    ['Lifetime of a link to the one-time page', 'src/web/one-time-links.ts', 'linkLifetimeMs', duration],
    [
      'Time to write a value with the Vault CLI after `/secret set`',
      'commands/secret/set.ts',
      'byHandTimeoutMs',
      duration,
    ],
    [
      'Versions per path for which the bot records the author',
      'src/secrets/version-metadata.ts',
      'maxVersionRecords',
      number,
    ],
  ],
  Rotation: [
    ['Paths in one bulk rotation or leak response', 'src/rotation/batch-state.ts', 'maxPaths', number],
    ['Rotation interval', 'src/secrets/rotation-policy.ts', 'maxDays', withUnit('days')],
    ['Concurrent syncs in one operation', 'src/delivery/sync-step.ts', 'maxConcurrentSyncs', number],
    ['Concurrent restarts in one operation', 'src/delivery/restart-step.ts', 'maxConcurrentRestarts', number],
    [
      'Time to wait for Reloader to start a rollout',
      'src/delivery/restart-step.ts',
      'reloaderTimeoutMs',
      duration,
    ],
    [
      'Time to wait for Vault to rotate a static role',
      'src/rotation/static-role.ts',
      'rotationTimeoutMs',
      duration,
    ],
    [
      'Time to wait for cert-manager to renew a certificate',
      'src/certificates/plan-renewal.ts',
      'waitMs',
      duration,
    ],
  ],
  'Pull requests': [
    ['Keys in one pull request', 'src/secrets/value-sources.ts', 'maxProperties', number],
    ['DNS names in a new certificate', 'src/proposals/manifests/build-certificate.ts', 'maxDnsNames', number],
    ['Size of a file that the bot reads from Git', 'src/clients/git/trees.ts', 'maxFileBytes', bytes],
    [
      'Files that the bot reads per namespace in a Kustomization',
      'src/proposals/manifests/survey.ts',
      'maxFilesRead',
      number,
    ],
    [
      'Files searched for references to a path',
      'src/proposals/manifests/references.ts',
      'maxFilesSearched',
      number,
    ],
    [
      'Time to wait for Flux to apply a merged change',
      'src/proposals/proposal.ts',
      'defaultApplyTimeoutMs',
      duration,
    ],
  ],
  Commands: [
    ['Length of a Slack command', 'src/slack/tokenize-input.ts', 'maxLength', characters],
    ['Arguments in a command', 'src/dispatcher/parse-words.ts', 'maxWords', number],
    ['Options shown in a Slack menu', 'src/slack/build-form.ts', 'maxOptions', number],
    ['Secrets checked for the Home tab', 'src/dispatcher/home.ts', 'maxSecretsToRead', number],
    [
      'Time that a request can wait to start before it is dropped',
      'src/engine/run.ts',
      'maxPendingMs',
      duration,
    ],
    ['Times an operation can be resumed by another pod', 'src/engine/operation.ts', 'maxTakeOvers', number],
    [
      'Time to approve a request for temporary access',
      'commands/secret/lease.ts',
      'approvalTimeoutMs',
      duration,
    ],
    ['Time to wait for a snapshot', 'commands/vault/snapshot.ts', 'waitMs', duration],
    ['Concurrent MCP tool calls', 'src/terminal/mcp-tool-runner.ts', 'maxCalls', number],
    [
      'Time before a long-running MCP call returns its progress so far',
      'src/terminal/mcp-tool-runner.ts',
      'answerTimeoutMs',
      duration,
    ],
  ],
  'Freezes and incidents': [
    ['Active freezes', 'src/freeze/state.ts', 'maxFreezes', number],
    ['Length of a freeze reason', 'src/freeze/state.ts', 'maxReasonLength', characters],
    ['Wildcards in a freeze scope', 'src/permissions/freeze-scope.ts', 'maxWildcards', number],
    ['Past incidents kept', 'src/incidents/history.ts', 'maxPastIncidents', number],
  ],
  Doctor: [
    ['Vault paths checked for permissions', 'src/clients/vault/doctor.ts', 'maxPathsToInspect', number],
    [
      'Namespaces checked for excessive permissions',
      'src/integrations/account/excess-permissions.ts',
      'maxNamespaces',
      number,
    ],
    ['Database roles checked', 'src/integrations/databases/doctor/context.ts', 'maxRoles', number],
    ['Slack users checked', 'src/slack/doctor.ts', 'maxPeople', number],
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

This page is generated from the source by \`npm run docs\`. These limits are fixed, and each is a maximum unless stated otherwise.

You can change the rotation rate limits, the sync and rollout timeouts, and the expiry of pull requests in the
[configuration](configuration.md). See also [High availability](high-availability.md#number-of-pods) for the number of pods, and
[Compatibility](compatibility.md) for unsupported setups.

${tables.join('\n\n')}
`;
}
