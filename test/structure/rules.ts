/** The architecture rules that structure.test.ts enforces. */

import { dirname } from 'node:path/posix';
import type { Source } from './read-source.ts';

/** Returns one line for each violation in a file. */
export type Rule = (source: Source) => readonly string[];

const foundation = [
  'src/core/presets',
  'src/core/products',
  'src/core',
  'src/core/ports',
  'src/engine/permissions',
  'src/engine',
  'src/changes/verdict',
  'src/keys/refusals',
];

const features = [
  'src/changes/delivery',
  'src/changes',
  'src/changes/login-checks',
  'src/features/rotation',
  'src/changes/issuers',
  'src/changes/operations',
  'src/keys/catalog',
  'src/features/todo',
  'src/features/rollback',
  'src/features/overview',
  'src/features/certificates',
  'src/features/access',
  'src/features/freeze',
  'src/features/recovery',
  'src/features/proposals',
  'src/features/first-values',
  'src/features/incidents',
  'src/features/discovery',
];

/** What it takes to write a value and deliver it. */
const writing = [
  ...foundation,
  'src/changes/delivery',
  'src/changes',
  'src/changes/login-checks',
  'src/changes/issuers',
  'src/changes/operations',
];

const reading = [...writing, 'src/keys/catalog', 'src/features/todo'];

const rotating = [...reading, 'src/features/certificates', 'src/features/rotation'];

const integration = ['src/core', 'src/core/products', 'src/core/ports', 'src/adapters/clients/kubernetes'];

/** These directories do no I/O, and share one vocabulary. */
const domainFolders = [
  'src/core/presets',
  'src/core',
  'src/core/products',
  'src/core/ports',
  'src/engine/permissions',
  'src/engine',
  'src/changes/verdict',
  'src/keys/refusals',
  ...features,
  'src/interfaces/dispatcher',
];

