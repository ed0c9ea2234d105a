/** The architecture rules that structure.test.ts enforces. */

import { dirname } from 'node:path/posix';
import type { Source } from './read-source.ts';

/** Returns one line for each violation in a file. */
export type Rule = (source: Source) => readonly string[];

const foundation = [
  'src/presets',
  'src/products',
  'src/core',
  'src/ports',
  'src/permissions',
  'src/engine',
  'src/verdict',
  'src/refusals',
];

const features = [
  'src/delivery',
  'src/secrets',
  'src/login-checks',
  'src/rotation',
  'src/issuers',
  'src/operations',
  'src/catalog',
  'src/todo',
  'src/rollback',
  'src/overview',
  'src/certificates',
  'src/access',
  'src/freeze',
  'src/recovery',
  'src/proposals',
  'src/first-values',
  'src/incidents',
  'src/discovery',
];

/** What it takes to write a value and deliver it. */
const writing = [
  ...foundation,
  'src/delivery',
  'src/secrets',
  'src/login-checks',
  'src/issuers',
  'src/operations',
];

const reading = [...writing, 'src/catalog', 'src/todo'];

const rotating = [...reading, 'src/certificates', 'src/rotation'];

const integration = ['src/core', 'src/products', 'src/ports', 'src/clients/kubernetes'];

/** These directories do no I/O, and share one vocabulary. */
const domainFolders = [
  'src/presets',
  'src/core',
  'src/products',
  'src/ports',
  'src/permissions',
  'src/engine',
  'src/verdict',
  'src/refusals',
  ...features,
  'src/dispatcher',
];

/**
 * The project directories that each directory may import, in addition to itself. Every new directory needs an entry.
 */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  'src/core': [],
  'src/presets': ['src/core'],
  'src/products': ['src/core', 'src/presets'],
  'src/ports': ['src/core', 'src/presets'],
  'src/verdict': ['src/core', 'src/ports'],
  'src/refusals': ['src/core', 'src/products', 'src/ports', 'src/verdict'],
  'src/clients': ['src/core', 'src/ports'],
  // The files directly in src/integrations assemble the systems. Each system knows only the siblings listed here.
  'src/integrations': integration,
  'src/integrations/account': integration,
  'src/integrations/admission': integration,
  'src/integrations/argo-cd': [
    ...integration,
    'src/integrations/apply-delays.ts',
    'src/integrations/deploy-matching.ts',
  ],
  'src/integrations/cert-manager': integration,
  'src/integrations/cluster': [...integration, 'src/integrations'],
  'src/integrations/databases': [
    ...integration,
    'src/integrations/external-secrets',
    'src/integrations/other-holders/list-holders.ts',
    'src/integrations/workloads/workload-index.ts',
  ],
  'src/integrations/external-secrets': [...integration, 'src/integrations/flux/ownership.ts'],
  'src/integrations/fleet': ['src/core', 'src/ports'],
  'src/integrations/flux': [
    ...integration,
    'src/integrations/apply-delays.ts',
    'src/integrations/deploy-matching.ts',
  ],
  'src/integrations/other-holders': [...integration, 'src/integrations/workloads'],
  'src/integrations/jobs': integration,
  'src/integrations/topology': [
    ...integration,
    'src/integrations/databases/objects.ts',
    'src/integrations/external-secrets',
    'src/integrations/workloads/pod-spec.ts',
  ],
  'src/integrations/snapshots': [...integration, 'src/integrations/jobs'],
  'src/integrations/worker': [...integration, 'src/integrations/jobs', 'src/integrations/workloads/pod.ts'],
  'src/integrations/vault': [...integration, 'src/clients/http.ts', 'src/clients/vault/replicas.ts'],
  'src/integrations/workloads': [...integration, 'src/integrations/flux/secret-consumers.ts'],
  'src/permissions': ['src/core', 'src/ports'],
  'src/engine': ['src/core', 'src/ports', 'src/permissions'],
  'src/freeze': foundation,
  'src/delivery': foundation,
  'src/login-checks': writing,
  'src/secrets': writing,
  'src/issuers': writing,
  'src/operations': writing,
  'src/catalog': reading,
  'src/todo': [...reading, 'src/freeze'],
  'src/rotation': [...rotating, 'src/freeze'],
  'src/rollback': rotating,
  'src/overview': [...foundation, ...features],
  'src/certificates': foundation,
  'src/access': foundation,
  'src/recovery': foundation,
  'src/incidents': foundation,
  'src/discovery': ['src/core', 'src/products', 'src/ports', 'src/presets', 'src/secrets'],
  'src/proposals': [...writing, 'src/freeze'],
  'src/first-values': [...writing, 'src/proposals', 'src/incidents'],
  'src/dispatcher': [...foundation, ...features],
  commands: [...foundation, ...features, 'src/dispatcher'],
  'src/slack': ['src/core', 'src/ports', 'src/dispatcher'],
  'src/terminal': ['src/core', 'src/ports', 'src/dispatcher'],
  'src/web': ['src/core', 'src/ports', 'src/engine', 'src/secrets'],
  'src/config': [
    'src/core',
    'src/ports',
    'src/permissions',
    'src/secrets',
    'src/presets',
    'src/rotation',
    'src/todo/reminder/slot.ts',
    'src/clients/kubernetes/kubeconfig.ts',
  ],
  // `init` uses the manifest planner, and the schema of the configuration that it writes.
  'src/init': [
    'src/core',
    'src/ports',
    'src/permissions',
    'src/products',
    'src/discovery',
    'src/proposals/conventions',
    'src/proposals/manifests',
    'src/config',
    'src/terminal',
  ],
  'src/migration': [...foundation, ...features, 'src/terminal'],
  'src/worker': [
    'src/core',
    'src/ports',
    'src/presets',
    'src/clients/http.ts',
    'src/clients/proxy.ts',
    'src/clients/vault',
    'src/config/problems/pasted-values.ts',
  ],
  playground: ['src/core', 'src/permissions'],
  // The simulated Job runs the real worker.
  'playground/kubernetes/worker/pod.ts': ['playground', 'src/worker'],
  'playground/kubernetes/worker/install.ts': ['playground', 'src/config'],
  // The simulated issuers get the Vault policies that `init vault` writes.
  'playground/issuers/install.ts': ['playground', 'src/core', 'src/config', 'src/init/vault'],
  'playground/main.ts': ['src', 'playground'],
  // Test code builds and starts the real servers, and the product must not ship that code. The only exception is the
  // playground with --real, which loads it on demand from this one file.
  'playground/real/servers.ts': ['playground', 'test/servers'],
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
    .filter((each) => (each === 'src/integrations' ? dirname(path) === each : isIn(path, each)))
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
  'src/presets',
  'src/products',
  'src/ports',
  'src/clients',
  'src/integrations',
  'src/permissions',
  'src/engine',
  'src/recovery',
  'src/incidents',
  'src/freeze',
  'src/access',
  'src/certificates',
  'src/verdict',
  'src/refusals',
  'src/delivery',
  'src/secrets',
  'src/login-checks',
  'src/issuers',
  'src/operations',
  'src/catalog',
  'src/todo',
  'src/rotation',
  'src/rollback',
  'src/proposals',
  'src/first-values',
  'src/overview',
  'src/discovery',
  'src/dispatcher',
  'src/config',
  'src/worker',
  'src/web',
  'src/terminal',
  'src/slack',
  'src/migration',
  'src/init',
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
  '@slack/': ['src/slack'],
  'node-vault': ['src/clients/vault'],
  '@kubernetes/client-node': ['src/clients/kubernetes'],
  'age-encryption': ['src/clients/sops'],
  pino: ['src/core/log.ts'],
  'prom-client': ['src/app/metrics'],
  undici: ['src/clients', 'src/slack'],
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
const secretCreator = 'src/clients/kubernetes/create-secret.ts';

