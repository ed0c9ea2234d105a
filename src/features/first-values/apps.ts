/** Groups failing ExternalSecrets into apps. It makes no request. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { runsPods, type Workloads } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { hasNeverSynced, isFailingSecret } from '../../keys/selection/missing.ts';

export interface AppPorts {
  readonly secretSync: Pick<SecretSync, 'externalSecrets' | 'readersOf'>;
  readonly workloads: Pick<Workloads, 'workloadsUsing'>;
}

/** The ExternalSecrets of one app, all in one namespace. The first one gives the app its name. */
export type AppSecrets = readonly [SyncedSecret, ...SyncedSecret[]];

/** An extract syncs whatever keys the path has, so only a workload shows that one is missing. */
export function mayLackNamedKeys({ workloads }: AppPorts, secret: SyncedSecret): boolean {
  return (
    secret.reads.some(({ how }) => how === 'extract') &&
    workloads
      .workloadsUsing(secret.namespace, secret.targetSecret)
      .some(({ requiredKeys, subPaths = [] }) => requiredKeys !== undefined || subPaths.length > 0)
  );
}

/** The apps whose ExternalSecrets fail, and have never synced. */
export function findWaitingApps(ports: AppPorts): readonly AppSecrets[] {
  const all = ports.secretSync.externalSecrets();
  return groupByApp(
    ports,
    all.filter((each) => isFailingSecret(each) && hasNeverSynced(each)),
  );
}

/** An ExternalSecret that has synced is only grouped with others that have. */
export function findApp(ports: AppPorts, secret: SyncedSecret): AppSecrets {
  const peers = ports.secretSync
    .externalSecrets()
    .filter((each) => each.namespace === secret.namespace && isFailingSecret(each))
    .filter((each) => hasNeverSynced(each) === hasNeverSynced(secret));
  return groupByApp(ports, peers).find((app) => app.some(({ uid }) => uid === secret.uid)) ?? [secret];
}

function groupByApp(ports: AppPorts, secrets: readonly SyncedSecret[]): readonly AppSecrets[] {
  const names = new Set(secrets.map(formatObjectName));
  const byLink = new Map<string, { readonly secrets: SyncedSecret[]; readonly links: string[] }>();
  for (const secret of secrets) {
    const links = linksOf(ports, secret, names).map((link) => `${secret.namespace} ${link}`);
    const joined = [...new Set(links.flatMap((link) => byLink.get(link) ?? []))];
    const group = {
      secrets: [...joined.flatMap((each) => each.secrets), secret],
      links: [...new Set([...joined.flatMap((each) => each.links), ...links])],
    };
    for (const link of group.links) byLink.set(link, group);
  }
  return [...new Set(byLink.values())].flatMap((group): readonly AppSecrets[] => {
    const [first, ...rest] = group.secrets.toSorted(
      (a, b) => a.name.length - b.name.length || (a.name < b.name ? -1 : 1),
    );
    return first === undefined ? [] : [[first, ...rest]];
  });
}

/** Two ExternalSecrets belong together if they share a workload or a new path, or if one's name extends the other's. */
function linksOf(
  { secretSync, workloads }: AppPorts,
  secret: SyncedSecret,
  names: ReadonlySet<string>,
): readonly string[] {
  const { namespace, name, targetSecret } = secret;
  const words = name.split('-');
  const stems = words.map((_, index) => words.slice(0, index + 1).join('-'));
  return [
    ...stems.filter((stem) => names.has(`${namespace}/${stem}`)).map((stem) => `name ${stem}`),
    ...workloads
      .workloadsUsing(namespace, targetSecret)
      .flatMap((each) => (runsPods(each.kind) ? formatWorkload(each) : [])),
    ...newPathsOf(secretSync, secret).map((path) => `path ${path}`),
  ];
}

function newPathsOf(secretSync: AppPorts['secretSync'], secret: SyncedSecret): readonly string[] {
  return pathsOf(secret).filter((path) => secretSync.readersOf(path).every(isFailingSecret));
}

/** When the app's first ExternalSecret began to fail, in milliseconds. Zero if that is unknown. */
export function failingSince(app: AppSecrets): number {
  return Math.min(...app.map(({ ready }) => Date.parse(ready.since ?? '') || 0));
}

/** Apps that begin to fail within this time of each other count as failing at once. */
export const atOnceMs = 15 * 60_000;

/** Threat: one tenant makes the bot report an empty Vault. A single namespace can only do so if nothing has synced. */
const maxPerNamespace = 3;

/** Names the apps that began to wait together with so many that Vault may be empty. Those that lack the same paths count as one. */
export function findCrowds(ports: AppPorts, waiting: readonly AppSecrets[]): ReadonlySet<string> {
  // One commit may add a few apps. In a rebuilt cluster, nothing else has synced either.
  const limit = ports.secretSync.externalSecrets().every(hasNeverSynced) ? 3 : 5;
  const apps = waiting.map((app) => {
    const unread = app.flatMap((each) => newPathsOf(ports.secretSync, each));
    const paths = [...new Set(unread.length > 0 ? unread : app.flatMap(pathsOf))].toSorted().join();
    return { secret: app[0], since: failingSince(app), paths };
  });
  const names = new Set<string>();
  for (const [at, together] of Map.groupBy(apps, ({ since }) => since)) {
    const near = uniqueBy(
      apps.filter(({ since }) => Math.abs(since - at) <= atOnceMs),
      ({ paths }) => paths,
    );
    const weight = [...Map.groupBy(near, ({ secret }) => secret.namespace).values()].reduce(
      (sum, { length }) => sum + Math.min(length, maxPerNamespace),
      0,
    );
    if (weight >= limit) for (const { secret } of together) names.add(formatObjectName(secret));
  }
  return names;
}
