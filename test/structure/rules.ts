/** The rules about what a file may do: open values, use libraries, print, or report success. */

import type { Rule } from './import-rules.ts';
import { isIn, type Source } from './read-source.ts';

/** These directories do no I/O, and share one vocabulary. */
const domainFolders = [
  'src/core',
  'src/engine',
  'src/keys',
  'src/changes',
  'src/features',
  'src/workflows',
  'src/repository',
  'src/interfaces/dispatcher',
];

/** These run in a terminal, and work with the user's own files and programs. */
const terminalFeatures = ['src/features/init', 'src/features/migrate', 'src/features/access/cli.ts'];

function isDomain(path: string): boolean {
  if (isIn(path, 'src/features/init/discovery')) return true;
  return (
    domainFolders.some((folder) => isIn(path, folder)) && !terminalFeatures.some((each) => isIn(path, each))
  );
}

/** Finds names that several domain files declare and export. A name must stand for one concept. */
export function namesExportedTwice(sources: readonly Source[]): readonly string[] {
  const places = new Map<string, string[]>();
  const domain = sources.filter(({ path }) => isDomain(path));
  for (const { path, parsed } of domain) {
    for (const name of new Set(parsed.program.body.flatMap(exportedNames))) {
      places.set(name, [...(places.get(name) ?? []), path]);
    }
  }
  return [...places]
    .filter(([, paths]) => paths.length > 1)
    .map(([name, paths]) => `${name}: ${paths.join(', ')}`);
}

function exportedNames(statement: Source['parsed']['program']['body'][number]): readonly string[] {
  if (statement.type !== 'ExportNamedDeclaration' || statement.declaration === null) return [];
  const { declaration } = statement;
  if (declaration.type === 'VariableDeclaration') {
    return declaration.declarations.flatMap(({ id }) => (id.type === 'Identifier' ? [id.name] : []));
  }
  return 'id' in declaration && declaration.id?.type === 'Identifier' ? [declaration.id.name] : [];
}

/** Libraries that do I/O, and the directories that may import each of them. */
const packages: Readonly<Record<string, readonly string[]>> = {
  '@slack/': ['src/interfaces/slack'],
  'node-vault': ['src/adapters/clients/vault'],
  '@kubernetes/client-node': ['src/adapters/clients/kubernetes'],
  'age-encryption': ['src/adapters/clients/sops'],
  pino: ['src/core/log.ts'],
  'prom-client': ['src/app/metrics'],
  socks: ['src/adapters/clients/proxy.ts'],
  undici: ['src/adapters/clients', 'src/interfaces/slack'],
  ws: ['playground'],
};

const harmless = ['node:crypto', 'node:path/posix', 'node:util', 'node:zlib'];

/** Domain code does no I/O, and each protocol library is imported only in its own directory. */
export const importsPackagesInTheirPlace: Rule = ({ path, imports }) => {
  const misplaced = imports.filter((each) =>
    Object.entries(packages).some(
      ([name, places]) =>
        (each === name || each.startsWith(name.endsWith('/') ? name : `${name}/`)) &&
        !places.some((place) => isIn(path, place)),
    ),
  );
  const outside =
    isDomain(path) || isIn(path, 'commands')
      ? imports.filter((each) => each.startsWith('node:') && !harmless.includes(each))
      : [];
  return [...misplaced, ...outside].map((each) => `${path} may not import ${each}`);
};

/** Creates the bot's own Secret with a user's kubeconfig. The running bot must have no way to reach it. */
const secretCreator = 'src/adapters/clients/kubernetes/create-secret.ts';

const writersOfValues = [
  'src/app/write/payloads.ts',
  'src/adapters/clients/vault/write.ts',
  'src/worker/versions.ts',
  'src/worker/issuers',
  'src/worker/logins',
  'src/adapters/clients/sops/write-secret.ts',
  secretCreator,
];

/**
 * Only the writers may open a `SecretValue`. The playground is exempt, because the next rule keeps that type out
 * of it.
 */