/**
 * The project directories that each directory may import, in addition to itself. Every new directory needs an entry.
 */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  'src/core': [],
  'src/core/presets': ['src/core'],
  'src/core/products': ['src/core', 'src/core/presets'],
  'src/core/ports': ['src/core', 'src/core/presets'],
  'src/changes/verdict': ['src/core', 'src/core/ports'],
  'src/keys/refusals': ['src/core', 'src/core/products', 'src/core/ports', 'src/changes/verdict'],
  'src/adapters/clients': ['src/core', 'src/core/ports'],
  // The files directly in src/adapters assemble the systems. Each system knows only the siblings listed here.
  'src/adapters': integration,
  'src/adapters/account': integration,
  'src/adapters/admission': integration,
  'src/adapters/argo-cd': [
    ...integration,
    'src/adapters/deployers/apply-delays.ts',
    'src/adapters/deployers/matching.ts',
  ],
  'src/adapters/cert-manager': integration,
  'src/adapters/cluster': [...integration, 'src/adapters'],
  'src/adapters/databases': [
    ...integration,
    'src/adapters/external-secrets',
    'src/adapters/other-holders/list-holders.ts',
    'src/adapters/workloads/workload-index.ts',
  ],
  'src/adapters/external-secrets': [...integration, 'src/adapters/flux/ownership.ts'],
  'src/adapters/fleet': ['src/core', 'src/core/ports'],
  'src/adapters/flux': [
    ...integration,
    'src/adapters/deployers/apply-delays.ts',
    'src/adapters/deployers/matching.ts',
  ],
  'src/adapters/other-holders': [...integration, 'src/adapters/workloads'],
  'src/adapters/jobs': integration,
  'src/adapters/topology': [
    ...integration,
    'src/adapters/databases/objects.ts',
    'src/adapters/external-secrets',
    'src/adapters/workloads/pod-spec.ts',
  ],
  'src/adapters/snapshots': [...integration, 'src/adapters/jobs'],
  'src/adapters/worker': [...integration, 'src/adapters/jobs', 'src/adapters/workloads/pod.ts'],
  'src/adapters/vault': [
    ...integration,
    'src/adapters/clients/http.ts',
    'src/adapters/clients/vault/replicas.ts',
  ],
  'src/adapters/workloads': [...integration, 'src/adapters/flux/secret-consumers.ts'],
  'src/engine/permissions': ['src/core', 'src/core/ports'],
  'src/engine': ['src/core', 'src/core/ports', 'src/engine/permissions'],
  'src/features/freeze': foundation,
  'src/changes/delivery': foundation,
  'src/changes/login-checks': writing,
  'src/changes': writing,
  'src/changes/issuers': writing,
  'src/changes/operations': writing,
  'src/keys/catalog': reading,
  'src/features/todo': [...reading, 'src/features/freeze'],
  'src/features/rotation': [...rotating, 'src/features/freeze'],
  'src/features/rollback': rotating,
  'src/features/overview': [...foundation, ...features],
  'src/features/certificates': foundation,
  'src/features/access': foundation,
  'src/features/recovery': foundation,
  'src/features/incidents': foundation,
  'src/features/discovery': [
    'src/core',
    'src/core/products',
    'src/core/ports',
    'src/core/presets',
    'src/changes',
  ],
  'src/features/proposals': [...writing, 'src/features/freeze'],
  'src/features/first-values': [...writing, 'src/features/proposals', 'src/features/incidents'],
  'src/interfaces/dispatcher': [...foundation, ...features],
  commands: [...foundation, ...features, 'src/interfaces/dispatcher'],
  'src/interfaces/slack': ['src/core', 'src/core/ports', 'src/interfaces/dispatcher'],
  'src/interfaces/terminal': ['src/core', 'src/core/ports', 'src/interfaces/dispatcher'],
  'src/interfaces/web': ['src/core', 'src/core/ports', 'src/engine', 'src/changes'],
  'src/setup/config': [
    'src/core',
    'src/core/ports',
    'src/engine/permissions',
    'src/changes',
    'src/core/presets',
    'src/features/rotation',
    'src/features/todo/reminder/slot.ts',
    'src/adapters/clients/kubernetes/kubeconfig.ts',
  ],
  // `init` uses the manifest planner, and the schema of the configuration that it writes.
  'src/setup/init': [
    'src/core',
    'src/core/ports',
    'src/engine/permissions',
    'src/core/products',
    'src/features/discovery',
    'src/features/proposals/conventions',
    'src/features/proposals/manifests',
    'src/setup/config',
    'src/interfaces/terminal',
  ],
  'src/setup/migration': [...foundation, ...features, 'src/interfaces/terminal'],
  'src/worker': [
    'src/core',
    'src/core/ports',
    'src/core/presets',
    'src/adapters/clients/http.ts',
    'src/adapters/clients/proxy.ts',
    'src/adapters/clients/vault',
    'src/core/pasted-values.ts',
  ],
  playground: ['src/core', 'src/engine/permissions'],
  // The simulated Job runs the real worker.
  'playground/kubernetes/worker/pod.ts': ['playground', 'src/worker'],
  'playground/kubernetes/worker/install.ts': ['playground', 'src/setup/config'],
  // The simulated issuers get the Vault policies that `init vault` writes.
  'playground/issuers/install.ts': ['playground', 'src/core', 'src/setup/config', 'src/setup/init/vault'],
  'playground/main.ts': ['src', 'playground'],
  // Test code builds and starts the real servers, and the product must not ship that code. The only exception is the
  // playground with --real, which loads it on demand from this one file.
  'playground/real/servers.ts': ['playground', 'test/real/servers'],
};

/** The only files directly in src/. */
const entryPoints = ['src/launcher.ts', 'src/main.ts', 'src/app.ts', 'src/worker.ts', 'src/version.ts'];

/** The entry points and src/app assemble the application, and may import every part. */
function isAtTheTop(path: string): boolean {
  return entryPoints.includes(path) || isIn(path, 'src/app');
}

