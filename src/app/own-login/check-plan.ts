/** Checks that a person's own credentials can finish a plan, before any of it runs. */

import {
  describeResource,
  type ResourceKind,
  type ResourceRef,
} from '../../adapters/clients/kubernetes/resources.ts';
import { maxConcurrentRequests } from '../../adapters/clients/kubernetes/self-review.ts';
import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import { type KvArea, policyPath } from '../../adapters/clients/vault/request.ts';
import type { Surveyor } from '../../adapters/cluster/survey.ts';
import type { Call } from '../../core/async/call.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { type ChatelaineError, errorBeforeChange, fallBackOn } from '../../core/errors.ts';
import { formatObjectName, VaultPath } from '../../core/names/names.ts';
import { noWayBack, type PlanAction, type PlanStep } from '../../core/plan.ts';
import { listSome } from '../../core/ports/doctor.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { mountViews } from '../../engine/views.ts';
import { showsIssuer } from '../../keys/metadata/credentials.ts';
import { showsSeveralClusters } from '../../keys/metadata/verified-clusters.ts';
import type { TerminalRunner } from '../assemble.ts';
import { assertPlanNeedsNoBot } from './supported.ts';

export interface CheckContext extends Pick<TerminalRunner, 'home' | 'connections'> {
  readonly surveyor: Pick<Surveyor, 'isAllowed'>;
  readonly call: Call;
}

/** The version that an automatic undo would restore. */
export interface WayBack {
  readonly version: number;
  readonly isPermitted: boolean;
}

/** A KV path that the plan changes, with the steps that name it. */
interface ChangedPath {
  readonly adapter: VaultAdapter;
  readonly path: VaultPath;
  readonly steps: readonly PlanStep[];
}

type Need = readonly [area: KvArea, capability: string];

const restoreNeeds: readonly Need[] = [
  ['data', 'read'],
  ['data', 'update'],
];

/** Throws if the plan must not run. Returns undefined if it replaces no version that could be restored. */
export async function checkPlan(
  context: CheckContext,
  steps: readonly PlanStep[],
): Promise<WayBack | undefined> {
  const { call } = context;
  assertPlanNeedsNoBot(steps);
  const paths = findChangedPaths(context, steps);
  await mapConcurrently(paths, maxConcurrentRequests, async (each) => {
    await assertNotManaged(each, call);
    const missing = await findMissing(each, [['metadata', 'patch'], ...each.steps.flatMap(needsOf)], call);
    if (missing.length > 0)
      throw missingPermissions('vault-denied', `your Vault token doesn’t have ${listSome(missing)}`);
  });
  await assertMayDeliver(context, steps);
  for (const each of paths) {
    const { version = 0, reason } = each.steps.find(({ action }) => action === 'write') ?? {};
    if (version > 1 && reason !== noWayBack.reason)
      return {
        version: version - 1,
        isPermitted: (await findMissing(each, restoreNeeds, call)).length === 0,
      };
  }
  return undefined;
}

const pathActions: readonly PlanAction[] = ['write', 'restore', 'save-metadata', 'delete-versions'];

/** A sync names no path, but records in the metadata of all those that its ExternalSecrets read. */
function findChangedPaths(
  { home, connections }: CheckContext,
  all: readonly PlanStep[],
): readonly ChangedPath[] {
  const isSync = all.every(({ action }) => action === 'delete-versions' || !pathActions.includes(action));
  const readers = new Set(all.flatMap(({ kind, name }) => (isSync && kind === 'ExternalSecret' ? name : [])));
  const views = mountViews(home.fleet);
  const mounts = views.map(({ vault }) => vault.mount).toSorted((a, b) => b.length - a.length);
  const named = Map.groupBy(
    all.filter(({ action }) => pathActions.includes(action)),
    ({ name }) => mounts.find((mount) => name.startsWith(`${mount}/`)),
  );
  if (named.has(undefined)) throw new Error('The plan names a path outside the KV mounts');
  return views.flatMap(({ view, vault: { mount }, secretSync }) => {
    const steps = named.get(mount) ?? [];
    const read = secretSync
      .externalSecrets()
      .flatMap((each) => (readers.has(formatObjectName(each)) ? pathsOf(each) : []));
    const paths = new Set([
      ...steps.map(({ name }) => VaultPath.parse(name.slice(mount.length + 1))),
      ...read,
    ]);
    return [...paths].map((path) => ({
      adapter: connections.vaultOf(view),
      path,
      steps: steps.filter(({ name }) => name === `${mount}/${path}`),
    }));
  });
}