const writersOfValues = [
  'src/clients/vault/write.ts',
  'src/worker/versions.ts',
  'src/worker/issuers',
  'src/worker/logins',
  'src/clients/sops/write-secret.ts',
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
  const may = ['src/main.ts', 'src/worker.ts', 'src/config', 'playground/main.ts'].some((place) =>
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
  'src/integrations',
  'src/clients/kubernetes',
  'src/ports/deployer.ts',
  'src/ports/workloads.ts',
  'src/ports/cluster.ts',
  'src/init',
  'src/proposals/manifests/kustomization.ts',
  'src/proposals/manifests/other-clusters.ts',
  'src/proposals/manifests/app-folder.ts',
  'src/proposals/manifests/flux-charts.ts',
  'playground',
];

/** Everything else asks the Deployer port or `reconcilerOf`, so that it works with any deployer. */
export const leavesFluxToItsIntegration: Rule = ({ path, code, imports }) => {
  if (knowsFlux.some((place) => isIn(path, place))) return [];
  const kinds = code.match(/['"`](?:Kustomization|HelmRelease|GitRepository|OCIRepository) ?['"`]/g) ?? [];
  return [
    ...imports
      .filter((each) => isIn(each, 'src/integrations/flux') || isIn(each, 'src/integrations/argo-cd'))
      .map((each) => `${path} may not import ${each}`),
    ...kinds.map((kind) => `${path} checks for the Flux kind ${kind}`),
  ];
};

/** The files whose green state is not a claim that a secret's value has arrived. */
const greenWithoutVerdict = [
  'src/verdict/verdict.ts',
  'src/core/cards/card.ts',
  'src/app/metrics/metrics.ts',
  // Commit statuses on the Git host.
  'src/clients/git',
  'src/ports/git-host.ts',
  'src/proposals/approval.ts',
  // Vault's health, and the end of an incident.
  'commands/vault',
  'src/overview/home/home.ts',
  'src/overview/home/mounts.ts',
  'src/incidents',
  'src/recovery',
  // Certificates, temporary access, freezes and rotation policies.
  'src/certificates',
  'src/access',
  'src/freeze',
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

/** Other code may compare a state with 'success', but only `cardStateOf` in src/verdict can produce it. */
export const takesSuccessFromTheVerdict: Rule = ({ path, code }) => {
  if (greenWithoutVerdict.some((place) => isIn(path, place))) return [];
  const produced = code.replaceAll(/(?:[!=]==|case|Exclude<CardState,) 'success'/g, '');
  return /['"`]success['"`]/.test(produced) ? [`${path} decides success without the verdict`] : [];
};