function isIn(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

/** A new integration needs its own entry: it must not inherit the entry of the files that assemble all of them. */
function partOf(path: string): string | undefined {
  return Object.keys(mayImport)
    .filter((each) => (each === 'src/adapters' ? dirname(path) === each : isIn(path, each)))
    .toSorted((one, other) => other.length - one.length)[0];
}

/** A file imports only from the directories that `mayImport` allows. */
export const pointsOneWay: Rule = ({ path, imports }) => {
  if (isAtTheTop(path)) {
    return imports.filter((each) => isIn(each, 'playground')).map((each) => `${path} may not import ${each}`);
  }
  const part = partOf(path);
  if (part === undefined) return [`${path} is in no folder that test/structure/rules.ts knows`];
  const allowed = [part, ...(mayImport[part] ?? [])];
  return imports
    .filter((each) => /\.(?:ts|json|js)$/.test(each) && !allowed.some((folder) => isIn(each, folder)))
    .map((each) => `${path} may not import ${each}`);
};

/** The directories of src/, lowest first. */
const layers = [
  'src/core',
  'src/core/presets',
  'src/core/products',
  'src/core/ports',
  'src/adapters/clients',
  'src/adapters',
  'src/engine/permissions',
  'src/engine',
  'src/features/recovery',
  'src/features/incidents',
  'src/features/freeze',
  'src/features/access',
  'src/features/certificates',
  'src/changes/verdict',
  'src/keys/refusals',
  'src/changes/delivery',
  'src/changes',
  'src/changes/login-checks',
  'src/changes/issuers',
  'src/changes/operations',
  'src/keys/catalog',
  'src/features/todo',
  'src/features/rotation',
  'src/features/rollback',
  'src/features/proposals',
  'src/features/first-values',
  'src/features/overview',
  'src/features/discovery',
  'src/interfaces/dispatcher',
  'src/setup/config',
  'src/worker',
  'src/interfaces/web',
  'src/interfaces/terminal',
  'src/interfaces/slack',
  'src/setup/migration',
  'src/setup/init',
  'src/app',
];

/** Whatever `mayImport` allows, no directory imports from one that comes after it in `layers`. */
export const pointsDown: Rule = ({ path, imports }) => {
  if (!isIn(path, 'src') || entryPoints.includes(path)) return [];
  const layerOf = (file: string): number => layers.findIndex((each) => isIn(file, each));
  if (layerOf(path) < 0) return [`${path} is in no layer that test/structure/rules.ts knows`];
  return imports
    .filter((each) => layerOf(each) > layerOf(path))
    .map((each) => `${path} may not import ${each}, which is above it`);
};

/** Finds import cycles, including type-only imports. Returns one line per cycle. */
export function circles(sources: readonly Source[]): readonly string[] {
  const reachable = new Map(sources.map(({ path }) => [path, reachableFrom(path, sources)]));
  const found = sources.flatMap(({ path }) => {
    const circle = [...(reachable.get(path) ?? [])].filter((each) => reachable.get(each)?.has(path));
    return circle.length === 0 ? [] : [circle.toSorted().join(' ↔ ')];
  });
  return [...new Set(found)];
}

function reachableFrom(start: string, sources: readonly Source[]): ReadonlySet<string> {
  const imports = new Map(sources.map((each) => [each.path, each.imports]));
  const seen = new Set<string>();
  const waiting = [...(imports.get(start) ?? [])];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    if (seen.has(next) || !imports.has(next)) continue;
    seen.add(next);
    waiting.push(...(imports.get(next) ?? []));
  }
  return seen;
}

/** Finds names that several domain files declare and export. A name must stand for one concept. */
export function namesExportedTwice(sources: readonly Source[]): readonly string[] {
  const places = new Map<string, string[]>();
  const domain = sources.filter(({ path }) => domainFolders.some((folder) => isIn(path, folder)));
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
  const outside = [...domainFolders, 'commands'].some((part) => isIn(path, part))
    ? imports.filter((each) => each.startsWith('node:') && !harmless.includes(each))
    : [];
  return [...misplaced, ...outside].map((each) => `${path} may not import ${each}`);
};

/** Creates the bot's own Secret with a user's kubeconfig. The running bot must have no way to reach it. */
const secretCreator = 'src/adapters/clients/kubernetes/create-secret.ts';

const writersOfValues = [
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
  if (imports.includes(secretCreator) && path !== 'src/app/init/init.ts')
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
  const may = ['src/main.ts', 'src/worker.ts', 'src/setup/config', 'playground/main.ts'].some((place) =>
    isIn(path, place),
  );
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
  'src/setup/init',
  'src/features/proposals/manifests/kustomization.ts',
  'src/features/proposals/manifests/other-clusters.ts',
  'src/features/proposals/manifests/app-folder.ts',
  'src/features/proposals/manifests/flux-charts.ts',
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
  'src/features/proposals/approval.ts',
  // Vault's health, and the end of an incident.
  'commands/vault',
  'src/features/overview/home/home.ts',
  'src/features/overview/home/mounts.ts',
  'src/features/incidents',
  'src/features/recovery',
  // Certificates, temporary access, freezes and rotation policies.
  'src/features/certificates',
  'src/features/access',
  'src/features/freeze',
  'commands/secret/freeze/cards.ts',
  'commands/secret/thaw/cards.ts',
  'commands/secret/policy/one-secret.ts',
  'commands/secret/policy/scope.ts',
  'commands/secret/policy/changes.ts',
  // A person's confirmation was recorded.
  'commands/secret/dismiss.ts',
  'commands/secret/policy/own-value.ts',
  'commands/secret/policy/mounts.ts',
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
