/** Describes one bootstrap secret: a SOPS file, or a Secret of Flux whose file wasn't found. */

import { formatWorkload } from '../../changes/delivery/state.ts';
import type { SopsFile } from '../../core/formats/sops/summary.ts';
import type { RepoPath } from '../../core/names/git.ts';
import { formatFullName } from '../../core/names/locate.ts';
import type { Actor, Namespace } from '../../core/names/names.ts';
import { type Deployments, unitKindOf } from '../../core/ports/deployer.ts';
import type { ViewName } from '../../core/ports/fleet.ts';
import type { Workload } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Fleet } from '../../engine/operation.ts';
import type { Permission } from '../../engine/permissions/permissions.ts';
import type { PlacedSecret } from './placements.ts';

export interface BootstrapSecret {
  /** `network/cloudflare`, or the file's path if no Secret identifies it. It has its cluster, if there are several. */
  readonly name: string;
  /** Focuses on its cluster. */
  readonly view: ViewName;
  /** The namespace that a grant must cover. `everyNamespace` if the file has none, or several. */
  readonly namespace: Namespace;
  readonly path?: RepoPath | undefined;
  readonly file?: SopsFile | undefined;
  /** Why the file can't be read. */
  readonly problem?: string | undefined;
  /** The Secrets whose namespace is known. */
  readonly secrets: readonly PlacedSecret[];
  readonly isAgeKey: boolean;
  /** Absent if the cluster couldn't be asked. */
  readonly deployments: Deployments | undefined;
}

interface Viewer {
  readonly fleet: Fleet;
  readonly actor: Actor;
}

export function mayAccess(
  { fleet, actor }: Viewer,
  permission: Permission,
  { view, namespace }: BootstrapSecret,
): boolean {
  return fleet.viewOf(view).permissions.allows(actor, permission, { namespace });
}

/** Whether it is known to come from Git. Of an age key that a Kustomization names, nothing else may be known. */
export function isFromGit({ path, secrets }: BootstrapSecret): boolean {
  return path !== undefined || secrets.some(({ unit }) => unit !== undefined);
}

/** Undefined if the bot doesn't know the file's Secrets, or hasn't loaded their cluster. */
export function workloadsOfFile(
  fleet: Fleet,
  { view, secrets }: BootstrapSecret,
): readonly Workload[] | undefined {
  const { cluster, workloads } = fleet.viewOf(view);
  if (secrets.length === 0 || !cluster.health().ready) return undefined;
  return uniqueBy(
    secrets.flatMap(({ namespace, name }) => workloads.workloadsUsing(namespace, name)),
    formatWorkload,
  );
}

/** Names its workloads, and the Flux objects that need it, such as a GitRepository. */
export function usersOf(fleet: Fleet, secret: BootstrapSecret): readonly string[] | undefined {
  const workloads = workloadsOfFile(fleet, secret)?.map(formatWorkload);
  const ofFlux = secret.secrets.flatMap((each) => secret.deployments?.usersOfSecret(each) ?? []);
  return workloads && [...new Set([...workloads, ...ofFlux])];
}

/** Names what applies it: `Flux Kustomization network/cloudflare`. Undefined if the cluster couldn't be asked. */
export function appliersOf({ secrets, view, deployments }: BootstrapSecret): readonly string[] | undefined {
  const names = secrets.flatMap(({ unit }) =>
    unit ? `${unitKindOf(unit)} ${formatFullName(view, unit)}` : [],
  );
  return deployments && [...new Set(names)];
}
