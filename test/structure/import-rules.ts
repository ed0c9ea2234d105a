/** The rules about which file may import which. */

import { featureOf } from './feature-layout.ts';
import { isIn, type Source } from './read-source.ts';

/** Returns one line for each violation in a file. */
export type Rule = (source: Source) => readonly string[];

/** The parts, highest first. `commands` isn't in src/, and has its place above the interfaces. */
export const parts = [
  'src/app',
  'src/features',
  'src/setup',
  'commands',
  'src/interfaces',
  'src/workflows',
  'src/repository',
  'src/changes',
  'src/keys',
  'src/engine',
  'src/worker',
  'src/adapters',
  'src/core',
];

/** These do I/O or read values. The other parts reach them through the ports in src/core. */
const importedOnlyBy = {
  'src/worker': ['src/app'],
  'src/adapters': ['src/app', 'src/worker'],
};

/** A remote cluster's kubeconfig is checked together with the configuration that names it. */
const exceptions = { 'src/setup/config/problems/fleet.ts': 'src/adapters/clients/kubernetes/kubeconfig.ts' };

/** The only files directly in src/. They count as part of src/app. */
const entryPoints = [
  'src/launcher.ts',
  'src/main.ts',
  'src/process.ts',
  'src/app.ts',
  'src/worker.ts',
  'src/write.ts',
  'src/version.ts',
];

/** A feature's commands for a terminal wire their own adapters, so they count as part of src/app too. */
const featureWiring = /^src\/features\/[\w-]+\/cli(?:\.ts$|\/)/;

function partOf(path: string): string | undefined {
  if (featureWiring.test(path)) return 'src/app';
  return entryPoints.includes(path) ? 'src/app' : parts.find((each) => isIn(path, each));
}

function projectImports({ imports }: Source): readonly string[] {
  return imports.filter((each) => /\.(?:ts|js)$/.test(each));
}

/** A part imports only from the parts below it. */
export const pointsDown: Rule = (source) => {
  const { path } = source;
  if (isIn(path, 'playground')) return [];
  const own = partOf(path);
  if (own === undefined) return [`${path} is in none of the parts`];
  // feature-layout.ts checks the imports of a feature's files.
  const imports = projectImports(source).filter((each) => featureOf(each) === undefined);
  const mayImport = (part = ''): boolean =>
    part === own ||
    (parts.indexOf(part) > parts.indexOf(own) && (importedOnlyBy[part]?.includes(own) ?? true));
  return imports
    .filter((each) => exceptions[path] !== each && !mayImport(partOf(each)))
    .map((each) => `${path} may not import ${each}`);
};

const kubernetes = 'src/adapters/clients/kubernetes';

/**
 * What each folder may import from the rest of its own part. Every adapter and every workflow needs an entry. The other
 * folders without one share their part's entry, if it has one.
 */
const siblings: Readonly<Record<string, readonly string[]>> = {
  'src/core': [],
  'src/core/presets': ['src/core'],
  'src/core/products': ['src/core', 'src/core/presets'],
  'src/core/ports': ['src/core', 'src/core/presets'],

  'src/adapters/clients': [],
  // Assembles the other adapters.
  'src/adapters/cluster': ['src/adapters/'],
  'src/adapters/account': [kubernetes],
  'src/adapters/admission': [kubernetes],
  'src/adapters/argo-cd': [kubernetes, 'src/adapters/deployers'],
  'src/adapters/cert-manager': [kubernetes],
  'src/adapters/databases': [
    kubernetes,
    'src/adapters/external-secrets',
    'src/adapters/other-holders/list-holders.ts',
    'src/adapters/workloads/workload-index.ts',
  ],
  'src/adapters/deployers': [kubernetes],
  'src/adapters/external-secrets': [kubernetes, 'src/adapters/flux/ownership.ts'],
  'src/adapters/fleet': [],
  'src/adapters/flux': [kubernetes, 'src/adapters/deployers'],
  'src/adapters/jobs': [kubernetes],
  'src/adapters/other-holders': [kubernetes, 'src/adapters/workloads'],
  'src/adapters/snapshots': [kubernetes, 'src/adapters/jobs'],
  'src/adapters/topology': [
    kubernetes,
    'src/adapters/databases/objects.ts',
    'src/adapters/external-secrets',
    'src/adapters/workloads/pod-spec.ts',
  ],
  'src/adapters/vault': [
    kubernetes,
    'src/adapters/clients/http.ts',
    'src/adapters/clients/vault/replicas.ts',
  ],
  'src/adapters/worker': [kubernetes, 'src/adapters/jobs', 'src/adapters/workloads/pod.ts'],
  'src/adapters/workloads': [kubernetes, 'src/adapters/flux/secret-consumers.ts'],

  'src/engine/permissions': [],

  'src/changes/verdict': [],
  'src/changes/orphans': [],
  'src/changes/delivery': ['src/changes/verdict', 'src/changes/orphans'],

  'src/workflows/bootstrap': [],
  'src/workflows/freeze': [],
  'src/workflows/health': [],
  'src/workflows/new-values': [],
  'src/workflows/lost-data': ['src/workflows/health'],
  'src/workflows/proposals': ['src/workflows/bootstrap', 'src/workflows/freeze'],
  'src/workflows/review': ['src/workflows/freeze', 'src/workflows/proposals'],
  'src/workflows/gate': ['src/workflows/lost-data', 'src/workflows/proposals'],
  'src/workflows/todo': [
    'src/workflows/bootstrap',
    'src/workflows/new-values',
    'src/workflows/freeze',
    'src/workflows/health',
    'src/workflows/lost-data',
    'src/workflows/proposals',
    'src/workflows/rotation/leaks/',
  ],
  'src/workflows/rotation': [
    'src/workflows/bootstrap',
    'src/workflows/gate',
    'src/workflows/lost-data',
    'src/workflows/freeze',
    'src/workflows/todo',
  ],
  'src/workflows/rollback': ['src/workflows/rotation'],

  'src/interfaces/alertmanager': [],
  'src/interfaces/dispatcher': [],
  'src/interfaces/slack': ['src/interfaces/dispatcher'],
  'src/interfaces/terminal': ['src/interfaces/dispatcher'],
  'src/interfaces/web': [],

  'src/setup/config': [],
};

