/* Observes what the bot writes to Kubernetes, Vault and the Git host. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Installation } from './installation.ts';
import { journalOf, roleOf } from './leases.ts';
import { type NameLists, readProjectFile, repositoryRoot, sortedSet } from './releases.ts';

/** Returns a list that receives every version of every Lease from now on. */
export function recordLeases({ world }: Installation): readonly KubeObject[] {
  const versions: KubeObject[] = [];
  world.kubernetes.onChange(({ type, object }) => {
    if (object.kind === 'Lease' && type !== 'DELETED') versions.push(object);
  });
  return versions;
}

/** For each kind of operation: its lock keys, and the names of the Leases that hold them. */
export function locksByOperation(leases: readonly KubeObject[]): NameLists {
  const journals = leases.filter((lease) => roleOf(lease) === 'journal');
  const locks = leases.filter((lease) => roleOf(lease) === 'lock');
  const held = (journal: KubeObject): readonly string[] => [
    ...journalOf(journal).locks.map(({ key }) => key),
    ...locks
      .filter(({ spec }) => journal.metadata.name === `op-${spec?.['holderIdentity'] as string}`)
      .map(({ metadata }) => metadata.name),
  ];
  // A journal has the kind `request` until its command starts an operation.
  const operations = journals.filter((lease) => journalOf(lease).kind !== 'request');
  const byKind = Map.groupBy(operations, (lease) => journalOf(lease).kind);
  return Object.fromEntries([...byKind].map(([kind, versions]) => [kind, sortedSet(versions.flatMap(held))]));
}

/** Names that admission policies, branch protection rules, scripts and older pods rely on. */
export function namesWritten({ requests, world }: Installation, leases: readonly KubeObject[]): NameLists {
  const patches = (server: string): readonly string[] =>
    requests.filter((each) => each.server === server && each.method === 'PATCH').map(({ body }) => body);
  const pulls = world.gitHost.pulls();
  return {
    annotations: sortedSet(patches('kubernetes').flatMap((body) => keysUnder('annotations', body))),
    ownAnnotations: annotationsInSource(),
    metadataKeys: sortedSet(patches('vault').flatMap((body) => keysUnder('custom_metadata', body))),
    commitStatuses: sortedSet(
      pulls.flatMap(({ head }) => world.gitHost.statusesOf(head).map(({ context }) => context)),
    ),
    branches: sortedSet(pulls.map(({ branch }) => branch.replace(/-[0-9a-f]{8}$/, '-ID'))),
    leaderLease: sortedSet(
      leases.filter((each) => roleOf(each) === 'leader').map((each) => each.metadata.name),
    ),
  };
}

function keysUnder(name: string, json: string): readonly string[] {
  const keys: string[] = [];
  JSON.parse(json, (key, value: unknown) => {
    if (key === name) keys.push(...Object.keys(value ?? {}));
    return value;
  });
  return keys;
}

/** Some annotations are written only after an outage, which the scenario doesn't have. */
function annotationsInSource(): readonly string[] {
  const files = readdirSync(join(repositoryRoot, 'src'), { recursive: true, encoding: 'utf8' });
  const sources = files
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readProjectFile(join('src', file)));
  return sortedSet(sources.flatMap((source) => source.match(/(?<=')chatelaine\.dev\/[a-z-]+(?=')/g) ?? []));
}