/** Threat: VAULT_ADDR leads to another cluster's Vault, or a bot elsewhere manages the path. */
async function assertNotManaged({ adapter: { vault }, path }: ChangedPath, call: Call): Promise<void> {
  const metadata = await vault.metadata(path, call).catch(fallBackOn(['vault-missing'], undefined));
  if (metadata === undefined) return;
  const hasIssuer = showsIssuer(metadata);
  if (!hasIssuer && !showsSeveralClusters(metadata)) return;
  throw errorBeforeChange({
    code: 'not-rotatable',
    activity: `checking ${vault.mount}/${path}`,
    problem: `the metadata of ${vault.mount}/${path} shows that ${hasIssuer ? 'a bot changes this credential at its issuer' : 'a bot delivers it to another cluster'}`,
    next: 'Check that VAULT_ADDR is this cluster’s Vault. If it is, make the change with that bot.',
    guide: 'own-login.md#when-it-stops',
  });
}

function needsOf({ action, version }: PlanStep): readonly Need[] {
  if (action === 'write') return [['data', version === 1 ? 'create' : 'patch']];
  if (action === 'delete-versions') return [['delete', 'update']];
  return action === 'restore' ? restoreNeeds : [];
}

async function findMissing(
  { adapter, path }: ChangedPath,
  needs: readonly Need[],
  call: Call,
): Promise<readonly string[]> {
  const missing = needs.map(async ([area, capability]) => {
    const where = policyPath(adapter.vault.mount, area, path);
    const granted = await adapter.capabilities(where, call);
    return granted.includes('root') || granted.includes(capability) ? [] : [`\`${capability}\` on ${where}`];
  });
  return (await Promise.all(missing)).flat();
}

async function assertMayDeliver({ surveyor, call }: CheckContext, steps: readonly PlanStep[]): Promise<void> {
  const needs = uniqueBy(steps.flatMap(clusterNeedsOf), (each) => JSON.stringify(each));
  const missing = await mapConcurrently(needs, maxConcurrentRequests, async ([verb, where]) =>
    (await surveyor.isAllowed(verb, where, call)) ? [] : [`${verb} ${describeResource(where)}`],
  );
  if (missing.flat().length > 0)
    throw missingPermissions(
      'kubernetes-denied',
      `your Kubernetes user doesn’t have permission to ${listSome(missing.flat())}`,
    );
}

function clusterNeedsOf({
  action,
  kind,
  name: id,
  restartedBy,
}: PlanStep): readonly (readonly [verb: string, where: ResourceRef])[] {
  const [namespace, name] = id.split('/');
  const object = { kind: kind as ResourceKind, namespace, name };
  // The CLI restarts a workload itself if Reloader doesn't.
  const changes =
    action === 'sync' || restartedBy === 'bot' || restartedBy === 'reloader'
      ? ['get', 'patch'].map((verb) => [verb, object] as const)
      : [];
  return action === 'restart' ? [...changes, ['list', { kind: 'Pod', namespace }]] : changes;
}

function missingPermissions(code: 'vault-denied' | 'kubernetes-denied', problem: string): ChatelaineError {
  return errorBeforeChange({
    code,
    activity: 'checking your permissions',
    problem,
    next: 'Ask for that permission, or use a login that has it.',
    guide: 'own-login.md#permissions',
  });
}