/** The longest key of `table` that contains the file. */
function entryOf(table: object, path: string): string | undefined {
  return Object.keys(table)
    .filter((each) => isIn(path, each))
    .toSorted((one, other) => other.length - one.length)[0];
}

/** Inside a part, a folder imports only the siblings that it lists. An entry that ends in `/` allows the whole part. */
export const knowsListedSiblings: Rule = (source) => {
  const { path } = source;
  const own = entryOf(siblings, path);
  if (own === undefined) {
    const needsEntry = isIn(path, 'src/adapters') || isIn(path, 'src/workflows');
    return needsEntry ? [`${path} is in no folder that test/structure/import-rules.ts knows`] : [];
  }
  const isListed = (file: string): boolean =>
    [own, ...(siblings[own] ?? [])].some((each) =>
      each in siblings ? entryOf(siblings, file) === each : file.startsWith(each),
    );
  return projectImports(source)
    .filter((each) => partOf(each) === partOf(path) && !isListed(each))
    .map((each) => `${path} may not import ${each}`);
};

/** These may import less than their place allows: only themselves, src/core, and what they list. */
const restricted: Readonly<Record<string, readonly string[]>> = {
  commands: [
    'src/interfaces/dispatcher',
    'src/features',
    'src/workflows',
    'src/repository',
    'src/changes',
    'src/keys',
    'src/engine',
  ],
  // A request must pass the dispatcher, which checks its permission.
  'src/interfaces/slack': ['src/interfaces/dispatcher'],
  'src/interfaces/terminal': ['src/interfaces/dispatcher'],
  // The worker reads values, so it gets no client for Kubernetes or a Git host.
  'src/worker': [
    'src/adapters/clients/http.ts',
    'src/adapters/clients/pool.ts',
    'src/adapters/clients/proxy.ts',
    'src/adapters/clients/proxy-forwarding.ts',
    'src/adapters/clients/vault',
  ],
  playground: ['src/engine/permissions'],
  // The simulated Job runs the real worker.
  'playground/kubernetes/worker/pod.ts': ['playground', 'src/worker'],
  'playground/kubernetes/worker/install.ts': ['playground', 'src/setup/config'],
  // The simulated issuers get the Vault policies that `init vault` writes.
  'playground/issuers/install.ts': ['playground', 'src/setup/config', 'src/features/init/vault'],
  'playground/main.ts': ['playground', 'src'],
  // Test code builds and starts the real servers, and the product must not ship that code. The only exception is the
  // playground with --real, which loads it on demand from this one file.
  'playground/real/servers.ts': ['playground', 'test/real/servers'],
};

export const keepsToItsList: Rule = (source) => {
  const own = entryOf(restricted, source.path);
  if (own === undefined) return [];
  const allowed = [own, 'src/core', ...(restricted[own] ?? [])];
  return projectImports(source)
    .filter((each) => !allowed.some((folder) => isIn(each, folder)))
    .map((each) => `${source.path} may not import ${each}`);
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