export const opensValues: Rule = ({ path, code, imports }) => {
  if (imports.includes(secretCreator) && path !== 'src/features/init/cli/init.ts')
    return [`${path} may not import ${secretCreator}`];
  if ([...writersOfValues, 'playground'].some((place) => isIn(path, place))) return [];
  const opens = /\.\s*open\s*\(|\[\s*['"`]open['"`]\s*\]/.test(code);
  return opens ? [`${path} opens something: values are opened by their writers only`] : [];
};

/** Mock servers only see protocol data, so they must not import `SecretValue`. */
export const standInsHoldNoSecretValue: Rule = ({ path, imports }) =>
  isIn(path, 'playground') && imports.includes('src/core/secret-value.ts')
    ? [`${path} may not import src/core/secret-value.ts`]
    : [];

/** Only the entry points and the configuration loader read environment variables. */
export const readsNoEnvironment: Rule = ({ path, code }) => {
  const entry = ['src/main.ts', 'src/process.ts', 'src/app/run', 'src/worker.ts', 'playground/main.ts'];
  const may = [...entry, 'src/setup/config'].some((place) => isIn(path, place));
  return !may && /\bprocess\s*\.\s*env\b|\bprocess\s*\[\s*'env'/.test(code)
    ? [`${path} reads process.env`]
    : [];
};

/** Output goes through the log, a card or an injected writer, never through `console`. */
export const printsNothing: Rule = ({ path, code }) => {
  const may = ['src/main.ts', 'playground/main.ts'].includes(path);
  return !may && /(?<!https:\/\/)\bconsole\s*\.\s*\w+/.test(code) ? [`${path} uses console`] : [];
};

/** The parts that may know Flux's kinds. The manifest planner's four files recognise them in a repository. */
const knowsFlux = [
  'src/adapters',
  'src/adapters/clients/kubernetes',
  'src/core/ports/deployer.ts',
  'src/core/ports/workloads.ts',
  'src/core/ports/cluster.ts',
  'src/features/init',
  'src/repository/kustomization.ts',
  'src/features/pull-requests/manifests/other-clusters.ts',
  'src/features/pull-requests/manifests/app-folder.ts',
  'src/repository/flux-charts.ts',
  'playground',
];

/** Everything else asks the Deployer port or `reconcilerOf`, so that it works with any deployer. */
export const leavesFluxToItsIntegration: Rule = ({ path, code, imports }) => {
  if (knowsFlux.some((place) => isIn(path, place))) return [];
  const kinds = code.match(/['"`](?:Kustomization|HelmRelease|GitRepository|OCIRepository) ?['"`]/g) ?? [];
  return [
    ...imports
      .filter((each) => isIn(each, 'src/adapters/flux') || isIn(each, 'src/adapters/argo-cd'))
      .map((each) => `${path} may not import ${each}`),
    ...kinds.map((kind) => `${path} checks for the Flux kind ${kind}`),
  ];
};

/** The files whose green state is not a claim that a secret's value has arrived. */
const greenWithoutVerdict = [
  'src/changes/verdict/verdict.ts',
  'src/core/cards/card.ts',
  'src/app/metrics/metrics.ts',
  // Commit statuses on the Git host.
  'src/adapters/clients/git',
  'src/core/ports/git-host.ts',
  'src/features/pull-requests/approval.ts',
  // Vault's health, and the end of an incident.
  'commands/vault',
  'src/features/overview/home/home.ts',
  'src/features/overview/home/mounts.ts',
  'src/features/alerts',
  'src/workflows/health',
  'src/workflows/lost-data/record.ts',
  'src/features/snapshots',
  // Certificates, temporary access, freezes and rotation policies.
  'src/features/certificates',
  'src/features/access',
  'src/workflows/freeze',
  'commands/secret/freeze/cards.ts',
  'commands/secret/thaw/cards.ts',
  'commands/secret/policy/one-secret.ts',
  'commands/secret/policy/scope.ts',
  'commands/secret/policy/changes.ts',
  // A trial's all-clear, pairing and Slack tokens.
  'src/app/try/alerts.ts',
  'src/app/try/cards.ts',
  'src/app/try/tokens.ts',
  // A person's confirmation was recorded.
  'commands/secret/dismiss',
  'commands/secret/policy/own-value.ts',
  'commands/secret/policy/mounts.ts',
  'commands/secret/policy/forget.ts',
  'commands/secret/leaked/close.ts',
  'commands/secret/revoked',
  'playground',
];

/** Other code may compare a state with 'success', but only `cardStateOf` in src/changes/verdict can produce it. */
export const takesSuccessFromTheVerdict: Rule = ({ path, code }) => {
  if (greenWithoutVerdict.some((place) => isIn(path, place))) return [];
  const produced = code.replaceAll(/(?:[!=]==|case|Exclude<CardState,) 'success'/g, '');
  return /['"`]success['"`]/.test(produced) ? [`${path} decides success without the verdict`] : [];
};

/** A cast would close something without evidence. */
export const takesClosuresFromTheEvidence: Rule = ({ path, code }) =>
  /\bas Closed\b/.test(code) && path !== 'src/core/evidence.ts' ? [`${path} makes its own evidence`] : [];

const permitMakers = ['src/core/permit.ts', 'src/workflows/gate/gate.ts'];

/** A cast would get a change past the type checker without the gate. */
export const takesPermitsFromTheGate: Rule = ({ path, code }) =>
  /\bas (?:Permit|PermittedCall)\b/.test(code) && !permitMakers.includes(path)
    ? [`${path} makes its own permit`]
    : [];
